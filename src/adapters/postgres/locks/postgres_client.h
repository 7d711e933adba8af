// SPDX-License-Identifier: Apache-2.0
//
// PostgresClient: runs statements for any thread, on one connection. Requests
// that arrive during a transaction are batched into the next one and share its
// commit.
//
//   any thread --Run--> queue --> transaction, sorted by key --> PostgreSQL
//   loop's thread <--done-- after the commit <-----------------------+
//
// Sorting makes all clients lock rows in the same order, which prevents
// deadlocks. If one request fails, the batch is rolled back and each request is
// retried alone.
//
// Requests wait while a connection is being made, and fail at once during the
// backoff after a failed attempt. If the connection breaks, the requests in
// flight fail and their outcome is unknown. A request that may have committed
// is never sent again.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_CLIENT_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_CLIENT_H_

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/locks/postgres_connection.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresClient final : public PollLoop::Client {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<PostgresResult>) &&>;
  using Durability = PostgresConnection::Durability;

  // How a request differs while PostgresConnection::may_reserve.
  struct Fairness {
    std::optional<PostgresStatement> last;  // Replaces the last statement.
    // Writes reservations. It follows the other statements of the whole batch,
    // so that no client waits for a lease's row while it locks a reservation.
    std::optional<PostgresStatement> deferred;
  };

  // `target` and `loop` must outlive the client. See PostgresConnection for
  // `setup_sql`.
  PostgresClient(const PostgresTarget* target, const std::string& setup_sql,
                 PollLoop* loop);

  // Fails all pending and future requests with kUnavailable.
  // REQUIRES: the loop has stopped.
  void Close();

  // Runs `statements` in one transaction. The first value of the first
  // statement is the sort key. Calls `done` once with the last statement's
  // result, on the loop's thread or inside the call, with no mutex held.
  void Run(std::vector<PostgresStatement> statements, Durability durability,
           Done done, Fairness fairness = {});

  // Like Run, but only if `valid` is OK. `done` gets `read(result)`.
  template <typename Read, typename DoneWithValue>
  void RunIfValid(absl::Status valid, std::vector<PostgresStatement> statements,
                  Durability durability, Read read, DoneWithValue done,
                  Fairness fairness = {}) {
    if (!valid.ok()) return std::move(done)(std::move(valid));
    Run(
        std::move(statements), durability,
        [read = std::move(read), done = std::move(done)](
            absl::StatusOr<PostgresResult> result) mutable {
          if (!result.ok()) return std::move(done)(result.status());
          std::move(done)(read(*result));
        },
        std::move(fairness));
  }

  // Call it before Run. See AnswerTimeout::Shorten.
  void ShortenTimeout(absl::Duration limit);

  // Lets another client of the loop run transactions while the connection is
  // idle. `observer` sees all that happens on it, on the loop's thread.
  // REQUIRES: the loop has not started.
  using Observer =
      absl::AnyInvocable<void(const PostgresConnection::Progress&)>;
  PostgresConnection* Share(Observer observer) {
    observer_ = std::move(observer);
    return &connection_;
  }

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  struct Request {
    std::vector<PostgresStatement> statements;
    Durability durability;
    Done done;
    Fairness fairness;
    bool alone = false;  // Its batch was rolled back.
  };
  struct Completion {
    Done done;
    absl::StatusOr<PostgresResult> result;
  };

  void FinishBatch(PostgresConnection::Outcome outcome,
                   std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SendBatch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FailAll(const absl::Status& why, std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  PollLoop* const loop_;
  PostgresConnection connection_;  // Used only by the loop's thread.
  Observer observer_;
  Mutex mu_;
  absl::Status error_ ABSL_GUARDED_BY(mu_);  // If not OK, fails all requests.
  absl::Duration limit_ ABSL_GUARDED_BY(mu_) =
      absl::InfiniteDuration();  // For the connection.
  std::deque<Request> queue_ ABSL_GUARDED_BY(mu_);
  std::vector<Request> batch_ ABSL_GUARDED_BY(mu_);  // In flight.
  bool is_batch_fair_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_CLIENT_H_

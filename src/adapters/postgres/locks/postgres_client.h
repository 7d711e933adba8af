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
#include "src/lock/backend_checks.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresClient final : public PollLoop::Client {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<PostgresResult>) &&>;
  using Durability = PostgresConnection::Durability;

  // The statements that a request uses only while the connection can use
  // reservations (see PostgresConnection::may_reserve).
  struct Fairness {
    // Replaces the request's last statement.
    std::optional<PostgresStatement> last;
    // Writes a reservation. This runs after the other statements of the whole
    // batch, so that no client holds a reservation's row lock while it waits
    // for a lease's row.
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

  // Returns a sort key above every lock's name. A statement that locks rows in
  // any order must run last in its batch.
  static std::string LastSortKey() {
    return std::string(kLeaseFieldMax + 1, '\xff');
  }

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

  // See AnswerTimeout::Shorten. Call this before the Run that it should apply
  // to.
  void ShortenTimeout(absl::Duration limit);

  // Lets another client of the loop run transactions while the connection is
  // idle. `observer` is told of all progress of the connection, on the loop's
  // thread. REQUIRES: the loop has not started.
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
    // Set after the request's batch was rolled back. The request is then
    // retried in a transaction of its own.
    bool alone = false;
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
  // A shorter timeout that the loop's thread has yet to pass to the connection.
  absl::Duration limit_ ABSL_GUARDED_BY(mu_) = absl::InfiniteDuration();
  std::deque<Request> queue_ ABSL_GUARDED_BY(mu_);
  std::vector<Request> batch_ ABSL_GUARDED_BY(mu_);  // In flight.
  bool is_batch_fair_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_CLIENT_H_

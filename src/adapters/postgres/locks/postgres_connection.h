// SPDX-License-Identifier: Apache-2.0
//
// PostgresConnection: a connection to PostgreSQL that reconnects automatically
// and runs one transaction at a time.
//
//   kDown --> kDialing --> kViewing --> kSurveying --> kHandshake --> kUp
//     ^          |            |             |              |           |
//     +----------+------------+-------------+--------------+-----------+
//
// The two steps after kDialing ask the PrimaryWatch about the server.
//
//   BEGIN, statements, Sync, COMMIT, Sync  ------> pipelined
//   results                                <------ one round trip
//
// Behind a pooler each transaction may run in a different session. There, each
// transaction carries its own settings and uses no named statements.
//
// After an error PostgreSQL skips everything up to the next Sync. Without the
// first Sync it would skip COMMIT and leave the transaction open.
//
// The owner drives it from one thread, through Next and Advance. It has no
// callbacks.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_CONNECTION_H_

#include <libpq-fe.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/io/answer_timeout.h"
#include "src/io/background_call.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "src/io/primary_watch.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresConnection {
 public:
  // Whether a commit waits for the disk (synchronous_commit).
  enum class Durability { kSync, kAsync };

  // The result of a transaction.
  struct Outcome {
    absl::Status status;
    bool rolled_back = false;             // Known to have had no effect.
    std::vector<PostgresResult> results;  // One per statement, if OK.
  };

  // `target` must outlive the connection. `setup_sql`, zero or more statements,
  // runs first after each connect.
  PostgresConnection(const PostgresTarget* target,
                     const std::string& setup_sql);
  ~PostgresConnection() { Close(); }
  PostgresConnection(const PostgresConnection&) = delete;
  PostgresConnection& operator=(const PostgresConnection&) = delete;

  // See Dialer::status.
  const absl::Status& status() const { return dialer_.status(); }
  bool is_up() const { return state_ == State::kUp; }
  bool is_idle() const { return is_up() && syncs_due_ == 0; }
  bool is_down() const { return state_ == State::kDown; }

  // REQUIRES: is_idle().
  void Run(const std::vector<const PostgresStatement*>& statements,
           Durability durability, MonotonicTime now);

  // See AnswerTimeout::Shorten.
  void ShortenTimeout(absl::Duration limit, MonotonicTime now) {
    answer_timeout_.Shorten(limit, now);
  }

  // False behind a pooler, where each transaction may get another session.
  bool has_own_session() const { return has_own_session_; }

  // Whether reservations can be used. That requires that `setup_sql` has found
  // their table usable, and that no later statement has failed because of a
  // privilege or a table's definition.
  bool may_reserve() const { return may_reserve_; }

  PollLoop::Wait Next() const;

  struct Progress {
    // If this is not OK, the connection and its transaction are gone.
    absl::Status lost;
    std::optional<Outcome> outcome;
    std::vector<std::string> notified;  // The channels that were notified.
  };
  Progress Advance(int events, MonotonicTime now);

 private:
  enum class State { kDown, kDialing, kViewing, kSurveying, kHandshake, kUp };
  struct PendingResult {
    bool is_internal;      // Not one of the caller's statements.
    const char* prepares;  // The SQL being prepared, or null.
  };

  absl::Duration Timeout(MonotonicTime now) const {
    return is_up() ? answer_timeout_.At(now) : target_.connect_timeout;
  }
  MonotonicTime PostponeAt() const {
    return state_ == State::kDialing ? last_activity_ + dialer_.patience()
                                     : MonotonicTime::InfiniteFuture();
  }
  void Close();
  absl::Status Disconnect(const absl::Status& why, MonotonicTime now);
  void RefreshHosts();
  absl::Status Dial(const Dialer::Winner& winner);
  absl::Status PollDial();
  absl::Status StartViewing();
  absl::Status ReadView();
  absl::Status EndSurvey(const absl::Status& verdict);
  absl::Status ReadInput(Progress* progress);
  absl::Status StartHandshake();
  absl::Status ReadHandshake();
  absl::Status ReadResults(Progress* progress);
  absl::Status HandleResult(PostgresResult result);
  void ReadNotifications(Progress* progress);
  bool Send(const PostgresStatement& statement, bool is_internal);
  absl::Status Flush();
  absl::Status LastError(const char* fallback) const;
  Outcome FinishTransaction();
  static void HandleNotice(void* self, const PGresult* notice);

  const PostgresTarget& target_;
  const std::string setup_sql_;
  const std::string settings_;  // Applies the settings to one transaction.
  const std::string check_standbys_;
  // A random number, which is part of the names of this client's prepared
  // statements.
  const uint64_t client_id_;

  State state_ = State::kDown;
  PostgresTarget::Hosts hosts_;
  Dialer dialer_;
  AnswerTimeout answer_timeout_;

  Credentials credentials_;  // The credentials of this connection.
  size_t endpoint_ = 0;
  ServerView view_;
  std::unique_ptr<BackgroundCall<bool>> survey_;

  PGconn* connection_ = nullptr;
  MonotonicTime last_activity_;  // Timeouts count from here.
  int events_ = 0;               // The poll events to wait for.
  int next_name_ = 0;
  // Maps a statement's text to the name under which it is prepared.
  std::map<const char*, std::string> prepared_;
  bool has_own_session_ = false;
  bool may_reserve_ = false;
  // Set once a missing prepared statement has revealed a pooler.
  bool is_pooled_ = false;
  bool has_replicated_ = false;  // This connection has made a durable commit.

  // State of the current transaction.
  Durability durability_ = Durability::kAsync;
  bool committed_ = false;
  bool unreplicated_ = false;
  int syncs_due_ = 0;
  size_t statements_ = 0;
  std::deque<PendingResult> pending_;
  std::vector<PostgresResult> results_;
  absl::Status send_error_;
  absl::Status error_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_CONNECTION_H_

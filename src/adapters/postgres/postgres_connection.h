// SPDX-License-Identifier: Apache-2.0
//
// PostgresConnection: a connection to PostgreSQL that is made anew whenever it
// is lost, and one transaction at a time over it.
//
//            Dial               connected             greeted
//   kDown ----------> kDialing ----------> kGreeting ---------> kUp
//     ^                  |                    |                  |
//     +--- after a pause +--------------------+------------------+
//
//   BEGIN, statements, Sync, COMMIT, Sync  ------> in one go
//   results                                <------ one round trip
//
// Behind a pooler each transaction may run in another session, so nothing is
// expected of the one before: settings come, and end, with each; statements
// have names only in a session of our own. COMMIT stands behind a Sync of its
// own, because an error makes PostgreSQL skip all up to the next one, and would
// leave the transaction open.
//
// Whoever owns it moves it on, on one thread: it calls nobody.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_CONNECTION_H_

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
#include "src/adapters/net/dialer.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class PostgresConnection {
 public:
  // Whether a commit is on disk before it is told.
  enum class Durability { kOnDisk, kSoon };

  // What came of a transaction.
  struct Outcome {
    absl::Status status;
    bool undone = false;                  // Certainly nothing has happened.
    std::vector<PostgresResult> results;  // Of each statement, if OK.
  };

  // `target` must outlive it. `greeting`, which may be several statements or
  // none, is run on each new connection before anything else.
  PostgresConnection(const PostgresTarget* target, const std::string& greeting);
  ~PostgresConnection() { Close(); }
  PostgresConnection(const PostgresConnection&) = delete;
  PostgresConnection& operator=(const PostgresConnection&) = delete;

  // Whether what is asked now has a chance to be answered; otherwise why not.
  const absl::Status& status() const { return dialer_->status(); }
  bool is_up() const { return state_ == State::kUp; }
  bool is_idle() const { return is_up() && syncs_due_ == 0; }
  bool is_down() const { return state_ == State::kDown; }

  // REQUIRES: is_idle().
  void Run(const std::vector<const PostgresStatement*>& statements,
           Durability durability, MonotonicTime now);

  // False behind a pooler, where each transaction may get another session.
  bool has_own_session() const { return has_own_session_; }

  PollLoop::Wait Next() const;

  struct Progress {
    absl::Status lost;  // Not OK: the connection is gone, with its transaction.
    std::optional<Outcome> outcome;
    std::vector<std::string> notified;  // Channels.
  };
  Progress Advance(int events, MonotonicTime now);

 private:
  enum class State { kDown, kDialing, kGreeting, kUp };
  struct Due {
    bool is_own;           // Nobody asked for it but us.
    const char* prepares;  // Or nullptr.
  };

  void Close();
  absl::Status Lose(const absl::Status& why, MonotonicTime now);
  void RefreshHosts();
  absl::Status Dial(const Dialer::Winner& winner);
  absl::Status PollDial();
  absl::Status Greet();
  absl::Status HearGreeting();
  absl::Status HearResults(Progress* progress);
  absl::Status Hear(PostgresResult result);
  void HearNotifications(Progress* progress);
  bool Send(const PostgresStatement& statement, bool is_own);
  absl::Status Flush();
  absl::Status Broken(const char* otherwise) const;
  Outcome Conclude();
  static void HearNotice(void* self, const PGresult* notice);

  const PostgresTarget& target_;
  const std::string greeting_;
  const std::string settings_;  // For one transaction.
  const uint64_t client_id_;    // Random; part of our statements' names.

  State state_ = State::kDown;
  PostgresTarget::Hosts hosts_;
  std::unique_ptr<Dialer> dialer_;

  PGconn* connection_ = nullptr;
  MonotonicTime heard_at_;  // Or had no reason to hear.
  int events_ = 0;          // To wait for.
  int next_name_ = 0;
  std::map<const char*, std::string> prepared_;  // Names, by text.
  bool has_own_session_ = false;  // No pooler gives us another now and then.
  bool is_pooled_ = false;  // For sure: a name that was given was not known.

  // Of the transaction under way.
  bool committed_ = false;
  int syncs_due_ = 0;
  size_t statements_ = 0;
  std::deque<Due> due_;  // Results.
  std::vector<PostgresResult> results_;
  absl::Status send_error_;
  absl::Status error_;
  std::string warning_;
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_CONNECTION_H_

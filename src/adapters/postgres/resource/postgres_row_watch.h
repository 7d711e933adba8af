// SPDX-License-Identifier: Apache-2.0
//
// PostgresRowWatch: finds out what the running branches of requests wait for,
// and cancels some waits. It also cancels the statements of aborted branches.
//
//   the lock belongs to             the branch
//   an older, running branch        waits
//   an older, prepared branch       gives its connection up once others need it
//   a younger, prepared branch      yields, since that one may wait for this
//                                   transaction at another participant
//   another program                 gives its connection up once others need
//   it,
//                                   and the wait becomes a warning
//
// It has a thread, and connects when a branch first takes longer than 15 ms. If
// its queries fail, branches wait for lock_timeout.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_ROW_WATCH_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_ROW_WATCH_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/internal/mutex.h"
#include "src/io/background_thread.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresRowWatch {
 public:
  // Called without the watch's mutex.
  struct Lane {
    std::function<bool()> has_queue;  // Whether a queued branch is overdue.
    std::function<void()> on_yield;
    std::function<bool(const TxnId&)> is_aborted;
  };

  PostgresRowWatch(PostgresServerState* server, absl::Duration lock_timeout,
                   Lane lane)
      : server_(server), lock_timeout_(lock_timeout), lane_(std::move(lane)) {}
  ~PostgresRowWatch();

  absl::Status Start();

  // How the last statement ended. statement_timeout cancels it.
  enum Ending { kInTime, kLockTimeout, kDidNotWait, kCancelled };

  // These enclose the user's function, which runs in the server's process
  // `pid`. If End returns a vote, the branch must roll back. No statement is
  // cancelled after End. A caller without a key may not retry, so only an abort
  // ends the wait of its branch.
  void Begin(int pid, const PostgresTerm& term, const TxnId& id,
             const std::string& key);
  std::optional<Vote> End(int pid, Ending ending);

  // One for each lock that requests have been waiting for, and for slow SQL.
  std::vector<std::string> Warnings() const;

 private:
  struct Holder {
    // kItself: no lock holds the branch up, but its last try was too slow.
    enum Kind { kNone, kOlder, kYounger, kOutsider, kItself };
    Kind kind = kNone;
    std::string transaction;  // The server's name for it.
    std::string text;         // Names the holder and its lock.
  };
  struct Running {
    TxnId id;
    std::string key;
    MonotonicTime since;
    MonotonicTime look_at;
    Holder holder = {};  // At the last look.
    std::optional<Vote> vote = std::nullopt;
    bool is_cancelling = false;
  };
  struct Waiter {
    Holder holder;
    MonotonicTime since;
    MonotonicTime seen_at;
  };
  using Branches = std::map<int, TxnContext>;  // By pid.

  void Run();
  bool AwaitDue(Branches* due, PostgresTerm* term);
  std::map<int, Holder> Look(PostgresFencedConnection* connection,
                             const PostgresTerm& term, const Branches& due);
  static Holder HolderIn(const std::vector<std::string>& row,
                         const TxnId& waiter);
  bool Judge(int pid, const TxnId& id, Holder holder, bool has_queue);
  bool GiveUpAborted(int pid, const TxnId& id);
  void Remember(const Running& branch, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NoteFailure(absl::Status error) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  PostgresServerState* const server_;
  const absl::Duration lock_timeout_;
  const Lane lane_;

  mutable Mutex mu_;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  MonotonicTime wakes_at_ ABSL_GUARDED_BY(mu_);
  // Until then the thread keeps a timer, so that each of a series of short
  // branches need not wake it.
  MonotonicTime stays_until_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
  MonotonicTime failed_until_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
  absl::Status failure_ ABSL_GUARDED_BY(mu_);  // The latest.
  PostgresTerm term_ ABSL_GUARDED_BY(mu_);
  std::map<int, Running> running_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, Waiter> waiters_ ABSL_GUARDED_BY(mu_);  // By key.
  MonotonicTime prune_at_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfinitePast();
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_ROW_WATCH_H_

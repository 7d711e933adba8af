// SPDX-License-Identifier: Apache-2.0
//
// PostgresRowWatch: finds out what the running branches of requests wait for,
// and cancels some waits. It also cancels the statements of aborted branches.
//
//   the lock belongs to          the waiting branch
//   an older, running branch     keeps waiting
//   an older, prepared branch    is cancelled once others need its connection
//   a younger, prepared branch   is cancelled, because the holder may wait for
//                                this transaction at another participant
//   another program              is cancelled once others need its connection,
//                                and the wait is reported as a warning
//
// The watch has its own thread, and connects when a branch first takes longer
// than 15 ms. If its queries fail, branches wait for lock_timeout.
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
  // Callbacks into PostgresBranchThreads. They are called without the watch's
  // mutex.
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

  // How the branch's last statement ended. kCancelled includes a cancellation
  // by statement_timeout.
  enum Ending { kInTime, kLockTimeout, kDidNotWait, kCancelled };

  // Call these before and after the user's function, whose statements run in
  // the server process `pid`. If End returns a vote, the branch must roll back.
  // No statement is cancelled after End. A caller without a request key may be
  // unable to retry, so the watch cancels its branch only after an abort.
  void Begin(int pid, const PostgresTerm& term, const TxnId& id,
             const std::string& key);
  std::optional<Vote> End(int pid, Ending ending);

  // Returns a warning for each lock that requests have been waiting for, and
  // for slow SQL.
  std::vector<std::string> Warnings() const;

 private:
  struct Holder {
    // kItself means that no lock delays the branch, but its last try was too
    // slow.
    enum Kind { kNone, kOlder, kYounger, kOutsider, kItself };
    Kind kind = kNone;
    // The server's name for the transaction that holds the lock.
    std::string transaction;
    // Describes the holder and its lock, for messages.
    std::string text;
  };
  struct Running {
    TxnId id;
    std::string key;
    MonotonicTime since;
    MonotonicTime look_at;
    Holder holder = {};  // The holder that the last check found.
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
  // The thread keeps its timer until this time even if no branch runs. So a
  // series of short branches need not wake the thread for each branch.
  MonotonicTime stays_until_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
  MonotonicTime failed_until_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
  absl::Status failure_ ABSL_GUARDED_BY(mu_);  // The latest error of the watch.
  PostgresTerm term_ ABSL_GUARDED_BY(mu_);
  std::map<int, Running> running_ ABSL_GUARDED_BY(mu_);
  // Maps a request key to what that request has been waiting for.
  std::map<std::string, Waiter> waiters_ ABSL_GUARDED_BY(mu_);
  MonotonicTime prune_at_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfinitePast();
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_ROW_WATCH_H_

// SPDX-License-Identifier: Apache-2.0
//
// SqliteNotifications: tells this process's waiters when their turn has come.
//
// While there are waiters, a thread sleeps on the WaitFile and has the worker
// check their locks. It also checks four times a second, for the events that
// wake no process: an expiry, or the death of a waiter.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_NOTIFICATIONS_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_NOTIFICATIONS_H_

#include "absl/base/thread_annotations.h"
#include "src/adapters/sqlite/locks/sqlite_leases.h"
#include "src/adapters/sqlite/locks/waiter_table.h"
#include "src/adapters/sqlite/worker.h"
#include "src/internal/mutex.h"
#include "src/io/background_thread.h"
#include "src/store/waiters.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SqliteNotifications {
 public:
  // All three arguments must stay valid until Stop has returned and the
  // worker's thread has ended.
  SqliteNotifications(SqliteWorker* worker, SqliteLeases* leases,
                      WaiterTable* waiters)
      : worker_(worker), leases_(leases), waiters_(waiters) {}

  // Thread-safe. Hints run on the worker's thread.
  void Await(const LeaseKey& key, ReleaseHint hint);
  void GiveUp(const LeaseKey& key);

  // Ends the thread. Call before stopping the worker.
  void Stop();

 private:
  struct LockState {
    WaiterQueue waiters;
  };

  void Watch();
  void QueueCheck() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool CheckLocks();
  bool HasWork() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return stopped_ || !locks_.empty();
  }

  SqliteWorker* const worker_;
  SqliteLeases* const leases_;
  WaiterTable* const waiters_;
  // The hints to run after the commit. Only the worker's thread uses them.
  ReleaseHints due_;

  Mutex mu_;
  Waiters<LockState> locks_ ABSL_GUARDED_BY(mu_);
  int checks_pending_ ABSL_GUARDED_BY(mu_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_NOTIFICATIONS_H_

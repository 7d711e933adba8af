// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/locks/sqlite_notifications.h"

#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/internal/mutex.h"
#include "src/store/waiters.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void SqliteNotifications::Await(const LeaseKey& key, ReleaseHint hint) {
  const MutexLock lock(&mu_);
  if (stopped_) return;
  locks_.Add(key.lock, key.lease_id, std::move(hint));
  // A failure to start the thread is ignored, because waiters also poll.
  if (!thread_.joinable()) thread_.Start([this] { Watch(); }).IgnoreError();
  QueueCheck();
}

void SqliteNotifications::GiveUp(const LeaseKey& key) {
  ReleaseHint dropped;  // Destroyed after the mutex is released.
  const MutexLock lock(&mu_);
  locks_.GiveUp(key.lock, key.lease_id, &dropped);
  locks_.EraseIfEmpty(key.lock);
}

void SqliteNotifications::Stop() {
  {
    const MutexLock lock(&mu_);
    stopped_ = true;
  }
  if (thread_.joinable()) waiters_->file().Wake(waiters_->file().slot());
  thread_.Join();
}

void SqliteNotifications::Watch() {
  while (true) {
    waiters_->file().Wait(absl::Milliseconds(250));
    const MutexLock lock(&mu_);
    mu_.Await(When(this, &SqliteNotifications::HasWork));
    if (stopped_) return;
    QueueCheck();
  }
}

// Queues a check of the locks. Calls that arrive during a check are merged into
// one more check.
void SqliteNotifications::QueueCheck() {
  if (checks_pending_++ > 0) return;
  worker_->Add<bool>(/*durable=*/false,
                     [this](SqliteConnection*) { return CheckLocks(); },
                     [this](const absl::StatusOr<bool>&) {
                       waiters_->WakeProcesses();
                       RunHints(std::exchange(due_, {}));
                       const MutexLock lock(&mu_);
                       if (std::exchange(checks_pending_, 0) > 1 && !stopped_)
                         QueueCheck();
                     });
}

bool SqliteNotifications::CheckLocks() {
  const MutexLock lock(&mu_);
  bool ok = true;
  locks_.EraseIf([&](const std::string& name, LockState& state) {
    WaiterQueue& queue = state.waiters;
    if (!ok || !leases_->IsFree(name)) return false;
    const auto next = waiters_->NextWaiter(
        name, [&](const std::string& id) { return queue.Contains(id); });
    ok = next.ok();
    if (!ok) return false;
    if (next->empty()) {
      // The waiter's row in trivet_waiter has expired, so any waiter may take
      // the lock.
      queue.WakeFirst(&due_);
    } else if (queue.Contains(*next)) {
      due_.push_back(queue.Remove(*next));
    }
    return queue.empty();
  });
  return ok;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

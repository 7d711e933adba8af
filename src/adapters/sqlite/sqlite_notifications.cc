// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/sqlite_notifications.h"

#include <iterator>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/internal/mutex_lock.h"
#include "src/store/waiter_queue.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void SqliteNotifications::Await(const LeaseKey& key, ReleaseHint hint) {
  const MutexLock lock(&mu_);
  if (stopped_) return;
  queues_[key.lock].Add(key.lease_id, std::move(hint));
  // Without the thread, waiters still poll.
  if (!thread_.joinable()) thread_.Start([this] { Watch(); }).IgnoreError();
  QueueCheck();
}

void SqliteNotifications::GiveUp(const LeaseKey& key) {
  ReleaseHint dropped;  // Destroyed after the mutex is released.
  const MutexLock lock(&mu_);
  const auto queue = queues_.find(key.lock);
  if (queue == queues_.end()) return;
  dropped = queue->second.Remove(key.lease_id);
  if (queue->second.empty()) queues_.erase(queue);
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
    mu_.Await(absl::Condition(this, &SqliteNotifications::HasWork));
    if (stopped_) return;
    QueueCheck();
  }
}

// Requests that arrive during a check are merged into one more check.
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
  for (auto at = queues_.begin(); at != queues_.end();) {
    WaiterQueue& queue = at->second;
    if (leases_->IsFree(at->first)) {
      const auto next = waiters_->NextWaiter(
          at->first, [&](const std::string& id) { return queue.Contains(id); });
      if (!next.ok()) return false;
      if (next->empty()) {
        queue.WakeFirst(&due_);  // Its queue entry has expired.
      } else if (queue.Contains(*next)) {
        due_.push_back(queue.Remove(*next));
      }
    }
    at = queue.empty() ? queues_.erase(at) : std::next(at);
  }
  return true;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

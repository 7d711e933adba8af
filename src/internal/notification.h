// SPDX-License-Identifier: Apache-2.0
//
// Notification: lets threads wait for an event that happens once.
//
// Thread safety: thread-safe. A thread that has seen the event may destroy the
// object.

#ifndef TRIVET_SRC_INTERNAL_NOTIFICATION_H_
#define TRIVET_SRC_INTERNAL_NOTIFICATION_H_

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Notification {
 public:
  // Idempotent.
  void Notify() {
    const MutexLock lock(&mu_);
    is_notified_ = true;
  }

  bool HasBeenNotified() const {
    return WaitForNotificationWithTimeout(absl::ZeroDuration());
  }

  void WaitForNotification() const {
    WaitForNotificationWithTimeout(absl::InfiniteDuration());
  }

  // Returns whether the event has happened.
  bool WaitForNotificationWithTimeout(absl::Duration timeout) const {
    const MutexLock lock(&mu_);
    return mu_.AwaitWithTimeout(WhenSet(&is_notified_), timeout);
  }

 private:
  mutable Mutex mu_;
  bool is_notified_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_NOTIFICATION_H_

// SPDX-License-Identifier: Apache-2.0
//
// Alarm: wakes the thread that serves an elected role, so that the thread
// checks whether it must stop serving.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_ALARM_H_
#define TRIVET_SRC_PARTS_ROLES_ALARM_H_

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Alarm {
 public:
  void Ring() {
    const MutexLock lock(&mu_);
    has_rung_ = true;
  }

  // Waits for Ring, for at most `timeout`. Returns at once if Ring was called
  // since the last Wait.
  void Wait(absl::Duration timeout) {
    const MutexLock lock(&mu_);
    mu_.AwaitWithTimeout(WhenSet(&has_rung_), timeout);
    has_rung_ = false;
  }

 private:
  Mutex mu_;
  bool has_rung_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_ALARM_H_

// SPDX-License-Identifier: Apache-2.0
//
// PollingAlarm: the methods of TimerfdAlarm on a timed wait, for
// Windows and macOS.
//
// A timed wait does not count the time that the machine was suspended. So the
// alarm waits in short steps, and reads the clock after each.

#ifndef TRIVET_SRC_ADAPTERS_THREAD_POLLING_ALARM_H_
#define TRIVET_SRC_ADAPTERS_THREAD_POLLING_ALARM_H_

#include <algorithm>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/thread/system_clock.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PollingAlarm {
 public:
  // How late the alarm may ring after a suspend.
  static constexpr absl::Duration kStep = absl::Milliseconds(100);

  explicit PollingAlarm(absl::AnyInvocable<MonotonicTime()> now = &SystemNow)
      : now_(std::move(now)) {}

  static absl::Status Open() { return absl::OkStatus(); }

  void Set(MonotonicTime when) {
    const MutexLock lock(&mu_);
    when_ = when;
  }

  void Wait() {
    const MutexLock lock(&mu_);
    for (MonotonicTime now = now_(); now < when_; now = now_()) {
      const MonotonicTime planned = when_;
      const bool is_set = planned != MonotonicTime::InfiniteFuture();
      mu_.AwaitWithTimeout(
          [this, planned]()
              ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return when_ != planned; },
          is_set ? std::min(planned - now, kStep) : absl::InfiniteDuration());
    }
    when_ = MonotonicTime::InfiniteFuture();
  }

 private:
  absl::AnyInvocable<MonotonicTime()> now_;
  Mutex mu_;
  MonotonicTime when_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfiniteFuture();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_THREAD_POLLING_ALARM_H_

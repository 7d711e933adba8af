// SPDX-License-Identifier: Apache-2.0
//
// TimerfdAlarm: wakes one thread at a time of SystemNow(), on Linux.
//
// Thread safety: after Open, any thread may call Set, and one may call Wait.

#ifndef TRIVET_SRC_ADAPTERS_THREAD_TIMERFD_ALARM_H_
#define TRIVET_SRC_ADAPTERS_THREAD_TIMERFD_ALARM_H_

#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <ctime>
#include <system_error>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TimerfdAlarm {
 public:
  TimerfdAlarm() = default;
  ~TimerfdAlarm() {
    if (fd_ >= 0) close(fd_);
  }
  TimerfdAlarm(const TimerfdAlarm&) = delete;
  TimerfdAlarm& operator=(const TimerfdAlarm&) = delete;

  absl::Status Open() {
    fd_ = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    if (fd_ >= 0) return absl::OkStatus();
    return absl::ResourceExhaustedError("cannot create a timerfd: " +
                                        std::generic_category().message(errno));
  }

  // Replaces the time of the alarm. It rings at once if `when` has passed.
  void Set(MonotonicTime when) const {
    // The time is relative, because libfaketime shifts an absolute one.
    timespec now = {};
    clock_gettime(CLOCK_BOOTTIME, &now);
    const absl::Duration left = std::max(
        when - MonotonicTime::FromOrigin(absl::DurationFromTimespec(now)),
        absl::Nanoseconds(1));
    itimerspec alarm = {};
    if (left != absl::InfiniteDuration())
      alarm.it_value = absl::ToTimespec(left);
    const int set = timerfd_settime(fd_, 0, &alarm, nullptr);
    TRIVET_INVARIANT(set == 0, "a timer is given a valid time");
  }

  // Returns when the alarm rings, which it does once for each Set. May also
  // return early.
  void Wait() const {
    uint64_t expirations;
    const ssize_t got = read(fd_, &expirations, sizeof(expirations));
    TRIVET_INVARIANT(got > 0 || errno == EINTR, "a timer can be waited for");
  }

 private:
  int fd_ = -1;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_THREAD_TIMERFD_ALARM_H_

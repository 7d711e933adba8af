// SPDX-License-Identifier: Apache-2.0
//
// Sleeper: one sleep of one thread inside Mutex::Await.
//
// Linux gets a futex, because its timeout is relative. A condition variable
// waits until a reading of the clock, which libfaketime can move years away.

#ifndef TRIVET_SRC_INTERNAL_SLEEPER_H_
#define TRIVET_SRC_INTERNAL_SLEEPER_H_

#if defined(__linux__)
#include <sys/syscall.h>
#include <unistd.h>
#endif

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Each method requires that the caller holds `mutex`. `other` may be null.
class Sleeper {
 public:
  static void UnlockAndWake(std::mutex* mutex,
                            Sleeper* other) ABSL_NO_THREAD_SAFETY_ANALYSIS;

  // Wakes `other`, and releases `mutex` until this sleeper is woken. Returns
  // false if `timeout` has passed. It may also return true without a cause.
  bool WakeAndSleep(std::mutex* mutex, Sleeper* other,
                    absl::Duration timeout) ABSL_NO_THREAD_SAFETY_ANALYSIS;

 private:
  // A longer timeout could overflow the system's types.
  static constexpr absl::Duration kSleepMax = absl::Hours(24);

#if defined(SYS_futex)
  // These values of <linux/futex.h> are fixed, and musl lacks that header.
  static constexpr int kWaitPrivate = 128;
  static constexpr int kWakePrivate = 129;
  std::atomic<uint32_t> wakes_{0};
#else
  std::condition_variable woken_;
#endif
};

#if defined(SYS_futex)

inline void Sleeper::UnlockAndWake(std::mutex* mutex, Sleeper* other) {
  if (other == nullptr) return mutex->unlock();
  std::atomic<uint32_t>* const word = &other->wakes_;
  word->store(1, std::memory_order_relaxed);
  mutex->unlock();
  // `other` may have been destroyed by now. That is harmless, because the
  // kernel only compares the address.
  syscall(SYS_futex, word, kWakePrivate, 1, nullptr, nullptr, 0);
}

inline bool Sleeper::WakeAndSleep(std::mutex* mutex, Sleeper* other,
                                  absl::Duration timeout) {
  UnlockAndWake(mutex, other);
  // SYS_futex takes the timeout as two machine words, even on a 32-bit system
  // whose time_t has 64 bits.
  const timespec step = absl::ToTimespec(std::min(timeout, kSleepMax));
  const intptr_t span[] = {static_cast<intptr_t>(step.tv_sec), step.tv_nsec};
  const intptr_t* const limit =
      timeout == absl::InfiniteDuration() ? nullptr : span;
  const bool has_timed_out =
      syscall(SYS_futex, &wakes_, kWaitPrivate, 0, limit, nullptr, 0) != 0 &&
      errno == ETIMEDOUT;
  mutex->lock();
  return !has_timed_out || timeout > kSleepMax;
}

#else

inline void Sleeper::UnlockAndWake(std::mutex* mutex, Sleeper* other) {
  if (other != nullptr) other->woken_.notify_one();
  mutex->unlock();
}

inline bool Sleeper::WakeAndSleep(std::mutex* mutex, Sleeper* other,
                                  absl::Duration timeout) {
  if (other != nullptr) other->woken_.notify_one();
  std::unique_lock<std::mutex> lock(*mutex, std::adopt_lock);
  const std::cv_status status = woken_.wait_for(
      lock, absl::ToChronoNanoseconds(std::min(timeout, kSleepMax)));
  lock.release();
  return status == std::cv_status::no_timeout || timeout > kSleepMax;
}

#endif

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_SLEEPER_H_

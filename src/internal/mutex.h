// SPDX-License-Identifier: Apache-2.0
//
// Mutex: the one way in which trivet locks, and waits for another thread.
//
//   const MutexLock lock(&mu_);
//   mu_.Await(WhenSet(&is_ready_));  // Setting the flag needs no notification.
//
// abseil's mutex is not used, because of its deadlock detector, which Debian
// turns on. The detector knows a mutex by its address, and code that is
// compiled with NDEBUG does not report a mutex's destruction. Reused addresses
// then look like a cycle, and the detector aborts the process. It also takes
// one process-wide lock at each acquisition. ThreadSanitizer checks the order
// of these mutexes instead.

#ifndef TRIVET_SRC_INTERNAL_MUTEX_H_
#define TRIVET_SRC_INTERNAL_MUTEX_H_

#include <chrono>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "src/internal/sleeper.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Not reentrant. A thread may destroy the mutex as soon as it has unlocked it,
// even if the previous holder has not yet returned from Unlock.
class ABSL_LOCKABLE Mutex {
 public:
  // A condition reads only state that the mutex guards. It runs with the mutex
  // held, on any thread that unlocks the mutex.
  using Condition = absl::FunctionRef<bool()>;

  void Lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    mutex_.lock();
  }

  bool TryLock()
      ABSL_EXCLUSIVE_TRYLOCK_FUNCTION(true) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return mutex_.try_lock();
  }

  void Unlock() ABSL_UNLOCK_FUNCTION() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    if (waiters_ == nullptr) return mutex_.unlock();
    Sleeper::UnlockAndWake(&mutex_, NextToWake());
  }

  // Tells the compiler's analysis that the caller holds the mutex.
  void AssertHeld() const ABSL_ASSERT_EXCLUSIVE_LOCK() {}

  // Releases the mutex until `condition` holds.
  void Await(Condition condition) ABSL_EXCLUSIVE_LOCKS_REQUIRED(this) {
    while (!condition()) SleepOnce(condition, absl::InfiniteDuration());
  }

  // The same for at most `timeout`. Returns whether `condition` holds.
  bool AwaitWithTimeout(Condition condition, absl::Duration timeout)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(this) {
    while (!condition()) {
      if (timeout <= absl::ZeroDuration()) return false;
      const auto start = std::chrono::steady_clock::now();
      if (!SleepOnce(condition, timeout)) return condition();
      timeout -= absl::FromChrono(std::chrono::steady_clock::now() - start);
    }
    return true;
  }

 private:
  struct Waiter {
    explicit Waiter(Condition awaited) : condition(awaited) {}

    Condition condition;
    Sleeper sleeper;
    bool is_woken = false;
    Waiter* next = nullptr;
  };

  // Returns the oldest sleeper whose condition holds, or null. Waking one is
  // enough, because that thread wakes the next when it releases the mutex.
  Sleeper* NextToWake() {
    for (Waiter* waiter = waiters_; waiter != nullptr; waiter = waiter->next) {
      if (waiter->is_woken || !waiter->condition()) continue;
      waiter->is_woken = true;
      return &waiter->sleeper;
    }
    return nullptr;
  }

  // Returns the list's pointer to `waiter`. For null, that is the list's end.
  Waiter** LinkTo(const Waiter* waiter) {
    Waiter** link = &waiters_;
    while (*link != waiter) link = &(*link)->next;
    return link;
  }

  // Returns false if `timeout` has passed.
  bool SleepOnce(Condition condition, absl::Duration timeout) {
    Sleeper* const other = NextToWake();
    Waiter self(condition);
    *LinkTo(nullptr) = &self;
    const bool is_early = self.sleeper.WakeAndSleep(&mutex_, other, timeout);
    *LinkTo(&self) = self.next;
    return is_early;
  }

  std::mutex mutex_;
  Waiter* waiters_ = nullptr;  // Each is on the stack of its thread.
};

class ABSL_SCOPED_LOCKABLE MutexLock {
 public:
  explicit MutexLock(Mutex* mu) ABSL_EXCLUSIVE_LOCK_FUNCTION(mu) : mu_(mu) {
    mu_->Lock();
  }
  ~MutexLock() ABSL_UNLOCK_FUNCTION() { mu_->Unlock(); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

 private:
  Mutex* const mu_;
};

// Returns the condition that `*flag` is true.
inline auto WhenSet(const bool* flag) {
  return [flag] { return *flag; };
}

// Returns the condition that the method `holds` of `object` returns true.
template <typename T>
auto When(const T* object, bool (T::*holds)() const) {
  return [object, holds] { return (object->*holds)(); };
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_MUTEX_H_

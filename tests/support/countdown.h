// SPDX-License-Identifier: Apache-2.0
//
// Countdown: lets threads wait until a number of events have happened.

#ifndef TRIVET_TESTS_SUPPORT_COUNTDOWN_H_
#define TRIVET_TESTS_SUPPORT_COUNTDOWN_H_

#include "src/internal/mutex.h"

namespace trivet {

class Countdown {
 public:
  explicit Countdown(int count) : count_(count) {}

  void DecrementCount() {
    const internal::MutexLock lock(&mu_);
    --count_;
  }

  void Wait() {
    const internal::MutexLock lock(&mu_);
    mu_.Await([this] { return count_ == 0; });
  }

  void ArriveAndWait() {
    DecrementCount();
    Wait();
  }

 private:
  internal::Mutex mu_;
  int count_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_COUNTDOWN_H_

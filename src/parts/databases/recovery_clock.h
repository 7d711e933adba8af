// SPDX-License-Identifier: Apache-2.0
//
// The only sources of time and randomness for a Databases object.

#ifndef TRIVET_SRC_PARTS_DATABASES_RECOVERY_CLOCK_H_
#define TRIVET_SRC_PARTS_DATABASES_RECOVERY_CLOCK_H_

#include <chrono>
#include <functional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using RecoveryTime = std::chrono::steady_clock::time_point;
using RecoveryClock = std::function<RecoveryTime()>;

struct RecoverySources {
  // Waits for `condition`, for at most `timeout`. In a simulation, the wait may
  // end early.
  void Await(Mutex* mu, Mutex::Condition condition,
             absl::Duration timeout) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    if (simulate_wait == nullptr) {
      mu->AwaitWithTimeout(condition, timeout);
    } else if (!condition()) {
      mu->Unlock();
      simulate_wait(timeout);
      mu->Lock();
    }
  }

  RecoveryClock now = [] { return std::chrono::steady_clock::now(); };
  std::string process = UniqueId();

  // A simulation sets both of these functions to run the background recovery
  // without threads. The constructor of Databases then runs that recovery
  // itself, and acts as if the destructor began when `is_stopping` returns
  // true.
  std::function<void(absl::Duration)> simulate_wait = nullptr;
  std::function<bool()> is_stopping = nullptr;
};

// Returns a thread-local pointer, which a simulation sets to supply its own
// clock and process id. While the pointer is not null, each Databases object
// that this thread constructs uses a copy of the RecoverySources that it points
// to.
TRIVET_EXPORT const RecoverySources*& RecoverySourcesOfThisThread();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RECOVERY_CLOCK_H_

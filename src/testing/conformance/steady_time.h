// SPDX-License-Identifier: Apache-2.0
//
// The reference clock of the promises that run in real time.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_STEADY_TIME_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_STEADY_TIME_H_

#include <chrono>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the time since an arbitrary origin.
inline absl::Duration SteadyTime() {
  return absl::FromChrono(std::chrono::duration_cast<std::chrono::nanoseconds>(
      std::chrono::steady_clock::now().time_since_epoch()));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_STEADY_TIME_H_

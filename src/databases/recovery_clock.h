// SPDX-License-Identifier: Apache-2.0
//
// The only sources of time and randomness for a Databases object.

#ifndef TRIVET_SRC_DATABASES_RECOVERY_CLOCK_H_
#define TRIVET_SRC_DATABASES_RECOVERY_CLOCK_H_

#include <chrono>
#include <functional>
#include <string>

#include "src/internal/random.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using RecoveryTime = std::chrono::steady_clock::time_point;
using RecoveryClock = std::function<RecoveryTime()>;

struct RecoverySources {
  RecoveryClock now = [] { return std::chrono::steady_clock::now(); };
  std::string process = UniqueId();
};

// Returns a thread-local pointer, which a simulation sets to supply its own
// clock and process id. While the pointer is not null, each Databases object
// that this thread constructs uses a copy of the RecoverySources that it points
// to.
TRIVET_EXPORT const RecoverySources*& RecoverySourcesOfThisThread();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_RECOVERY_CLOCK_H_

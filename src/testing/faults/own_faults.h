// SPDX-License-Identifier: Apache-2.0
//
// Helpers for the Faulty* wrappers. The wrappers use their own fault names, to
// distinguish their faults from those of the simulated interfaces beneath them.

#ifndef TRIVET_SRC_TESTING_FAULTS_OWN_FAULTS_H_
#define TRIVET_SRC_TESTING_FAULTS_OWN_FAULTS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns a uniformly distributed duration in 0..most.
inline absl::Duration DrawDuration(testing::SimHost* host,
                                   std::string_view kind,
                                   std::string_view place,
                                   absl::Duration most) {
  const auto limit = static_cast<uint64_t>(absl::ToInt64Nanoseconds(most));
  return absl::Nanoseconds(host->Draw(kind, place) % (limit + 1));
}

// Returns the delay of one network hop.
inline absl::Duration DrawDelay(testing::SimHost* host, const std::string& leg,
                                std::string_view place) {
  const testing::FaultOptions& faults = host->faults();
  absl::Duration delay =
      faults.delay_min +
      DrawDuration(host, leg, place, faults.delay_max - faults.delay_min);
  // Draw the tail even if it is unused, so that muting the fault does not shift
  // later draws.
  const absl::Duration tail =
      DrawDuration(host, "long " + leg, place, faults.delay_tail_max);
  if (host->Strikes("long " + leg, faults.delay_tail, place)) delay += tail;
  return delay;
}

inline absl::Status Crashed() {
  return absl::UnavailableError("the process has crashed");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_FAULTS_OWN_FAULTS_H_

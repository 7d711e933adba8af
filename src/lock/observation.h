// SPDX-License-Identifier: Apache-2.0
//
// Observation: one event in the life of a lease, for counters and observers.

#ifndef TRIVET_SRC_LOCK_OBSERVATION_H_
#define TRIVET_SRC_LOCK_OBSERVATION_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Observation {
  enum class Kind {
    kWait,
    kGrant,
    kGiveUp,
    kRenewal,
    kRelease,
    kLoss,
    kFailedAttempt,
    kGraceRefusal  // Only for the log; see GracePeriod.
  };

  void AddTo(LockCounters* counters) const;
  void ReportTo(LockObserver* observer, std::string_view lock) const;

  uint64_t session;
  Kind kind;
  // How long the wait, the renewal or the lease has lasted.
  absl::Duration duration = {};
  absl::Status status = {};
  FencingToken token = {};
  // For kGiveUp: the store has answered other requests during the wait.
  bool is_store_busy = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_OBSERVATION_H_

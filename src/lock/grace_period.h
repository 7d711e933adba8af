// SPDX-License-Identifier: Apache-2.0
//
// GracePeriod: the rule for a store that may have forgotten its leases, such as
// a Redis that has restarted, or a replica that was promoted while it lagged.
//
// The holder of a forgotten lease keeps working until its next renewal is
// refused, or until its lease has run out. So such a store grants no free lock
// until a ttl has passed since it took over. The store does not know the
// forgotten holders' ttls, and uses that of the caller instead. Renewals and
// releases go on, and so does an Acquire that its holder repeats.
//
// A store's adapter finds out when the server took over, and compares that time
// with these lengths in the same atomic step that grants the lock.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_LOCK_GRACE_PERIOD_H_
#define TRIVET_SRC_LOCK_GRACE_PERIOD_H_

#include <atomic>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The name of the event that a LockClient logs during a grace period.
inline constexpr char kGraceEvent[] = "grace_period";

class TRIVET_EXPORT GracePeriod {
 public:
  // Returns for how long after the takeover an Acquire of a free lock is
  // refused.
  absl::Duration OfAcquire(std::string_view lock, absl::Duration ttl);

  // Returns for how long after the takeover FindHeld reports every lock as
  // held. A writer that has a shared lock's gate would otherwise overlook the
  // forgotten readers. FindHeld has no ttl, so this is the longest ttl with
  // which the backend was asked for a gate.
  absl::Duration OfFindHeld() const;

 private:
  std::atomic<int64_t> longest_gate_micros_{0};
};

// Returns the result of an Acquire that a grace period refuses for another
// `left`. `takeover` is a clause such as "Redis has restarted". The status
// counts as a refusal and not as a failure of the store, and its message takes
// the place of "someone else holds the lock".
TRIVET_EXPORT absl::Status GraceRefusal(std::string_view takeover,
                                        absl::Duration left);
TRIVET_EXPORT bool IsGraceRefusal(const absl::Status& status);

// Returns the `left` of a GraceRefusal.
TRIVET_EXPORT absl::Duration GraceLeftIn(const absl::Status& refusal);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_GRACE_PERIOD_H_

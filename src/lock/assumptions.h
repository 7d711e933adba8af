// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of locks and jobs depends, each with what
// breaks beyond it. The ttl and the bound on clock rates are in LeaseOptions.

#ifndef TRIVET_SRC_LOCK_ASSUMPTIONS_H_
#define TRIVET_SRC_LOCK_ASSUMPTIONS_H_

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Clocks of the same name differ by at most this; see Executor::ClockName.
// Beyond it, a process that continues another's watch takes over a
// compare-and-set lease that is still valid.
inline constexpr absl::Duration kSameClockError = absl::Seconds(1);

// A deleted register counts as held if this process saw a holder within the
// ttl plus this time. Beyond it, the register counts as free and cleaned up, so
// the lock is granted at once, although that holder may have renewed.
inline constexpr absl::Duration kRemembersHolderFor = absl::Minutes(10);

// A job's record lasts as long as the store allows, and at least for its period
// and this long. Beyond it, a caller that asks for a finished period may run
// that period again.
inline constexpr absl::Duration kRecordRetention = absl::Hours(24);

// Every process, of any release, gives a shared lock this many slots. An
// exclusive holder would overlook a shared holder in a slot beyond them.
inline constexpr int kSlots = 64;

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_ASSUMPTIONS_H_

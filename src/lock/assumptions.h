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

// Two clocks with the same Executor::ClockName differ by at most this much. If
// they differed by more, a process that continues another process's watch (see
// cas/cas_watch.h) could take over a lease that is still valid.
inline constexpr absl::Duration kSameClockError = absl::Seconds(1);

// If a lock's register is deleted, this process treats the lock as held if it
// saw a holder within the ttl plus this time. After that time it takes the
// deletion for a cleanup, and grants the lock at once, although that holder may
// have renewed its lease meanwhile.
inline constexpr absl::Duration kRemembersHolderFor = absl::Minutes(10);

// A job's record lasts as long as the store allows, and at least for the job's
// period plus this time. Once the record has expired, a caller that asks for a
// finished period may run that period again.
inline constexpr absl::Duration kRecordRetention = absl::Hours(24);

// The number of slots of a shared lock, which must be the same in every
// release. An exclusive caller checks only this many slots, so it would
// overlook a shared holder in a higher slot.
inline constexpr int kSlots = 64;

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_ASSUMPTIONS_H_

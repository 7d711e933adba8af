// SPDX-License-Identifier: Apache-2.0
//
// Reservations provide fairness in stores that keep no queue of waiters. In
// such a store, the fastest request wins after a release, so a distant process
// would starve. A waiter that has been refused for some time therefore reserves
// the next grant. If several waiters do so, the one that has waited longest
// gets the reservation. The store then refuses the lock to other waiters and to
// TryLock. Jobs and the slots of shared locks use LockBackend::Acquire, which
// ignores reservations.
//
// Safety does not depend on these constants, because a reservation can only
// cause a request to be refused.

#ifndef TRIVET_SRC_STORE_RESERVATION_H_
#define TRIVET_SRC_STORE_RESERVATION_H_

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A refused waiter reserves the lock once it has waited this long. Reserving at
// once would cost throughput, because a reserved lock stays idle for a round
// trip to the waiter that reserved it.
inline constexpr absl::Duration kReserveAfter = absl::Milliseconds(250);

// How long a free lock stays reserved. This must cover the notification of the
// release and the waiter's next request, which together take one round trip, or
// two if an earlier request is still under way. If the waiter that holds the
// reservation has died, the other waiters are delayed by this much.
inline constexpr absl::Duration kReservationLasts = absl::Milliseconds(250);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_RESERVATION_H_

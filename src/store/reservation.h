// SPDX-License-Identifier: Apache-2.0
//
// Fairness in stores that keep no queue. After a release the fastest request
// wins there, so a process that is farther away would starve. A waiter that has
// been refused for long therefore reserves the next grant, and the one that has
// waited longest keeps the reservation. It refuses other waiters and tries.
// Jobs and the slots of shared locks use LockBackend::Acquire, which ignores
// it.
//
// Safety does not depend on these constants: a reservation only refuses.

#ifndef TRIVET_SRC_STORE_RESERVATION_H_
#define TRIVET_SRC_STORE_RESERVATION_H_

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A refused waiter reserves once it has waited this long. A reserved lock is
// idle for its reserver's round trip, so reserving at once costs throughput.
inline constexpr absl::Duration kReserveAfter = absl::Milliseconds(250);

// How long a free lock stays reserved. The hint and the reserver's request
// take one round trip, or two if an earlier request is still under way. A
// reserver that has died delays the other waiters by this much.
inline constexpr absl::Duration kReservationLasts = absl::Milliseconds(250);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_RESERVATION_H_

// SPDX-License-Identifier: Apache-2.0
// The time limits on which the detection of a former SQL primary depends. Each
// comment says what happens once its limit has passed. See primary_watch.h.

#ifndef TRIVET_SRC_IO_ASSUMPTIONS_H_
#define TRIVET_SRC_IO_ASSUMPTIONS_H_

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A running server answers a probe within this time, or half of answer_timeout
// if that is less. A slower server is left out, so a second or newer primary
// goes unnoticed.
inline constexpr absl::Duration kPrimaryProbeTimeMax = absl::Seconds(1);

// All addresses are probed again this often. Until then, an open connection
// keeps using a former primary that still accepts writes.
inline constexpr absl::Duration kPrimaryRecheckEvery = absl::Seconds(10);
static_assert(kPrimaryProbeTimeMax < kPrimaryRecheckEvery);

// The same for a store of leases. One renewal starts the probes and the next
// one gets their result, so a holder leaves the former primary within two
// renewals. Beyond that, the new primary's grace period could end first.
inline constexpr absl::Duration kLeasePrimaryRecheckEvery = absl::Seconds(4);

// After a check that an address still leads to the connected server, the result
// is trusted for this long. If the address moves within that time, recovery can
// read a decision from the former server, which lacks the latest commits.
inline constexpr absl::Duration kAddressCheckLasts = absl::Seconds(1);
static_assert(kAddressCheckLasts < kPrimaryRecheckEvery);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_ASSUMPTIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// StopMargin: decides how long before its lease ends a holder must stop. The
// work of RunLocked and the leader of a LeaderElection both follow this rule.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_LOCK_STOP_MARGIN_H_
#define TRIVET_SRC_LOCK_STOP_MARGIN_H_

#include <algorithm>

#include "absl/time/time.h"
#include "src/lock/lease_timing.h"
#include "trivet/config.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class StopMargin {
 public:
  StopMargin() = default;

  // Create the margin when the holder receives `lease`. `ttl` is the ttl that
  // the client asks for.
  StopMargin(const Lease& lease, absl::Duration ttl, absl::Duration wanted)
      : margin_max_(StopMarginFor(ttl, wanted)), longest_(lease.ValidFor()) {}

  // Returns the time until the holder must stop, unless `lease` is renewed. The
  // result is zero or negative if the holder must stop now.
  //
  // A grant may arrive late, or be shorter than was asked for, and the full
  // margin could then stop the holder at once. So the margin is at most half of
  // the longest validity that the lease has had.
  absl::Duration TimeLeft(const Lease& lease) {
    const absl::Duration valid_for = lease.ValidFor();
    longest_ = std::max(longest_, valid_for);
    // A timer for less than a nanosecond would fire before the clock has moved.
    return absl::Trunc(valid_for - std::min(margin_max_, longest_ / 2),
                       absl::Nanoseconds(1));
  }

 private:
  absl::Duration margin_max_;
  absl::Duration longest_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_STOP_MARGIN_H_

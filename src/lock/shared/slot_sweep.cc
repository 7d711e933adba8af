// SPDX-License-Identifier: Apache-2.0

#include "src/lock/shared/slot_sweep.h"

#include <algorithm>

#include "absl/time/time.h"
#include "src/lock/lease_group.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void SlotSweep::Advance(LeaseGroup* group, const Parts& parts,
                        MonotonicTime watching_since) {
  if (parts.empty()) return;
  const MonotonicTime now = group->now();
  if (now >= try_at_) {
    const auto next = parts.upper_bound(last_tried_);
    last_tried_ = (next == parts.end() ? parts.begin() : next)->first;
    group->Hint(last_tried_);

    // The sweep speeds up shortly before the caller's timeout, so that the
    // caller does not give up while a slot has long been free.
    const absl::Duration retry_max = group->options().retry_max;
    const MonotonicTime last_round = group->give_up_at() - retry_max;
    const absl::Duration watched = now - watching_since;
    const absl::Duration round = Round(
        *group, now < last_round ? watched : std::min(watched, retry_max));
    try_at_ = now + std::max(round / slots_, absl::Nanoseconds(1));
    if (now < last_round) try_at_ = std::min(try_at_, last_round);
  }
  group->WakeAt(try_at_);
}

// Returns how long one round over all slots takes. Up to retry_max, that time
// grows as fast as the back-off of a plain lock's waiter.
absl::Duration SlotSweep::Round(const LeaseGroup& group,
                                absl::Duration watched) const {
  const LeaseOptions& options = group.options();
  const absl::Duration back_off =
      std::clamp(watched, options.retry_min, options.retry_max);
  const absl::Duration longest = options.retry_max * slots_ * 3 / 4;
  return std::min(std::max(back_off, watched / 4), longest);
}

void SlotSweep::OnHint(LeaseGroup* group, PartId part) {
  const PartId request = group->Ask(LeaseGroup::Method::kInspect,
                                    {group->Of(part).key->lock, "", ""});
  inspected_[request] = part;
}

void SlotSweep::OnInspected(LeaseGroup* group, const Parts& parts,
                            PartId request, bool is_held) {
  const auto inspected = inspected_.extract(request);
  if (!inspected.empty() && !is_held && parts.count(inspected.mapped()) > 0)
    group->Hint(inspected.mapped());
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

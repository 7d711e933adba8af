// SPDX-License-Identifier: Apache-2.0
//
// SlotSweep: watches a shared lock's slots on a store that cannot read them all
// with one request (G7).
//
// It lets the waiting parts try their slots in turn. A round over all slots
// takes a quarter of the time that the caller has watched them, so a free slot
// adds about that much to a wait. The sweep slows down until it tries one
// slot in 3/4 of retry_max, whatever the limit is.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_SHARED_SLOT_SWEEP_H_
#define TRIVET_SRC_LOCK_SHARED_SLOT_SWEEP_H_

#include <map>

#include "absl/time/time.h"
#include "src/lock/lease_group.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SlotSweep {
 public:
  using PartId = LeaseGroup::PartId;
  using Parts = std::map<PartId, int>;  // The waiting parts, and their slots.

  explicit SlotSweep(int slots) : slots_(slots) {}

  // Call this method in each step while the caller watches the slots.
  void Advance(LeaseGroup* group, const Parts& parts,
               MonotonicTime watching_since);

  // Takes the store's hint for `part`, and inspects its slot. An Acquire would
  // make the store hint again when the holder's lease is next due to expire, so
  // each slot would cost a request in each ttl.
  void OnHint(LeaseGroup* group, PartId part);

  // Ignores the replies to other requests.
  void OnInspected(LeaseGroup* group, const Parts& parts, PartId request,
                   bool is_held);

 private:
  absl::Duration Round(const LeaseGroup& group, absl::Duration watched) const;

  int slots_;
  PartId last_tried_ = LeaseGroup::kWhole;
  MonotonicTime try_at_ = MonotonicTime::InfinitePast();
  std::map<PartId, PartId> inspected_;  // For each request, its part.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_SHARED_SLOT_SWEEP_H_

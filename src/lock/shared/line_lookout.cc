// SPDX-License-Identifier: Apache-2.0

#include "src/lock/shared/line_lookout.h"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/internal/status.h"
#include "src/lock/assumptions.h"
#include "src/lock/lease_group.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void LineLookout::Reset(LeaseGroup* group) {
  DropProbes(group);
  room_request_ = line_request_ = LeaseGroup::kWhole;
  suspect_.reset();
  may_pass_ = false;
  const auto percent = static_cast<int64_t>(75 + group->Random() % 25);
  look_at_ = group->now() + group->options().retry_max * percent / 100;
}

bool LineLookout::MayPass(LeaseGroup* group) {
  CheckProbes(group);
  if (group->now() >= look_at_) LookForRoom(group);
  group->WakeAt(look_at_);
  return may_pass_;
}

void LineLookout::LookForRoom(LeaseGroup* group) {
  using Method = LeaseGroup::Method;
  const LeaseKey& key = group->key();
  look_at_ = MonotonicTime::InfiniteFuture();
  if (limit_ == kSlots) {  // Readers line up for the gate, and not for a slot.
    room_request_ = group->Ask(Method::kInspect, {key.lock, "", ""});
  } else if (can_read_) {
    room_request_ =
        group->Ask(Method::kFindHeld, {key.lock + ".", "", ""}, {}, limit_);
  } else {
    unprobed_ = limit_;
    StartProbes(group);
  }
}

// A few at a time, so that a slow store gets fewer.
void LineLookout::StartProbes(LeaseGroup* group) {
  constexpr size_t kProbesMax = 4;
  const LeaseKey& key = group->key();
  for (; unprobed_ > 0 && probes_.size() < kProbesMax; --unprobed_) {
    const PartId probe = group->StartPart(
        SlotName(key.lock, next_slot_), SlotOwner({}, key.owner), group->now());
    probes_[probe] = std::exchange(next_slot_, (next_slot_ + 1) % limit_);
  }
}

void LineLookout::CheckProbes(LeaseGroup* group) {
  for (auto probe = probes_.begin(); probe != probes_.end();) {
    const auto& part = group->Of(probe->first);
    if (part.IsHeld()) {
      next_slot_ = probe->second;
      return OnRoom(group, /*has_room=*/true);
    }
    probe = part.IsWaiting() ? std::next(probe) : probes_.erase(probe);
    if (probes_.empty() && unprobed_ > 0) return StartProbes(group);
    if (probes_.empty()) return OnRoom(group, /*has_room=*/false);
  }
}

void LineLookout::DropProbes(LeaseGroup* group) {
  for (const auto& [part, slot] : std::exchange(probes_, {})) group->Drop(part);
}

void LineLookout::OnFound(LeaseGroup* group, PartId part,
                          const absl::StatusOr<std::vector<int>>& held) {
  if (part != room_request_) return;
  can_read_ = !IsPermanent(held.status());
  if (!can_read_) return LookForRoom(group);
  OnRoom(group, held.ok() && static_cast<int>(held->size()) < limit_);
}

void LineLookout::OnRoom(LeaseGroup* group, bool has_room) {
  if (!has_room) return Reset(group);
  DropProbes(group);
  line_request_ = group->Ask(LeaseGroup::Method::kInspect,
                             {LineName(group->key().lock, limit_), "", ""});
}

void LineLookout::OnInspected(LeaseGroup* group, PartId part,
                              FencingToken holder) {
  if (part == room_request_) return OnRoom(group, holder == FencingToken());
  if (part != line_request_) return;
  may_pass_ = std::exchange(suspect_, holder) == holder;
  look_at_ = group->now() + group->options().retry_max * 1.1;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

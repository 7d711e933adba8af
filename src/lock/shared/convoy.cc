// SPDX-License-Identifier: Apache-2.0

#include "src/lock/shared/convoy.h"

#include <bitset>
#include <cstddef>
#include <optional>

#include "absl/status/status.h"
#include "src/lock/assumptions.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void Convoy::Join(Member member) {
  ++members_;
  waiting_.insert(member);
}

void Convoy::Rejoin(Member member, Woken* woken) {
  TakePass(member, woken);
  waiting_.insert(member);
}

void Convoy::Leave(Member member, MonotonicTime now, Woken* woken) {
  --members_;
  waiting_.erase(member);
  if (IsLeader(member)) {
    leader_ = kNobody;
    passes_.clear();
    // The gate now stays free for about a round trip. On a store without a
    // queue, a writer would otherwise never find it free.
    if (opened_at_ <= now) next_leader_at_ = now + (now - opened_at_);
    opened_at_ = MonotonicTime::InfiniteFuture();
  }
  TakePass(member, woken);
  if (leader_ == kNobody && has_waiters()) woken->push_back(*waiting_.begin());
}

void Convoy::TakePass(Member member, Woken* woken) {
  if (passes_.erase(member) > 0 && HasOnlyLeaderPass())
    woken->push_back(leader_);
}

MonotonicTime Convoy::LeadsAt(Member member) const {
  const bool is_next = leader_ == kNobody && member == *waiting_.begin();
  return is_next ? next_leader_at_ : MonotonicTime::InfiniteFuture();
}

void Convoy::Lead(Member member) {
  waiting_.erase(member);
  leader_ = member;
}

void Convoy::Open(Pass first, const std::bitset<kSlots>& free,
                  MonotonicTime now, Woken* woken) {
  opened_at_ = now;
  status = absl::OkStatus();
  for (int i = 0; i < kSlots; ++i) {
    Pass pass = first;
    pass.slot = (first.slot + i) % kSlots;
    if (!free[static_cast<size_t>(pass.slot)]) continue;
    if (passes_.emplace(leader_, pass).second) continue;
    if (!has_waiters()) return;
    woken->push_back(waiting_.extract(waiting_.begin()).value());
    passes_.emplace(woken->back(), pass);
  }
}

std::optional<Convoy::Pass> Convoy::PassOf(Member member,
                                           MonotonicTime now) const {
  const auto found = passes_.find(member);
  if (found == passes_.end() || now >= found->second.valid_until)
    return std::nullopt;
  return found->second;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

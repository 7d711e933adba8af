// SPDX-License-Identifier: Apache-2.0

#include "src/lock/shared/line_lookout.h"

#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/lock/assumptions.h"
#include "src/lock/lease_group.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// An entry is kept for longer than a dead caller's place in line can last, even
// with a long ZooKeeper session.
void PassedCallers::Add(MonotonicTime now, const std::string& line,
                        FencingToken token) {
  constexpr absl::Duration kRetention = absl::Minutes(2);
  for (auto at = by_line_.begin(); at != by_line_.end();)
    at = at->second.forget_at <= now ? by_line_.erase(at) : std::next(at);
  by_line_[line] = {token, now + kRetention};
}

std::optional<FencingToken> PassedCallers::Find(MonotonicTime now,
                                                const std::string& line) const {
  const auto found = by_line_.find(line);
  if (found == by_line_.end() || found->second.forget_at <= now)
    return std::nullopt;
  return found->second.token;
}

LineLookout::LineLookout(const std::string& lock, int limit,
                         PassedCallers* passed)
    : line_(LineName(lock, limit)), limit_(limit), passed_(passed) {}

void LineLookout::Reset(LeaseGroup* group) {
  first_.reset();
  EndLook(group, /*has_room=*/false);
  if (passed_->Find(group->now(), line_).has_value()) look_at_ = group->now();
}

LineLookout::Verdict LineLookout::Advance(LeaseGroup* group) {
  if (group->now() >= look_at_) {
    look_at_ = MonotonicTime::InfiniteFuture();
    line_request_ = group->Ask(LeaseGroup::Method::kInspect, {line_, "", ""});
  }
  group->WakeAt(look_at_);
  return verdict_;
}

// The token 0 identifies no caller, so it is not remembered. A look finds that
// token if its request has failed, or if the line is free.
void LineLookout::OnPassed(MonotonicTime now) {
  if (suspect_ != FencingToken()) passed_->Add(now, line_, suspect_);
}

void LineLookout::OnInspected(LeaseGroup* group, PartId part,
                              FencingToken holder) {
  if (part == line_request_) return OnFirstInLine(group, holder);
  if (part == room_request_) EndLook(group, holder == FencingToken());
}

void LineLookout::OnFirstInLine(LeaseGroup* group, FencingToken first) {
  using Method = LeaseGroup::Method;
  if (passed_->Find(group->now(), line_) == first) {
    verdict_ = Verdict::kHasPassed;
    return;
  }
  // G7: if the first in line has changed, that caller is not stuck. The slots
  // are then not read, because reading them can be costly while they change.
  if (std::exchange(first_, first).value_or(first) != first)
    return EndLook(group, /*has_room=*/false);
  // The previous look has found room, and the same caller is still first. The
  // room is not checked again, because another client may have passed the line
  // and taken it.
  if (had_room_) {
    EndLook(group, /*has_room=*/false);
    verdict_ = Verdict::kMayPass;
    suspect_ = first;
    return;
  }
  const std::string& lock = group->key().lock;
  if (limit_ == kSlots) {  // Readers line up for the gate, and not for a slot.
    room_request_ = group->Ask(Method::kInspect, {lock, "", ""});
  } else {
    room_request_ =
        group->Ask(Method::kFindHeld, {lock + ".", "", ""}, {}, limit_);
  }
}

void LineLookout::OnFound(LeaseGroup* group, PartId part,
                          const absl::StatusOr<std::vector<int>>& held) {
  if (part != room_request_) return;
  EndLook(group, held.ok() && static_cast<int>(held->size()) < limit_);
}

void LineLookout::EndLook(LeaseGroup* group, bool has_room) {
  line_request_ = room_request_ = LeaseGroup::kWhole;
  had_room_ = has_room;
  verdict_ = Verdict::kWait;
  const auto percent =
      static_cast<int64_t>(has_room ? 110 : 75 + group->Random() % 25);
  look_at_ = group->now() + group->options().retry_max * percent / 100;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/lock/lease_group.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

bool IsFinal(LeaseState state) {
  return state == LeaseState::kReleased || state == LeaseState::kLost;
}

}  // namespace

LeaseGroup::Call LeaseGroup::Call::Of(const LeaseMachine::Request& request) {
  const auto with = [&](Method own) {
    return Call{request.id, own, request.deadline};
  };
  switch (request.method) {
    case LeaseMachine::Method::kAcquire:
      return with(Method::kAcquire);
    case LeaseMachine::Method::kRenew:
      return with(Method::kRenew);
    case LeaseMachine::Method::kRelease:
      return with(Method::kRelease);
    case LeaseMachine::Method::kAwaitRelease:
      break;
  }
  return with(Method::kAwaitRelease);
}

bool LeaseGroup::Part::IsWaiting() const {
  return machine.state() == LeaseState::kAcquiring ||
         machine.state() == LeaseState::kWaiting;
}

LeaseGroup::LeaseGroup(LeaseKey key, const LeaseOptions& options,
                       uint64_t jitter_seed)
    : key_(std::move(key)), options_(options), random_(jitter_seed) {}

MonotonicTime LeaseGroup::valid_until() const {
  if (state_ != LeaseState::kHeld) return MonotonicTime::InfinitePast();
  return Of(kept_).machine.valid_until();
}

absl::Status LeaseGroup::renewal_status() const {
  if (state_ != LeaseState::kHeld) return absl::OkStatus();
  return Of(kept_).machine.renewal_status();
}

MonotonicTime LeaseGroup::NextWakeup() const {
  MonotonicTime next = wakeup_;
  for (const auto& [id, part] : parts_)
    next = std::min(next, part.machine.NextWakeup());
  return next;
}

bool LeaseGroup::Finished() const { return IsFinal(state_) && parts_.empty(); }

std::vector<std::shared_ptr<const LeaseKey>> LeaseGroup::Keys() const {
  std::vector<std::shared_ptr<const LeaseKey>> keys;
  keys.reserve(parts_.size());
  for (const auto& [id, part] : parts_) keys.push_back(part.key);
  return keys;
}

// --- Steps -------------------------------------------------------------------

void LeaseGroup::BeginStep(MonotonicTime now, Effects* effects) {
  now_ = now;
  effects_ = effects;
  wakeup_ = MonotonicTime::InfiniteFuture();
  for (auto& [id, part] : parts_) {
    if (part.machine.NextWakeup() <= now)
      StepPart(id, &part, LeaseMachine::Ticked{});
  }
}

void LeaseGroup::Deliver(PartId part, Event&& event) {
  if (std::holds_alternative<MarkDoneRequested>(event)) {
    effects_->marked_done = absl::OkStatus();  // There is no period to mark.
    return;
  }
  auto* const plain = std::get_if<LeaseMachine::Event>(&event);
  if (plain == nullptr) return;
  if (part == kWhole) return OnWhole(*plain);
  const auto found = parts_.find(part);
  if (found == parts_.end()) return;
  if (std::holds_alternative<LeaseMachine::MaybeFreed>(*plain))
    found->second.awaits_hint = false;
  StepPart(part, &found->second, std::move(*plain));
}

void LeaseGroup::OnWhole(const LeaseMachine::Event& event) {
  const bool releases =
      std::holds_alternative<LeaseMachine::ReleaseRequested>(event);
  const bool cancels = std::holds_alternative<LeaseMachine::Cancelled>(event);
  if (const auto* const started = std::get_if<LeaseMachine::Started>(&event)) {
    give_up_at_ = started->wait ? started->give_up_at : now_;
  } else if (IsPending() && (releases || cancels)) {
    GiveUp(absl::CancelledError("cancelled"));
  } else if (state_ == LeaseState::kHeld && releases) {
    Drop(kept_);
  }
}

void LeaseGroup::EndStep() {
  if (state_ == LeaseState::kHeld && !Of(kept_).IsHeld()) {
    const bool is_lost = Of(kept_).machine.state() == LeaseState::kLost;
    state_ = is_lost ? LeaseState::kLost : LeaseState::kReleasing;
    effects_->why = Of(kept_).why;
  }
  bool have_all_ended = true;
  for (auto at = parts_.begin(); at != parts_.end();) {
    const Part& part = at->second;
    if (at->first == kept_) released_ = part.why;
    have_all_ended = have_all_ended && IsFinal(part.machine.state());
    at = part.machine.Finished() ? parts_.erase(at) : std::next(at);
  }
  if (state_ == LeaseState::kReleasing && have_all_ended) {
    state_ = LeaseState::kReleased;
    effects_->why.Update(released_);
  }
}

// --- Parts -------------------------------------------------------------------

LeaseGroup::PartId LeaseGroup::StartPart(std::string lock, std::string owner,
                                         MonotonicTime give_up_at,
                                         absl::Duration poll,
                                         std::optional<absl::Duration> ttl) {
  const PartId id = NewPartId();
  Part part = {std::make_shared<const LeaseKey>(
                   LeaseKey{std::move(lock), LeaseIdOf(id), std::move(owner)}),
               LeaseMachine(options_, Random()), ttl.value_or(options_.ttl)};
  StepPart(id, &parts_.emplace(id, std::move(part)).first->second,
           LeaseMachine::Started{give_up_at, /*wait=*/now_ < give_up_at,
                                 /*finish_first_attempt=*/true, poll});
  return id;
}

void LeaseGroup::Hint(PartId part) {
  StepPart(part, &parts_.at(part), LeaseMachine::MaybeFreed{});
}

void LeaseGroup::AwaitNextHint(PartId part) {
  effects_->requests.push_back(
      {{NewPartId(), Method::kAwaitRelease, MonotonicTime::InfiniteFuture()},
       {part, Of(part).key, options_.ttl}});
}

LeaseGroup::PartId LeaseGroup::Ask(Method method, LeaseKey key,
                                   absl::Duration ttl, int count) {
  const PartId id = NewPartId();
  effects_->requests.push_back(
      {{id, method, now_ + options_.request_timeout},
       {id, std::make_shared<const LeaseKey>(std::move(key)), ttl, count}});
  return id;
}

std::string LeaseGroup::LeaseIdOf(PartId part) const {
  return absl::StrCat(key_.lease_id, "-", part);
}

void LeaseGroup::StepPart(PartId id, Part* part, LeaseMachine::Event&& event) {
  LeaseMachine::Effects own;
  part->machine.NoteProgress(progress_);
  part->machine.NoteRenewal(latest_renewal_);
  part->machine.Step(now_, std::move(event), &own);
  if (own.entered.has_value()) part->why = std::move(own.why);
  for (const LeaseMachine::Request& request : own.requests) {
    // L6: at most one AwaitRelease may be outstanding. After a call of Hint,
    // the part asks for another, although the store has not answered the first.
    if (request.method == LeaseMachine::Method::kAwaitRelease &&
        std::exchange(part->awaits_hint, true))
      continue;
    effects_->requests.push_back(
        {Call::Of(request), {id, part->key, part->ttl}});
  }
}

void LeaseGroup::Drop(PartId part) {
  StepPart(part, &parts_.at(part), LeaseMachine::ReleaseRequested{});
}

void LeaseGroup::DropAllBut(PartId kept) {
  for (const auto& [id, part] : parts_) {
    if (id != kept) Drop(id);
  }
}

void LeaseGroup::Hold(PartId part, FencingToken token, int slot) {
  state_ = LeaseState::kHeld;
  kept_ = part;
  token_ = token;
  slot_ = slot;
  DropAllBut(part);
}

void LeaseGroup::GiveUp(absl::Status why) {
  state_ = LeaseState::kReleasing;
  effects_->why = std::move(why);
  DropAllBut(kWhole);
}

MonotonicTime LeaseGroup::PatientDeadline() const {
  return std::max(give_up_at_, now_ + absl::Seconds(1));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

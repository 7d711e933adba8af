// SPDX-License-Identifier: Apache-2.0

#include "src/lock/lease_table.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/lock/grace_period.h"
#include "src/lock/lease_group.h"
#include "src/lock/observation.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Bounds the duration of one tick. The remaining sessions are overdue, so the
// next tick follows at once.
constexpr int kSessionsPerTick = 128;

bool IsWait(LeaseState state) {
  return state == LeaseState::kAcquiring || state == LeaseState::kWaiting;
}

}  // namespace

void LeaseTable::Effects::Clear() {
  changes.clear();
  requests.clear();
  marked_done.clear();
  removed.clear();
  observations.clear();
}

void LeaseTable::Step(MonotonicTime now, Event&& event, Effects* effects) {
  if (backend_ != nullptr) progress_ = backend_->Progress();
  if (auto* const opened = std::get_if<Opened>(&event)) {
    auto owned =
        std::make_unique<Entry>(opened->session, options_, opened->jitter_seed);
    Entry* const entry = owned.get();
    const bool is_new =
        entries_.emplace(opened->session, std::move(owned)).second;
    TRIVET_INVARIANT(is_new, "REQUIRES: a new session");
    entry->index = wakeups_.size();
    wakeups_.push_back(entry);
    entry->since = now;
    entry->group = std::move(opened->group);
    entry->is_observed = opened->is_observed;
    if (entry->is_observed)
      Observe({entry->session, Observation::Kind::kWait}, effects);
    StepEntry(now, entry, opened->started, effects);
  } else if (auto* const routed = std::get_if<SessionEvent>(&event)) {
    const auto found = entries_.find(routed->session);
    if (found == entries_.end()) return;
    NoteRenewal(routed->event, {routed->sent_at, now});
    ObserveReply(routed->session, routed->event,
                 found->second->state == LeaseState::kHeld,
                 now - routed->sent_at, effects);
    StepEntry(now, found->second.get(), std::move(routed->event), effects);
  } else if (auto* const grouped = std::get_if<GroupEvent>(&event)) {
    const auto found = entries_.find(grouped->session);
    if (found != entries_.end() && found->second->group != nullptr) {
      StepGroup(now, found->second.get(), std::move(*grouped), effects);
    } else if (found != entries_.end()) {  // A plain lock has no period.
      effects->marked_done.push_back({grouped->session, absl::OkStatus()});
    }
  } else if (auto* const counted = std::get_if<CountedAsLost>(&event)) {
    const auto found = entries_.find(counted->session);
    if (found != entries_.end()) found->second->loss = std::move(counted->why);
  } else {
    for (int i = 0; i < kSessionsPerTick && NextWakeup() <= now; ++i) {
      StepEntry(now, wakeups_.front(), LeaseMachine::Ticked{}, effects);
    }
  }
}

MonotonicTime LeaseTable::NextWakeup() const {
  return wakeups_.empty() ? MonotonicTime::InfiniteFuture()
                          : wakeups_.front()->wakeup;
}

absl::Status LeaseTable::WaitStatus(SessionId session) const {
  const auto found = entries_.find(session);
  if (found == entries_.end()) return absl::OkStatus();
  return found->second->With(
      [](const auto& machine) { return machine.wait_status(); });
}

absl::Status LeaseTable::RenewalStatus(SessionId session) const {
  const auto found = entries_.find(session);
  if (found == entries_.end()) return absl::OkStatus();
  return found->second->With(
      [](const auto& machine) { return machine.renewal_status(); });
}

std::optional<absl::Status> LeaseTable::StatusOfRetries() const {
  std::optional<absl::Status> answered;
  for (const Entry* const entry : wakeups_) {
    absl::Status status = entry->With([&](const auto& machine) {
      return IsWait(entry->state) ? machine.wait_status()
                                  : machine.renewal_status();
    });
    if (absl::IsUnavailable(status)) return status;
    if (!status.ok()) answered = absl::OkStatus();
  }
  return answered;
}

std::vector<std::shared_ptr<const LeaseKey>> LeaseTable::GroupKeys() const {
  std::vector<std::shared_ptr<const LeaseKey>> all;
  for (const Entry* const entry : wakeups_) {
    if (entry->group == nullptr) continue;
    const auto keys = std::visit(
        [](const LeaseGroup& group) { return group.Keys(); }, *entry->group);
    all.insert(all.end(), keys.begin(), keys.end());
  }
  return all;
}

void LeaseTable::StepEntry(MonotonicTime now, Entry* entry,
                           LeaseMachine::Event&& event, Effects* effects) {
  if (entry->group != nullptr) {
    return StepGroup(now, entry,
                     {entry->session, LeaseGroup::kWhole, std::move(event)},
                     effects);
  }
  scratch_.Clear();
  entry->machine.NoteProgress(progress_);
  entry->machine.NoteRenewal(latest_renewal_);
  entry->machine.Step(now, std::move(event), &scratch_);
  for (const LeaseMachine::Request& request : scratch_.requests) {
    effects->requests.push_back(
        {entry->session, LeaseGroup::Call::Of(request), now});
  }
  AfterStep(now, entry, entry->machine, kNoSlot, std::move(scratch_.why),
            effects);
}

void LeaseTable::StepGroup(MonotonicTime now, Entry* entry, GroupEvent&& event,
                           Effects* effects) {
  LeaseGroup::Effects own;
  const auto step = [&](auto& group) {
    const auto* const plain = std::get_if<LeaseMachine::Event>(&event.event);
    if (plain != nullptr) {
      NoteRenewal(*plain, {event.sent_at, now});
      ObserveReply(
          entry->session, *plain,
          entry->state == LeaseState::kHeld && event.part == group.kept(),
          now - event.sent_at, effects);
    }
    group.set_session(entry->session);
    group.NoteProgress(progress_);
    group.NoteRenewal(latest_renewal_);
    group.Step(now, event.part, std::move(event.event), &own);
    for (auto& [request, target] : own.requests) {
      effects->requests.push_back(
          {entry->session, request, now, std::move(target)});
    }
    if (own.marked_done.has_value())
      effects->marked_done.push_back({entry->session, *own.marked_done});
    AfterStep(now, entry, group, group.slot(), std::move(own.why), effects);
  };
  std::visit(step, *entry->group);
  for (const SessionId session : own.woken) {
    const auto found = entries_.find(session);
    if (found == entries_.end()) continue;
    found->second->wakeup = now;
    Sift(found->second.get());
  }
}

void LeaseTable::NoteRenewal(const LeaseMachine::Event& event,
                             LeaseMachine::Answered times) {
  const auto* const renewed = std::get_if<LeaseMachine::Renewed>(&event);
  if (renewed != nullptr && renewed->reply.ok()) latest_renewal_ = times;
}

// May destroy `entry` and `machine`.
template <typename Machine>
void LeaseTable::AfterStep(MonotonicTime now, Entry* entry,
                           const Machine& machine, int slot, absl::Status why,
                           Effects* effects) {
  if (machine.state() != entry->state ||
      machine.valid_until() != entry->valid_until) {
    effects->changes.push_back({entry->session, machine.state(),
                                machine.fencing_token(), machine.valid_until(),
                                std::move(why), slot});
    if (entry->is_observed)
      ObserveChange(now, entry, effects->changes.back(), effects);
    entry->state = machine.state();
    entry->valid_until = machine.valid_until();
  }
  if (machine.Finished()) {
    effects->removed.push_back(entry->session);
    return Remove(entry);
  }
  entry->wakeup = machine.NextWakeup();
  Sift(entry);
}

// --- Observations ------------------------------------------------------------

void LeaseTable::Observe(Observation observation, Effects* effects) {
  observation.AddTo(&counters_);
  effects->observations.push_back(std::move(observation));
}

void LeaseTable::ObserveLease(SessionId session, MonotonicTime now) {
  Entry& entry = *entries_.at(session);
  entry.is_observed = true;
  entry.since = now;
}

void LeaseTable::ObserveReply(SessionId session,
                              const LeaseMachine::Event& event, bool is_held,
                              absl::Duration latency, Effects* effects) {
  const auto* const acquired = std::get_if<LeaseMachine::Acquired>(&event);
  if (acquired != nullptr && !acquired->reply.ok()) {
    const absl::Status& why = acquired->reply.status();
    Observe({session,
             IsGraceRefusal(why) ? Observation::Kind::kGraceRefusal
                                 : Observation::Kind::kFailedAttempt,
             latency, why},
            effects);
  }
  const auto* const renewed = std::get_if<LeaseMachine::Renewed>(&event);
  if (renewed == nullptr || !is_held) return;
  absl::Status result = renewed->reply.status();
  if (result.ok() && !renewed->reply->has_value()) {
    result = absl::FailedPreconditionError("the store has ended the lease");
  }
  Observe({session, Observation::Kind::kRenewal, latency, std::move(result)},
          effects);
}

void LeaseTable::ObserveChange(MonotonicTime now, Entry* entry,
                               const Change& change, Effects* effects) {
  using Kind = Observation::Kind;
  const LeaseState before = entry->state;
  const LeaseState after = change.state;
  const bool wait_ended = IsWait(before) && !IsWait(after);
  const bool lease_ended = before == LeaseState::kHeld && after != before;
  if (!wait_ended && !lease_ended) return;
  Kind kind = wait_ended ? Kind::kGiveUp : Kind::kRelease;
  if (after == LeaseState::kHeld) kind = Kind::kGrant;
  if (after == LeaseState::kLost || !entry->loss.ok()) kind = Kind::kLoss;
  Observe({entry->session, kind, now - std::exchange(entry->since, now),
           change.why.ok() ? entry->loss : change.why, change.token},
          effects);
}

std::vector<Observation> LeaseTable::FinalObservations(
    MonotonicTime now) const {
  std::vector<Observation> all;
  for (const Entry* const entry : wakeups_) {
    if (!entry->is_observed) continue;
    const absl::Duration duration = now - entry->since;
    if (entry->state == LeaseState::kHeld) {
      all.push_back({entry->session,
                     entry->loss.ok() ? Observation::Kind::kRelease
                                      : Observation::Kind::kLoss,
                     duration, entry->loss});
    } else if (IsWait(entry->state)) {
      all.push_back({entry->session, Observation::Kind::kGiveUp, duration,
                     absl::CancelledError("the LockClient was destroyed")});
    }
  }
  return all;
}

// --- The heap ----------------------------------------------------------------

// Breaks ties by session id, to keep the order deterministic.
bool LeaseTable::Before(const Entry* a, const Entry* b) {
  return a->wakeup != b->wakeup ? a->wakeup < b->wakeup
                                : a->session < b->session;
}

void LeaseTable::Put(size_t index, Entry* entry) {
  wakeups_[index] = entry;
  entry->index = index;
}

// Moves `entry` up or down to restore the heap order.
void LeaseTable::Sift(Entry* entry) {
  size_t index = entry->index;
  while (index > 0) {
    Entry* const parent = wakeups_[(index - 1) / 2];
    if (!Before(entry, parent)) break;
    const size_t parent_index = parent->index;
    Put(index, parent);
    index = parent_index;
  }
  while (true) {
    size_t child = 2 * index + 1;
    if (child >= wakeups_.size()) break;
    if (child + 1 < wakeups_.size() &&
        Before(wakeups_[child + 1], wakeups_[child])) {
      ++child;
    }
    if (!Before(wakeups_[child], entry)) break;
    Put(index, wakeups_[child]);
    index = child;
  }
  Put(index, entry);
}

void LeaseTable::Remove(Entry* entry) {
  Entry* const last = wakeups_.back();
  wakeups_.pop_back();
  if (last != entry) {
    last->index = entry->index;
    Sift(last);
  }
  entries_.erase(entry->session);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

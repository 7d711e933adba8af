// SPDX-License-Identifier: Apache-2.0

#include "src/lock/shared_machine.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/status.h"
#include "src/lock/lease_group.h"
#include "src/lock/shared_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr int kSingleTriesMax = 4;

// Limits the first attempts in flight. A store with few connections would
// otherwise time out the last ones, and delay the renewal of the gate.
constexpr int kFirstAttemptsMax = 16;

}  // namespace

SharedMachine::SharedMachine(LeaseKey key, int limit,
                             const LeaseOptions& options, uint64_t jitter_seed)
    : LeaseGroup(std::move(key), options, jitter_seed), limit_(limit) {}

void SharedMachine::Step(MonotonicTime now, PartId part, Event&& event,
                         Effects* effects) {
  BeginStep(now, effects);
  Deliver(part, std::move(event));
  if (IsPending()) Advance();
  EndStep();
}

absl::Status SharedMachine::wait_status() const {
  if (!IsPending()) return absl::OkStatus();
  absl::Status status = Of(gate_).machine.wait_status();
  for (const auto& [part, slot] : slots_) {
    absl::Status attempt = Of(part).machine.wait_status();
    if (absl::IsUnavailable(attempt)) return attempt;
    if (!attempt.ok()) status = SlotsAreHeld();
  }
  return status;
}

void SharedMachine::Advance() {
  if (gate_ == kWhole) return TakeGate();
  if (Of(gate_).IsWaiting()) return;
  if (!Of(gate_).IsHeld()) return OnGateEnded();  // G2
  for (auto at = slots_.begin(); at != slots_.end() && IsPending();) {
    const auto [part, slot] = *at++;
    if (!Of(part).IsWaiting()) OnSlotEnded(part, slot);
  }
  if (IsPending()) AskForSlots();
  if (!IsPending() || !slots_.empty()) return;
  if (limit_ != kExclusive || was_refused_) return GiveUp(SlotsAreHeld());
  Hold(gate_, Of(gate_).machine.fencing_token());
}

void SharedMachine::TakeGate() {
  const bool is_shared = limit_ != kExclusive;
  gate_ = StartPart(key().lock, key().owner,
                    is_shared ? PatientDeadline() : give_up_at());
  asked_ = 0;
  was_refused_ = false;
  single_tries_ = limit_ > 1 ? std::min(limit_, kSingleTriesMax) : 0;
  first_slot_ = static_cast<int>(Random() % kSlots);
}

void SharedMachine::OnGateEnded() {
  const Part& gate = Of(gate_);
  if (gate.machine.state() != LeaseState::kLost) return GiveUp(gate.why);
  if (!HasTimeLeft()) {
    return GiveUp(absl::UnavailableError(absl::StrCat(
        "lost its place while waiting for a slot: ", gate.why.message())));
  }
  for (const auto& [part, slot] : slots_) Drop(part);
  slots_.clear();
  TakeGate();
}

// Handles a slot's part that has been granted or has given up.
void SharedMachine::OnSlotEnded(PartId part, int slot) {
  slots_.erase(part);
  const absl::Status& why = Of(part).why;
  if (Of(part).IsHeld()) {
    if (limit_ == kExclusive) return Drop(part);
    return Hold(part, Of(gate_).machine.fencing_token(), slot);  // G5
  }
  if (absl::IsDeadlineExceeded(why)) {
    // The other slots are still tried: some stores start to expire a dead
    // holder's lease only when a caller has seen it.
    was_refused_ = true;
    return;
  }
  if (IsPermanent(why) || !IsTryingSingly() || !HasTimeLeft())
    return GiveUp(why);
  asked_ = single_tries_ = 0;  // Parts that wait also retry after errors.
}

// Goes once through the slots, and then waits for those that were tried singly.
void SharedMachine::AskForSlots() {
  const int slots = limit_ == kExclusive ? kSlots : limit_;  // G3, G4
  const int total = slots + (HasTimeLeft() ? single_tries_ : 0);
  auto in_flight =
      std::count_if(slots_.begin(), slots_.end(), [this](const auto& waiting) {
        return Of(waiting.first).machine.wait_status().ok();
      });
  while (asked_ < total && in_flight++ < kFirstAttemptsMax &&
         (slots_.empty() || !IsTryingSingly())) {
    const int slot = (first_slot_ + asked_++) % slots;
    const FencingToken token = Of(gate_).machine.fencing_token();
    const PartId part =
        StartPart(SlotName(key().lock, slot), SlotOwner(token, key().owner),
                  IsTryingSingly() ? now() : give_up_at());
    slots_[part] = slot;
  }
}

absl::Status SharedMachine::SlotsAreHeld() const {
  return absl::DeadlineExceededError(
      limit_ == kExclusive
          ? "the lock has shared holders"
          : absl::StrCat("the lock has reached its limit of ", limit_,
                         limit_ == 1 ? " holder" : " holders"));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// The stages of a SharedMachine that is a member of a Convoy.

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "src/lock/assumptions.h"
#include "src/lock/shared/convoy.h"
#include "src/lock/shared/shared_machine.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_machine.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// A reader leaves its convoy this long before its timeout. It then goes to the
// gate alone, and so learns why it cannot get the lock.
constexpr absl::Duration kTimeAlone = absl::Seconds(1);

}  // namespace

// The leader needs one read to find the free slots.
bool SharedMachine::JoinsConvoy() {
  if (limit_ != kSlots || !has_cheap_find_held_ ||
      now() >= give_up_at() - kTimeAlone)
    return false;
  convoy_ = &(*convoys_)[key().lock];
  convoy_->Join(session());
  stage_ = Stage::kFollow;
  return true;
}

void SharedMachine::LeaveConvoy() {
  if (convoy_ == nullptr) return;
  convoy_->Leave(session(), now(), &effects().woken);
  if (std::exchange(convoy_, nullptr)->empty()) convoys_->erase(key().lock);
}

// A leader that only watches the slots would hold up the other members.
void SharedMachine::UpdateConvoy() {
  if (convoy_ == nullptr) return;
  if (!IsPending() || stage_ == Stage::kWatch) return LeaveConvoy();
  if (convoy_->IsLeader(session())) convoy_->status = wait_status();
}

void SharedMachine::Follow() {
  if (const auto pass = convoy_->PassOf(session(), now())) return Ride(*pass);
  // The convoy may have given this reader a pass that is already void.
  convoy_->Rejoin(session(), &effects().woken);
  const MonotonicTime leads_at = convoy_->LeadsAt(session());
  const MonotonicTime leaves_at = give_up_at() - kTimeAlone;
  if (now() < std::min(leads_at, leaves_at))
    return WakeAt(std::min(leads_at, leaves_at));
  now() < leaves_at ? convoy_->Lead(session()) : LeaveConvoy();
  Knock(Stage::kGate);
}

bool SharedMachine::CountsSlots() {
  if (convoy_ == nullptr || !convoy_->has_waiters() || !reader_.can_read())
    return false;
  stage_ = Stage::kCount;
  reader_.Reset();
  reader_.Read(this);
  return true;
}

void SharedMachine::OpenConvoy() {
  if (reader_.IsReading() && now() < reader_.due_at())
    return WakeAt(reader_.due_at());
  const LeaseMachine& gate = Of(gate_).machine;
  if (reader_.has_result()) {
    convoy_->Open({next_slot_, gate.fencing_token(), gate.valid_until()},
                  ~reader_.held(), now(), &effects().woken);
  }
  reader_.Stop();
  if (const auto pass = convoy_->PassOf(session(), now())) return Ride(*pass);
  LeaveConvoy();
  OnGateTaken();
  TrySlots();
}

void SharedMachine::Ride(const Convoy::Pass& pass) {
  stage_ = Stage::kRide;
  ride_until_ = now() + options().request_timeout;
  ride_ = StartPart(SlotName(key().lock, pass.slot),
                    SlotOwner(pass.token, key().owner), now());
}

void SharedMachine::EndRide() {
  if (ride_ != kWhole && Of(ride_).IsWaiting()) return;
  const std::optional<Convoy::Pass> pass = convoy_->PassOf(session(), now());
  const bool is_leader = convoy_->IsLeader(session());
  // A part that has ended exists only until the end of this step.
  if (ride_ != kWhole && !(Of(ride_).IsHeld() && pass.has_value()))  // G2
    Drop(std::exchange(ride_, kWhole));
  if (is_leader && !convoy_->HasOnlyLeaderPass() && now() < ride_until_)
    return WakeAt(ride_until_);
  if (ride_ != kWhole && pass.has_value())
    return Hold(ride_, pass->token, pass->slot);
  if (!is_leader) {
    convoy_->Rejoin(session(), &effects().woken);
    stage_ = Stage::kFollow;
    return Follow();
  }
  // Under this gate, the leader could get a slot that another member has
  // already used with the same token.
  LeaveConvoy();
  Drop(gate_);
  Knock(Stage::kGate);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

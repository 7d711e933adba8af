// SPDX-License-Identifier: Apache-2.0

#include "src/lock/shared/shared_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/status.h"
#include "src/lock/assumptions.h"
#include "src/lock/grace_period.h"
#include "src/lock/lease_group.h"
#include "src/lock/shared/convoy.h"
#include "src/lock/shared/line_lookout.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// Limits the first attempts in flight. A store with few connections would
// otherwise time out the last ones.
constexpr int kFirstAttemptsMax = 16;

// A caller whose timeout has passed gives up once the door has not moved for
// this long.
constexpr absl::Duration kDoorPatience = absl::Seconds(1);

// A door briefly has no holder between two callers. If more consecutive looks
// than this find no holder, the door counts as standing still.
constexpr int kLooksAtNoHolderMax = 3;

// A caller needs several round trips to pass a door, and shares its connection
// with other callers. So two looks at a door are this many round trips apart,
// but at most kLookIntervalMax.
constexpr int kRoundTripsPerLook = 30;
constexpr absl::Duration kLookIntervalMax = absl::Seconds(5);

// While a door moves, a caller waits for kBurstPatience in all, or for
// kOvertime beyond its timeout, whichever ends later, but at most for a ttl.
constexpr absl::Duration kBurstPatience = absl::Seconds(5);
constexpr absl::Duration kOvertime = absl::Seconds(2);

size_t Bit(int slot) { return static_cast<size_t>(slot); }

// Returns the shortest ttl that outlasts a slow request, and two polls of a
// place in a store's queue. A short ttl is safe, because a caller that loses
// its lease on the line loses only its position.
absl::Duration ShortTtl(const LeaseOptions& options,
                        const LockBackendTraits& store) {
  LeaseOptions brief = options;
  brief.ttl = std::max(
      {2 * options.request_timeout, 2 * options.retry_max, store.ttl_min});
  return brief.Validate().ok() ? std::min(brief.ttl, options.ttl) : options.ttl;
}

}  // namespace

SharedMachine::SharedMachine(LeaseKey key, int limit,
                             const LockBackendTraits& store,
                             const LeaseOptions& options, uint64_t jitter_seed,
                             PassedCallers* passed, Convoys* convoys)
    : LeaseGroup(std::move(key), options, jitter_seed),
      limit_(limit),
      is_store_fair_(store.fair),
      has_cheap_find_held_(store.has_cheap_find_held),
      lookout_(this->key().lock, limit, passed),
      convoys_(convoys) {
  if (has_line() && !has_cheap_find_held_)
    short_line_ttl_ = ShortTtl(options, store);
}

void SharedMachine::Step(MonotonicTime now, PartId part, Event&& event,
                         Effects* effects) {
  BeginStep(now, effects);
  if (const auto* const found = std::get_if<Found>(&event)) {
    if (IsPending() && reader_.Awaits(part)) OnFound(found->reply);
    if (IsPending()) lookout_.OnFound(this, part, found->reply);
  } else if (const auto* const look = std::get_if<Inspected>(&event)) {
    if (IsPending()) OnInspected(part, look->reply.value_or(std::nullopt));
  } else if (ReadsOnHint(part, event)) {
    OnHint(part);
  } else {
    NoteGraceRefusal(event);
    Deliver(part, std::move(event));
  }
  if (IsPending()) Advance();
  UpdateConvoy();
  EndStep();
  if (is_store_fair_ || !HasTimeLeft() || passing_ != Passing::kNo) return;
  // The intent lets a store without a queue reserve the door for the caller
  // that has waited longest.
  for (Request& request : effects->requests) {
    if (request.target.part == door())
      request.target.intent =
          AcquireIntent{/*is_try=*/false, now - at_door_since_};
  }
}

absl::Status SharedMachine::wait_status() const {
  if (!IsPending()) return absl::OkStatus();
  if (stage_ == Stage::kFollow) return convoy_->status;
  if (stage_ == Stage::kLine || stage_ == Stage::kGate) {
    const absl::Status status = Of(door()).machine.wait_status();
    return stage_ == Stage::kLine && has_line() &&
                   absl::IsDeadlineExceeded(status)
               ? SlotsAreHeld()
               : status;
  }
  absl::Status status = reader_.error();
  for (const auto& [part, slot] : slots_) {
    absl::Status attempt = Of(part).machine.wait_status();
    if (absl::IsUnavailable(attempt)) return attempt;
    if (!attempt.ok()) status.Update(SlotsAreHeld());
  }
  if (IsPolling()) status.Update(SlotsAreHeld());
  return status;
}

void SharedMachine::Advance() {
  if (stage_ == Stage::kNew) {
    next_slot_ = static_cast<int>(Random() % Bit(slots()));
    started_at_ = now();
    watch_.until =
        std::min(now() + options().ttl,
                 std::max(now() + kBurstPatience, give_up_at() + kOvertime));
    if (!JoinsConvoy()) return Knock(has_line() ? Stage::kLine : Stage::kGate);
  }
  if (stage_ == Stage::kFollow) return Follow();
  if (passing_ == Passing::kWithPlace && !Of(line_).IsWaiting() &&
      !Of(line_).IsHeld())
    passing_ = Passing::kWithoutPlace;
  if (stage_ == Stage::kLine && PassesLine()) return;
  if (stage_ == Stage::kLine || stage_ == Stage::kGate) {
    AwaitDoor();
    if (!HasGateForSlots() && stage_ != Stage::kCount) return;
  }
  if (gate_ != kWhole && !Of(gate_).IsHeld()) return OnGateEnded();  // G2
  if (stage_ == Stage::kCount) return OpenConvoy();
  if (stage_ == Stage::kRide) return EndRide();
  AdvanceSlots();
}

void SharedMachine::AdvanceSlots() {
  const Stage stage = stage_;
  while (IsPending() && stage_ == stage) {
    const auto ended = std::find_if(
        slots_.begin(), slots_.end(),
        [this](const auto& slot) { return !Of(slot.first).IsWaiting(); });
    if (ended == slots_.end()) break;
    OnSlotEnded(ended->first, ended->second);
  }
  if (!IsPending() || stage_ != stage) return;
  ReadIfDue();
  if (IsPending() && IsPolling()) return Poll();
  if (IsPending()) AskForSlots();
  if (IsPending() && slots_.empty() && untried_.none()) OnSlotsTried();
  if (IsPending() && IsSweeping())
    sweep_.Advance(this, slots_, watching_since_);
  if (IsPending()) WakeAt(reader_.due_at());
}

// --- The line and the gate ---------------------------------------------------

void SharedMachine::DoorWatch::Begin(MonotonicTime first_look) {
  look_at = first_look;
  look = kWhole;
  token.reset();
  has_stalled = has_moved = false;
}

void SharedMachine::DoorWatch::OnLook(MonotonicTime now, FencingToken seen) {
  looks_at_no_holder = seen == FencingToken() ? looks_at_no_holder + 1 : 0;
  has_moved = seen == FencingToken() || token.value_or(seen) != seen;
  const bool is_same = std::exchange(token, seen) == seen;
  if (is_same &&
      (looks_at_no_holder == 0 || looks_at_no_holder > kLooksAtNoHolderMax))
    has_stalled = true;
  look = kWhole;
  look_at = now + std::clamp(kRoundTripsPerLook * (now - looked_at),
                             kDoorPatience, kLookIntervalMax);
}

void SharedMachine::Knock(Stage stage) {
  stage_ = stage;
  at_door_since_ = now();
  lookout_.Reset(this);
  reader_.Stop();
  reader_.ClearHeld();
  // Callers that start together must not make each other fail, so a caller with
  // a short timeout waits while the door moves. Its first look comes early
  // enough that, by its timeout, it knows whether the door stands still.
  const MonotonicTime patient_until =
      std::max(watch_.until, now() + kDoorPatience);
  const bool is_hurried = limit_ != kExclusive && give_up_at() < patient_until;
  watch_.Begin(is_hurried ? std::max(now(), give_up_at() - kDoorPatience)
                          : MonotonicTime::InfiniteFuture());
  const MonotonicTime until = is_hurried ? patient_until : give_up_at();
  if (stage == Stage::kGate) {
    gate_ = StartPart(key().lock, key().owner, until);
  } else {
    line_ = StartPart(LineName(key().lock, limit_), key().owner, until,
                      /*poll=*/{}, short_line_ttl_);
  }
}

void SharedMachine::AwaitDoor() {
  const Part& awaited = Of(door());
  if (passing_ != Passing::kNo) {
    if (!awaited.IsWaiting()) awaited.IsHeld() ? OnGateTaken() : ReturnToLine();
    return;
  }
  // On a store without a queue, refused readers wait in a line. Otherwise a
  // writer would have to compete with all of them for the gate.
  if (awaited.IsWaiting() && limit_ == kSlots && !is_store_fair_ &&
      !has_lined_up_ &&
      absl::IsDeadlineExceeded(awaited.machine.wait_status())) {
    has_lined_up_ = true;
    Drop(door());
    Knock(Stage::kLine);
  } else if (awaited.IsWaiting()) {
    if (IsDoorMoving()) return KnockOften();
    const bool sees_free_slot =
        reader_.has_result() ? !reader_.AreAllHeld() : !reader_.can_read();
    if (stage_ != Stage::kLine || !sees_free_slot) return GiveUp(wait_status());
    // The line stands still although a slot may be free, so the caller goes to
    // the gate. The first in line may have died, or newcomers may be overtaking
    // it.
    Drop(line_);
    Knock(Stage::kGate);
  } else if (watch_.has_moved && reader_.can_read() && grace_refusal_.ok() &&
             absl::IsDeadlineExceeded(awaited.why) && !reader_.AreAllHeld()) {
    GiveUp(absl::DeadlineExceededError(
        "more callers arrive than the lock can admit, which is one in about "
        "four round trips to the store; allow more time, or hold the lock for "
        "longer and take it less often"));
  } else if (stage_ == Stage::kGate) {
    awaited.IsHeld() ? OnGateTaken() : GiveUp(awaited.why);
  } else if (awaited.IsHeld() || IsPermanent(awaited.why) ||
             (has_line() && absl::IsDeadlineExceeded(awaited.why))) {
    // The line only orders the callers, so a caller may go on without it. Even
    // after a timeout the slots get one try, because the first in line may have
    // died.
    Knock(Stage::kGate);
  } else {
    GiveUp(awaited.why);
  }
}

// G6. Returns whether the caller has gone on to the gate. It keeps its place in
// line, which counts again once the dead caller's place has expired.
bool SharedMachine::PassesLine() {
  using Verdict = LineLookout::Verdict;
  if (short_line_ttl_.has_value()) return false;
  if (Of(line_).IsHeld()) lookout_.OnLineTaken();
  const Verdict verdict = lookout_.Advance(this);
  if (verdict == Verdict::kWait || !Of(line_).IsWaiting()) return false;
  if (verdict == Verdict::kHasPassed) {
    Knock(Stage::kGate);
    return true;
  }
  if (!HasTimeLeft()) return false;
  // The gate is only tried, because the first in line may be waiting there.
  lookout_.Reset(this);
  stage_ = Stage::kGate;
  passing_ = Passing::kWithPlace;
  gate_ = StartPart(key().lock, key().owner, now());
  return true;
}

void SharedMachine::ReturnToLine() {
  Drop(gate_);
  if (std::exchange(passing_, Passing::kNo) == Passing::kWithoutPlace)
    return Knock(Stage::kLine);
  stage_ = Stage::kLine;
  reader_.Stop();
  WakeAt(now() + options().retry_min);
}

// Retries often while the door moves. On a store without a queue, each newcomer
// would otherwise overtake a caller that has backed off.
void SharedMachine::KnockOften() {
  if (is_store_fair_ || !watch_.has_moved ||
      Of(door()).machine.state() != LeaseState::kWaiting)
    return;
  if (now() < watch_.knock_at) return WakeAt(watch_.knock_at);
  watch_.knock_at = now() + options().retry_min *
                                (1 + static_cast<double>(Random() % 100) / 100);
  Hint(door());
}

// Returns whether the caller should keep waiting at the door. If all slots are
// held, the line advances only when a holder leaves, which does not count.
bool SharedMachine::IsDoorMoving() {
  // The first attempt at a door is always finished.
  if (Of(door()).machine.wait_status().ok()) return true;
  if (watch_.has_stalled || (watch_.token.has_value() && reader_.AreAllHeld() &&
                             now() >= watch_.look_at))
    return false;
  if (now() >= watch_.look_at) {
    if (watch_.look != kWhole && !HasTimeLeft()) return false;  // No answer.
    watch_.look = Ask(Method::kInspect, {Of(door()).key->lock, "", ""});
    watch_.looked_at = now();
    watch_.look_at = now() + options().request_timeout;
    if (reader_.can_read()) reader_.Read(this);
  }
  WakeAt(watch_.look_at);
  return true;
}

// A writer begins by reading the slots. A shared caller first tries one slot
// without a read, which saves a request if that slot is free.
void SharedMachine::OnGateTaken() {
  if (passing_ == Passing::kNo && CountsSlots()) return;
  stage_ = limit_ == kExclusive ? Stage::kDrain : Stage::kTry;
  if (passing_ != Passing::kNo) lookout_.OnPassed(now());
  reader_.Reset();
  was_refused_ = has_slot_failed_ = false;
  untried_.reset();
  for (int slot = 0; slot < slots(); ++slot) untried_.set(Bit(slot));  // G3, G4
  if (stage_ == Stage::kDrain && reader_.can_read()) reader_.Read(this);
}

void SharedMachine::OnGateEnded() {
  LeaveConvoy();
  if (ride_ != kWhole) Drop(std::exchange(ride_, kWhole));
  if (!HasTimeLeft()) {
    return GiveUp(absl::UnavailableError(absl::StrCat(
        "lost its place while waiting for a slot: ", Of(gate_).why.message())));
  }
  DropSlots();
  Knock(Stage::kGate);
}

// --- The slots ---------------------------------------------------------------

// Handles a slot's part that has been granted or has given up.
void SharedMachine::OnSlotEnded(PartId part, int slot) {
  slots_.erase(part);
  const absl::Status why = Of(part).why;
  if (!Of(part).IsHeld()) {
    // The other slots are still tried: some stores start to expire a dead
    // holder's lease only when a caller has seen it.
    was_refused_ = true;
    if (stage_ == Stage::kTry && !absl::IsDeadlineExceeded(why))
      has_slot_failed_ = true;
    if (IsPermanent(why) || (!absl::IsDeadlineExceeded(why) && !HasTimeLeft()))
      return GiveUp(why);
  } else if (stage_ == Stage::kDrain) {
    Drop(part);
    reader_.OutdateResult();
  } else if (gate_ != kWhole) {
    return Hold(part, Of(gate_).machine.fencing_token(), slot);  // G5
  } else {                                                       // G2
    Drop(part);
    return TakeFreeSlot(slot);
  }
  const bool needs_read = stage_ == Stage::kDrain
                              ? !was_refused_ && HasTimeLeft()
                              : stage_ == Stage::kTry;
  if (needs_read && reader_.can_read() && !reader_.has_result() &&
      !reader_.IsReading() && untried_.any())
    reader_.Read(this);
}

void SharedMachine::AskForSlots() {
  if (stage_ == Stage::kWatch) {
    // The reads or the sweep already watch all slots, so each part needs to
    // poll its own slot only rarely.
    const absl::Duration poll =
        options().retry_max * slots() * (IsSweeping() ? 2 : 1);
    return StartSlots(~Slots(), /*is_singly=*/false, give_up_at(),
                      slots() > 1 ? poll : absl::ZeroDuration());
  }
  if (reader_.due_at() != MonotonicTime::InfiniteFuture()) return;
  if (stage_ == Stage::kTry) return TrySlots();
  StartSlots(~Slots(), /*is_singly=*/reader_.can_read() && HasTimeLeft(),
             give_up_at());
}

// Tries one slot at a time while a free slot is likely to be found that way.
// Otherwise tries all remaining slots at once, or goes on to watch them.
void SharedMachine::TrySlots() {
  if (!was_refused_ ||
      (reader_.can_read() && (untried_ & ~reader_.held()).any())) {
    StartSlots(~reader_.held(), /*is_singly=*/true, now());
  } else if (!reader_.can_read() || !HasTimeLeft()) {
    StartSlots(~Slots(), /*is_singly=*/false, now());
  } else if (slots_.empty()) {
    // The remaining slots are held, so the caller goes on to watch them.
    untried_.reset();
  }
}

// Watches the slots by reading them, without a place in any slot's queue (G6).
void SharedMachine::Poll() {
  if (!HasTimeLeft()) return GiveUp(wait_status());
  for (int slot = 0; reader_.has_result() && slot < slots(); ++slot) {
    if (!reader_.held()[Bit(slot)]) return TakeFreeSlot(slot);
  }
  // The caller tries one slot in each ttl, because a store may keep reporting a
  // dead holder until an Acquire has replaced it.
  if (now() >= try_at_) {
    try_at_ = now() + options().ttl;
    StartSlots(~Slots(), /*is_singly=*/true, now());
    untried_.set(Bit(next_slot_));
    next_slot_ = (next_slot_ + 1) % slots();
  }
  WakeAt(std::min(reader_.due_at(), give_up_at()));
}

// A slot can be taken only under the gate (G2). A reader has kept the gate
// while it watched the slots, but any other caller must take the gate again.
void SharedMachine::TakeFreeSlot(int slot) {
  DropSlots();
  next_slot_ = slot;
  if (gate_ == kWhole) return Knock(Stage::kGate);
  OnGateTaken();
  TrySlots();
}

// The interval grows with the wait, so that noticing a free slot adds only a
// small fraction to the time that the caller has already waited.
absl::Duration SharedMachine::PollInterval() const {
  return std::clamp((now() - watching_since_) / 8, options().retry_min / 25,
                    options().retry_max / 2);
}

void SharedMachine::StartSlots(Slots wanted, bool is_singly,
                               MonotonicTime until, absl::Duration poll) {
  auto in_flight =
      std::count_if(slots_.begin(), slots_.end(), [this](const auto& waiting) {
        return Of(waiting.first).machine.wait_status().ok();
      });
  while ((untried_ & wanted).any() && in_flight++ < kFirstAttemptsMax &&
         (slots_.empty() || !is_singly)) {
    while (!(untried_ & wanted)[Bit(next_slot_)])
      next_slot_ = (next_slot_ + 1) % slots();
    untried_.reset(Bit(next_slot_));
    const FencingToken token =
        gate_ == kWhole ? FencingToken() : Of(gate_).machine.fencing_token();
    std::string name = SlotName(key().lock, next_slot_);
    slots_[StartPart(std::move(name), SlotOwner(token, key().owner), until,
                     poll)] = next_slot_;
  }
}

void SharedMachine::OnSlotsTried() {
  if (stage_ == Stage::kDrain && !was_refused_)
    return Hold(gate_, Of(gate_).machine.fencing_token());
  if (stage_ != Stage::kTry || !HasTimeLeft()) return GiveUp(SlotsAreHeld());
  if (passing_ != Passing::kNo) return ReturnToLine();
  stage_ = Stage::kWatch;
  if (has_line()) Drop(std::exchange(gate_, kWhole));
  for (int slot = 0; slot < slots(); ++slot) untried_.set(Bit(slot));
  watching_since_ = std::min(watching_since_, now());
  if (IsPolling()) {
    reader_.OutdateResult();
    try_at_ = now() + options().ttl;
    reader_.ReadAt(now() + PollInterval());
    return Poll();
  }
  if (slots() == 1 || IsSweeping()) {
    reader_.Stop();
  } else {
    reader_.ReadAt(now() + options().retry_min);
  }
  AskForSlots();
}

void SharedMachine::DropSlots() {
  for (const auto& [part, slot] : std::exchange(slots_, {})) Drop(part);
}

void SharedMachine::NoteGraceRefusal(const Event& event) {
  const auto* const acquired = std::get_if<LeaseMachine::Acquired>(
      std::get_if<LeaseMachine::Event>(&event));
  if (acquired == nullptr) return;
  const absl::Status& why = acquired->reply.status();
  grace_refusal_ = IsGraceRefusal(why)
                       ? absl::DeadlineExceededError(why.message())
                       : absl::OkStatus();
}

absl::Status SharedMachine::SlotsAreHeld() const {
  if (!grace_refusal_.ok()) return grace_refusal_;
  return absl::DeadlineExceededError(
      limit_ == kExclusive
          ? "the lock has shared holders"
          : absl::StrCat("the lock has reached its limit of ", limit_,
                         limit_ == 1 ? " holder" : " holders"));
}

// --- Reads -------------------------------------------------------------------

// Returns whether to answer a hint with a read instead of an Acquire. A store
// may send a hint whenever a lease was due to expire, and one read checks all
// slots. That does not work on a fair store, where the read would also find
// this caller's own places in the queues.
bool SharedMachine::ReadsOnHint(PartId part, const Event& event) const {
  const auto* const plain = std::get_if<LeaseMachine::Event>(&event);
  return plain != nullptr &&
         std::holds_alternative<LeaseMachine::MaybeFreed>(*plain) &&
         IsPending() && stage_ == Stage::kWatch && reader_.can_read() &&
         slots() > 1 && !is_store_fair_ && slots_.count(part) > 0 &&
         Of(part).IsWaiting();
}

void SharedMachine::OnHint(PartId part) {
  AwaitNextHint(part);
  if (IsSweeping()) return sweep_.OnHint(this, part);
  reader_.OnHint(now());
}

// A failed request counts as one that has found no holder.
void SharedMachine::OnInspected(PartId request,
                                const std::optional<LeaseHolder>& holder) {
  const FencingToken token = holder.value_or(LeaseHolder()).token;
  if (request == watch_.look) watch_.OnLook(now(), token);
  lookout_.OnInspected(this, request, token);
  sweep_.OnInspected(this, slots_, request, holder.has_value());
}

void SharedMachine::ReadIfDue() {
  if (now() < reader_.due_at()) return;
  if (reader_.IsReading()) {
    const bool may_wait =
        now() < std::max(give_up_at(), started_at_ + options().ttl);
    if (may_wait && reader_.ExtendRead(this)) return;
    OnFound(absl::UnavailableError("timed out"));
  }
  if (IsPending() && now() >= reader_.due_at()) reader_.Read(this);
}

void SharedMachine::OnFound(const absl::StatusOr<std::vector<int>>& held) {
  reader_.OnFound(held);
  const bool has_gate = HasGateForSlots();
  if (stage_ == Stage::kWatch || (has_gate && !held.ok()))
    reader_.BackOff(this);
  if (IsPermanent(held.status())) return reader_.Stop();
  if (!held.ok()) {
    if (has_gate && !HasTimeLeft()) GiveUp(reader_.error());
    return;
  }
  if (IsPolling()) reader_.ReadAt(now() + PollInterval());
  if (stage_ == Stage::kWatch && reader_.has_missed_hint())
    reader_.ReadAt(now());
  if (stage_ == Stage::kDrain) untried_ &= reader_.held();  // G3
  for (const auto& [part, slot] : slots_) {
    if (stage_ == Stage::kWatch && !reader_.held()[Bit(slot)] &&
        Of(part).IsWaiting())
      Hint(part);
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

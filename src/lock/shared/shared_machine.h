// SPDX-License-Identifier: Apache-2.0
//
// SharedMachine: one acquisition of a shared lock, which consists of a gate, 64
// slots and a line for each limit (see shared_names.h).
//
//   exclusive   take the gate, read the slots, take and release each that is
//               held, keep the gate
//   shared      take the line, take the gate, take one slot, release the others
//
// If all its slots are held, a shared caller watches them. With a line it
// leaves the gate meanwhile, so that writers and larger limits get past it.
// A reader, whose limit is 64, lines up only if an unfair store refuses it. The
// waiting readers of one client pass the gate together, as a Convoy.
//
// The locks' names (shared_names.h) and the number of slots are a part of the
// format. Processes that disagreed on them would admit too many holders,
// without any error.
//
// The line and the gate are the two *doors*. To *knock* at a door is to begin
// to acquire its lock. A door *moves* while it passes from holder to holder.
//
// Invariants. Test names carry these labels.
//
//   G1  Every caller or its convoy passes the gate. A writer keeps it while it
//   waits. G2  A slot counts only if it was asked for and granted under one
//   valid
//       gate. Otherwise the acquisition starts again.
//   G3  An exclusive caller has seen each slot free under its gate, whatever
//       the limits are.
//   G4  A shared caller takes only a slot below its limit.
//   G5  Every holder's token is the gate's.
//   G6  A caller that waits for a slot keeps none from others if it dies. It
//       has no place in a slot's queue. Its line passes it, or it holds the
//       line with a short lease. Either way, it delays each client only once.
//   G7  An idle waiter's requests do not grow with the limit. Unless the store
//       reads all slots with one request, only the first in line watches them.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_SHARED_SHARED_MACHINE_H_
#define TRIVET_SRC_LOCK_SHARED_SHARED_MACHINE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/lock/assumptions.h"
#include "src/lock/lease_group.h"
#include "src/lock/shared/convoy.h"
#include "src/lock/shared/line_lookout.h"
#include "src/lock/shared/shared_names.h"
#include "src/lock/shared/slot_reader.h"
#include "src/lock/shared/slot_sweep.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SharedMachine : public LeaseGroup {
 public:
  static constexpr int kExclusive = 0;

  // `limit` is 1 to kSlots, or kExclusive. The machines of one client share
  // `passed` and `convoys`, and use them only during their steps.
  SharedMachine(LeaseKey key, int limit, const LockBackendTraits& store,
                const LeaseOptions& options, uint64_t jitter_seed,
                PassedCallers* passed, Convoys* convoys);

  // These methods work like those of LeaseMachine.
  void Step(MonotonicTime now, PartId part, Event&& event, Effects* effects);
  absl::Status wait_status() const;

 private:
  //   writer   kNew -> kGate -> kDrain
  //   shared   kNew -> kLine -> kGate -> kTry -> kWatch
  //   leader   kNew -> kFollow -> kGate -> kCount -> kRide
  //   member   kNew -> kFollow -> kRide
  //
  // A lost gate leads back to kGate, and so does a slot granted without a gate.
  // A caller that passes its line in vain returns to kLine.
  enum class Stage {
    kNew,
    kLine,    // Waits for the line.
    kGate,    // Waits for the gate.
    kTry,     // A shared caller has the gate, and tries `untried_`.
    kDrain,   // A writer has the gate, and waits for each slot of `untried_`.
    kWatch,   // Waits for any of its slots.
    kFollow,  // Waits for a convoy's pass, or for its turn to lead.
    kCount,   // A convoy's leader has the gate, and reads the slots.
    kRide,    // Tries the slot of its pass.
  };
  // Whether the caller has gone past the first in line, which seems dead (G6).
  enum class Passing {
    kNo,
    kWithPlace,     // If it finds no slot, it returns to its place in line.
    kWithoutPlace,  // Its place has ended, so it would have to line up again.
  };
  using Slots = SlotReader::Slots;

  // Watches whether a door moves. A caller with a short timeout inspects the
  // door's holder about once a second, and waits beyond its timeout as long as
  // other callers keep passing the door.
  struct DoorWatch {
    void Begin(MonotonicTime first_look);
    void OnLook(MonotonicTime now, FencingToken seen);

    MonotonicTime until;
    MonotonicTime look_at;
    MonotonicTime looked_at;
    MonotonicTime knock_at;
    PartId look = kWhole;               // The request that is awaited.
    std::optional<FencingToken> token;  // The holder at the previous look.
    int looks_at_no_holder = 0;         // Counts only consecutive looks.
    bool has_stalled = false;
    bool has_moved = false;  // The last look found a new holder, or none.
  };

  void Advance();
  void AdvanceSlots();
  void Knock(Stage stage);
  void AwaitDoor();
  bool PassesLine();
  void ReturnToLine();
  void KnockOften();
  bool IsDoorMoving();
  void OnGateTaken();
  void OnGateEnded();
  void OnSlotEnded(PartId part, int slot);
  void AskForSlots();
  void TrySlots();
  void Poll();
  void TakeFreeSlot(int slot);
  void StartSlots(Slots wanted, bool is_singly, MonotonicTime until,
                  absl::Duration poll = {});
  void OnSlotsTried();
  void DropSlots();

  // These are in shared_machine_convoy.cc.
  bool JoinsConvoy();
  void LeaveConvoy();
  void UpdateConvoy();
  void Follow();
  bool CountsSlots();
  void OpenConvoy();
  void Ride(const Convoy::Pass& pass);
  void EndRide();

  bool ReadsOnHint(PartId part, const Event& event) const;
  void OnHint(PartId part);
  void OnInspected(PartId request, const std::optional<LeaseHolder>& holder);
  void ReadIfDue();
  void OnFound(const absl::StatusOr<std::vector<int>>& held);

  int slots() const { return limit_ == kExclusive ? kSlots : limit_; }
  // Returns the door that the caller waits for or holds, or kWhole.
  PartId door() const { return stage_ == Stage::kLine ? line_ : gate_; }
  bool HasGateForSlots() const {
    return stage_ == Stage::kTry || stage_ == Stage::kDrain;
  }
  bool has_line() const { return limit_ != kExclusive && limit_ < kSlots; }
  // G6: on a store with a queue, the caller polls the slots instead of queueing
  // for them. After an error it starts a part for each slot after all, so that
  // those parts retry and report the error.
  bool IsPolling() const {
    return stage_ == Stage::kWatch && is_store_fair_ && reader_.can_read() &&
           !has_slot_failed_;
  }
  bool IsSweeping() const {
    return stage_ == Stage::kWatch && slots() > 1 && !IsPolling() &&
           !(has_cheap_find_held_ && reader_.can_read());
  }
  absl::Duration PollInterval() const;
  void NoteGraceRefusal(const Event& event);
  absl::Status SlotsAreHeld() const;

  int limit_;
  bool is_store_fair_;
  bool has_cheap_find_held_;
  // G6: a short ttl for the lease on the line. If it is set, a dead caller's
  // place expires soon, so `lookout_` is not used.
  std::optional<absl::Duration> short_line_ttl_;

  Stage stage_ = Stage::kNew;
  MonotonicTime started_at_;

  // The doors. `line_` is valid in kLine, and with Passing::kWithPlace. `gate_`
  // is valid from kGate on, and is kWhole after the caller has left the gate.
  PartId line_ = kWhole;
  PartId gate_ = kWhole;
  Passing passing_ = Passing::kNo;
  // A reader joins the line only after the gate has refused it.
  bool has_lined_up_ = false;
  MonotonicTime at_door_since_;
  DoorWatch watch_;
  LineLookout lookout_;

  // The slots.
  std::map<PartId, int> slots_;  // The waiting parts, and their slots.
  Slots untried_;                // The slots that this stage has yet to try.
  int next_slot_ = 0;
  bool was_refused_ = false;      // A slot's part has given up.
  bool has_slot_failed_ = false;  // A try under the last gate got an error.
  // Set while the store's grace period, and not a holder, refuses the parts.
  absl::Status grace_refusal_;
  MonotonicTime watching_since_ = MonotonicTime::InfiniteFuture();
  MonotonicTime try_at_;  // When a caller that polls next tries a held slot.
  SlotReader reader_{slots()};
  SlotSweep sweep_{slots()};

  Convoys* convoys_;
  Convoy* convoy_ = nullptr;  // Null unless the caller is a member.
  PartId ride_ = kWhole;      // The part for the slot of its pass.
  MonotonicTime ride_until_;  // The leader waits no longer for the others.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_SHARED_SHARED_MACHINE_H_

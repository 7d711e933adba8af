// SPDX-License-Identifier: Apache-2.0
//
// SharedMachine: one acquisition of a shared lock, which consists of a gate and
// 64 slots (see shared_names.h).
//
//   shared      take the gate, take one slot, release the gate
//   exclusive   take the gate, take and release every slot, keep the gate
//
// Invariants. Test names carry these labels.
//
//   G1  Every caller passes the gate, and keeps it while it waits for slots.
//   G2  A slot counts only if the gate is still valid when the slot is granted.
//       Otherwise the acquisition starts again.
//   G3  An exclusive caller takes all slots, whatever the limits are.
//   G4  A shared caller takes only a slot below its limit.
//   G5  Every holder's token is the gate's.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_SHARED_MACHINE_H_
#define TRIVET_SRC_LOCK_SHARED_MACHINE_H_

#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "src/lock/lease_group.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SharedMachine : public LeaseGroup {
 public:
  static constexpr int kExclusive = 0;

  // `limit` is 1 to kSlots, or kExclusive.
  SharedMachine(LeaseKey key, int limit, const LeaseOptions& options,
                uint64_t jitter_seed);

  // As in LeaseMachine.
  void Step(MonotonicTime now, PartId part, Event&& event, Effects* effects);
  absl::Status wait_status() const;

 private:
  void Advance();
  void TakeGate();
  void OnGateEnded();
  void OnSlotEnded(PartId part, int slot);
  void AskForSlots();
  bool IsTryingSingly() const { return asked_ <= single_tries_; }
  absl::Status SlotsAreHeld() const;

  int limit_;
  PartId gate_ = kWhole;
  std::map<PartId, int> slots_;  // The waiting parts, and their slots.
  int first_slot_ = 0;
  int single_tries_ = 0;  // These come first, one at a time, and do not wait.
  int asked_ = 0;         // Parts for slots since the gate was taken.
  bool was_refused_ = false;  // One of them has given up.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_SHARED_MACHINE_H_

// SPDX-License-Identifier: Apache-2.0
//
// SlotReader: reads which of a shared lock's slots are held, with FindHeld. It
// awaits at most one read, and remembers the latest result.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_SHARED_SLOT_READER_H_
#define TRIVET_SRC_LOCK_SHARED_SLOT_READER_H_

#include <bitset>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/lock/assumptions.h"
#include "src/lock/lease_group.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SlotReader {
 public:
  using PartId = LeaseGroup::PartId;
  using Slots = std::bitset<kSlots>;

  explicit SlotReader(int slots) : slots_(slots) {}

  // --- The results -----------------------------------------------------------
  // Returns false once the store has rejected a read with a permanent error.
  bool can_read() const { return can_read_; }
  bool has_result() const { return has_result_; }
  const Slots& held() const { return held_; }
  bool AreAllHeld() const { return static_cast<int>(held_.count()) == slots_; }
  const absl::Status& error() const { return error_; }

  // Makes has_result() false until the next read succeeds.
  void OutdateResult() { has_result_ = false; }
  void ClearHeld() { held_.reset(); }

  // Forgets the awaited read, the results and the back-off.
  void Reset();

  // --- The reads -------------------------------------------------------------
  bool IsReading() const { return request_ != LeaseGroup::kWhole; }
  bool Awaits(PartId request) const { return request == request_; }

  // Returns when the awaited read times out, or else when the next one is due.
  MonotonicTime due_at() const { return due_at_; }

  void Read(LeaseGroup* group);

  // Both methods stop waiting for the current read.
  void ReadAt(MonotonicTime when);
  void Stop() { ReadAt(MonotonicTime::InfiniteFuture()); }

  // Schedules the next read after a delay that grows with each call.
  void BackOff(LeaseGroup* group);

  // Gives the awaited read more time if the store has answered other requests.
  // Returns whether it did.
  bool ExtendRead(LeaseGroup* group);

  // Makes a read due now. If a read is already under way, only notes that it
  // was sent before the hint, so that its result may be out of date.
  void OnHint(MonotonicTime now);
  bool has_missed_hint() const { return has_missed_hint_; }

  // Takes the reply to the awaited read, and schedules no other.
  void OnFound(const absl::StatusOr<std::vector<int>>& held);

 private:
  int slots_;

  bool can_read_ = true;
  bool has_result_ = false;
  Slots held_;
  absl::Status error_;

  PartId request_ = LeaseGroup::kWhole;
  MonotonicTime due_at_ = MonotonicTime::InfiniteFuture();
  bool has_missed_hint_ = false;
  uint32_t back_offs_ = 0;
  uint64_t progress_seen_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_SHARED_SLOT_READER_H_

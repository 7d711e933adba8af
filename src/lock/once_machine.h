// SPDX-License-Identifier: Apache-2.0
//
// OnceMachine: one acquisition of a job's lock for a period, and the record
// that the period is done (see once_mark.h).
//
//   take the lock --> read the marks --> write a new one --> release the old
//        |                 |
//        | while waiting   | the newest mark has the period
//        v                 v
//   read the marks ---> give up with kAlreadyExists
//
// With `until_success`, the lease is held after the read. MarkDoneRequested
// then reads again and writes.
//
// Invariants. Test names carry these labels.
//
//   O1  A new mark has all that the newest one had, or raises `first_known`.
//   O2  The lock is valid from before the read until the new mark is granted.
//       Otherwise the acquisition fails.
//   O3  The newest mark is released only after its successor was granted.
//   O4  All retries of one write use one lease id.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_ONCE_MACHINE_H_
#define TRIVET_SRC_LOCK_ONCE_MACHINE_H_

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/lock/lease_group.h"
#include "src/lock/once_mark.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class OnceMachine : public LeaseGroup {
 public:
  struct Job {
    absl::Duration length;  // Of a period.
    int64_t period;
    bool until_success;
  };

  OnceMachine(LeaseKey key, const Job& job, const LeaseOptions& options,
              uint64_t jitter_seed);

  // As in LeaseMachine.
  void Step(MonotonicTime now, PartId part, Event&& event, Effects* effects);
  absl::Status wait_status() const;

 private:
  // Each phase repeats its requests until all are answered.
  enum class Phase {
    kIdle,
    kRead,      // All places.
    kEvict,     // An old mark, to make room.
    kWrite,     // The new mark.
    kWithdraw,  // A refused write, from a fair store's queue.
  };

  void OnMarkDoneRequested();
  absl::Status OnReply(size_t place, const Event& event);
  void Advance();
  void FollowLock();
  void OnPhaseFailed();
  absl::Status Unrecorded(const std::string& why) const;
  void OnPhaseDone();
  void OnRead();
  void TryNextPlace();
  void Conclude(absl::Status status);

  void StartReading(absl::Duration limit);
  void Enter(Phase phase);
  void SendUnanswered();
  void Send(Phase phase, size_t place);

  Job job_;
  PartId lock_ = kWhole;
  bool had_lock_ = false;
  bool is_marking_done_ = false;
  absl::Status timed_out_;  // Once the wait has ended; one more read follows.
  MonotonicTime read_at_ = MonotonicTime::InfinitePast();  // While it waits.
  uint32_t reads_ = 0;

  std::array<std::optional<OnceMark>, kMarkPlaces> marks_;  // As read.
  OnceMark own_;
  std::vector<size_t> places_;  // For own_. The last is being tried.
  bool was_granted_ = false;

  Phase phase_ = Phase::kIdle;
  std::bitset<kMarkPlaces> unanswered_;
  std::map<PartId, size_t> sent_;  // The place of each request of this phase.
  absl::Status error_;             // The latest of this phase.
  uint32_t failures_ = 0;
  MonotonicTime resend_at_;
  MonotonicTime limit_at_;  // Of the read and the phases after it.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_ONCE_MACHINE_H_

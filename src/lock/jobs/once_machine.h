// SPDX-License-Identifier: Apache-2.0
//
// OnceMachine: one acquisition of a job's lock, and the record of that run (see
// job_record.h). A job has either periods, or a minimum interval between its
// runs.
//
//   take the lock --> read the records --> write a new one --> release the old
//        |                 |
//        | while waiting   | the run is done, or a later caller has come
//        v                 v
//   read the records ---> give up with kAlreadyExists, or kDeadlineExceeded
//
// MarkDoneRequested reads and writes again, with the run's result. With
// `until_success`, only that write uses up the period.
//
// Invariants. Test names carry these labels. JobExchange keeps O3 and O5.
//
//   O1  A new record has all that the newest one had, or raises `first_known`.
//   O2  The lock is valid from before the read until the new record is granted.
//       Otherwise the acquisition fails, or starts again if it has not written.
//   O3  The newest record is released only after its successor was granted.
//   O4  All retries of one write use one lease id.
//   O5  A fair store queues a late write for its ttl. So there a record starts
//       with the lock's ttl, and gets its own before anything relies on it.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_JOBS_ONCE_MACHINE_H_
#define TRIVET_SRC_LOCK_JOBS_ONCE_MACHINE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/lock/jobs/job_exchange.h"
#include "src/lock/jobs/job_record.h"
#include "src/lock/lease_group.h"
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
    // Returns the length that appears in the names of the records.
    absl::Duration period() const {
      return is_interval ? absl::ZeroDuration() : length;
    }

    absl::Duration length;
    bool is_interval;
    absl::Time at;
    bool is_explicit;      // The caller has chosen `at`.
    absl::Time called_at;  // The time of the call, on the host's clock.
    bool until_success;
  };

  OnceMachine(LeaseKey key, const Job& job, const LockBackendTraits& store,
              const LeaseOptions& options, uint64_t jitter_seed);

  // These methods work like those of LeaseMachine.
  void Step(MonotonicTime now, PartId part, Event&& event, Effects* effects);
  absl::Status wait_status() const;

 private:
  void OnMarkDoneRequested(const std::string& failure);
  void Advance();
  void FollowExchange();
  void FollowLock();
  void OnExchangeFailed();
  bool MayBeUsedUp() const;
  absl::Status Unrecorded(const std::string& why) const;
  void OnRead();
  void OutwaitTheWinner();
  absl::Status WhyNotToRun();
  bool IsOvertaken();
  absl::Status Overtaken() const;
  absl::Status Skipped(const std::string& why) const;
  void ShowPeriod();
  JobRecord BuildRecord();
  void Conclude(absl::Status status);

  // Returns the time on the store's clock, if that was read. Otherwise returns
  // `at_the_call` plus the time that has passed since the call.
  absl::Time TimeNow(absl::Time at_the_call) const;
  int64_t PeriodOf(absl::Time time) const;

  void StartReading(absl::Duration limit);

  Job job_;
  JobExchange exchange_;
  MonotonicTime began_;
  // When the store's grace period has last refused the lock.
  MonotonicTime in_grace_at_ = MonotonicTime::InfinitePast();
  PartId lock_ = kWhole;
  bool had_lock_ = false;
  // The error of a wait that has timed out. The records are read once more
  // before the caller gets that error.
  absl::Status timed_out_;
  // The end of the extra wait in OutwaitTheWinner. The first read sets it.
  std::optional<MonotonicTime> patient_until_;
  // When a caller that waits for the lock next reads the records.
  MonotonicTime read_at_ = MonotonicTime::InfinitePast();
  uint32_t reads_ = 0;

  // The newest record that the caller saw when it began to wait.
  std::optional<JobRecord> first_seen_;
  bool reads_clock_ = job_.is_interval;
  PartId note_ = kWhole;  // The part that holds this caller's note, if any.

  JobRun run_;
  int64_t period_ = 0;            // The period that this run uses up.
  std::vector<int64_t> present_;  // The periods that the record must not drop.
  bool is_marking_done_ = false;
  bool has_marked_done_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_JOBS_ONCE_MACHINE_H_

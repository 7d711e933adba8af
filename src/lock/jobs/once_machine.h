// SPDX-License-Identifier: Apache-2.0
//
// OnceMachine: one acquisition of a job's lock, and the record of that run (see
// job_record.h). A job has either periods, or a least interval between its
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
    // As in the names of the records.
    absl::Duration period() const {
      return is_interval ? absl::ZeroDuration() : length;
    }

    absl::Duration length;
    bool is_interval;
    absl::Time at;
    bool is_explicit;      // The caller has chosen `at`.
    absl::Time called_at;  // On the host's clock.
    bool until_success;
  };

  OnceMachine(LeaseKey key, const Job& job, const LockBackendTraits& store,
              const LeaseOptions& options, uint64_t jitter_seed);

  // As in LeaseMachine.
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

  // On the store's clock if it was read, and otherwise from `at_the_call`.
  absl::Time TimeNow(absl::Time at_the_call) const;
  int64_t PeriodOf(absl::Time time) const;

  void StartReading(absl::Duration limit);

  Job job_;
  JobExchange exchange_;
  MonotonicTime began_;
  PartId lock_ = kWhole;
  bool had_lock_ = false;
  absl::Status timed_out_;  // Once the wait has ended; one more read follows.
  std::optional<MonotonicTime> patient_until_;  // From the first read on.
  MonotonicTime read_at_ = MonotonicTime::InfinitePast();  // While it waits.
  uint32_t reads_ = 0;

  std::optional<JobRecord> first_seen_;  // The newest when the wait began.
  bool reads_clock_ = job_.is_interval;
  PartId note_ = kWhole;  // Its own.

  JobRun run_;
  int64_t period_ = 0;            // That the run uses up.
  std::vector<int64_t> present_;  // The periods that the record must not drop.
  bool is_marking_done_ = false;
  bool has_marked_done_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_JOBS_ONCE_MACHINE_H_

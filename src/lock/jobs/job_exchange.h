// SPDX-License-Identifier: Apache-2.0
//
// JobExchange: reads a job's records, and replaces the newest one. It owns the
// pending requests and their retries. OnceMachine decides what to write, and
// lists the invariants.
//
// Each method sends its requests through `group`, so call it only during a step
// of that group. job_record.h explains *places* and *notes*.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_JOBS_JOB_EXCHANGE_H_
#define TRIVET_SRC_LOCK_JOBS_JOB_EXCHANGE_H_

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
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
#include "src/lock/lease_group.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// How long a store with these traits keeps a job's record.
absl::Duration JobRecordTtl(const LockBackendTraits& store);

class JobExchange {
 public:
  using Notes = std::array<std::optional<int64_t>, kNotePlaces>;

  // What to read besides the records.
  struct Extras {
    bool notes = false;
    bool clock = false;
  };

  // After any result but kPending, the caller must call Read, Write or Stop.
  enum class Result {
    kPending,
    // The records were read. This can also follow Write, if the newest record
    // has ended meanwhile.
    kRead,
    kWritten,
    kFailed,   // error() is permanent, or the time is up.
    kExpired,  // The new record ended before it got its full ttl.
    kBlocked,  // Every place has refused the new record.
  };

  // `period` is the length that appears in the names of the places.
  JobExchange(absl::Duration period, const LockBackendTraits& store);

  // `limit` is the time allowed for the read, and for the write that follows
  // it.
  void Read(LeaseGroup* group, Extras extras, absl::Duration limit);

  // REQUIRES: the last result was kRead.
  void ReadAgainWithClock(LeaseGroup* group);
  void Write(LeaseGroup* group, JobRecord successor);

  // Ends the current phase. Replies to its requests are ignored from now on.
  void Stop();

  // Returns false if `event` answers none of the pending requests.
  bool TakeReply(LeaseGroup* group, LeaseGroup::PartId part,
                 const LeaseGroup::Event& event);

  // REQUIRES: !IsIdle().
  Result Advance(LeaseGroup* group);
  MonotonicTime NextWakeup() const;

  bool IsIdle() const { return phase_ == Phase::kIdle; }
  bool HasSentWrite() const { return phase_ >= Phase::kWrite; }
  bool MayHaveWritten() const {
    return phase_ == Phase::kWrite || phase_ == Phase::kExtend;
  }
  const absl::Status& error() const { return error_; }

  // Returns the newest record that was read, or after Write its successor.
  const JobRecord& record() const { return own_; }
  const Notes& notes() const { return notes_; }

  // Returns nullopt unless the store's clock was read.
  std::optional<absl::Time> StoreTime(MonotonicTime now) const;

 private:
  using Method = LeaseGroup::Method;
  using PartId = LeaseGroup::PartId;

  // Each phase repeats its requests until all are answered.
  enum class Phase {
    kIdle,
    kRead,      // Reads the records, and the Extras.
    kProtect,   // Extends the newest record's lease (O5).
    kEvict,     // Releases an old record, to make room.
    kWrite,     // Acquires the new record's lease.
    kExtend,    // Extends the new record's lease (O5).
    kWithdraw,  // Removes a refused write from a fair store's queue.
  };
  // The index of the request for the store's clock. Lower indexes are the
  // places of the records and the notes.
  static constexpr size_t kClock = kRecordPlaces + kNotePlaces;

  absl::Status OnReply(size_t place, const LeaseGroup::Event& event,
                       MonotonicTime now);
  absl::Status OnInspected(size_t place,
                           const std::optional<LeaseHolder>& holder);
  Result OnPhaseDone(LeaseGroup* group);
  void FindNewest();
  Result TryNextPlace(LeaseGroup* group);
  Result Enter(LeaseGroup* group, Phase phase);  // Returns kPending.
  void SendUnanswered(LeaseGroup* group);
  void Send(LeaseGroup* group, Phase phase, size_t place);

  absl::Duration period_;
  bool is_store_fair_;  // True if the store queues the requests for records.
  absl::Duration record_ttl_;
  Extras extras_;

  // The results of the latest read.
  std::array<std::optional<JobRecord>, kRecordPlaces> records_;
  Notes notes_;
  std::optional<absl::Time> store_time_;
  MonotonicTime store_time_at_;

  JobRecord own_;
  size_t newest_ = 0;  // The place of the newest record that was read.
  // The places that may take `own_`. The last one is being tried.
  std::vector<size_t> places_;
  bool was_granted_ = false;
  // The lease id of a record that the store has refused to renew, because the
  // record has ended or was written before a reboot.
  std::string unrenewable_;

  Phase phase_ = Phase::kIdle;
  std::bitset<kClock + 1> unanswered_;
  std::map<PartId, size_t> sent_;  // The place of each request of this phase.
  absl::Status error_;             // The latest error of this phase.
  uint32_t failures_ = 0;
  MonotonicTime resend_at_;
  // The deadline of the read and of the phases after it.
  MonotonicTime limit_at_;
  uint64_t progress_seen_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_JOBS_JOB_EXCHANGE_H_

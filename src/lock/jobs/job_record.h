// SPDX-License-Identifier: Apache-2.0
//
// JobRecord: the record of the periods in which a job has run. The record is
// stored as the owner text of a long-lived lease, under one of three lock
// names, which are called *places*:
//
//   lock    NAME#once.3600s.0, NAME#once.3600s.1 or NAME#once.3600s.2
//   owner   once1 GENERATION TOKEN LEASE-ID FIRST-KNOWN FIRST-LAST ...
//
// Periods are numbered from 1970 in UTC, and the range "1-0" means that no
// period is done. A job with a minimum interval has the length 0s in its names,
// and records only the millisecond in which its last run began. LEASE-ID may
// end in "~START~RESULT~HOST", which describes the latest run. A waiting caller
// announces its period to the other callers in one of three *notes*:
//
//   lock    NAME#once.3600s.3, NAME#once.3600s.4 or NAME#once.3600s.5
//   owner   wait1 PERIOD
//
// These names and texts are a stored format.

#ifndef TRIVET_SRC_LOCK_JOBS_JOB_RECORD_H_
#define TRIVET_SRC_LOCK_JOBS_JOB_RECORD_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

TRIVET_EXPORT std::string EncodeNote(int64_t period);
TRIVET_EXPORT std::optional<int64_t> DecodeNote(const std::string& owner);

TRIVET_EXPORT std::string UtcText(absl::Time time);

struct TRIVET_EXPORT JobRun {
  static constexpr char kStarted[] = "started";
  static constexpr char kSucceeded[] = "ok";

  // Parses the run at the end of `lease_id`. Returns nullopt if the id has no
  // such suffix, as when an older release of trivet wrote it.
  static std::optional<JobRun> In(const std::string& lease_id);
  std::string AsSuffix() const;

  // Returns a text such as "2027-01-04T02:30:00Z on web1:812, and succeeded".
  std::string Describe() const;

  absl::Time start;
  std::string result;  // kStarted, kSucceeded, or the cause of a failure.
  std::string host;
};

struct TRIVET_EXPORT JobRecord {
  // This many ranges always fit into a lease's owner text. A record keeps more
  // ranges as long as they fit.
  static constexpr size_t kRangesMin = 12;

  // Fails with kDataLoss if `text` is not a record, and with kUnimplemented if
  // it has a newer format.
  static absl::StatusOr<JobRecord> Decode(const std::string& text);
  std::string Encode() const;

  bool Has(int64_t period) const;

  // REQUIRES: !Has(period).
  void Add(int64_t period);

  // Drops the earliest ranges until the record fits into an owner text, and
  // raises `first_known` above them. Keeps each range that contains or adjoins
  // a period in `present`.
  void Shorten(const std::vector<int64_t>& present = {});
  bool IsTooLong() const;

  // The token breaks ties, because two records can have the same generation if
  // a former holder's write has arrived late.
  bool IsOlderThan(const JobRecord& other) const {
    return std::tie(generation, token) <
           std::tie(other.generation, other.token);
  }

  uint64_t generation = 0;  // One more than the previous record's generation.
  // The fencing token with which the record's writer held the job's lock.
  uint64_t token = 0;
  // The id of the record's lease, so that any process can release that lease.
  std::string lease_id;
  // The record may have dropped the periods before this one, so the job may
  // have run in any of them. The value never decreases, or a host with a slow
  // clock could repeat a period.
  int64_t first_known = 0;
  // The periods that are done. Maps the first period of each range to its last.
  std::map<int64_t, int64_t> ranges;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_JOBS_JOB_RECORD_H_

// SPDX-License-Identifier: Apache-2.0
//
// JobRecord: the record of the periods in which a job has run. It is the owner
// of a long lease, in one of three places:
//
//   lock    NAME#once.3600s.0, NAME#once.3600s.1 or NAME#once.3600s.2
//   owner   once1 GENERATION TOKEN LEASE-ID FIRST-KNOWN FIRST-LAST ...
//
// Periods are numbered from 1970 in UTC, and "1-0" is no period. A job with an
// interval has the length 0s, and its one period is the millisecond in which
// its last run began. LEASE-ID may end in "~START~RESULT~HOST" about the latest
// run. A waiter shows its period in one of three notes:
//
//   lock    NAME#once.3600s.3, NAME#once.3600s.4 or NAME#once.3600s.5
//   owner   wait1 PERIOD
//
// All these are a stored format.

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

  // Returns nullopt for the id of a release that recorded no run.
  static std::optional<JobRun> In(const std::string& lease_id);
  std::string AsSuffix() const;

  // Such as "2027-01-04T02:30:00Z on web1:812, and succeeded".
  std::string Describe() const;

  absl::Time start;
  std::string result;  // One of the two above, or the cause of a failure.
  std::string host;
};

struct TRIVET_EXPORT JobRecord {
  // With this many, any record fits into an owner. It keeps more while they
  // fit.
  static constexpr size_t kRangesMin = 12;

  // kDataLoss: `text` is no record. kUnimplemented: it has a newer format.
  static absl::StatusOr<JobRecord> Decode(const std::string& text);
  std::string Encode() const;

  bool Has(int64_t period) const;

  // REQUIRES: !Has(period).
  void Add(int64_t period);

  // Until the record fits, drops the first range and raises `first_known` above
  // it. It spares the periods `present` and their neighbors.
  void Shorten(const std::vector<int64_t>& present = {});
  bool IsTooLong() const;

  // Two records have one generation if a former holder's write arrived late.
  bool IsOlderThan(const JobRecord& other) const {
    return std::tie(generation, token) <
           std::tie(other.generation, other.token);
  }

  uint64_t generation = 0;  // One more than that of its predecessor.
  uint64_t token = 0;       // Of the job's lock, as its writer held it.
  std::string lease_id;     // With it, any process can release the record.
  int64_t first_known = 0;  // It may have run in any earlier one. Never falls.
  std::map<int64_t, int64_t> ranges;  // The last period by the first.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_JOBS_JOB_RECORD_H_

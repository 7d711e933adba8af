// SPDX-License-Identifier: Apache-2.0
//
// A job's records and notes are stored as leases. These functions use the names
// of those leases to distinguish them from real locks. job_record.h describes
// the stored format.

#ifndef TRIVET_SRC_LOCK_JOBS_JOB_NAMES_H_
#define TRIVET_SRC_LOCK_JOBS_JOB_NAMES_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kJobInfix[] = "#once.";

// A *place* is a lock name under which a record or a note can be stored. One
// place holds the current record, and one takes its successor. The third is a
// spare, in case a crashed process has left a place blocked.
inline constexpr size_t kRecordPlaces = 3;

// The places of the notes are numbered after those of the records.
inline constexpr size_t kNotePlaces = 3;

struct JobPlace {
  bool IsRecord() const { return place < kRecordPlaces; }

  std::string lock;
  absl::Duration period;
  size_t place;
};

TRIVET_EXPORT std::string JobPlaceName(std::string_view lock,
                                       absl::Duration period, size_t place);

// Returns nullopt if `name` belongs to an ordinary lock.
TRIVET_EXPORT std::optional<JobPlace> ParseJobPlace(std::string_view name);

inline bool IsJobPlace(std::string_view name) {
  return ParseJobPlace(name).has_value();
}

inline bool IsJobRecord(std::string_view name) {
  const std::optional<JobPlace> place = ParseJobPlace(name);
  return place.has_value() && place->IsRecord();
}

// Returns whether contenders for `name` must wait for a holder that a deletion
// or a restored copy may have erased. They do not for a job's record, because
// the record provides no exclusion, and the wait would block the job for a
// year.
inline bool AwaitsErasedHolder(std::string_view name) {
  return !IsJobPlace(name);
}

// Returns whether ListHeld counts `name` separately from the locks. The rule
// looks only for kJobInfix, so that a store can apply the same rule in SQL.
inline bool IsListedAsJob(std::string_view name) {
  return name.find(kJobInfix) != name.npos;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_JOBS_JOB_NAMES_H_

// SPDX-License-Identifier: Apache-2.0
//
// OnceMark: the record of the periods in which a job has run. It is the owner
// of a long lease, in one of three places:
//
//   lock    NAME#once.3600s.0, NAME#once.3600s.1 or NAME#once.3600s.2
//   owner   once1 GENERATION TOKEN LEASE-ID FIRST-KNOWN FIRST-LAST ...
//
// Periods are numbered from 1970 in UTC. Both lines are a stored format.

#ifndef TRIVET_SRC_LOCK_ONCE_MARK_H_
#define TRIVET_SRC_LOCK_ONCE_MARK_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// One place has the current mark, and one takes its successor. The third stands
// in for a place that a crashed process has left blocked.
inline constexpr size_t kMarkPlaces = 3;

// A mark lasts for its period and this long.
inline constexpr absl::Duration kMarkRetention = absl::Hours(24);

TRIVET_EXPORT std::string MarkName(std::string_view lock, absl::Duration period,
                                   size_t place);
TRIVET_EXPORT bool IsMarkName(std::string_view name);

struct TRIVET_EXPORT OnceMark {
  // With this many, any mark fits into an owner.
  static constexpr size_t kRangesMax = 12;

  // kDataLoss: `text` is no mark. kUnimplemented: it has a newer format.
  static absl::StatusOr<OnceMark> Decode(const std::string& text);
  std::string Encode() const;

  bool Has(int64_t period) const;

  // If there are too many ranges, drops the first and raises `first_known`.
  // REQUIRES: !Has(period).
  void Add(int64_t period);

  // Two marks have one generation if a former holder's write arrived late.
  bool IsOlderThan(const OnceMark& other) const {
    return std::tie(generation, token) <
           std::tie(other.generation, other.token);
  }

  uint64_t generation = 0;  // One more than that of its predecessor.
  uint64_t token = 0;       // Of the job's lock, as its writer held it.
  std::string lease_id;     // With it, any process can release the mark.
  int64_t first_known = 0;  // The job may have run in any earlier period.
  std::map<int64_t, int64_t> ranges;  // The last period by the first.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_ONCE_MARK_H_

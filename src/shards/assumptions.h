// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of shards depends, each with what breaks
// beyond it. They matter after a node, a disk or the table was lost or
// restored.

#ifndef TRIVET_SRC_SHARDS_ASSUMPTIONS_H_
#define TRIVET_SRC_SHARDS_ASSUMPTIONS_H_

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Dates of disks that are closer count as equal, so a backup that is younger
// looks current. If the nodes' times of day differ by more, a current disk
// looks like a backup to a recovery.
inline constexpr uint64_t kDateToleranceSeconds = 60;

// A running node dates its disk this often. Beyond the tolerance, a current
// disk would look like a backup.
inline constexpr absl::Duration kDiskDateInterval = absl::Seconds(15);
static_assert(kDiskDateInterval < absl::Seconds(kDateToleranceSeconds));

// S50: within this time after a node has entered, a keeper has its lease and
// has declared the dead nodes. Beyond it, the node deletes its unlisted copies,
// although one may be the last of its shard.
inline absl::Duration LeftoverRetention(const ShardOptions& options) {
  return 3 * options.ttl + options.give_up_after + options.poll;
}

// S34: a node that has not watched the table reads the floors of this many
// members. It acts on an old table if only members beyond them know a later
// one.
inline constexpr size_t kWitnessesMax = 32;

// While shards lack copies, the head lists this many nodes that have left.
// Beyond it, the head drops them all, although one may have the best copy.
inline constexpr size_t kAbsentNodesMax = 64;

// A floor lists this many of a node's processes. Beyond them, an older disk
// from another history passes as a backup. The number is part of the stored
// format.
inline constexpr size_t kFloorRunsMax = 32;

// A halted node reads the store at least this often.
inline constexpr absl::Duration kHaltedPollMax = absl::Seconds(1);

// A running node answers a repeated alarm within this time. Beyond it, the
// recovery is planned without that answer, as far as S45 allows.
inline constexpr absl::Duration kTimeToAnswerAgain = absl::Seconds(5);
static_assert(kHaltedPollMax < kTimeToAnswerAgain);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_ASSUMPTIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of shards depends. Each comment says what
// can go wrong if the limit is exceeded. The limits matter only after a node, a
// disk or the table was lost or restored.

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

// Two disks count as equally new if their dates differ by no more than this. A
// backup that is younger than this therefore looks current. If the nodes' times
// of day differ by more than this, a recovery mistakes a current disk for a
// backup.
inline constexpr uint64_t kDateToleranceSeconds = 60;

// How often a running node writes the date to its disk. If the interval
// exceeded the tolerance above, a current disk would look like a backup.
inline constexpr absl::Duration kDiskDateInterval = absl::Seconds(15);
static_assert(kDiskDateInterval < absl::Seconds(kDateToleranceSeconds));

// S50: how long a node that has just entered keeps the copies that the table
// does not list. Within this time a keeper should have its lease and have
// declared the dead nodes. If the keeper takes longer, the node may delete the
// last copy of a shard.
inline absl::Duration LeftoverRetention(const ShardOptions& options) {
  return 3 * options.ttl + options.give_up_after + options.poll;
}

// S34: a node that has not been reading the table regularly checks it against
// the floors of this many members. If only other members know a later table,
// the node acts on an outdated one.
inline constexpr size_t kWitnessesMax = 32;

// While shards lack copies, the head remembers up to this many nodes that have
// left the table. If there are more, the head forgets them all, although one
// may have the best copy.
inline constexpr size_t kAbsentNodesMax = 64;

// A floor lists this many of a node's latest processes. If a disk is older than
// all of them, it passes as a backup even if it was used with another copy of
// the store. This number is part of the stored format.
inline constexpr size_t kFloorRunsMax = 32;

// A node that an alarm has halted reads the store at least this often.
inline constexpr absl::Duration kHaltedPollMax = absl::Seconds(1);

// How long a recovery waits for the nodes to answer again after it has renewed
// the alarm. It then goes on without the missing answers, if S45 allows that.
inline constexpr absl::Duration kTimeToAnswerAgain = absl::Seconds(5);
static_assert(kHaltedPollMax < kTimeToAnswerAgain);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_ASSUMPTIONS_H_

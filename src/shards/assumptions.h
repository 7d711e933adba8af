// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of shards depends. Each comment says what
// can go wrong if the limit is exceeded. The limits matter only after a node, a
// disk or the table was lost or restored. DESIGN.md explains the terms and the
// rules S1, S2 and so on.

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

// A node regularly writes the time of day to its disk, as the disk's date. Two
// disks count as equally new if their dates differ by at most this tolerance. A
// backup that is younger than the tolerance therefore looks current. If the
// nodes' wall clocks differ by more than the tolerance, a recovery mistakes a
// current disk for a backup.
inline constexpr uint64_t kDateToleranceSeconds = 60;

// How often a running node writes the date to its disk. If the interval
// exceeded the tolerance above, a current disk would look like a backup.
inline constexpr absl::Duration kDiskDateInterval = absl::Seconds(15);
static_assert(kDiskDateInterval < absl::Seconds(kDateToleranceSeconds));

// S50: how long a node keeps the copies that the table does not list, counted
// from when it writes its session to the table. Within this time some node
// should have become the keeper, and have marked the dead nodes in the table.
// If the keeper takes longer, the node may delete the last copy of a shard.
inline absl::Duration LeftoverRetention(const ShardOptions& options) {
  return 3 * options.ttl + options.give_up_after + options.poll;
}

// S34: a node that has not been reading the table regularly checks the table
// against the floors of at most this many members. A member's floor shows how
// recent a table that member has saved. If none of the checked members has
// saved a later table, the node can act on an outdated table.
inline constexpr size_t kWitnessesMax = 32;

// While shards lack copies, the register TABLE/head remembers up to this many
// nodes that have left the table. If more nodes have left, the register drops
// them all, although one of them may have the best copy of a shard.
inline constexpr size_t kAbsentNodesMax = 64;

// A node's floor register lists this many of the node's latest processes. The
// list reveals a disk that was used with another copy of the store. A disk that
// is older than all listed processes cannot be checked, and counts as an
// ordinary backup. This number is part of the stored format.
inline constexpr size_t kFloorRunsMax = 32;

// A node that an alarm has halted reads the store at least this often.
inline constexpr absl::Duration kHaltedPollMax = absl::Seconds(1);

// How long a recovery waits for the nodes to publish their records again, after
// it has renewed the alarm. The recovery then continues without the missing
// records, if rule S45 allows that.
inline constexpr absl::Duration kTimeToAnswerAgain = absl::Seconds(5);
static_assert(kHaltedPollMax < kTimeToAnswerAgain);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_ASSUMPTIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of shards depends. Each comment says what
// can go wrong if the limit is exceeded. The limits matter only after a node, a
// disk or the table was lost or restored. DESIGN.md explains the terms and the
// rules S1, S2 and so on.

#ifndef TRIVET_SRC_PARTS_SHARDS_ASSUMPTIONS_H_
#define TRIVET_SRC_PARTS_SHARDS_ASSUMPTIONS_H_

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_options.h"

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

// The time within which the keeper declares a crashed node dead, even if the
// former keeper has crashed too. For this long, a node that has just joined
// keeps the copies on its disk that the table does not list (S50). If the
// keeper takes longer, that node may delete the last copy of a shard.
inline absl::Duration DeathNoticeTime(const ShardOptions& options) {
  return 3 * options.ttl + options.give_up_after + options.poll;
}

// A node that has not been reading the table regularly checks the stored table
// against the floors of at most this many other nodes (S34). If only unchecked
// nodes have saved a later table, the node can act on an outdated table.
inline constexpr size_t kWitnessesMax = 32;

// A node that has left the table may still have the best copy of a shard on its
// disk. So while shards lack copies, the store keeps a list of such nodes,
// under the key TABLE/head. If more than this many nodes have left, all of them
// are dropped from the list, and their copies may be overlooked.
inline constexpr size_t kAbsentNodesMax = 64;

// Each record carries the id of the process that saved it. Before a process
// saves its first record, it adds its id to the node's list of processes in the
// store. If that list shows that a different process was running when the
// record was saved, the record's process must have used another copy of the
// store.
//
// The list keeps only this many of the latest processes. So the check is
// impossible for a record that is older than the whole list, and the record's
// disk then counts as an ordinary backup. This number is part of the stored
// format.
inline constexpr size_t kFloorRunsMax = 32;

// A node that an alarm has halted reads the store at least this often.
inline constexpr absl::Duration kHaltedPollMax = absl::Seconds(1);

// A recovery begins by raising a new alarm, which makes each node publish its
// record again. This is how long the recovery waits for the nodes that had
// published a record before. After this time, it continues if it does not need
// the missing records (S45).
inline constexpr absl::Duration kTimeToAnswerAgain = absl::Seconds(5);
static_assert(kHaltedPollMax < kTimeToAnswerAgain);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_ASSUMPTIONS_H_

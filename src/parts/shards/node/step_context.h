// SPDX-License-Identifier: Apache-2.0
//
// StepContext: the inputs and outputs of one step of a ShardMachine. The
// machine passes it to each of its parts.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_STEP_CONTEXT_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_STEP_CONTEXT_H_

#include <algorithm>
#include <cstddef>

#include "absl/time/time.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr absl::Duration kStoreRetry = absl::Milliseconds(200);
inline constexpr absl::Duration kFastPoll = absl::Milliseconds(50);

// Whether a node that is to receive a shard keeps its leftover of that shard
// until ShardHost::Send replaces the data. If not, the node drops the leftover
// first.
inline bool ReusesLeftovers(const ShardOptions& options,
                            const ShardTable& table) {
  return !table.begin_anew && options.rebuild_after > absl::ZeroDuration();
}

// How long a node must keep failing before a shard's leader removes or replaces
// that node's copy. The delay is longer than the cluster needs to notice a
// death, so a crashed node is declared dead first.
inline absl::Duration EvictionDelay(const ShardOptions& options) {
  return options.ttl + options.give_up_after + 2 * options.patience;
}

class LateNodes;
class RecordMachine;

struct StepContext {
  // Whether the time `when` has come. If not, schedules a wake-up for then.
  bool IsDue(MonotonicTime when) const {
    if (now < when) *wakeup = std::min(*wakeup, when);
    return now >= when;
  }

  const ShardOptions& options;
  const ShardTable& table;
  // This node's index in `table`. It is kNoMember unless this process holds its
  // lease and has joined the table under that lease.
  MemberIndex me;
  // Whether the node has begun a write of the table that may still take effect.
  bool is_writing;
  MonotonicTime now;
  MonotonicTime* wakeup;
  ShardEffects* effects;
  // Saves the table and the list of the node's copies on the node's disk. Null
  // if the node saves neither, as without ShardOptions::local.
  const RecordMachine* record = nullptr;
  // Whether the node must keep its leftovers (S50). This is the case just after
  // the node has joined, when the table may still show dead nodes as live. A
  // leftover could then be the last copy of its shard.
  bool keeps_leftovers = false;
  // Whether the store says that this node has written a disk mark before. See
  // ClusterHead::marked, and ShardOptions::local for the mark.
  bool had_counter = false;
  const LateNodes* late = nullptr;
  size_t sends = 0;  // The number of moving shards that the node leads.
  // Whether the node reaches no other node, but must stay in the cluster
  // because its copies are needed. See Sickness::is_stranded.
  bool is_stranded = false;
  // Whether the node may be cut off. See Sickness::doubts_network.
  bool doubts_network = false;
  // How long the latest successful read of the table took.
  absl::Duration read_time = {};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_STEP_CONTEXT_H_

// SPDX-License-Identifier: Apache-2.0
//
// StepContext: the inputs and outputs of one step of a ShardMachine. The
// machine passes it to each of its parts.

#ifndef TRIVET_SRC_SHARDS_NODE_STEP_CONTEXT_H_
#define TRIVET_SRC_SHARDS_NODE_STEP_CONTEXT_H_

#include <algorithm>
#include <cstddef>

#include "absl/time/time.h"
#include "src/shards/node/shard_effects.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr absl::Duration kStoreRetry = absl::Milliseconds(200);
inline constexpr absl::Duration kFastPoll = absl::Milliseconds(50);

// Whether the receiver of a move keeps its outdated copy until Send replaces
// it, instead of dropping that copy first.
inline bool ReusesLeftovers(const ShardOptions& options,
                            const ShardTable& table) {
  return !table.begin_anew && options.rebuild_after > absl::ZeroDuration();
}

// How long a follower must keep failing before its leader evicts or replaces
// it. The delay is longer than the keeper needs to declare a dead node dead.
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
  // This node's index in `table`. kNoMember unless the process holds its lease
  // and the table lists its session.
  MemberIndex me;
  bool is_writing;  // A write of the table may still take effect.
  MonotonicTime now;
  MonotonicTime* wakeup;
  ShardEffects* effects;
  const RecordMachine* record = nullptr;  // Null without ShardOptions::local.
  // S50: whether the node must keep the copies that the table does not list.
  // This is the case just after the node has joined, when the table may still
  // show dead nodes as live.
  bool keeps_leftovers = false;
  bool had_counter = false;  // The node's id is in ClusterHead::marked.
  const LateNodes* late = nullptr;
  size_t sends = 0;  // The number of moving shards that the node leads.
  // Whether the node reaches no peer, but must keep its copies. See Sickness.
  bool is_stranded = false;
  bool doubts_network = false;    // See Sickness::doubts_network.
  absl::Duration read_time = {};  // See TableExchange::read_time.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_STEP_CONTEXT_H_

// SPDX-License-Identifier: Apache-2.0
//
// Chooses which copies of shards move next. Moves that rebuild missing copies
// come first, then moves that spread copies over zones, and then moves that
// balance the nodes.

#ifndef TRIVET_SRC_PARTS_SHARDS_PLANNER_PLANNER_H_
#define TRIVET_SRC_PARTS_SHARDS_PLANNER_PLANNER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "src/parts/shards/planner/zones.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr size_t kEveryShard = SIZE_MAX;

struct PlanInput {
  // For each member, whether it is steady. Balancing gives no copies to an
  // unsteady member, and takes copies from it only during a drain.
  std::vector<bool> steady;
  // The moves that have recently failed, and that the planner avoids. The key
  // identifies the sender and the receiver by their ShardMember::session. The
  // value is the shard that must not move between these two nodes, or
  // kEveryShard.
  std::map<std::pair<uint64_t, uint64_t>, size_t> avoided = {};
  // The keys of `avoided` whose moves may be retried in an emergency: for a
  // shard that has fewer than `min_copies` copies, and no other possible
  // receiver.
  std::set<std::pair<uint64_t, uint64_t>> retriable = {};
  size_t first = 0;  // The search for moves starts at this shard.
  // For each shard whose missing copy is reserved for the node that had it
  // before, that node. The value is kNoMember while the node is dead.
  std::map<size_t, MemberIndex> awaited = {};
  Zones zones = {};
  // The members that have not recently crashed repeatedly or lost a copy to
  // failed writes. Such a member may receive a missing copy if no steady member
  // can.
  std::set<MemberIndex> trusted = {};
};

// Assigns nodes to the shards that must start empty, and writes new moves into
// `table`. Returns whether the table changed.
TRIVET_EXPORT bool PlanShards(const ShardOptions& options,
                              const PlanInput& input, ShardTable* table);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_PLANNER_PLANNER_H_

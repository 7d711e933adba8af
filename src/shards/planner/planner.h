// SPDX-License-Identifier: Apache-2.0
//
// Chooses the next moves: first to rebuild missing copies, then to spread
// copies over zones, and then to balance the nodes. A node's quota says how
// many copies the node should have. A hash ring chooses the receiver of a move
// among the nodes that are below their quota.

#ifndef TRIVET_SRC_SHARDS_PLANNER_PLANNER_H_
#define TRIVET_SRC_SHARDS_PLANNER_PLANNER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "src/shards/planner/zones.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr size_t kEveryShard = SIZE_MAX;

struct PlanInput {
  // For each member, whether it is steady, which means that it has been up for
  // long enough. Balancing gives no copies to an unsteady member. It takes
  // copies from such a member only if the member is drained.
  std::vector<bool> steady;
  // Moves that have recently failed. The key has the sessions of the sender and
  // the receiver. The value is the shard that must not move, or kEveryShard.
  std::map<std::pair<uint64_t, uint64_t>, size_t> avoided = {};
  // The keys of `avoided` that a shard below min_copies may use, if it has no
  // other receiver.
  std::set<std::pair<uint64_t, uint64_t>> retriable = {};
  size_t first = 0;  // The search for moves starts at this shard.
  // Maps each shard that waits for a node to that node. The node had the
  // missing copy, and should get it back. The value is kNoMember while the node
  // is dead.
  std::map<size_t, MemberIndex> awaited = {};
  Zones zones = {};
  // The members that may take a missing copy if no steady member can.
  std::set<MemberIndex> trusted = {};
};

// Assigns shards that have no data, and starts moves. Returns whether the table
// changed.
TRIVET_EXPORT bool PlanShards(const ShardOptions& options,
                              const PlanInput& input, ShardTable* table);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_PLANNER_PLANNER_H_

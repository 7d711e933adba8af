// SPDX-License-Identifier: Apache-2.0
//
// Chooses the next moves: first to rebuild missing copies, then to spread
// copies over zones, and then for balance. Quotas say how many copies a node
// should have, and the ring's walk says which node below its quota gets the
// next one.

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
  std::vector<bool>
      steady;  // By member. The others neither gain nor lose copies.
  // The shard that must not move between two sessions: from, to.
  std::map<std::pair<uint64_t, uint64_t>, size_t> avoided = {};
  size_t first = 0;  // The search for moves starts at this shard.
  // By shard, the node that had its missing copy and should get it back, or
  // kNoMember while that node is dead.
  std::map<size_t, MemberIndex> awaited = {};
  Zones zones = {};
  // These take a missing copy that no steady node can take.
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

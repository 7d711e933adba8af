// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/evictions.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "src/parts/shards/planner/zones.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// Whether the node has a copy once the row's move is complete.
bool WillHave(const ShardRow& row, MemberIndex node) {
  return (row.Has(node) || row.to == node) && row.instead != node;
}

// Whether `to` has clearly more copies for its weight than `from`.
bool IsFuller(const ShardTable& table, MemberIndex to, MemberIndex from) {
  const auto copies = [&](MemberIndex node) {
    return std::count_if(
        table.rows.begin(), table.rows.end(),
        [node](const ShardRow& row) { return WillHave(row, node); });
  };
  return (copies(to) - 1) * table.members[from].weight >
         (copies(from) + 1) * table.members[to].weight;
}

}  // namespace

void Evictions::Observe(const ShardTable& before, const ShardTable& after,
                        const std::string& id, const NodeZones& zones) {
  const MemberIndex was = before.Find(id);
  const MemberIndex me = after.Find(id);
  if (!before.IsLive(was) || !after.IsLive(me) ||
      before.members[was].session != after.members[me].session)
    return leaders_.clear();
  for (size_t shard = 0; shard < after.rows.size(); ++shard) {
    const ShardRow& old = before.rows[shard];
    const ShardRow& row = after.rows[shard];
    if (old.age() == row.age()) continue;
    // Receiving the lead resets the count of evictions. Otherwise two evicted
    // nodes could pass the lead back and forth for ever.
    const bool was_passed_here = old.leader() != was && row.leader() == me &&
                                 row.copies.size() == old.copies.size();
    if (was_passed_here || (!old.Has(was) && row.Has(me)))
      return leaders_.clear();
    // A move to this node can also fail for harmless reasons. So a failed move
    // counts only if some leader has already evicted this node.
    if (old.to == was && !row.Has(me) && !leaders_.empty())
      leaders_.insert(before.members[old.leader()].id);
    if (!old.Has(was) || old.leader() == was || old.instead == was ||
        WillHave(row, me))
      continue;
    // Tell an eviction from a planned move. A plan replaces a copy only to
    // balance the nodes or to spread the zones, and never leaves a shard short
    // of copies.
    MemberIndex receiver = row.Has(me) ? row.to : kNoMember;
    for (const MemberIndex copy : row.copies) {
      if (!old.Has(before.Find(after.members[copy].id))) receiver = copy;
    }
    const bool is_eviction =
        receiver == kNoMember
            ? row.copies.size() < after.replicas
            : IsFuller(after, receiver, me) &&
                  Zones(before, zones).Neighbors(old, was) == 0;
    if (is_eviction) leaders_.insert(before.members[old.leader()].id);
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/planner/zones.h"

#include <cstddef>
#include <map>
#include <string_view>

#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

Zones::Zones(const ShardTable& table, const NodeZones& zones) {
  std::map<std::string_view, MemberIndex> firsts;
  bool is_shared = false;
  for (const ShardMember& member : table.members) {
    const auto own = static_cast<MemberIndex>(first_in_zone_.size());
    const auto zone = zones.find(member.id);
    first_in_zone_.push_back(
        zone == zones.end() ? own
                            : firsts.emplace(zone->second, own).first->second);
    is_shared = is_shared || first_in_zone_.back() != own;
  }
  if (!is_shared) first_in_zone_.clear();
}

size_t Zones::Neighbors(const ShardRow& row, MemberIndex member,
                        MemberIndex instead) const {
  size_t count = 0;
  for (const MemberIndex copy : row.copies) {
    if (copy != member && copy != instead && Of(copy) == Of(member)) ++count;
  }
  return count;
}

bool Zones::IsCrowded(const ShardTable& table, const ShardRow& row) const {
  // While a shard is being handed to a new leader, `row` lists the copies of
  // both the old and the new leader. Ignore the old leader's copy, which is
  // about to be removed.
  const MemberIndex left = row.is_offered() ? row.instead : kNoMember;
  for (const MemberIndex copy : row.copies) {
    const size_t neighbors = copy == left ? 0 : Neighbors(row, copy, left);
    if (neighbors == 0) continue;
    for (size_t i = 0; i < table.members.size(); ++i) {
      const auto to = static_cast<MemberIndex>(i);
      if (table.IsLive(to) && table.members[to].weight > 0 && !row.Has(to) &&
          Neighbors(row, to, copy) < neighbors)
        return true;
    }
  }
  return false;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

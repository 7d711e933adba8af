// SPDX-License-Identifier: Apache-2.0
//
// Zones: tells which members of one shard table share a zone. A member without
// a zone counts as a zone of its own.

#ifndef TRIVET_SRC_PARTS_SHARDS_PLANNER_ZONES_H_
#define TRIVET_SRC_PARTS_SHARDS_PLANNER_ZONES_H_

#include <cstddef>
#include <vector>

#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Zones {
 public:
  Zones() = default;
  Zones(const ShardTable& table, const NodeZones& zones);

  // Whether any two members share a zone.
  bool matter() const { return !first_in_zone_.empty(); }

  // Returns the first member in the zone of `member`. That first member serves
  // as the zone's id.
  MemberIndex Of(MemberIndex member) const {
    return matter() ? first_in_zone_[member] : member;
  }

  // Counts the shard's copies on the other nodes in the zone of `member`.
  // `instead` is a node whose copy `member` would replace, and that copy is not
  // counted.
  size_t Neighbors(const ShardRow& row, MemberIndex member,
                   MemberIndex instead = kNoMember) const;

  // Whether one of the shard's copies could move to a live node whose zone has
  // fewer other copies of the shard.
  bool IsCrowded(const ShardTable& table, const ShardRow& row) const;

 private:
  std::vector<MemberIndex> first_in_zone_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_PLANNER_ZONES_H_

// SPDX-License-Identifier: Apache-2.0
//
// Divides the copies by weight among the nodes that may receive copies, with
// two limits. No node has two copies of one shard, and no zone has more copies
// of a shard than is unavoidable.

#ifndef TRIVET_SRC_PARTS_SHARDS_PLANNER_QUOTAS_H_
#define TRIVET_SRC_PARTS_SHARDS_PLANNER_QUOTAS_H_

#include <cstdint>
#include <vector>

#include "src/parts/shards/planner/zones.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the quota of each member of the table. `loads` has each member's
// present number of copies. `takers` are the members that may receive copies.
//
// A live member of weight 0 gets the quota 0. Any other member that is not in
// `takers` gets its present number of copies as its quota. The remaining copies
// are divided among `takers`.
std::vector<int64_t> Quotas(const ShardTable& table, const Zones& zones,
                            const std::vector<MemberIndex>& takers,
                            const std::vector<int64_t>& loads);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_PLANNER_QUOTAS_H_

// SPDX-License-Identifier: Apache-2.0
//
// A node's quota is the number of copies that it should have. Quotas follow the
// weights, but no node has two copies of a shard, and no zone has more of them
// than it must.

#ifndef TRIVET_SRC_SHARDS_PLANNER_QUOTAS_H_
#define TRIVET_SRC_SHARDS_PLANNER_QUOTAS_H_

#include <cstdint>
#include <vector>

#include "src/shards/planner/zones.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the quota of each member. `loads` has the copies that each has now.
// `takers` divide the copies among them. A live member of weight 0 gets none,
// and any other keeps its load.
std::vector<int64_t> Quotas(const ShardTable& table, const Zones& zones,
                            const std::vector<MemberIndex>& takers,
                            const std::vector<int64_t>& loads);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_PLANNER_QUOTAS_H_

// SPDX-License-Identifier: Apache-2.0
//
// Plans a recovery, which rebuilds a lost or outdated shard table from the
// tables that the nodes have saved on their disks. See "Marks and recovery" in
// DESIGN.md.

#ifndef TRIVET_SRC_PARTS_SHARDS_OPERATOR_RECOVERY_H_
#define TRIVET_SRC_PARTS_SHARDS_OPERATOR_RECOVERY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The writes of a recovery, which must be made in the order of the fields.
struct Recovery {
  // The new table. Its `version` is the version of the stored table that it
  // replaces.
  ShardTable table;
  // The writes that make the nodes' floors, orders to drain and marks agree
  // with the new table. Each batch may be written only after the previous batch
  // has succeeded.
  std::vector<std::vector<RegisterWrite>> repairs;
  RegisterWrite head;
};

// Returns the nodes whose registers PlanRecovery needs, as far as they are
// known from `view`.
ClusterStore::Ids NodesToRecover(const ClusterView& view);

// REQUIRES: the head has an alarm.
TRIVET_EXPORT absl::StatusOr<Recovery> PlanRecovery(
    const std::string& name, const ClusterView& view,
    const ShardRouter::RecoverOptions& options, uint64_t random);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_OPERATOR_RECOVERY_H_

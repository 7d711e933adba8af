// SPDX-License-Identifier: Apache-2.0
//
// Plans a recovery, which rebuilds a shard table that was lost or restored from
// a backup. DESIGN.md explains the rules, under "Recovery". The comments use
// these terms:
//
//   alarm   An entry in the register TABLE/head, the head. It stops all nodes.
//   record  The latest table that a node has saved on its disk, and the list
//           of the copies on that disk.
//   mark    A counter that a node regularly increments, first on its disk and
//           then in the store. A disk with a lower mark is outdated.
//   answer  The record and the disk's mark, which a node publishes in the
//           store during an alarm.
//   clock   The highest epoch in a table.
//   floor   The clock of a node's saved table, as noted in the store.

#ifndef TRIVET_SRC_SHARDS_OPERATOR_RECOVERY_H_
#define TRIVET_SRC_SHARDS_OPERATOR_RECOVERY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/shards/operator/cluster_view.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/shards/shard_router.h"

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

#endif  // TRIVET_SRC_SHARDS_OPERATOR_RECOVERY_H_

// SPDX-License-Identifier: Apache-2.0
//
// Plans `trivet shards accept`, which restarts lost shards from what remains on
// one node's disk, even if that disk is outdated.
//
// The plan chooses the best copy of each lost shard from the nodes' answers
// (S18, S48, S56).

#ifndef TRIVET_SRC_PARTS_SHARDS_OPERATOR_ACCEPTANCE_H_
#define TRIVET_SRC_PARTS_SHARDS_OPERATOR_ACCEPTANCE_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Acceptance {
  std::optional<ShardTable> table;  // Set if the table must change.
  // Whether to set DiskCounter::is_accepted in the node's register
  // TABLE/disk/ID, which allows the node to join with an outdated disk.
  bool needs_mark = false;
};

// Returns the nodes whose registers PlanAcceptance needs. REQUIRES: the view
// has a table.
ClusterStore::Ids NodesToAccept(const ClusterView& view);

// REQUIRES, for both functions: the view has a table, and the registers of the
// nodes that NodesToAccept returns.
TRIVET_EXPORT absl::StatusOr<Acceptance> PlanAcceptance(const ClusterView& view,
                                                        const std::string& id);
void AddBestCopyNotes(const ClusterView& view,
                      std::vector<ShardReport::Note>* notes);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_OPERATOR_ACCEPTANCE_H_

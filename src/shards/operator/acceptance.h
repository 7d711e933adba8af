// SPDX-License-Identifier: Apache-2.0
//
// Plans `trivet shards accept`: chooses the best remaining copy of each lost
// shard, based on the copies that the nodes report in TABLE/answer/ID. See the
// rules S18, S48 and S56 in DESIGN.md.

#ifndef TRIVET_SRC_SHARDS_OPERATOR_ACCEPTANCE_H_
#define TRIVET_SRC_SHARDS_OPERATOR_ACCEPTANCE_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/shards/operator/cluster_view.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Acceptance {
  std::optional<ShardTable> table;  // Set if the table must change.
  bool needs_mark = false;  // The node's stored mark must get `is_accepted`.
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

#endif  // TRIVET_SRC_SHARDS_OPERATOR_ACCEPTANCE_H_

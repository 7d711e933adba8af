// SPDX-License-Identifier: Apache-2.0
//
// Chooses the best copies that are left of lost shards, from the nodes'
// answers. DESIGN.md explains the rules, under "Recovery".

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
  std::optional<ShardTable> table;  // If rows must go to other nodes.
  bool needs_mark = false;          // The node waits until its mark admits it.
};

// REQUIRES: the view has a table.
ClusterStore::Ids NodesToAccept(const ClusterView& view);

// Both need a view with a table, and with the registers of NodesToAccept.
TRIVET_EXPORT absl::StatusOr<Acceptance> PlanAcceptance(const ClusterView& view,
                                                        const std::string& id);
void AddBestCopyNotes(const ClusterView& view,
                      std::vector<ShardReport::Note>* notes);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_OPERATOR_ACCEPTANCE_H_

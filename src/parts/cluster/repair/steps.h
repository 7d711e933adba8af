// SPDX-License-Identifier: Apache-2.0
//
// The steps of RepairCluster, in the order in which they run. The steps only
// buffer writes in memory, in one Edit for each node, so a failed step leaves
// all stores unchanged. DESIGN.md has the rules, R1 to R8.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_REPAIR_STEPS_H_
#define TRIVET_SRC_PARTS_CLUSTER_REPAIR_STEPS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/cluster/repair/stopped_node.h"
#include "trivet/config.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/repair_cluster.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

struct RepairState {
  const ClusterOptions& cluster;
  const ClusterRepairOptions& options;

  // This map has every store that the caller has passed, including those of
  // removed nodes.
  std::map<std::string, StoppedNode> all = {};

  // RestoreMembership fills this list with the nodes that the newest NodeTable
  // names.
  std::vector<StoppedNode*> nodes = {};

  ClusterRepairReport report = {};
};

// Commits or aborts every prepared branch (R2 and R3).
absl::Status FinishPreparedBranches(RepairState* repair);

// Gives the newest NodeTable to each node that lacks it (R4, R5 and R8).
absl::Status RestoreMembership(RepairState* repair);

// Makes the coordinators' and the participants' counts of commits agree (R6).
absl::Status ReconcileCommits(RepairState* repair);

// Keeps the fencing tokens monotonic (R7).
absl::Status RestoreFencingTokens(RepairState* repair);

// Returns the error for a node that has evidently lost data, but that the
// operator has not listed as damaged. `sign` describes the evidence, and
// completes the sentence "the store of NODE ...".
inline absl::Status UnexpectedLoss(const StoppedNode& node,
                                   const std::string& sign) {
  return absl::FailedPreconditionError(
      "the store of " + node.Named() + " " + sign +
      ", but the node is not named as damaged; check that its current volume "
      "is mounted, or name the node as damaged too");
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_REPAIR_STEPS_H_

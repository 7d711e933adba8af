// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/cluster/repair_cluster.h"

#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/reservation.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/parts/cluster/repair/steps.h"
#include "src/parts/cluster/repair/stopped_node.h"
#include "src/parts/embed/host_stores.h"
#include "src/parts/embed/rows/group_rule.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {
namespace cluster {
namespace {

using StoresByNode = std::map<std::string, KeyValueStore*>;

absl::Status CheckStoreList(const StoresByNode& stores) {
  if (stores.empty()) {
    return absl::InvalidArgumentError(
        "stores is empty; pass the store of each node");
  }
  std::map<const KeyValueStore*, std::string> owners;
  for (const auto& [name, store] : stores) {
    absl::Status valid = CheckNodeName("a node's name", name);
    if (!valid.ok()) return valid;
    if (store == nullptr) {
      return absl::InvalidArgumentError(
          "the store of node " + internal::Quoted(name) +
          " is null; in place of a lost store, pass an empty one");
    }
    const auto [first, is_new] = owners.try_emplace(store, name);
    if (is_new) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the nodes ", internal::Quoted(first->second), " and ",
        internal::Quoted(name), " have the same store; give each its own"));
  }
  return absl::OkStatus();
}

absl::Status CheckRepairOptions(const StoresByNode& stores,
                                const ClusterOptions& cluster,
                                const ClusterRepairOptions& options) {
  for (const std::string& name : options.damaged) {
    if (stores.count(name) > 0) continue;
    return absl::InvalidArgumentError(
        "the damaged node " + internal::Quoted(name) +
        " has no store; check the name, and pass the node's backup or an empty "
        "store");
  }
  // With several lock nodes, fencing tokens start at 2^48, which must be above
  // every token that a single lock node has granted. So the tokens of a single
  // lock node must stay below 2^48. In both cases, `token_max` is well below
  // the highest allowed token, to leave room for the tokens that are granted
  // after the repair.
  const uint64_t token_max = uint64_t{1}
                             << (cluster.host.lock_nodes.size() == 1 ? 47 : 62);
  if (const uint64_t token = options.highest_token.value_or(0);
      token > token_max) {
    return absl::InvalidArgumentError(
        absl::StrCat("ClusterRepairOptions.highest_token is ", token,
                     "; with these lock_nodes it must be at most ", token_max));
  }
  return internal::CheckFields("ClusterOptions",
                               {ValidateGroupRule(cluster.groups)});
}

absl::Status LoadNodes(RepairState* repair) {
  for (auto& [name, node] : repair->all) {
    if (absl::Status status = node.Load(); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// R1: works out all changes of the repair, but writes nothing to the stores.
absl::Status PlanRepair(RepairState* repair) {
  for (const auto step : {LoadNodes, FinishPreparedBranches, RestoreMembership,
                          ReconcileCommits, RestoreFencingTokens}) {
    absl::Status status = step(repair);
    // A failed read looks like a missing entry, which may have misled the step.
    // So report the failed read instead of the step's result.
    for (const auto& [name, node] : repair->all) {
      if (!node.status().ok()) return node.status();
    }
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// R1: the damaged stores are written last. If the repair is interrupted before
// then and the nodes are restarted, they can still detect the data loss.
absl::Status SaveNodes(RepairState* repair) {
  std::stable_partition(
      repair->nodes.begin(), repair->nodes.end(),
      [](const StoppedNode* node) { return !node->is_damaged(); });
  for (StoppedNode* node : repair->nodes) {
    const absl::Status status = node->Save();
    if (status.ok()) continue;
    return internal::WithMessage(
        status, absl::StrCat(status.message(),
                             "; repeat the repair before you start any node"));
  }
  return absl::OkStatus();
}

}  // namespace
}  // namespace cluster

absl::StatusOr<ClusterRepairReport> RepairCluster(
    const std::map<std::string, KeyValueStore*>& stores,
    const ClusterOptions& cluster, const ClusterRepairOptions& options) {
  absl::Status status = cluster::CheckStoreList(stores);
  status.Update(cluster::CheckRepairOptions(stores, cluster, options));
  if (!status.ok()) return status;

  cluster::RepairState repair = {cluster, options};
  std::list<internal::Reservation> reservations;
  for (const auto& [name, store] : stores) {
    status = reservations.emplace_back().TakeStore(store, /*process=*/nullptr);
    if (!status.ok())
      return internal::WithContext("node " + internal::Quoted(name), status);
    repair.all.try_emplace(name, name, store, options.damaged.count(name) > 0);
  }
  status = cluster::PlanRepair(&repair);
  if (!status.ok()) {
    return internal::WithRunbook(
        internal::runbook::kOwnServerDiskLost,
        internal::WithContext("nothing was changed", status));
  }

  // If no node has lost data, write nothing. The nodes will finish their
  // prepared transactions themselves when they restart.
  if (options.damaged.empty()) return ClusterRepairReport();
  if (!options.dry_run) status = cluster::SaveNodes(&repair);
  if (!status.ok()) return status;
  return std::move(repair.report);
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

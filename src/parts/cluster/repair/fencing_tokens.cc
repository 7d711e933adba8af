// SPDX-License-Identifier: Apache-2.0
//
// Keeps fencing tokens monotonic after a lock node has lost data.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/repair/steps.h"
#include "src/parts/cluster/repair/stopped_node.h"
#include "src/parts/embed/locks/stored_counter.h"
#include "src/parts/embed/locks/stored_registers.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

absl::Status HighestTokenIsLost(const std::string& cause) {
  return absl::FailedPreconditionError(
      cause +
      ", so the highest fencing token may be lost; set highest_token to at "
      "least the highest token that was ever granted, or to 0 if nothing "
      "checks your tokens");
}

// With a single lock node, a fencing token is the version of the lock's stored
// record. So raising the versions raises all later tokens.
absl::Status RestoreSingleNode(StoppedNode* node, RepairState* repair) {
  if (!node->is_damaged()) return absl::OkStatus();
  const std::optional<uint64_t>& highest = repair->options.highest_token;
  if (!highest.has_value())
    return HighestTokenIsLost(node->Named() + " is the only lock node");
  RaiseLockVersions(*highest, node->edit());
  repair->report.changes.push_back(absl::StrCat(
      node->Named(), " will grant only fencing tokens above ", *highest));
  repair->report.losses.push_back(
      node->Named() +
      " has lost the latest records of cron jobs, so a job may run again for "
      "a period in which it has already run");
  return absl::OkStatus();
}

// QuorumState summarizes the fencing token counters in the stores of a quorum
// of lock nodes.
struct QuorumState {
  uint64_t highest = 0;
  size_t damaged = 0;  // This many lock nodes are damaged.
  // The number of lock nodes that are undamaged and have *caught up*. A node
  // has caught up once it has read the counters of all lock nodes and stored
  // the highest (T6 in src/adapters/quorum/DESIGN.md).
  size_t current = 0;
};

absl::StatusOr<QuorumState> ReadQuorum(const Names& list, RepairState* repair) {
  QuorumState quorum;
  for (auto& [name, node] : repair->all) {
    const absl::StatusOr<CounterSummary> counter = ReadCounter(node.edit());
    if (!counter.ok()) return node.InStore(counter.status());
    quorum.highest = std::max(quorum.highest, counter->value);
    if (list.count(name) == 0) continue;
    if (node.is_damaged()) {
      ++quorum.damaged;
    } else if (counter->caught_up_with == list) {
      ++quorum.current;
    }
  }
  return quorum;
}

// Each fencing token was stored on a majority of the lock nodes (T3). So if at
// least half of the lock nodes are undamaged and have caught up, one of them
// has the highest token. Otherwise the operator must supply that token.
absl::Status RestoreQuorum(const Names& list, RepairState* repair) {
  const absl::StatusOr<QuorumState> quorum = ReadQuorum(list, repair);
  if (!quorum.ok()) return quorum.status();
  if (quorum->damaged == 0) return absl::OkStatus();
  const std::optional<uint64_t>& given = repair->options.highest_token;
  const size_t behind = list.size() - quorum->current;
  if (2 * behind > list.size() && !given.has_value()) {
    return HighestTokenIsLost(absl::StrCat(
        behind, " of the ", list.size(),
        " lock nodes are damaged or have not caught up with the others"));
  }
  const uint64_t highest = std::max(quorum->highest, given.value_or(0));
  for (const std::string& name : list) {
    StoppedNode& node = repair->all.at(name);
    const absl::Status raised = RaiseCounter(highest, node.edit());
    if (!raised.ok()) return node.InStore(raised);
  }
  repair->report.changes.push_back(absl::StrCat(
      "the lock nodes will grant only fencing tokens above ", highest));
  return absl::OkStatus();
}

}  // namespace

absl::Status RestoreFencingTokens(RepairState* repair) {
  const Names list(repair->cluster.host.lock_nodes.begin(),
                   repair->cluster.host.lock_nodes.end());
  const Names nodes = repair->nodes.front()->table().AllNodes();
  for (const std::string& name : list) {
    if (nodes.count(name) > 0) continue;
    return absl::FailedPreconditionError(
        "lock node " + internal::Quoted(name) +
        " is not in the cluster that the stores show; pass the lock_nodes "
        "that the cluster had when the newest of these stores was in use");
  }
  absl::Status status;
  if (list.size() == 1)
    status = RestoreSingleNode(&repair->all.at(*list.begin()), repair);
  if (list.size() > 1) status = RestoreQuorum(list, repair);

  // A restored backup can hold an outdated list of lock nodes, which would make
  // Cluster::Open fail. So clear the stored lists on each damaged node.
  for (StoppedNode* node : repair->nodes) {
    if (status.ok() && node->is_damaged())
      status = node->InStore(ForgetCounterLists(node->edit()));
  }
  return status;
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

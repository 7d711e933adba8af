// SPDX-License-Identifier: Apache-2.0
//
// Finds the cluster's newest *table* (the NodeTable, with its membership), and
// gives that table to each node that lacks it.

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/internal/quoted.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/repair/steps.h"
#include "src/parts/cluster/repair/stopped_node.h"
#include "src/parts/cluster/store/survey.h"
#include "src/parts/cluster/table_view.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/group_rule.h"
#include "trivet/parts/cluster/repair_cluster.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

constexpr char kHowToDeleteCopies[] =
    "back up every store, and then repeat the repair with may_delete_copies";

std::string DescribeList(const NodeTable& table) {
  return absl::StrCat(
      "list ", table.list.number, " (",
      absl::StrJoin(table.list.nodes, " ", absl::PairFormatter("=")), ")");
}

absl::StatusOr<NodeTable> FindNewestTable(const RepairState& repair) {
  const StoppedNode* newest = nullptr;
  for (const auto& [name, node] : repair.all) {
    const NodeTable& table = node.table();
    if (!table.is_founded()) continue;
    if (newest == nullptr) newest = &node;
    if (table.cluster != newest->table().cluster) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the stores of ", newest->Named(), " and ", node.Named(),
          " belong to different clusters; check their locations. If a node has "
          "bootstrapped a new cluster after its loss, give it an empty store"));
    }
    if (table.number > newest->table().number ||
        (table.number == newest->table().number && !node.is_damaged()))
      newest = &node;
  }
  if (newest != nullptr) return newest->table();
  return absl::FailedPreconditionError(
      "none of the stores belongs to a cluster; check their locations. If all "
      "stores are lost, restore their backups, or bootstrap a new cluster");
}

absl::Status ListNodes(const NodeTable& newest, RepairState* repair) {
  const Names names = newest.AllNodes();
  for (const std::string& name : names) {
    const auto found = repair->all.find(name);
    if (found == repair->all.end()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the store of node ", internal::Quoted(name),
          " is missing, and the cluster with ", DescribeList(newest),
          " needs it; pass that store. If it is lost, pass an empty store, and "
          "name the node as damaged"));
    }
    repair->nodes.push_back(&found->second);
  }
  // The repair does not write to the store of a removed node, so that node's
  // branches stay prepared. The report must not list them as finished.
  std::vector<ClusterRepairReport::FinishedBranch>& branches =
      repair->report.branches;
  const auto is_of_removed_node = [&names](const auto& branch) {
    return names.count(branch.node) == 0;
  };
  branches.erase(
      std::remove_if(branches.begin(), branches.end(), is_of_removed_node),
      branches.end());
  return absl::OkStatus();
}

// R4: detects data loss on a member that is not listed as damaged. Members vote
// on every table, so a member without the newest table must have lost data.
absl::Status CheckIsCurrent(const StoppedNode& node, const NodeTable& newest) {
  if (node.is_damaged() || !newest.HasMember(node.name()) ||
      node.HasTable(newest))
    return absl::OkStatus();
  if (!node.table().is_founded())
    return UnexpectedLoss(node, "is empty, or was never in the cluster");
  const bool is_of_interrupted_repair =
      newest.readmitted == newest.AllNodes() &&
      node.table().members == newest.members;
  if (is_of_interrupted_repair) return absl::OkStatus();
  return UnexpectedLoss(
      node, "lacks the latest step of the change to " + DescribeList(newest));
}

// R8: a backup may have lost commits of which no other store has a trace.
absl::Status CheckIsNoUnnamedBackup(StoppedNode* node) {
  if (node->is_damaged() || !node->IsMarkedAsBackup()) return absl::OkStatus();
  return UnexpectedLoss(*node, "is a backup");
}

// Returns whether the store of `owner` may lack rows that rebalancing has moved
// there from `holder`.
bool MayLackMovedRows(const StoppedNode& owner, const StoppedNode& holder,
                      const NodeTable& newest) {
  return owner.is_damaged() && &owner != &holder &&
         (owner.table().members != newest.members ||
          owner.table().number < holder.table().number);
}

// R5: `node` will delete its copies of the rows that other nodes own. Fails if
// the owner of such a row may lack the row, because `node` could then have the
// last copy. A node without a table has never sent any rows, so in that case
// every other owner counts as lacking them.
absl::Status CheckHasNoLastCopy(const RepairState& repair,
                                const TableView& newest, StoppedNode* node) {
  Names lacking;
  for (const StoppedNode* owner : repair.nodes) {
    if (!node->table().is_founded() || MayLackMovedRows(*owner, *node, newest))
      lacking.insert(owner->name());
  }
  lacking.erase(node->name());
  if (lacking.empty()) return absl::OkStatus();

  std::string owner;
  const std::string row = ScanStore(
      node->store().KeySizeMax(), &node->edit(), std::string(kLowestKey),
      [&](const std::string& key, const std::string& /*value*/) {
        const std::string_view group = newest.groups.GroupOf(key);
        if (IsOwnKey(key) || group.empty()) return true;
        owner = newest.Owner(newest.TokenOf(group));
        return lacking.count(owner) == 0;
      });
  if (row.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the store of ", node->Named(), " may have the last copy of row ",
      internal::Quoted(row), ", and would delete it because node ",
      internal::Quoted(owner), " owns that row under ", DescribeList(newest),
      "; use backups that were taken under that list. If there are none, ",
      kHowToDeleteCopies));
}

// R5: checks that no node will delete the last copy of a row.
absl::Status CheckDeletesOnlyCopies(const RepairState& repair,
                                    const NodeTable& newest) {
  if (repair.options.may_delete_copies || repair.options.damaged.empty())
    return absl::OkStatus();
  if (newest.stage != NodeTable::Stage::kSteady) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the change to ", DescribeList(newest),
        " is unfinished, so other nodes may have the last copies of the lost "
        "rows, and would delete them; ",
        kHowToDeleteCopies));
  }
  const TableView view(newest, TableView());
  for (StoppedNode* node : repair.nodes) {
    if (node->HasTable(newest)) continue;
    absl::Status status = CheckHasNoLastCopy(repair, view, node);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

void ReportOldTable(const StoppedNode& node, const NodeTable& newest,
                    ClusterRepairReport* report) {
  if (!node.table().is_founded()) {
    report->losses.push_back(
        node.Named() +
        " has no data from this cluster, so all of its groups are lost. Each "
        "request that used one of them and a group elsewhere is incomplete");
  } else if (node.table().members != newest.members) {
    report->losses.push_back(absl::StrCat(
        "the store of ", node.Named(), " is from before the switch to ",
        DescribeList(newest),
        ", so it lacks any rows that have moved to it. They are in the backups "
        "of their former owners"));
  }
  report->changes.push_back(
      absl::StrCat(node.Named(), " gets ", DescribeList(newest),
                   ", and will delete any rows that other nodes own"));
}

}  // namespace

absl::Status RestoreMembership(RepairState* repair) {
  const absl::StatusOr<NodeTable> newest = FindNewestTable(*repair);
  if (!newest.ok()) return newest.status();
  absl::Status status = ListNodes(*newest, repair);
  if (!status.ok()) return status;
  status = CheckGroupRule(newest->Proposer(), repair->cluster.groups,
                          newest->groups);
  for (StoppedNode* node : repair->nodes) {
    status.Update(CheckIsNoUnnamedBackup(node));
    status.Update(CheckIsCurrent(*node, *newest));
  }
  if (status.ok()) status = CheckDeletesOnlyCopies(*repair, *newest);
  if (!status.ok()) return status;

  // If the cluster stopped while rebalancing was copying rows, restart the
  // copying. The rows that were already copied cannot be trusted, because a
  // damaged node may have sent a row and then lost the latest writes to that
  // row.
  NodeTable next = *newest;
  if (newest->is_copying()) {
    next = newest->Restarted(newest->AllNodes());
    repair->report.changes.push_back(
        "the change to " + DescribeList(next) +
        " will delete its copies, and then start again");
  }
  for (StoppedNode* node : repair->nodes) {
    if (node->is_damaged() && !node->HasTable(*newest))
      ReportOldTable(*node, *newest, &repair->report);
    if (!node->HasTable(next))
      node->SetTable(next, /*has_copies=*/node->is_damaged());
  }
  return absl::OkStatus();
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

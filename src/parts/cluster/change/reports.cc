// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/change/reports.h"

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/embed/rows/group_rule.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

std::string Named(const std::string& node) {
  return "node " + internal::Quoted(node);
}

}  // namespace

void Reports::Add(const std::string& node, Report report, MonotonicTime now) {
  if (node == self_) return;
  reports_[node] = std::move(report);
  heard_at_[node] = now;
}

void Reports::DropSilent(MonotonicTime now) {
  for (const auto& [node, at] : heard_at_) {
    if (now > at + kSilence) reports_.erase(node);
  }
}

void Reports::DropOutsiders() {
  const Names known = table().is_founded() ? table().AllNodes() : Names();
  for (const auto& [node, at] : heard_at_) {
    if (known.count(node) == 0) reports_.erase(node);
  }
}

const NodeTable& Reports::Newest() const {
  const NodeTable* newest = &table();
  for (const auto& [node, report] : reports_) {
    if (report.table.is_founded() && newest->IsBehind(report.table))
      newest = &report.table;
  }
  return *newest;
}

std::optional<absl::Status> Reports::Judge(const NodeList& list) const {
  const NodeTable& newest = Newest();
  if (newest.is_founded() && newest.list.number > list.number) {
    return absl::AbortedError(absl::StrCat(
        "list ", list.number, " is ignored, because the cluster has list ",
        newest.list.number));
  }
  if (newest.is_founded() && newest.list.number == list.number) {
    if (newest.list.nodes != list.nodes) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the cluster's list ", list.number, " is ",
          absl::StrJoin(newest.list.nodes, " ", absl::PairFormatter("=")),
          "; give other nodes or weights a higher number"));
    }
    if (table().IsSame(newest) && newest.stage == NodeTable::Stage::kSteady)
      return absl::OkStatus();
  }
  for (const auto& [node, weight] : list.nodes) {
    if (absl::Status status = CheckMayJoin(node, list); !status.ok())
      return status;
  }
  return std::nullopt;
}

absl::Status Reports::CheckMayJoin(const std::string& node,
                                   const NodeList& list) const {
  if (reports_.count(node) == 0) return absl::OkStatus();
  const Report& report = reports_.at(node);
  const NodeTable& newest = Newest();
  if (!newest.is_founded()) {
    for (const std::string& partner : report.partners) {  // N8
      if (list.number > 1 || list.nodes.count(partner) > 0) continue;
      return absl::FailedPreconditionError(
          absl::StrCat(Named(node), " has worked with ", Named(partner),
                       ", which may have rows; list it too, with the weight 0 "
                       "if it has none, or call RetireParticipant"));
    }
    return CheckGroupRule(node, report.groups, reports_.at(self_).groups);
  }
  if (report.table.is_founded() && report.table.cluster != newest.cluster) {
    return absl::FailedPreconditionError(
        Named(node) +
        " belongs to another cluster; check its address, or start it with an "
        "empty store and the new list");
  }
  if (!report.datum.empty() && !newest.HasMember(node)) {
    return absl::FailedPreconditionError(
        absl::StrCat(Named(node), " already has ", report.datum,
                     "; a new node's store may have only local rows"));
  }
  return CheckGroupRule(node, report.groups, newest.groups);
}

std::optional<Wait> Reports::AwaitAnswers(const Names& nodes) const {
  for (const std::string& node : nodes) {
    if (reports_.count(node) == 0)
      return Wait{
          Named(node) +
          " does not answer; check that it runs under that name, and that "
          "the nodes have each other's addresses"};
  }
  return std::nullopt;
}

// REQUIRES: this object has a report from each of `nodes`.
std::optional<Wait> Reports::AwaitTable(const Names& nodes) const {
  for (const std::string& node : nodes) {
    const Report& report = reports_.at(node);
    if (report.table.IsSame(Newest())) continue;
    if (!report.obstacle.empty())
      return Wait{Named(node) + ": " + report.obstacle};
    if (!Newest().HasMember(node) || report.table.number + 1 == Newest().number)
      return Wait{Named(node) + " has not yet applied the latest step"};
    // A healthy node's report can also be this far behind for a few seconds, if
    // its later reports were lost.
    return Wait{internal::WithRunbook(
        internal::runbook::kOwnServerDiskLost,
        Named(node) + " lacks the cluster's latest table; if that lasts, check "
                      "that its volume is mounted, and if its store was lost "
                      "or restored, use RepairCluster")};
  }
  return std::nullopt;
}

std::optional<Wait> Reports::AwaitBegin(const NodeList& list) const {
  const NodeTable& newest = Newest();
  if (auto wait = AwaitAnswers(NamesOf(list.nodes))) return wait;
  if (!newest.is_founded()) {
    if (list.number == 1) return std::nullopt;
    return Wait{
        "no listed node is in a cluster, so call on one of its members; only "
        "version 1 of the list bootstraps a cluster, which is new and empty"};
  }
  if (!newest.HasMember(self_))
    return Wait{
        "no member has begun the change; a call on a member names the cause"};
  if (auto wait = AwaitTable({self_})) return wait;
  if (auto wait = AwaitAnswers(NamesOf(newest.members))) return wait;
  return AwaitTable(NamesOf(newest.members));
}

std::optional<Wait> Reports::AwaitPhase(Report::Phase phase) const {
  const Names nodes = table().AllNodes();
  if (auto wait = AwaitAnswers(nodes)) return wait;
  if (auto wait = AwaitTable(nodes)) return wait;
  std::vector<std::string> obstacles;
  std::set<std::pair<Report::Phase, std::string>> working;
  for (const std::string& node : nodes) {
    const Report& report = reports_.at(node);
    if (!report.obstacle.empty()) {
      obstacles.push_back(Named(node) + ": " + report.obstacle);
    } else if (report.phase < phase) {
      working.emplace(report.phase, node);
    }
  }
  // A node accepts no rows while it *sweeps* its store (scans it for rows that
  // other nodes own). Any node that tries to send it rows then reports an
  // obstacle. Such an obstacle is normal, so the result describes the sweep
  // instead.
  const bool is_sweeping =
      !working.empty() && working.begin()->first <= Report::Phase::kSweeping;
  if (!obstacles.empty() && !is_sweeping)
    return Wait{absl::StrJoin(obstacles, ". Also ")};
  if (working.empty()) return std::nullopt;
  const auto& [reached, node] = *working.begin();
  if (reached == Report::Phase::kCaughtUp)
    return Wait{Named(node) + " is finishing its transactions"};
  return Wait{Named(node) + (reached == Report::Phase::kCopying
                                 ? " is copying rows"
                                 : " is scanning its store"),
              /*is_stall=*/false};
}

// If only one node has data, that node starts as the owner of every row, so no
// row can be on the wrong node. If several nodes have data, the nodes must
// first verify that each row is stored on the node that owns it. They serve no
// request until that check has passed.
NodeTable Reports::Founding(const NodeList& list,
                            const std::optional<HashRingOptions>& ring) const {
  NodeWeights holders;
  size_t count = 0;
  for (const auto& [node, weight] : list.nodes) {
    const bool has_data = !reports_.at(node).datum.empty();
    holders[node] = has_data ? 1 : 0;
    count += holders[node];
  }
  NodeTable before;
  before.groups = reports_.at(self_).groups;
  if (count <= 1) {
    before.members = count == 0 ? list.nodes : holders;
    before.ring.placement = Placement::kEven;
  }
  before.has_adopted = count > 0;
  before.ring = ring.value_or(before.ring);
  return before.WithList(list);
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/cluster/node_table.h"

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/embed/journal/fields.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "trivet/cluster/groups.h"
#include "trivet/cluster/node_list.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

std::string Describe(const GroupRule& rule) {
  std::string text = "WholeKey()";
  if (rule.kind == GroupRule::Kind::kHashTag) text = "HashTag()";
  if (rule.kind == GroupRule::Kind::kFirstBytes)
    text = absl::StrCat("FirstBytes(", rule.count, ")");
  if (rule.kind == GroupRule::Kind::kFirstFields)
    text = absl::StrCat("FirstFields(", rule.count, ", ",
                        internal::Quoted({&rule.separator, 1}), ")");
  for (const std::string& prefix : rule.local_prefixes)
    text += " with local prefix " + internal::Quoted(prefix);
  return text;
}

}  // namespace

Names NodeTable::AllNodes() const {
  Names all = leavers;
  all.merge(NamesOf(members));
  all.merge(NamesOf(list.nodes));
  return all;
}

const std::string& NodeTable::Proposer() const {
  return (is_founded() ? members : list.nodes).begin()->first;
}

NodeTable NodeTable::WithList(NodeList wanted) const {
  NodeTable next = Restarted({});
  next.stage = wanted.nodes == members ? Stage::kSwitched : Stage::kCopying;
  next.list = std::move(wanted);
  return next;
}

NodeTable NodeTable::WithNextStage() const {
  NodeTable next = Restarted({});
  next.stage = is_copying() ? Stage::kSwitched : Stage::kSteady;
  next.members = list.nodes;
  next.leavers = NamesOf(members);
  for (const auto& [node, weight] : list.nodes) next.leavers.erase(node);
  return next;
}

NodeTable NodeTable::Restarted(Names damaged) const {
  NodeTable next = *this;
  ++next.number;
  if (stage == Stage::kSteady) next.stage = Stage::kSwitched;
  next.readmitted = std::move(damaged);
  return next;
}

Names NamesOf(const NodeWeights& nodes) {
  Names names;
  for (const auto& [node, weight] : nodes) names.insert(node);
  return names;
}

absl::StatusOr<HashRing> RingOf(const NodeWeights& nodes,
                                const HashRingOptions& options) {
  HashRing::Builder builder(options);
  for (const auto& [node, weight] : nodes) {
    if (weight > 0) builder.Add(node, weight);
  }
  return builder.Build();
}

absl::Status CheckRing(const NodeWeights& nodes, HashRingOptions options) {
  options.arc_bits = 8;
  return internal::WithContext("the ring of the nodes with a weight above 0",
                               RingOf(nodes, options).status());
}

absl::Status ValidateGroupRule(const GroupRule& rule) {
  using Kind = GroupRule::Kind;
  absl::Status status;
  if (rule.kind == Kind::kUnset)
    status = internal::InvalidValue(
        "groups", "not set", "a GroupRule, such as GroupRule::HashTag()");
  if (rule.count == 0 &&
      (rule.kind == Kind::kFirstFields || rule.kind == Kind::kFirstBytes))
    status = internal::InvalidValue("groups.count", 0, "at least 1");
  if (rule.local_prefixes.count("") > 0)
    status = internal::InvalidValue("groups.local_prefixes[0]", "empty",
                                    "the start of a key");
  return status;
}

absl::Status CheckGroupRule(const std::string& node, const GroupRule& own,
                            const GroupRule& of_cluster) {
  if (Seal(own) == Seal(of_cluster)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("ClusterOptions.groups is ", Describe(own), " on node ",
                   internal::Quoted(node), ", but the cluster's rule is ",
                   Describe(of_cluster),
                   "; give all nodes the cluster's rule, which cannot change"));
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/node_table.h"

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/invariant.h"
#include "src/internal/status.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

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
  TRIVET_INVARIANT(stage != Stage::kSteady, "only a change has a next stage");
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

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

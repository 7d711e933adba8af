// SPDX-License-Identifier: Apache-2.0
//
// NodeTable: the *table* of a cluster, which holds its members, its ring, and
// the stage of any membership change. Each node stores the table, so this is a
// stored format.
//
// Thread safety: a plain value.

#ifndef TRIVET_SRC_PARTS_CLUSTER_NODE_TABLE_H_
#define TRIVET_SRC_PARTS_CLUSTER_NODE_TABLE_H_

#include <cstdint>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/rows/group_rule.h"  // IWYU pragma: keep
#include "trivet/config.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

template <>
struct FieldsOf<HashRingOptions> {
  template <typename Self, typename Visitor>
  static void Visit(Self& self, Visitor& visit) {
    visit(self.placement, self.vnodes_per_weight, self.ring_size_min,
          self.ring_size_max, self.secret, self.key_hash, self.arc_bits);
  }
};

template <>
struct FieldsOf<NodeList> {
  template <typename Self, typename Visitor>
  static void Visit(Self& self, Visitor& visit) {
    visit(self.number, self.nodes);
  }
};

namespace cluster {

using Names = std::set<std::string>;

struct NodeTable {
  enum class Stage { kSteady, kCopying, kSwitched };

  // Returns whether the cluster has been bootstrapped. `members` stays empty
  // while the bootstrap is still checking that each existing row is stored on
  // the node that owns it.
  bool is_founded() const { return !members.empty(); }
  bool is_copying() const { return stage == Stage::kCopying; }
  bool moves_rows() const {
    return is_copying() && is_founded() && members != list.nodes;
  }
  bool HasMember(const std::string& node) const {
    return members.count(node) > 0;
  }
  bool IsSame(const NodeTable& other) const {
    return cluster == other.cluster && number == other.number;
  }
  bool IsBehind(const NodeTable& other) const {
    return !is_founded() || (cluster == other.cluster && number < other.number);
  }

  Names AllNodes() const;

  // Returns the node that proposes the next stage of a membership change. That
  // node also coordinates the stage's two-phase commit. A joining node is not
  // chosen, because if it died, the members that had voted could be left
  // waiting for a decision. REQUIRES: `list` is not empty.
  const std::string& Proposer() const;

  // Each of the next three methods returns a possible next version of this
  // table.
  NodeTable WithList(NodeList wanted) const;
  NodeTable WithNextStage() const;
  NodeTable Restarted(Names damaged) const;

  // The cluster's id, which is chosen at random during the bootstrap.
  uint64_t cluster = 0;
  // The table's version. It is 0 if the node has no table.
  uint64_t number = 0;
  Stage stage = Stage::kSteady;
  NodeList list;
  NodeWeights members;
  // The nodes that the cutover has removed from `members`. They keep running
  // until the membership change ends.
  Names leavers;
  Names readmitted;
  GroupRule groups;
  HashRingOptions ring;
  // True if any store already had data when the cluster was bootstrapped.
  bool has_adopted = false;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.cluster, self.number, self.stage, self.list, self.members,
          self.leavers, self.readmitted, self.groups, self.ring,
          self.has_adopted);
  }
};

Names NamesOf(const NodeWeights& nodes);

absl::StatusOr<HashRing> RingOf(const NodeWeights& nodes,
                                const HashRingOptions& options);

// Returns the status that RingOf would return, without the cost of building a
// full-size ring.
absl::Status CheckRing(const NodeWeights& nodes, HashRingOptions options);

}  // namespace cluster
}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_NODE_TABLE_H_

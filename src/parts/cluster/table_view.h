// SPDX-License-Identifier: Apache-2.0
//
// TableView: a NodeTable with two hash rings. One ring gives the node that owns
// each *group* (the unit of placement) now, and the other gives the owner after
// the current rebalancing.
//
// Thread safety: immutable.

#ifndef TRIVET_SRC_PARTS_CLUSTER_TABLE_VIEW_H_
#define TRIVET_SRC_PARTS_CLUSTER_TABLE_VIEW_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/parts/cluster/node_table.h"
#include "trivet/config.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class TableView : public NodeTable {
 public:
  TableView() = default;

  // Takes over a hash ring from `earlier`, the previous view, if that ring has
  // the nodes and weights that `table` needs. So no ring has to be built during
  // the cutover.
  // REQUIRES: CheckRing accepts the table's `members` and `list`.
  TableView(const NodeTable& table, const TableView& earlier)
      : NodeTable(table),
        owners_(earlier.RingFor(table, is_founded() ? members : list.nodes)),
        next_owners_(moves_rows() ? earlier.RingFor(table, list.nodes)
                                  : owners_) {}

  // The next three methods need a ring, which a node without a table lacks.
  // REQUIRES: number > 0.
  Token TokenOf(std::string_view group) const {
    return owners_->TokenOf(group);
  }
  const std::string& Owner(Token token) const {
    return owners_->LookupToken(token).id;
  }
  const std::string& NextOwner(Token token) const {
    return next_owners_->LookupToken(token).id;
  }

 private:
  absl::StatusOr<HashRing> RingFor(const NodeTable& table,
                                   const NodeWeights& nodes) const {
    if (cluster == table.cluster && nodes == members) return owners_;
    if (cluster == table.cluster && nodes == list.nodes) return next_owners_;
    return RingOf(nodes, table.ring);
  }

  absl::StatusOr<HashRing> owners_;
  absl::StatusOr<HashRing> next_owners_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_TABLE_VIEW_H_

// SPDX-License-Identifier: Apache-2.0
//
// Evictions: finds the leaders that have evicted this node's copies. The table
// does not say why a copy has gone, so an eviction is a removal that no plan of
// the keeper would make.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_EVICTIONS_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_EVICTIONS_H_

#include <cstddef>
#include <set>
#include <string>

#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Evictions {
 public:
  // Call it with each new table. `id` is this node.
  void Observe(const ShardTable& before, const ShardTable& after,
               const std::string& id, const NodeZones& zones);

  // Returns how many leaders have evicted this node's copies since the node
  // joined, or last got a copy or the lead of a shard. After the first
  // eviction, a leader whose move to the node fails counts too.
  size_t leaders() const { return leaders_.size(); }

 private:
  std::set<std::string> leaders_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_EVICTIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// NodeList: the nodes that a Cluster should have.
//
// Thread safety: all types are plain values, and so thread-compatible.

#ifndef TRIVET_PARTS_CLUSTER_NODE_LIST_H_
#define TRIVET_PARTS_CLUSTER_NODE_LIST_H_

#include <cstdint>
#include <map>
#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Each node's name, with its relative share of the groups. A node with the
// weight 0 has no groups, but takes requests and may store locks. A name has at
// most 255 bytes.
using NodeWeights = std::map<std::string, uint32_t>;

struct NodeList {
  // The version of this membership list. Version 1 bootstraps a new cluster.
  // Raise the version with each edit of `nodes`, so that a process with an old
  // configuration cannot undo the edit.
  uint64_t number = 0;
  NodeWeights nodes;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_CLUSTER_NODE_LIST_H_

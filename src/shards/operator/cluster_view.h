// SPDX-License-Identifier: Apache-2.0
//
// ClusterView: the registers of a cluster, as an operator's command reads them.
//
// Thread safety: each call passes its view from one callback to the next.

#ifndef TRIVET_SRC_SHARDS_OPERATOR_CLUSTER_VIEW_H_
#define TRIVET_SRC_SHARDS_OPERATOR_CLUSTER_VIEW_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/shards/table/cluster_format.h"
#include "src/shards/table/node_format.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A damaged register counts as one that was never written.
struct NodeView {
  DiskCounter mark;
  uint64_t counter_version = 0;
  NodeAnswer answer;
  uint64_t floor = 0;
  NodeStatus status;
  uint64_t status_version = 0;
};

struct TRIVET_EXPORT ClusterView {
  // Empty if the node's registers were not read.
  const NodeView& Node(const std::string& id) const;
  // The answer of a live member's present process, or null.
  const NodeAnswer* AnswerOf(const ShardMember& member) const;

  ClusterHead head;
  uint64_t head_version = 0;
  absl::StatusOr<ShardTable> table;  // kNotFound or kDataLoss.
  uint64_t version = 0;              // Of the table.
  std::map<std::string, NodeView> nodes;
};

struct RegisterWrite {
  std::string key;
  uint64_t expected = 0;
  std::string value;
};

// A copy of this object travels with each call.
struct ClusterStore {
  using Done = absl::AnyInvocable<void(absl::Status) &&>;
  using Ids = std::set<std::string>;
  using Values = std::vector<absl::StatusOr<VersionedValue>>;
  using ViewDone = VersionedStore::Done<ClusterView>;

  // These two make their calls side by side. A conflict gives kAborted.
  void ReadAll(const std::vector<std::string>& keys,
               absl::AnyInvocable<void(Values) &&> done) const;
  void WriteAll(std::vector<RegisterWrite> writes, Done done) const;

  // The head and the table, in any order.
  void ReadTable(ViewDone done) const;
  // Adds those of the nodes that the view lacks.
  void ReadNodes(ClusterView view, const Ids& ids, ViewDone done) const;
  // Both, for a command that relies on the table. Fails during an alarm, and if
  // one of the chosen nodes has saved a later table.
  void ReadTrusted(std::function<Ids(const ClusterView&)> choose,
                   ViewDone done) const;

  VersionedStore* store = nullptr;
  std::string name;  // Of the table.
};

ClusterStore::Ids MembersOf(const ShardTable& table);
absl::Status UnknownNodeError(const ShardTable& table, const std::string& id);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_OPERATOR_CLUSTER_VIEW_H_

// SPDX-License-Identifier: Apache-2.0
//
// ClusterView: a snapshot of a cluster's registers, as an operator's command
// has read them from the store. The registers are the shard table, the head,
// and four registers for each node.
//
// Thread safety: a view is never shared. Each call passes it from one callback
// to the next.

#ifndef TRIVET_SRC_PARTS_SHARDS_OPERATOR_CLUSTER_VIEW_H_
#define TRIVET_SRC_PARTS_SHARDS_OPERATOR_CLUSTER_VIEW_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The registers of one node. A damaged register appears as one that was never
// written.
struct NodeView {
  DiskCounter mark;
  uint64_t counter_version = 0;
  NodeAnswer answer;
  uint64_t floor = 0;
  NodeStatus status;
  uint64_t status_version = 0;
};

struct TRIVET_EXPORT ClusterView {
  // Returns the registers of the node `id`. The result is empty if those
  // registers were not read.
  const NodeView& Node(const std::string& id) const;
  // Returns the answer that the member's current process has written. Returns
  // null if there is no such answer, or the member is dead.
  const NodeAnswer* AnswerOf(const ShardMember& member) const;

  ClusterHead head;
  uint64_t head_version = 0;
  // The table, or the error kNotFound or kDataLoss.
  absl::StatusOr<ShardTable> table;
  uint64_t version = 0;  // The table's version.
  std::map<std::string, NodeView> nodes;
};

struct RegisterWrite {
  std::string key;
  uint64_t expected = 0;
  std::string value;
};

// Reads and writes the registers of one cluster. Each asynchronous call keeps
// its own copy of this object.
struct ClusterStore {
  using Done = absl::AnyInvocable<void(absl::Status) &&>;
  using Ids = std::set<std::string>;
  using Values = std::vector<absl::StatusOr<VersionedValue>>;
  using ViewDone = VersionedStore::Done<ClusterView>;

  // ReadAll and WriteAll send their requests concurrently. WriteAll fails with
  // kAborted if a register does not have the expected version.
  void ReadAll(const std::vector<std::string>& keys,
               absl::AnyInvocable<void(Values) &&> done) const;
  void WriteAll(std::vector<RegisterWrite> writes, Done done) const;

  // Reads the head and the table, in no particular order.
  void ReadTable(ViewDone done) const;
  // Reads the registers of those nodes in `ids` that `view` does not have yet,
  // and adds the registers to the view.
  void ReadNodes(ClusterView view, const Ids& ids, ViewDone done) const;
  // Reads the table and the registers of the nodes that `choose` returns, for a
  // command that needs a current table. Fails during an alarm, or if one of
  // those nodes has saved a later table than the stored one.
  void ReadTrusted(std::function<Ids(const ClusterView&)> choose,
                   ViewDone done) const;

  VersionedStore* store = nullptr;
  std::string name;  // The table's name.
};

ClusterStore::Ids MembersOf(const ShardTable& table);
absl::Status UnknownNodeError(const ShardTable& table, const std::string& id);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_OPERATOR_CLUSTER_VIEW_H_

// SPDX-License-Identifier: Apache-2.0
//
// LateNodes: tracks the *late* nodes, which were dead when this node restarted,
// or were declared dead soon after. If a power failure has caused the restart,
// the late nodes are probably still booting.
//
// A dead node's copies are normally removed from the table at once. But a shard
// may reach ShardOptions::min_copies copies only with a late node. In that
// case, the late node's copy stays in the table for
// ShardOptions::rebuild_after. The shard then accepts writes as soon as the
// late node is back, and no data has to be sent.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_LATE_NODES_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_LATE_NODES_H_

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "src/parts/shards/node/table_queries.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LateNodes {
 public:
  // Nodes that are seen dead before `declared_by` count as late. Shards wait
  // for them until the time `until`.
  void Begin(MonotonicTime declared_by, MonotonicTime until) {
    declared_by_ = declared_by;
    until_ = until;
  }

  // Call it with each new table.
  void Observe(MonotonicTime now, const ShardTable& table) {
    for (const ShardMember& member : table.members) {
      if (member.session != 0) {
        ids_.erase(member.id);
      } else if (now < declared_by_) {
        ids_.insert(member.id);
      }
    }
  }

  // Returns the late nodes that the shard of `row` waits for. The caller must
  // check that until() has not passed.
  std::vector<std::string> AwaitedBy(const ShardOptions& options,
                                     const ShardTable& table,
                                     const ShardRow& row) const {
    const size_t live = table.LiveCopies(row);
    if (live >= options.min_copies) return {};
    // If the row lists too few copies even with the late nodes, the shard must
    // be sent to another node in any case. Waiting for a late node would then
    // save no transfer.
    if (row.copies.size() < table.replicas &&
        AvailableNodes(table, row) >= options.min_copies)
      return {};
    std::vector<std::string> ids;
    for (const MemberIndex copy : row.copies) {
      if (ids_.count(table.members[copy].id) > 0)
        ids.push_back(table.members[copy].id);
    }
    if (live + ids.size() < options.min_copies) ids.clear();
    return ids;
  }

  MonotonicTime until() const { return until_; }

 private:
  MonotonicTime declared_by_ = MonotonicTime::InfinitePast();
  MonotonicTime until_ = MonotonicTime::InfinitePast();
  std::set<std::string> ids_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_LATE_NODES_H_

// SPDX-License-Identifier: Apache-2.0
//
// FailingCopies: tracks the nodes on which writes keep failing, for the shards
// that this node leads. The application reports each write's result through
// ShardNode::NoteWrite. A node counts as failing if more than a quarter of its
// writes fail. Requiring all writes to fail would miss a slow disk, on which
// some retries still succeed.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_FAILING_COPIES_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_FAILING_COPIES_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT FailingCopies {
 public:
  explicit FailingCopies(const ShardOptions& options);

  void OnWrite(MonotonicTime now, ShardId shard, const std::string& node,
               const absl::Status& result);
  // Call it with each new table. Forgets the failures of a node that has died
  // or has joined the table again.
  void Observe(const ShardTable& table);

  // Whether a write has failed on `node` recently. If so, the leader must watch
  // that node's lease, to learn whether the node's death explains the failure.
  bool IsFailing(const StepContext& context, const std::string& node) const;
  void OnLeaseEnded(const std::string& node, uint64_t session);

  void Clear() { streaks_.clear(); }
  bool empty() const { return streaks_.empty(); }

  // In the table `next`, removes each persistently failing node from the shards
  // that this node leads. If a shard has only min_copies copies, begins a move
  // that replaces the failing follower instead. Returns whether any shard needs
  // one of these changes. If `next` is null, changes nothing, and only returns
  // whether a change is needed.
  bool Evict(const StepContext& context, ShardTable* next) const;

  // Whether this node's own network is the likely cause of the failures. That
  // is the case if its writes succeed on no peer, and have been failing on
  // several peers for EvictionDelay. Only peers that hold their leases count,
  // because a peer without a lease has probably died.
  bool IsCutOff(const StepContext& context) const;

  // Counts the peers that hold their leases, and on which writes have been
  // failing for at least `span`. A peer counts only if its latest failure came
  // after the last successful write on any peer.
  size_t CountUnreached(const StepContext& context, absl::Duration span) const;

  // Whether writes fail only on this node's own copies, and evicting those
  // copies cannot solve the problem. That is so if this node leads a shard that
  // has no more than min_copies copies.
  bool IsStuckWithOwnDisk(const StepContext& context) const;

  // Returns the node on which writes have long been failing, if there is
  // exactly one such node. Otherwise returns kNoMember.
  MemberIndex SoleFailingNode(const StepContext& context) const;

  // Returns one error for each failing node.
  std::vector<ShardHostError> Errors(MonotonicTime now) const;

 private:
  // The recent failures of one node.
  struct Streak {
    ShardId shard = 0;  // The shard of the latest failed write.
    MonotonicTime first;
    MonotonicTime last;
    absl::Status error;
    uint64_t session = 0;
    bool has_lease = true;
    // How many more writes must succeed to end the streak.
    int successes_needed = 0;
  };

  bool IsDue(const StepContext& context, const Streak& streak) const;
  bool Replace(const StepContext& context, ShardTable* next) const;

  const absl::Duration evict_after_;
  const absl::Duration shown_for_;
  std::map<std::string, Streak> streaks_;
  // When a write last succeeded on each node. The map is cleared when
  // `streaks_` is empty.
  std::map<std::string, MonotonicTime> succeeded_at_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_FAILING_COPIES_H_

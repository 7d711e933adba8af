// SPDX-License-Identifier: Apache-2.0
//
// FailingCopies: the nodes on which this leader's writes keep failing, as its
// host reports them. A node that fails more than a quarter of its writes counts
// as failing, because a slow disk still answers the retries of some.

#ifndef TRIVET_SRC_SHARDS_NODE_FAILING_COPIES_H_
#define TRIVET_SRC_SHARDS_NODE_FAILING_COPIES_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/shards/node/step_context.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_options.h"
#include "trivet/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT FailingCopies {
 public:
  explicit FailingCopies(const ShardOptions& options);

  void OnWrite(MonotonicTime now, ShardId shard, const std::string& node,
               const absl::Status& result);
  // Call it with each new table. A new process of a node starts clean.
  void Observe(const ShardTable& table);

  // Whether a write has failed on `node` lately. Its lease must then be
  // watched.
  bool IsFailing(const StepContext& context, const std::string& node) const;
  void OnLeaseEnded(const std::string& node, uint64_t session);

  void Clear() { streaks_.clear(); }
  bool empty() const { return streaks_.empty(); }

  // Removes each node that has failed for long from the shards that
  // `context.me` leads. If a shard has only min_copies copies, begins a move
  // that replaces the failing follower instead. Returns whether there is any
  // such change. With a null `next`, changes nothing.
  bool Evict(const StepContext& context, ShardTable* next) const;

  // Whether this node itself is the likely cause: its writes have failed for
  // long on several nodes that have their leases, and have succeeded on none.
  bool IsCutOff(const StepContext& context) const;

  // Whether only this node's own writes fail, and it leads a shard from which
  // it cannot evict itself.
  bool IsStuckWithOwnDisk(const StepContext& context) const;

  // The only node whose writes have failed for long, or kNoMember.
  MemberIndex SoleFailingNode(const StepContext& context) const;

  // Returns one error for each failing node.
  std::vector<ShardHostError> Errors(MonotonicTime now) const;

 private:
  // The recent failures of one node.
  struct Streak {
    ShardId shard = 0;  // Of the latest failure.
    MonotonicTime first;
    MonotonicTime last;
    absl::Status error;
    uint64_t session = 0;
    bool has_lease = true;
    int successes_needed = 0;  // To end the streak.
  };

  // Counts the peers with a lease on which writes have failed for at least
  // `span`, and after the last write that succeeded on any peer.
  size_t CountUnreached(const StepContext& context, absl::Duration span) const;
  bool IsDue(const StepContext& context, const Streak& streak) const;
  bool Replace(const StepContext& context, ShardTable* next) const;

  const absl::Duration evict_after_;
  const absl::Duration shown_for_;
  std::map<std::string, Streak> streaks_;
  // When a write last succeeded on each node. Kept only while a streak exists.
  std::map<std::string, MonotonicTime> succeeded_at_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_FAILING_COPIES_H_

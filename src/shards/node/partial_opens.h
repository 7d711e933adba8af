// SPDX-License-Identifier: Apache-2.0
//
// PartialOpens: finds the follower that makes a leader's Open fail.
//
// An error of Open names no node. So once Open has failed for long, the leader
// calls it again without one follower, for each follower in turn. If such a
// partial Open succeeds, the leader evicts or replaces the follower that it has
// left out. If none succeeds, the leader itself is the likely cause.

#ifndef TRIVET_SRC_SHARDS_NODE_PARTIAL_OPENS_H_
#define TRIVET_SRC_SHARDS_NODE_PARTIAL_OPENS_H_

#include <cstddef>

#include "src/shards/node/step_context.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Each object serves one shard, and `row` is always that shard's row.
class TRIVET_EXPORT PartialOpens {
 public:
  // Call it in each step.
  void Observe(const StepContext& context, const ShardRow& row);
  void OnNewEpoch() { tried_ = left_out_ = 0; }
  void OnOpenDone(MonotonicTime now, bool ok);
  // Call it when the follower that was left out loses its copy.
  void RestartTimer() { failing_since_ = MonotonicTime::InfiniteFuture(); }

  // Whether the next Open should leave out a follower.
  bool IsDue(const StepContext& context, const ShardRow& row) const;
  // Chooses that follower. REQUIRES: IsDue.
  void Begin() { left_out_ = ++tried_; }

  // Whether a partial Open is running, or has succeeded in this epoch.
  bool is_partial() const { return left_out_ != 0; }
  // The follower that this Open lacks, or kNoMember.
  MemberIndex LeftOut(const ShardRow& row) const {
    return is_partial() ? row.copies[left_out_] : kNoMember;
  }
  bool HaveAllFailed(const ShardRow& row) const {
    return tried_ > 0 && tried_ + 1 == row.copies.size() && !is_partial();
  }

  // Whether the follower can go before another node has a copy. A leader that
  // reaches no peer can still open a shard alone, so it evicts its only
  // follower only if there is no spare node.
  static bool MayEvict(const StepContext& context, const ShardRow& row);

 private:
  MonotonicTime failing_since_ = MonotonicTime::InfiniteFuture();
  // When this node last passed the lead on.
  MonotonicTime passed_at_ = MonotonicTime::InfinitePast();
  // As of the latest step: whether this node leads the shard, and how many
  // copies the shard has if one is here.
  bool leads_ = false;
  size_t copies_ = 0;
  size_t tried_ = 0;     // The partial Opens of this epoch.
  size_t left_out_ = 0;  // An index into ShardRow::copies. 0: none.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_PARTIAL_OPENS_H_

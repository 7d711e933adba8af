// SPDX-License-Identifier: Apache-2.0
//
// PartialOpens: finds the follower that makes ShardHost::Open fail on a shard's
// leader.
//
// Once Open has failed for EvictionDelay, the leader leaves out each follower
// in turn. If such an Open succeeds, the omitted follower is at fault. If none
// succeeds, the leader itself is the likely cause.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_PARTIAL_OPENS_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_PARTIAL_OPENS_H_

#include <cstddef>

#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Each object serves one shard, and `row` is always that shard's entry in the
// table.
class TRIVET_EXPORT PartialOpens {
 public:
  // Call it in each step of the ShardMachine.
  void Observe(const StepContext& context, const ShardRow& row);
  void OnNewEpoch() { tried_ = left_out_ = 0; }
  void OnOpenDone(MonotonicTime now, bool ok);
  // Call it when the follower that was left out is removed from the shard.
  void RestartTimer() { failing_since_ = MonotonicTime::InfiniteFuture(); }

  // Whether the next Open should leave out a follower.
  bool IsDue(const StepContext& context, const ShardRow& row) const;
  // Chooses the follower that the next Open leaves out. REQUIRES: IsDue.
  void Begin() { left_out_ = ++tried_; }

  // Whether a partial Open is running, or has succeeded in this epoch.
  bool is_partial() const { return left_out_ != 0; }
  // Returns the follower that the partial Open leaves out, or kNoMember.
  MemberIndex LeftOut(const ShardRow& row) const {
    return is_partial() ? row.copies[left_out_] : kNoMember;
  }
  bool HaveAllFailed(const ShardRow& row) const {
    return tried_ > 0 && tried_ + 1 == row.copies.size() && !is_partial();
  }

 private:
  // Since when the leader's Open has been failing. Partial Opens begin once
  // EvictionDelay has passed since this time.
  MonotonicTime failing_since_ = MonotonicTime::InfiniteFuture();
  // When this node last handed the shard's lead to a follower.
  MonotonicTime passed_at_ = MonotonicTime::InfinitePast();
  // Whether this node led the shard in the latest step, and how many copies the
  // shard then had. `copies_` is 0 if this node had no copy.
  bool leads_ = false;
  size_t copies_ = 0;
  size_t tried_ = 0;  // How many partial Opens have begun in this epoch.
  // The index in ShardRow::copies of the follower that is left out, or 0.
  size_t left_out_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_PARTIAL_OPENS_H_

// SPDX-License-Identifier: Apache-2.0
//
// Sickness: diagnoses whether this node cannot serve although it holds its
// lease (S55). It also decides whether the node may *give way*, which means to
// mark itself as dead so that other nodes take over its shards, and how long
// the node then stays away. See "A sick node" in src/parts/shards/DESIGN.md.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_SICKNESS_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_SICKNESS_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "src/parts/shards/node/evictions.h"
#include "src/parts/shards/node/failing_copies.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Sickness {
 public:
  void OnEnter();
  // From now on, the node gives way as soon as its copies are not needed.
  void OnPlannedStop() { symptom_ = Symptom::kStopping; }
  void OnOpenDone(MonotonicTime now, ShardId shard, bool leads, bool ok);
  // Reports that all partial Opens of a shard have failed, whichever follower
  // was left out.
  void OnPartialOpensFailed() { fails_with_each_ = true; }
  // Reports that a write or a shard's data from this node has reached another
  // node.
  void OnDelivered();
  // Whether the diagnosis depends on a call of OnDelivered. If not, the caller
  // need not report successful writes.
  bool awaits_delivery() const {
    return !unsent_.empty() || has_returned_early_;
  }
  void OnMoveFailed(MonotonicTime now, uint64_t receiver_session) {
    unsent_.try_emplace(receiver_session, now);
  }

  // Returns whether the node must now give way. REQUIRES: the node is a member
  // of the table.
  bool Diagnose(const StepContext& context, const FailingCopies& writes,
                const Evictions& evictions, absl::Duration disk_silence);
  // Whether the latest diagnosis found that the node is cut off or evicted, but
  // must not give way (S60). Such a node stays in the cluster, and only hands
  // the lead of each of its shards to a follower (S62).
  bool is_stranded() const { return is_stranded_; }
  // Whether the latest diagnosis found that the node may be cut off: its writes
  // fail on a live peer and succeed on none, or it has delivered nothing since
  // an early return (S63).
  bool doubts_network() const { return doubts_network_; }

  // The remaining methods are for a node that gives way.
  //
  // Whether this node must keep its shards or return, because the other nodes
  // cannot meet min_copies without it. `me` is this node's index in the table,
  // or kNoMember.
  bool IsNeeded(const StepContext& context, MemberIndex me) const;
  // Whether the node must return because its peers have not removed its copies
  // from the table. Peers delay that removal if they too reach no other node
  // (S63), so the fault is probably not this node's. REQUIRES: the table shows
  // the node, which has the index `me`, as dead.
  bool IsStillListed(const StepContext& context, MemberIndex me) const;
  // Reports that the node returns before away_until.
  void OnEarlyReturn();
  // With ShardOptions::stateless, shortens this node's time away if all nodes
  // have given way. The nodes then probably had a common fault, which may since
  // have ended on some of them.
  void ReturnSoonIfAllAreAway(const StepContext& context);
  MonotonicTime away_until() const { return away_until_; }
  std::string Describe() const;

 private:
  enum class Symptom {
    kNone,
    kDisk,
    kCutOff,
    kEvicted,
    kCannotOpen,
    kStopping
  };

  bool CannotOpen(const StepContext& context);
  bool ReachesNoSpare(const StepContext& context,
                      const FailingCopies& writes) const;
  bool MayLeave(const StepContext& context, const ShardRow& row) const;

  Symptom symptom_ = Symptom::kNone;
  bool is_stranded_ = false;
  bool doubts_network_ = false;
  // Whether the node has returned before `away_until_`, and none of its data
  // has reached a peer since.
  bool has_returned_early_ = false;
  MonotonicTime left_at_ = MonotonicTime::InfinitePast();
  MonotonicTime next_diagnosis_ = MonotonicTime::InfinitePast();
  MonotonicTime away_until_ = MonotonicTime::InfinitePast();
  int relapses_ = 0;
  // For each shard that this node leads and cannot open, the time of the first
  // failed Open.
  std::map<ShardId, MonotonicTime> unopened_;
  // When the node last opened a shard as its leader.
  MonotonicTime opened_at_ = MonotonicTime::InfinitePast();
  // Whether OnPartialOpensFailed was called since the node last opened a shard
  // as its leader.
  bool fails_with_each_ = false;
  // The nodes to which this node has failed to move a shard. The key is such a
  // node's session, and the value is the time of the first failure. OnDelivered
  // clears the map.
  std::map<uint64_t, MonotonicTime> unsent_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_SICKNESS_H_

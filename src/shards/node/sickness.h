// SPDX-License-Identifier: Apache-2.0
//
// Sickness: decides when a node cannot serve although it holds its lease (S55).
// It also decides whether the node may give way, and for how long. To give way,
// a node ends its own session, so that the other nodes treat it as dead and
// take over its shards. A wrong diagnosis therefore causes needless moves, but
// loses no acknowledged write.

#ifndef TRIVET_SRC_SHARDS_NODE_SICKNESS_H_
#define TRIVET_SRC_SHARDS_NODE_SICKNESS_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "src/shards/node/failing_copies.h"
#include "src/shards/node/step_context.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Sickness {
 public:
  void OnEnter();
  void OnOpenDone(MonotonicTime now, ShardId shard, bool leads, bool ok);
  // Reports that all partial Opens of a shard have failed, whichever follower
  // was left out.
  void OnPartialOpensFailed();
  // Reports that a write or a shard's data from this node has reached another
  // node.
  void OnDelivered(MonotonicTime now);
  // Whether OnDelivered would change anything.
  bool awaits_delivery() const {
    return !unsent_.empty() || !unopened_.empty() || has_returned_early_;
  }
  void OnMoveFailed(MonotonicTime now, uint64_t receiver_session) {
    unsent_.try_emplace(receiver_session, now);
  }

  // Returns whether the node must now give way. REQUIRES: the node is a member
  // of the table.
  bool Diagnose(const StepContext& context, const FailingCopies& writes,
                absl::Duration disk_silence);
  // Whether the latest diagnosis found that the node reaches no peer, but must
  // not give way (S60). Such a node only leaves the lead of its shards to their
  // followers (S62).
  bool is_stranded() const { return is_stranded_; }
  // Whether the latest diagnosis found that the node may be cut off: its calls
  // fail on a live peer, and no peer has received its data lately (S63).
  bool doubts_network() const { return doubts_network_; }

  // The remaining methods are for a node that gives way.
  //
  // Whether this node must keep its shards or return, because the other nodes
  // cannot meet min_copies without it. `me` is this node's index in the table,
  // or kNoMember.
  bool IsNeeded(const StepContext& context, MemberIndex me) const;
  // Whether the node must return because its peers keep its copies in the
  // table. They then reach no other node either (S63). REQUIRES: the table
  // shows the node, which has the index `me`, as dead.
  bool IsStillListed(const StepContext& context, MemberIndex me) const;
  // Reports that the node returns before away_until.
  void OnEarlyReturn();
  // If no stateless node is left to serve, all nodes return. Their fault was
  // probably a shared one, and may since have ended on some of them.
  void ReturnSoonIfAllAreAway(const StepContext& context);
  MonotonicTime away_until() const { return away_until_; }
  std::string Describe() const;

 private:
  enum class Symptom { kNone, kSilentDisk, kSlowDisk, kCutOff, kCannotOpen };

  Symptom JudgeOpens(const StepContext& context);
  bool ReachesNoSpare(const StepContext& context,
                      const FailingCopies& writes) const;
  bool OpensNoNewShard(const StepContext& context) const;
  bool DoubtsNetwork(const StepContext& context,
                     const FailingCopies& writes) const;
  bool MayLeave(const StepContext& context, const ShardRow& row) const;

  Symptom symptom_ = Symptom::kNone;
  bool is_stranded_ = false;
  bool doubts_network_ = false;
  // The node has returned before away_until_, and has delivered nothing since.
  bool has_returned_early_ = false;
  MonotonicTime delivered_at_ = MonotonicTime::InfinitePast();
  MonotonicTime left_at_ = MonotonicTime::InfinitePast();
  MonotonicTime next_diagnosis_ = MonotonicTime::InfinitePast();
  MonotonicTime away_until_ = MonotonicTime::InfinitePast();
  int relapses_ = 0;
  // For each shard that this node leads and cannot open, the time of the first
  // failed Open.
  std::map<ShardId, MonotonicTime> unopened_;
  // Whether the node has opened a shard as its leader in this session.
  bool has_led_ = false;
  // When the node last opened a shard as its leader.
  MonotonicTime opened_at_ = MonotonicTime::InfinitePast();
  // Whether OnPartialOpensFailed was called since the node last opened a shard
  // as its leader.
  bool fails_with_each_ = false;
  // Maps the session of each receiver to the time at which a move to that
  // receiver first failed. OnDelivered clears the map.
  std::map<uint64_t, MonotonicTime> unsent_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_SICKNESS_H_

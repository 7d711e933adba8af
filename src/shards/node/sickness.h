// SPDX-License-Identifier: Apache-2.0
//
// Sickness: decides when a node that holds its lease cannot serve, whether it
// may leave its shards to the other nodes, and for how long (S55). The others
// then treat it as dead. So a wrong diagnosis causes needless moves, but loses
// no acknowledged write.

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
  // A shard has failed to open whichever follower was left out.
  void OnPartialOpensFailed();
  // A write or a shard of this node has arrived on another node.
  void OnDelivered() { unsent_.clear(); }
  // Whether OnDelivered would change anything.
  bool awaits_delivery() const { return !unsent_.empty(); }
  void OnMoveFailed(MonotonicTime now, uint64_t receiver_session) {
    unsent_.try_emplace(receiver_session, now);
  }

  // Returns whether the node begins to give way. REQUIRES: it is a member.
  bool Diagnose(const StepContext& context, const FailingCopies& writes,
                absl::Duration disk_silence);
  // Whether the latest diagnosis found that the node reaches no peer, but must
  // keep its copies (S60). It then gives up only the lead of its shards (S62).
  bool is_stranded() const { return is_stranded_; }

  // The remaining methods are for a node that gives way.
  //
  // Whether the other nodes cannot meet min_copies without this node. `me` is
  // its entry in the table, or kNoMember.
  bool IsNeeded(const StepContext& context, MemberIndex me) const;
  MonotonicTime away_until() const { return away_until_; }
  std::string Describe() const;

 private:
  enum class Symptom { kNone, kSilentDisk, kSlowDisk, kCutOff, kCannotOpen };

  Symptom JudgeOpens(const StepContext& context);
  bool ReachesNoSpare(const StepContext& context,
                      const FailingCopies& writes) const;
  bool MayLeave(const StepContext& context, const ShardRow& row) const;

  Symptom symptom_ = Symptom::kNone;
  bool is_stranded_ = false;
  MonotonicTime next_diagnosis_ = MonotonicTime::InfinitePast();
  MonotonicTime away_until_ = MonotonicTime::InfinitePast();
  int relapses_ = 0;
  // For each shard that this node leads, since when its Open has been failing.
  std::map<ShardId, MonotonicTime> unopened_;
  // An Open as the leader has succeeded in this session.
  bool has_led_ = false;
  // OnPartialOpensFailed was called since the last such Open.
  bool fails_with_each_ = false;
  // For the session of each receiver, when a move to it first failed. Any
  // delivery clears the map.
  std::map<uint64_t, MonotonicTime> unsent_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_SICKNESS_H_

// SPDX-License-Identifier: Apache-2.0
//
// Sickness: decides when a node that holds its lease cannot serve, whether it
// may leave its shards to the others, and for how long (S55). To them it is
// then dead, so a wrong diagnosis costs moves, and no acknowledged write.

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
  // Another node has called Admit.
  void OnReached(MonotonicTime now) { reached_at_ = now; }
  // A write or a shard of this node has arrived on another.
  void OnDelivered();
  // Whether OnDelivered would change anything.
  bool awaits_delivery() const { return has_lost_copy_ || !unsent_.empty(); }
  void OnMoveFailed(MonotonicTime now, uint64_t receiver_session) {
    unsent_.try_emplace(receiver_session, now);
  }
  // `me` is this node in `after`.
  void Observe(const ShardTable& before, const ShardTable& after,
               MemberIndex me);

  // Returns whether the node begins to give way. REQUIRES: it is a member.
  bool Diagnose(const StepContext& context, const FailingCopies& writes,
                absl::Duration disk_silence);

  // The rest is for a node that gives way. `me` is its entry in the table, if
  // it has one.
  //
  // Whether the others cannot meet min_copies without it.
  bool IsNeeded(const StepContext& context, MemberIndex me) const;
  MonotonicTime away_until() const { return away_until_; }
  std::string Describe() const;

 private:
  enum class Symptom {
    kNone,
    kSilentDisk,
    kSlowDisk,
    kCutOff,
    kUnreached,
    kCannotOpen,
    kOpensWithNoPeer
  };

  Symptom JudgeOpens(const StepContext& context);
  bool ReachesNoSpare(const StepContext& context,
                      const FailingCopies& writes) const;
  bool IsUnreached(const StepContext& context);
  bool MayLeave(const StepContext& context, const ShardRow& row) const;

  Symptom symptom_ = Symptom::kNone;
  MonotonicTime next_diagnosis_ = MonotonicTime::InfinitePast();
  MonotonicTime away_until_ = MonotonicTime::InfinitePast();
  int relapses_ = 0;
  // Since when the Open of each shard fails, with this node as the leader.
  std::map<ShardId, MonotonicTime> unopened_;
  bool has_led_ = false;  // One such Open has succeeded in this session.
  MonotonicTime reached_at_ = MonotonicTime::InfinitePast();
  MonotonicTime follows_since_ = MonotonicTime::InfiniteFuture();
  // Since the last delivery: when a move to each session first failed, and
  // whether one of its shards has lost a live copy.
  std::map<uint64_t, MonotonicTime> unsent_;
  bool has_lost_copy_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_SICKNESS_H_

// SPDX-License-Identifier: Apache-2.0
//
// CopyMachine: the state of one shard on one node. It decides when the node
// calls its host, which requests the ShardGate admits, and how the node changes
// the shard's row.
//
// In each new epoch, an open copy returns to kClosed and is opened again.
//
//                                             kSendingAhead
//                                                  | ^
//                                                  v |
//   kIdle -> kReceiving -> kClosed -> kOpening -> kOpen <------- failure
//     ^                       |                     |               |
//   kDropping <- kLeftover <--' not listed       kSealed -> kSending
//                                                               |
//                                                kOffered <-> kSent

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_COPY_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_COPY_MACHINE_H_

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "src/parts/shards/node/partial_opens.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT CopyMachine {
 public:
  explicit CopyMachine(ShardId shard) : shard_(shard) {}

  // Makes every change of phase that the shard's row in the table now allows.
  void Advance(const StepContext& context);

  // Reports the result of a call of the host. `more` is true if SendAhead has
  // asked to be called again.
  void OnCallDone(MonotonicTime now, bool ok, bool more = false);
  // Reports that all of the shard's passes (see ShardNode::Pass) have ended.
  // `drain` repeats ShardEffects::Gate::drain, the number of the request for
  // this report. A report for an earlier request is ignored.
  void OnDrained(uint64_t drain) {
    drained_ = drained_ || (drain == drain_ && !GivesPasses(access_));
  }

  bool WantsChange(const StepContext& context) const {
    return NextChange(context) != RowChange::kNone;
  }
  // If WantsChange is true, changes the shard's row in `next`, the table that
  // the node is about to write. Returns whether the change begins a move.
  bool Change(const StepContext& context, ShardTable* next);
  // Call it before the node writes the table `next`. Stops serving if `next`
  // takes the lead away from this node, because the write may take effect long
  // before its reply arrives.
  void BeforeWrite(const StepContext& context, const ShardTable& next);

  // Whether this node delays the *strike*, which is the removal of the dead
  // nodes' copies from the row, because too few nodes are live to replace those
  // copies (S58).
  bool DelaysStrike(const ShardOptions& options, const ShardTable& table,
                    MonotonicTime now) const;
  // Whether this node delays the strike for as long as it doubts its network,
  // because fewer than `min_copies` copies would remain (S63).
  bool DelaysStrikeIfCutOff(const ShardOptions& options,
                            const ShardTable& table, MonotonicTime now) const;
  // Whether the node has no copy, and sends the shard's clients elsewhere.
  bool is_idle() const {
    return phase_ == Phase::kIdle && access_ == ShardAccess::kElsewhere;
  }
  bool is_opening() const { return phase_ == Phase::kOpening; }
  // See PartialOpens.
  bool is_partial() const { return partial_.is_partial(); }
  bool is_sending() const { return phase_ == Phase::kSending; }
  bool HaveAllPartialOpensFailed(const ShardRow& row) const {
    return row.epoch == epoch_ && partial_.HaveAllFailed(row);
  }
  // Whether all attempts to send the shard in the move of `row` have failed.
  bool HasFailedToSend(const ShardRow& row) const;

 private:
  enum class Phase {
    kIdle,          // The node has no copy.
    kReceiving,     // The node is the receiver of a move.
    kClosed,        // The node may have data, and has not opened it.
    kOpening,       // ShardHost::Open is running.
    kOpen,          // The node serves as the leader or as a follower.
    kSendingAhead,  // ShardHost::SendAhead is running, and writes go on.
    // The leader gives out no new passes, and waits until all have ended.
    kSealed,
    kSending,  // ShardHost::Send is running.
    kSent,     // The receiver has all data, and can be added to the row.
    // The write of the table that adds the receiver to the row is pending.
    kOffered,
    kLeftover,  // The node may have data, but the row does not list it.
    kDropping   // ShardHost::Drop is running.
  };
  // How much of the shard SendAhead has sent to the receiver.
  enum class Progress { kNothing, kSome, kNearlyAll };
  // A change of the shard's row. Most values are named after the method of
  // ShardTable that makes the change.
  enum class RowChange {
    kNone,
    kTake,
    kStrike,
    kOffer,
    kCancel,
    kPassLead,
    // Removes the follower that a partial Open has left out.
    kEvict,
    // Begins a move that replaces the follower that a partial Open has left
    // out.
    kReplace,
  };

  static bool GivesPasses(ShardAccess access) {
    return access >= ShardAccess::kWrite;
  }

  bool MovesUnopened(const StepContext& context, const ShardRow& row) const;
  bool IsSaved(const StepContext& context) const;
  bool MayCall(const StepContext& context) const {
    return context.IsDue(retry_at_) && IsSaved(context);
  }
  Phase Next(const StepContext& context, const ShardRow& row);
  Phase NextWhileOpen(const StepContext& context, const ShardRow& row);
  Phase Open(const StepContext& context, const ShardRow& row);
  Phase Close(const StepContext& context);
  Phase Retry(MonotonicTime now, absl::Duration first_delay, Phase phase);
  ShardAccess Access(const StepContext& context, const ShardRow& row) const;
  void StopLeading(const StepContext& context);
  bool MayStrike(const StepContext& context, const ShardRow& row) const;
  void UpdateGate(const StepContext& context);
  RowChange NextChange(const StepContext& context) const;
  RowChange NextRemedy(const StepContext& context, const ShardRow& row) const;

  ShardId shard_;
  Phase phase_ = Phase::kClosed;  // An earlier process may have left data.
  uint64_t epoch_ = 0;
  ShardAccess access_ = ShardAccess::kElsewhere;
  uint64_t gate_epoch_ = 0;  // The row's epoch when UpdateGate last ran.
  uint64_t drain_ = 0;
  bool drained_ = true;  // No pass exists, and the gate gives out none.
  bool move_seen_ = false;
  Progress progress_ = Progress::kNothing;
  // Whether the node has held its lease, and has been live in the table,
  // without interruption since the latest Open began.
  bool kept_session_ = false;
  // Whether the host acts as the shard's leader. It is set when the node calls
  // Open as the leader, and cleared by StopLeading.
  bool host_leads_ = false;
  // The epoch in which the node has given up the lead. The node serves the
  // shard again only in a later epoch.
  std::optional<uint64_t> resigned_in_;
  // The time at which a delayed strike is due. From then on, the node removes
  // the dead nodes' copies even if too few nodes are live to replace them
  // (S58).
  MonotonicTime strike_at_ = MonotonicTime::InfiniteFuture();
  PartialOpens partial_;
  int failures_ = 0;
  MonotonicTime retry_at_ = MonotonicTime::InfinitePast();
  // The deadline of the leader's current wait. The leader waits for passes to
  // end, for the receiver to take an offered shard, or for a chance to begin a
  // move after a partial Open.
  MonotonicTime give_up_at_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_COPY_MACHINE_H_

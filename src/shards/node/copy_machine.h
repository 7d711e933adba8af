// SPDX-License-Identifier: Apache-2.0
//
// CopyMachine: the state of one shard on one node. A new epoch leads to
// kClosed.
//
//                                             kSendingAhead
//                                                  | ^
//                                                  v |
//   kIdle -> kReceiving -> kClosed -> kOpening -> kOpen <------- failure
//     ^                       |                     |               |
//   kDropping <- kLeftover <--' not listed       kSealed -> kSending
//                                                               |
//                                                kOffered <-> kSent

#ifndef TRIVET_SRC_SHARDS_NODE_COPY_MACHINE_H_
#define TRIVET_SRC_SHARDS_NODE_COPY_MACHINE_H_

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "src/shards/node/shard_effects.h"
#include "src/shards/node/step_context.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT CopyMachine {
 public:
  explicit CopyMachine(ShardId shard) : shard_(shard) {}

  // Takes all possible steps towards the table's row.
  void Advance(const StepContext& context);

  // `more` is the answer of SendAhead.
  void OnCallDone(MonotonicTime now, bool ok, bool more = false);
  void OnDrained(uint64_t drain) {
    drained_ = drained_ || (drain == drain_ && !GivesPasses(access_));
  }

  bool WantsChange(const StepContext& context) const {
    return NextChange(context) != nullptr;
  }
  // Applies the wanted change, if any, to the table that is written next.
  void Change(const StepContext& context, ShardTable* next);
  // Stops serving if this node does not lead the shard in `next`. That write
  // may take effect long before its reply arrives.
  void BeforeWrite(const StepContext& context, const ShardTable& next);

  // Whether it keeps dead copies listed, because too few nodes are live to
  // replace them.
  bool DelaysStrike(const ShardOptions& options, const ShardTable& table,
                    MonotonicTime now) const;
  bool is_opening() const { return phase_ == Phase::kOpening; }
  bool is_sending() const { return phase_ == Phase::kSending; }
  // Whether all attempts to send the shard in the move of `row` have failed.
  bool HasFailedToSend(const ShardRow& row) const;

 private:
  enum class Phase {
    kIdle,
    kReceiving,
    kClosed,
    kOpening,
    kOpen,
    kSendingAhead,
    kSealed,
    kSending,
    kSent,
    kOffered,
    kLeftover,
    kDropping
  };
  // What the receiver has of the shard.
  enum class Progress { kNothing, kSome, kNearlyAll };
  using RowChange = void (ShardTable::*)(ShardRow*) const;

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

  ShardId shard_;
  Phase phase_ = Phase::kClosed;  // An earlier process may have left data.
  uint64_t epoch_ = 0;
  ShardAccess access_ = ShardAccess::kElsewhere;
  uint64_t gate_epoch_ = 0;  // Of the row that the gate last followed.
  uint64_t drain_ = 0;
  bool drained_ = true;  // No pass exists, and the gate gives none.
  bool move_seen_ = false;
  Progress progress_ = Progress::kNothing;
  bool kept_session_ = false;  // Since the latest Open began.
  bool host_leads_ = false;    // From an Open as the leader until on_lost.
  // The node has given up the lead in this epoch, and needs a new one to serve.
  std::optional<uint64_t> resigned_in_;
  MonotonicTime strike_at_ = MonotonicTime::InfiniteFuture();  // See S58.
  int failures_ = 0;
  MonotonicTime retry_at_ = MonotonicTime::InfinitePast();
  MonotonicTime give_up_at_ =
      MonotonicTime::InfinitePast();  // On a seal or offer.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_COPY_MACHINE_H_

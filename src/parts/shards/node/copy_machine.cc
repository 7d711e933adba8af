// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/copy_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/runbooks.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/node/late_nodes.h"
#include "src/parts/shards/node/partial_opens.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/node/table_queries.h"
#include "src/parts/shards/restore/record_machine.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr int kSendAttempts = 5;
// `failures_` counts a shard's consecutive failed calls of the host, up to this
// limit. At the limit, a leader treats the failure of Open as lasting. An Open
// can also fail merely because a follower has not yet read the new table. This
// many retries take long enough for each follower to read it.
constexpr int kFailuresMax = 7;
constexpr absl::Duration kSendRetry = absl::Milliseconds(100);
constexpr absl::Duration kCallRetry = absl::Milliseconds(10);
// The length of a *turn*, which is the time between the starts of two leaders'
// moves. A turn is long enough for a receiver to read the table that announces
// its move. It is also long enough for the two writes of the table that offer
// and take a shard.
constexpr absl::Duration kTurn = absl::Milliseconds(20);

// Returns how long this leader waits before it starts its moves. Leaders start
// one after another, because otherwise their writes of the table would
// conflict. The shards would then stay paused while those writes are retried.
absl::Duration TimeUntilTurn(const StepContext& context) {
  const ShardTable& table = context.table;
  const MemberIndex me = context.me;
  std::set<MemberIndex> leaders = {me};
  for (const ShardRow& row : table.rows) {
    if (!table.IsLive(row.to)) continue;
    if (row.leader() == me) break;
    leaders.insert(row.leader());
  }
  if (!context.options.stateless) return kTurn * leaders.size();
  // A stateless leader has no data to send, so it writes the table as soon as
  // its turn begins. Its turn must therefore be long enough for a write that
  // conflicts, a read of the table, and the repeated write.
  return kTurn + std::max(kTurn, 2 * context.read_time) * (leaders.size() - 1);
}

bool AwaitsLateNodes(const StepContext& context, const ShardRow& row) {
  return context.late != nullptr &&
         !context.late->AwaitedBy(context.options, context.table, row)
              .empty() &&
         !context.IsDue(context.late->until());
}

// Returns the error message for requests that `access` refuses, or "" if the
// gate can build the message without the table.
std::string RefusalText(const StepContext& context, ShardId shard,
                        ShardAccess access) {
  const ShardRow& row = context.table.rows[shard];
  if (access == ShardAccess::kLost && context.table.begin_anew)
    return absl::StrCat("shard ", shard, " waits for a new owner; try again");
  if (access == ShardAccess::kLost) {
    return WithRunbook(
        runbook::kShardLastCopyLost,
        absl::StrCat("shard ", shard,
                     " has copies only on dead nodes, and waits for ",
                     NodesText(context.table.IdsOf(row)),
                     "; see `trivet shards status`"));
  }
  if (access != ShardAccess::kTooFewCopies) return "";
  return absl::StrCat("shard ", shard, " is live on ",
                      CountText(context.table.LiveCopies(row), "node"),
                      ", and min_copies is ", context.options.min_copies,
                      "; it takes writes again once another node has a copy");
}

}  // namespace

void CopyMachine::Advance(const StepContext& context) {
  kept_session_ = kept_session_ && context.me != kNoMember;
  const ShardRow& row = context.table.rows[shard_];
  if (host_leads_ && !row.IsLedBy(context.me)) StopLeading(context);  // S57
  const bool is_short =
      row.Has(context.me) &&
      context.table.LiveCopies(row) <
          std::min<size_t>(context.options.min_copies, row.copies.size());
  strike_at_ = is_short ? std::min(strike_at_,
                                   context.now + context.options.rebuild_after)
                        : MonotonicTime::InfiniteFuture();
  partial_.Observe(context, row);
  while (context.me != kNoMember) {
    const Phase next = Next(context, row);
    if (std::exchange(phase_, next) == next) break;
  }
  UpdateGate(context);
}

void CopyMachine::StopLeading(const StepContext& context) {
  host_leads_ = kept_session_ = false;
  if (context.options.on_lost == nullptr) return;
  // The kLose call below tells the application that this node has lost the
  // shard. The node must then not serve the shard again before another Open.
  // `resigned_in_` ensures that, by blocking the shard for the rest of this
  // epoch. Otherwise a late renewal of the node's lease would let the node go
  // on serving without an Open.
  resigned_in_ = epoch_;
  context.effects->calls.push_back({ShardEffects::Call::kLose, shard_, {}});
}

void CopyMachine::BeforeWrite(const StepContext& context,
                              const ShardTable& next) {
  const ShardRow& row = context.table.rows[shard_];
  if (!row.IsLedBy(context.me) || next.rows[shard_].IsLedBy(context.me)) return;
  if (host_leads_) StopLeading(context);
  resigned_in_ = row.epoch;  // S59
  UpdateGate(context);
}

bool CopyMachine::IsSaved(const StepContext& context) const {
  return context.record == nullptr || context.record->Covers(shard_);  // S33
}

// Whether to move the shard although its Open has failed. Normally only an open
// shard can be sent. A stateless shard has no data to send, so it can move away
// from a node that cannot open it.
bool CopyMachine::MovesUnopened(const StepContext& context,
                                const ShardRow& row) const {
  return context.options.stateless && row.is_moving() && row.epoch == epoch_ &&
         failures_ > 0;
}

CopyMachine::Phase CopyMachine::Next(const StepContext& context,
                                     const ShardRow& row) {
  const ShardTable& table = context.table;
  const bool is_listed = row.Has(context.me);
  switch (phase_) {
    case Phase::kIdle:
      if (is_listed) return Phase::kClosed;
      if (row.to != context.me || !IsSaved(context)) break;
      epoch_ = row.epoch;
      context.effects->gates.emplace_back(
          ShardEffects::NewEpoch{shard_, epoch_, {}, /*is_receiver=*/true});
      return Phase::kReceiving;
    case Phase::kClosed:
      if (!is_listed) return Phase::kLeftover;
      if (row.is_offered() || resigned_in_ == row.epoch) break;
      if (MovesUnopened(context, row)) return Phase::kSent;
      if (!drained_ || !MayCall(context)) break;
      return Open(context, row);
    case Phase::kLeftover:
      if (is_listed && !table.begin_anew) return Phase::kClosed;
      if (row.to != context.me &&
          (table.NeedsLeftovers(row) || context.keeps_leftovers))
        break;
      if (!drained_ || !MayCall(context)) break;
      if (row.to == context.me && ReusesLeftovers(context.options, table))
        return Phase::kIdle;
      if (row.to == context.me && context.record != nullptr &&
          context.record->saved().HeldEpoch(shard_) > 0U)
        break;  // S65
      context.effects->calls.push_back({ShardEffects::Call::kDrop, shard_, {}});
      return Phase::kDropping;
    case Phase::kReceiving:
    case Phase::kSent:
      return row.epoch == epoch_ ? phase_ : Close(context);
    case Phase::kOpen:
    case Phase::kSealed:
      return row.epoch == epoch_ ? NextWhileOpen(context, row) : Close(context);
    case Phase::kOffered:
      return context.is_writing ? phase_ : Phase::kSent;  // S4
    case Phase::kOpening:
    case Phase::kSendingAhead:
    case Phase::kSending:
    case Phase::kDropping:
      break;
  }
  return phase_;
}

CopyMachine::Phase CopyMachine::NextWhileOpen(const StepContext& context,
                                              const ShardRow& row) {
  if (row.leader() != context.me || !row.is_moving()) return Phase::kOpen;
  const std::string& to = context.table.members[row.to].id;
  if (phase_ == Phase::kOpen) {
    if (!std::exchange(move_seen_, true))
      retry_at_ = context.now + TimeUntilTurn(context);
    if (failures_ >= kSendAttempts || !MayCall(context)) return phase_;
    const Progress progress = std::exchange(progress_, Progress::kSome);
    if (progress != Progress::kNearlyAll) {
      context.effects->calls.push_back({ShardEffects::Call::kSendAhead,
                                        shard_,
                                        {to},
                                        progress == Progress::kNothing});
      return Phase::kSendingAhead;
    }
    give_up_at_ = context.now + context.options.patience;
    return Phase::kSealed;
  }
  if (drained_) {  // S7
    context.effects->calls.push_back({ShardEffects::Call::kSend, shard_, {to}});
    return Phase::kSending;
  }
  return context.IsDue(give_up_at_)
             ? Retry(context.now, kSendRetry, Phase::kOpen)
             : phase_;
}

CopyMachine::Phase CopyMachine::Open(const StepContext& context,
                                     const ShardRow& row) {
  ShardEffects::NewEpoch start = {shard_, row.epoch, {}};
  ShardEffects::Call open = {row.leader() == context.me
                                 ? ShardEffects::Call::kLead
                                 : ShardEffects::Call::kFollow,
                             shard_,
                             {}};
  if (epoch_ != row.epoch) {
    failures_ = 0;  // Failures of an earlier epoch must not cancel a move.
    partial_.OnNewEpoch();
  }
  if (failures_ == kFailuresMax && partial_.IsDue(context, row)) {
    partial_.Begin();
    give_up_at_ = context.now + EvictionDelay(context.options);
  }
  for (const MemberIndex copy : row.copies) {
    if (copy == partial_.LeftOut(row)) continue;
    open.nodes.push_back(context.table.members[copy].id);
    if (copy != context.me) start.others.push_back(open.nodes.back());
  }
  if (std::exchange(epoch_, row.epoch) != row.epoch)
    context.effects->gates.emplace_back(std::move(start));
  context.effects->calls.push_back(std::move(open));
  kept_session_ = true;
  host_leads_ = row.IsLedBy(context.me);
  return Phase::kOpening;
}

CopyMachine::Phase CopyMachine::Close(const StepContext& context) {
  move_seen_ = false;
  progress_ = Progress::kNothing;
  failures_ = 0;
  retry_at_ = context.now;
  give_up_at_ = context.now + context.options.poll + context.options.patience;
  return Phase::kClosed;
}

CopyMachine::Phase CopyMachine::Retry(MonotonicTime now,
                                      absl::Duration first_delay, Phase phase) {
  retry_at_ = now + first_delay * (1 << failures_);
  failures_ = std::min(failures_ + 1, kFailuresMax);
  return phase;
}

void CopyMachine::OnCallDone(MonotonicTime now, bool ok, bool more) {
  if (ok && phase_ != Phase::kSendingAhead) failures_ = 0;
  if (!ok) progress_ = Progress::kNothing;  // S21
  if (phase_ == Phase::kSendingAhead) {
    if (ok && !more) progress_ = Progress::kNearlyAll;
    phase_ = ok ? Phase::kOpen : Retry(now, kSendRetry, Phase::kOpen);
  } else if (phase_ == Phase::kOpening) {
    partial_.OnOpenDone(now, ok);
    phase_ = ok ? Phase::kOpen : Retry(now, kCallRetry, Phase::kClosed);
  } else if (phase_ == Phase::kSending) {
    phase_ = ok ? Phase::kSent : Retry(now, kSendRetry, Phase::kOpen);
  } else if (phase_ == Phase::kDropping) {
    phase_ = ok ? Phase::kIdle : Retry(now, kCallRetry, Phase::kLeftover);
  }
}

bool CopyMachine::HasFailedToSend(const ShardRow& row) const {
  return row.is_moving() && row.epoch == epoch_ && phase_ == Phase::kOpen &&
         failures_ >= kSendAttempts;
}

ShardAccess CopyMachine::Access(const StepContext& context,
                                const ShardRow& row) const {
  if (context.me == kNoMember || resigned_in_ == row.epoch)
    return ShardAccess::kNone;
  const bool leads = row.leader() == context.me;
  // After a partial Open, the leader serves nothing. The follower that was left
  // out may lack a value that a client would read from this copy.
  if (leads && partial_.is_partial()) return ShardAccess::kNone;  // S61
  const bool is_sending =
      phase_ == Phase::kSendingAhead || phase_ == Phase::kSending;
  if (row.epoch == epoch_) {
    if (leads && (phase_ == Phase::kOpen || phase_ == Phase::kSendingAhead)) {
      const size_t live = context.table.LiveCopies(row);
      return live < context.options.min_copies  // S30
                 ? ShardAccess::kTooFewCopies
                 : ShardAccess::kWrite;
    }
    if (phase_ == Phase::kOpen || phase_ == Phase::kReceiving)
      return ShardAccess::kAdmit;
    if (phase_ >= Phase::kSealed && phase_ <= Phase::kSent)
      return ShardAccess::kRead;  // S8
  }
  // If the receiver dies, its move is cancelled, but the Send or SendAhead can
  // still be running. The shard cannot be opened in the new epoch until that
  // call ends. Reads are safe meanwhile: this node has stayed live since its
  // last Open, so no other node has led the shard.
  if (leads && is_sending && kept_session_) return ShardAccess::kRead;
  if (context.table.IsLost(row)) return ShardAccess::kLost;
  const MemberIndex leader = context.table.NextLeader(row);
  return leader == context.me || leader == kNoMember ? ShardAccess::kNone
                                                     : ShardAccess::kElsewhere;
}

void CopyMachine::UpdateGate(const StepContext& context) {
  const ShardRow& row = context.table.rows[shard_];
  const ShardAccess access = Access(context, row);
  if (phase_ == Phase::kSending)
    TRIVET_INVARIANT(drained_ && !GivesPasses(access), "S7");
  if (access == ShardAccess::kWrite)
    TRIVET_INVARIANT(row.copies.size() >= context.options.min_copies, "S30");
  std::string refusal = RefusalText(context, shard_, access);
  const bool has_new_epoch = std::exchange(gate_epoch_, row.epoch) != row.epoch;
  if (std::exchange(access_, access) == access &&
      (refusal.empty() || !has_new_epoch))
    return;
  if (GivesPasses(access)) drained_ = false;
  const uint64_t drain = GivesPasses(access) || drained_ ? 0 : ++drain_;
  context.effects->gates.emplace_back(
      ShardEffects::Gate{shard_, access, drain, std::move(refusal)});
}

// A *strike* removes the dead nodes' copies from the shard's row. Returns
// whether to postpone the strike because fewer than `min_copies` nodes are
// live. The shard then refuses writes with or without the dead nodes' copies.
// So the strike would gain nothing, and would leave this node with the only
// listed copy (S58).
bool CopyMachine::DelaysStrike(const ShardOptions& options,
                               const ShardTable& table,
                               MonotonicTime now) const {
  const ShardRow& row = table.rows[shard_];
  if (table.replicas <= options.min_copies || now >= strike_at_) return false;
  return table.LiveCopies(row) < row.copies.size() &&
         AvailableNodes(table, row) < options.min_copies;
}

bool CopyMachine::DelaysStrikeIfCutOff(const ShardOptions& options,
                                       const ShardTable& table,
                                       MonotonicTime now) const {
  const ShardRow& row = table.rows[shard_];
  const size_t live = table.LiveCopies(row);
  return now < strike_at_ && live < row.copies.size() &&
         live < options.min_copies;
}

bool CopyMachine::MayStrike(const StepContext& context,
                            const ShardRow& row) const {
  if (DelaysStrike(context.options, context.table, context.now))
    return context.IsDue(strike_at_);
  // Delay the strike if this node may be cut off from its peers. The strike
  // could leave this node with the only listed copy, and the node would be
  // unable to send the shard to any other node.
  if (context.doubts_network &&
      DelaysStrikeIfCutOff(context.options, context.table, context.now))
    return context.IsDue(strike_at_);  // S63
  return !AwaitsLateNodes(context, row);
}

CopyMachine::RowChange CopyMachine::NextChange(
    const StepContext& context) const {
  const ShardTable& table = context.table;
  const ShardRow& row = table.rows[shard_];
  if (!row.Has(context.me)) return RowChange::kNone;
  if (row.to == context.me) return RowChange::kTake;
  if (table.NextLeader(row) == context.me &&
      table.LiveCopies(row) < row.copies.size())  // S3
    return MayStrike(context, row) ? RowChange::kStrike : RowChange::kNone;
  if (row.leader() != context.me) return RowChange::kNone;
  if (row.is_moving() && phase_ == Phase::kSent) return RowChange::kOffer;
  if (const RowChange remedy = NextRemedy(context, row);
      remedy != RowChange::kNone)
    return remedy;
  if (resigned_in_ == row.epoch) return RowChange::kCancel;
  if (!row.is_moving()) return RowChange::kNone;
  bool gives_up = failures_ >= kSendAttempts;
  if (row.is_offered()) {
    gives_up = context.IsDue(give_up_at_);
  } else if (phase_ == Phase::kClosed && row.epoch != epoch_) {
    gives_up = false;  // Failures of an earlier epoch do not concern this move.
  } else if (phase_ != Phase::kOpen) {
    // Cancel the move of a shard that does not open, so that this move does not
    // block the moves of other shards.
    gives_up = failures_ == kFailuresMax && !partial_.is_partial() &&
               !partial_.IsDue(context, row);
  }
  return gives_up ? RowChange::kCancel : RowChange::kNone;
}

// Returns the change of the row with which a leader unblocks its shard, or
// kNone. A shard is blocked if its leader cannot reach one follower, or cannot
// reach any node.
CopyMachine::RowChange CopyMachine::NextRemedy(const StepContext& context,
                                               const ShardRow& row) const {
  if (row.is_offered() || row.epoch != epoch_) return RowChange::kNone;
  const ShardTable& table = context.table;
  const bool is_stranded =
      context.is_stranded && row.copies.size() > 1 &&
      AvailableNodes(table, row) > context.options.min_copies;
  const bool has_failed = is_stranded || partial_.HaveAllFailed(row) ||
                          (partial_.is_partial() && HasFailedToSend(row));
  // kPassLead makes a follower the leader without a Send, so the copies may
  // differ. That is safe only with three replicas, because only then does
  // ShardHost::Open require the new leader to make the copies equal.
  if (has_failed && table.replicas >= 3) return RowChange::kPassLead;  // S62
  if (!partial_.is_partial() || phase_ != Phase::kOpen) return RowChange::kNone;
  if (row.copies.size() > context.options.min_copies) return RowChange::kEvict;
  if (row.is_moving()) return RowChange::kNone;
  if (context.sends < context.options.moves_per_node &&
      ChooseSpare(table, shard_) != kNoMember)
    return RowChange::kReplace;
  // The follower that the partial Open has left out may be reachable again by
  // now. kCancel starts a new epoch, in which the shard is opened with all its
  // followers.
  return context.IsDue(give_up_at_) ? RowChange::kCancel : RowChange::kNone;
}

bool CopyMachine::Change(const StepContext& context, ShardTable* next) {
  const RowChange change = NextChange(context);
  ShardRow* const row = &next->rows[shard_];
  switch (change) {
    case RowChange::kNone:
      return false;
    case RowChange::kTake:
      next->Take(row);
      break;
    case RowChange::kStrike:
      next->Strike(row);
      break;
    case RowChange::kOffer:
      if (row->instead == partial_.LeftOut(*row)) partial_.RestartTimer();
      next->Offer(row);
      // Normally the receiver must take the shard itself, so that a dead
      // receiver never gets the only copy (S2). A stateless shard has no data
      // to lose, so the leader offers the shard and takes it for the receiver
      // in one write. Otherwise many receivers would write the table one after
      // another, and their shards would not be served meanwhile.
      if (context.options.stateless && row->is_offered()) next->Take(row);
      break;
    case RowChange::kCancel:
      next->Cancel(row);
      break;
    case RowChange::kPassLead:
      next->PassLead(row);
      break;
    case RowChange::kEvict:
      partial_.RestartTimer();
      next->Evict(partial_.LeftOut(*row), row);
      break;
    case RowChange::kReplace:
      row->to = ChooseSpare(context.table, shard_);
      row->instead = partial_.LeftOut(*row);
      break;
  }
  if (phase_ == Phase::kSent) phase_ = Phase::kOffered;
  UpdateGate(context);
  return change == RowChange::kReplace;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

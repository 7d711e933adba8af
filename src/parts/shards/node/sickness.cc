// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/sickness.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/node/evictions.h"
#include "src/parts/shards/node/failing_copies.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/node/table_queries.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void Sickness::OnEnter() {
  unopened_.clear();
  unsent_.clear();
  fails_with_each_ = is_stranded_ = false;
  doubts_network_ = has_returned_early_;
}

void Sickness::OnDelivered() {
  unsent_.clear();
  has_returned_early_ = false;
}

void Sickness::OnEarlyReturn() {
  has_returned_early_ =
      symptom_ != Symptom::kDisk && symptom_ != Symptom::kStopping;
}

void Sickness::OnOpenDone(MonotonicTime now, ShardId shard, bool leads,
                          bool ok) {
  if (leads && ok) {
    opened_at_ = now;
    fails_with_each_ = false;
  }
  if (leads && !ok) {
    unopened_.try_emplace(shard, now);
  } else {
    unopened_.erase(shard);
  }
}

bool Sickness::Diagnose(const StepContext& context, const FailingCopies& writes,
                        const Evictions& evictions,
                        absl::Duration disk_silence) {
  if (symptom_ == Symptom::kStopping) return !IsNeeded(context, context.me);
  const ShardOptions& options = context.options;
  // Ignore brief failures. They are normal until a peer has read a new table.
  doubts_network_ = has_returned_early_ ||
                    writes.CountUnreached(context, 2 * options.patience) > 0;
  // With min_copies=1, a leader that reaches no follower can serve alone. It
  // therefore does not give way, but removes its followers' copies from the
  // table.
  if (options.min_copies > 1 && writes.IsCutOff(context)) {
    symptom_ = Symptom::kCutOff;
  } else {
    // The checks below read all rows, so they run only at intervals.
    if (context.now < next_diagnosis_) return false;
    next_diagnosis_ = context.now + kStoreRetry;
    symptom_ = CannotOpen(context) ? Symptom::kCannotOpen : Symptom::kNone;
    // Require evictions by two leaders, because a single leader may itself be
    // at fault.
    if (evictions.leaders() >= 2) symptom_ = Symptom::kEvicted;  // S64
    if (ReachesNoSpare(context, writes)) symptom_ = Symptom::kCutOff;
    if (writes.IsStuckWithOwnDisk(context) ||
        disk_silence > options.ttl + options.give_up_after)
      symptom_ = Symptom::kDisk;
  }
  const bool stays =
      symptom_ == Symptom::kNone || IsNeeded(context, context.me);
  is_stranded_ =
      stays && (symptom_ == Symptom::kCutOff || symptom_ == Symptom::kEvicted);
  if (stays) return false;
  left_at_ = context.now;
  has_returned_early_ = false;

  // The node can learn whether its fault is gone only by taking shards again,
  // and each such attempt can pause writes. So the node stays away twice as
  // long each time the fault recurs.
  constexpr int kRelapsesMax = 4;
  const bool is_relapse =
      context.now < away_until_ + options.avoid_for * (1 << kRelapsesMax);
  relapses_ = is_relapse ? std::min(relapses_ + 1, kRelapsesMax) : 0;
  away_until_ = context.now + options.avoid_for * (1 << relapses_);
  return true;
}

// Whether Open keeps failing, and neither one peer nor one shard is the cause.
bool Sickness::CannotOpen(const StepContext& context) {
  if (unopened_.empty()) return false;
  const ShardTable& table = context.table;
  const ShardOptions& options = context.options;
  size_t led = 0;
  size_t failing = 0;
  size_t failing_since_last_success = 0;
  for (ShardId shard = 0; shard < table.rows.size(); ++shard) {
    const ShardRow& row = table.rows[shard];
    const bool leads = row.IsLedBy(context.me);
    if (leads) ++led;
    if (!leads || table.LiveCopies(row) < row.copies.size())
      unopened_.erase(shard);
  }
  for (const auto& [shard, since] : unopened_) {
    if (context.now <= since + DeathNoticeTime(options)) continue;
    ++failing;
    if (since - options.patience > opened_at_) ++failing_since_last_success;
  }
  const bool all_fail = led > 0 && failing == led;
  return options.stateless ? all_fail || failing_since_last_success >= 2
                           : all_fail && fails_with_each_;
}

// Whether this node has failed to reach two different peers. If writes or an
// Open fail between a leader and a single follower, either node may be the
// cause. The leader is the likely cause if it has also failed to move a shard
// to a third node.
bool Sickness::ReachesNoSpare(const StepContext& context,
                              const FailingCopies& writes) const {
  if (unsent_.empty()) return false;
  const ShardTable& table = context.table;
  const MonotonicTime long_ago = context.now - DeathNoticeTime(context.options);
  std::set<MemberIndex> peers = {writes.SoleFailingNode(context)};
  for (const auto& [shard, since] : unopened_) {
    const ShardRow& row = table.rows[shard];
    if (row.copies.size() == 2 && since < long_ago) peers.insert(row.copies[1]);
  }
  peers.erase(kNoMember);
  peers.erase(context.me);
  if (peers.empty()) return false;
  for (size_t i = 0; i < table.members.size(); ++i) {
    const auto failed = unsent_.find(table.members[i].session);
    if (failed != unsent_.end() && failed->second < long_ago)
      peers.insert(static_cast<MemberIndex>(i));
  }
  return peers.size() >= 2;
}

bool Sickness::IsStillListed(const StepContext& context, MemberIndex me) const {
  const std::vector<ShardRow>& rows = context.table.rows;
  // A peer with a working network removes this node's copies from the table as
  // soon as it reads that this node is dead. Allow the peers `poll` + `ttl` for
  // that.
  return !context.options.begin_anew &&
         context.IsDue(left_at_ + context.options.poll + context.options.ttl) &&
         std::any_of(rows.begin(), rows.end(),
                     [&](const ShardRow& row) { return row.Has(me); });
}

// If all nodes of a stateless cluster are away, shortens this node's time away
// to 1.5 times `poll`. Each node reads the table once per `poll`. So before
// this node returns, every other node has time to see that all are away, and to
// shorten its own time away too.
void Sickness::ReturnSoonIfAllAreAway(const StepContext& context) {
  if (context.options.stateless && AvailableNodes(context.table, {}) == 0)
    away_until_ =
        std::min(away_until_, context.now + context.options.poll * 1.5);
}

bool Sickness::IsNeeded(const StepContext& context, MemberIndex me) const {
  const ShardTable& table = context.table;
  // Even the last stateless node may give way. All nodes are then away, so
  // ReturnSoonIfAllAreAway makes them all try again.
  if (context.options.stateless) return false;
  const size_t min_copies = context.options.min_copies;
  return std::any_of(
      table.rows.begin(), table.rows.end(), [&](const ShardRow& row) {
        if (table.IsLive(me)) return row.Has(me) && !MayLeave(context, row);
        return table.IsLost(row) || (table.LiveCopies(row) < min_copies &&
                                     AvailableNodes(table, row) < min_copies);
      });
}

// Whether this node may give up its copy of the shard (S60).
bool Sickness::MayLeave(const StepContext& context, const ShardRow& row) const {
  const size_t min_copies = context.options.min_copies;
  const size_t live = context.table.LiveCopies(row);
  if (live < 2 || AvailableNodes(context.table, row) <= min_copies)
    return false;
  // A stopping node keeps its copy if the shard would fall below `min_copies`.
  // Otherwise writes would wait until the whole shard is sent to another node,
  // instead of only until this node has restarted.
  if (symptom_ == Symptom::kStopping && live <= min_copies) return false;
  // Unless its disk is at fault, the node leaves only a shard that has all its
  // copies. A fault of the whole network, or a stop of all nodes, then costs a
  // shard at most one copy.
  return symptom_ == Symptom::kDisk || live >= context.table.replicas;
}

std::string Sickness::Describe() const {
  if (symptom_ == Symptom::kStopping) return "is stopping";
  const char* cause = "has a disk that hung or was too slow";
  if (symptom_ == Symptom::kCutOff) cause = "reaches no other node";
  if (symptom_ == Symptom::kEvicted)
    cause = "has lost copies because several nodes could not write to it";
  if (symptom_ == Symptom::kCannotOpen) cause = "could open none of its shards";
  return absl::StrCat(
      cause,
      ", and leaves its shards to the others; check its disk and its network. "
      "It tries again after `avoid_for` or longer, or when you restart it");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

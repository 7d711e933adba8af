// SPDX-License-Identifier: Apache-2.0
//
// Diagnoses whether this node cannot serve although it holds its lease, as when
// its disk hangs or its network is down. The comments use these terms:
//
//   table      The value in the shared store that lists the nodes and each
//              shard's copies.
//   give way   A node gives way by marking itself as dead in the table, so that
//              other nodes take over its shards. The node is then *away* until
//              it *returns* by joining the table again.
//   peer       Any other node.
//   Open       ShardHost::Open, which prepares a shard for service. A leader's
//              Open may contact the shard's followers.
//   stateless  A stateless node's shards have no data.
//
// Labels such as S1 name the rules in src/shards/DESIGN.md.

#include "src/shards/node/sickness.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/shards/assumptions.h"
#include "src/shards/node/evictions.h"
#include "src/shards/node/failing_copies.h"
#include "src/shards/node/step_context.h"
#include "src/shards/node/table_queries.h"
#include "src/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void Sickness::OnEnter() {
  unopened_.clear();
  unsent_.clear();
  has_led_ = fails_with_each_ = is_stranded_ = false;
  doubts_network_ = has_returned_early_;
}

void Sickness::OnDelivered(MonotonicTime now) {
  unsent_.clear();
  has_returned_early_ = false;
  delivered_at_ = now;
}

// Called when the node returns before its time away is over. If the node gives
// way again, that is no new occurrence of the fault, so the time away must not
// double.
void Sickness::OnEarlyReturn() {
  has_returned_early_ =
      symptom_ == Symptom::kCutOff || symptom_ == Symptom::kCannotOpen;
  relapses_ = std::max(relapses_ - 1, 0);
}

void Sickness::OnOpenDone(MonotonicTime now, ShardId shard, bool leads,
                          bool ok) {
  if (leads && ok) {
    has_led_ = true;
    opened_at_ = now;
    fails_with_each_ = false;
  }
  if (leads && !ok) {
    unopened_.try_emplace(shard, now);
  } else {
    unopened_.erase(shard);
  }
}

// Called when a shard's Open has failed whichever follower was left out. The
// node may now hand the lead of that shard to a follower. Diagnose must run
// before that, because it looks only at the shards that the node leads. So make
// the next diagnosis due at once.
void Sickness::OnPartialOpensFailed() {
  if (!std::exchange(fails_with_each_, true))
    next_diagnosis_ = MonotonicTime::InfinitePast();
}

bool Sickness::Diagnose(const StepContext& context, const FailingCopies& writes,
                        const Evictions& evictions,
                        absl::Duration disk_silence) {
  if (symptom_ == Symptom::kStopping) return !IsNeeded(context, context.me);
  const ShardOptions& options = context.options;
  doubts_network_ = DoubtsNetwork(context, writes);
  // With min_copies=1, a leader that reaches no follower can serve alone. It
  // therefore does not give way, but removes its followers' copies from the
  // table.
  if (options.min_copies > 1 && writes.IsCutOff(context)) {
    symptom_ = Symptom::kCutOff;
  } else {
    // The checks below read all rows, so they run only at intervals.
    if (context.now < next_diagnosis_) return false;
    next_diagnosis_ = context.now + kStoreRetry;
    symptom_ = JudgeOpens(context);
    if (OpensNoNewShard(context)) symptom_ = Symptom::kCannotOpen;
    // A single leader may itself be at fault.
    if (evictions.leaders() >= 2) symptom_ = Symptom::kEvicted;  // S64
    if (ReachesNoSpare(context, writes)) symptom_ = Symptom::kCutOff;
    if (writes.IsStuckWithOwnDisk(context)) symptom_ = Symptom::kSlowDisk;
    if (disk_silence > options.ttl + options.give_up_after)
      symptom_ = Symptom::kSilentDisk;
  }
  const bool stays =
      symptom_ == Symptom::kNone || IsNeeded(context, context.me);
  // A node is *stranded* if it reaches no peer, but must not give way because
  // its copies are needed. A stranded node hands the lead of its shards to
  // followers. With two replicas, it thereby loses its copies of those shards.
  // So with two replicas, a node counts as stranded only if it has the only
  // copy of some shard, and therefore can never give way.
  const std::vector<ShardRow>& rows = context.table.rows;
  is_stranded_ =
      stays &&
      (symptom_ == Symptom::kCutOff || symptom_ == Symptom::kEvicted) &&
      (context.table.replicas >= 3 ||
       std::any_of(rows.begin(), rows.end(), [&](const ShardRow& row) {
         return row.copies.size() == 1 && row.Has(context.me);
       }));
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

// An error of Open does not say which node has caused it. This node is the
// likely cause if it can open none of the shards that it leads, unless one
// faulty peer could explain all those failures.
Sickness::Symptom Sickness::JudgeOpens(const StepContext& context) {
  if (unopened_.empty()) return Symptom::kNone;
  const ShardTable& table = context.table;
  // Open must have been failing since `long_ago`, which leaves time for a dead
  // peer to be declared dead. A node waits twice as long if it has opened a
  // shard as its leader since it last joined. So if Open fails on two nodes, a
  // node without such a success gives way first.
  const MonotonicTime long_ago =
      context.now - LeftoverRetention(context.options) * (has_led_ ? 2 : 1);
  // For each node, counts its copies of the shards that this node leads.
  std::vector<size_t> shared(table.members.size());
  bool all_fail = true;
  for (ShardId shard = 0; shard < table.rows.size(); ++shard) {
    const ShardRow& row = table.rows[shard];
    const bool leads = row.IsLedBy(context.me);
    if (!leads || table.LiveCopies(row) < row.copies.size())
      unopened_.erase(shard);
    if (!leads) continue;
    const auto since = unopened_.find(shard);
    all_fail = all_fail && since != unopened_.end() && since->second < long_ago;
    for (const MemberIndex copy : row.copies) ++shared[copy];
  }
  const size_t led = shared[context.me];
  if (!all_fail || led == 0) return Symptom::kNone;
  const bool has_no_common_peer =
      std::count(shared.begin(), shared.end(), led) == 1;
  return has_no_common_peer || fails_with_each_ ? Symptom::kCannotOpen
                                                : Symptom::kNone;
}

// Whether this node has failed to reach two different peers. If writes or an
// Open fail between a leader and a single follower, either node may be the
// cause. The leader is the likely cause if it has also failed to move a shard
// to a third node.
bool Sickness::ReachesNoSpare(const StepContext& context,
                              const FailingCopies& writes) const {
  if (unsent_.empty()) return false;
  const ShardTable& table = context.table;
  const MonotonicTime long_ago =
      context.now - LeftoverRetention(context.options);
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

// Whether a stateless node can open no more shards, although it may still serve
// the shards that it opened earlier. A fault of one shard must not count as a
// fault of the node. So at least two shards must be failing, and no Open may
// have succeeded since shortly before their first failures.
bool Sickness::OpensNoNewShard(const StepContext& context) const {
  const ShardOptions& options = context.options;
  return options.stateless &&
         std::count_if(
             unopened_.begin(), unopened_.end(), [&](const auto& open) {
               return open.second - options.patience > opened_at_ &&
                      open.second + LeftoverRetention(options) < context.now;
             }) >= 2;
}

bool Sickness::DoubtsNetwork(const StepContext& context,
                             const FailingCopies& writes) const {
  if (has_returned_early_) return true;
  if (context.now - EvictionDelay(context.options) / 2 < delivered_at_)
    return false;
  // Count only failures that last this long. Brief failures are normal after a
  // change of the table, until the peer has read the new table.
  const absl::Duration lasting = 2 * context.options.patience;
  const ShardTable& table = context.table;
  return writes.CountUnreached(context, lasting) > 0 ||
         std::any_of(unopened_.begin(), unopened_.end(), [&](const auto& open) {
           const ShardRow& row = table.rows[open.first];
           return open.second + lasting < context.now &&
                  row.IsLedBy(context.me) && row.copies.size() > 1 &&
                  table.LiveCopies(row) == row.copies.size();
         });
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
  // If the whole network fails, every node shows the symptoms kCutOff or
  // kCannotOpen. Such a fault must cost a shard at most one copy. So a node
  // with those symptoms gives up its copy only if the shard still has all its
  // copies.
  const bool is_own_fault =
      symptom_ == Symptom::kSilentDisk || symptom_ == Symptom::kSlowDisk;
  return is_own_fault || live >= context.table.replicas;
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

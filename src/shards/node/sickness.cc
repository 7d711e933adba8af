// SPDX-License-Identifier: Apache-2.0

#include "src/shards/node/sickness.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/shards/assumptions.h"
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
  has_led_ = false;
  follows_since_ = MonotonicTime::InfiniteFuture();
}

void Sickness::OnDelivered() {
  unsent_.clear();
  has_lost_copy_ = false;
}

void Sickness::Observe(const ShardTable& before, const ShardTable& after,
                       MemberIndex me) {
  for (size_t shard = 0; shard < before.rows.size() && !has_lost_copy_;
       ++shard) {
    if (!after.rows[shard].Has(me)) continue;
    const size_t live = after.LiveCopies(after.rows[shard]);
    has_lost_copy_ =
        live < after.replicas && live < before.LiveCopies(before.rows[shard]);
  }
}

void Sickness::OnOpenDone(MonotonicTime now, ShardId shard, bool leads,
                          bool ok) {
  has_led_ = has_led_ || (leads && ok);
  if (leads && !ok) {
    unopened_.try_emplace(shard, now);
  } else {
    unopened_.erase(shard);
  }
}

bool Sickness::Diagnose(const StepContext& context, const FailingCopies& writes,
                        absl::Duration disk_silence) {
  const ShardOptions& options = context.options;
  // With min_copies=1 a leader can go on alone, so it evicts the others.
  if (options.min_copies > 1 && writes.IsCutOff(context)) {
    symptom_ = Symptom::kCutOff;
  } else {
    if (context.now < next_diagnosis_) return false;  // These read all rows.
    next_diagnosis_ = context.now + kStoreRetry;
    symptom_ = JudgeOpens(context);
    if (symptom_ == Symptom::kNone && IsUnreached(context))
      symptom_ = Symptom::kUnreached;
    if (ReachesNoSpare(context, writes)) symptom_ = Symptom::kCutOff;
    if (writes.IsStuckWithOwnDisk(context)) symptom_ = Symptom::kSlowDisk;
    if (disk_silence > options.ttl + options.give_up_after)
      symptom_ = Symptom::kSilentDisk;
  }
  if (symptom_ == Symptom::kNone || IsNeeded(context, context.me)) return false;

  // Only a return shows whether the fault is gone, and each try pauses writes.
  constexpr int kRelapsesMax = 4;
  const bool is_relapse =
      context.now < away_until_ + options.avoid_for * (1 << kRelapsesMax);
  relapses_ = is_relapse ? std::min(relapses_ + 1, kRelapsesMax) : 0;
  away_until_ = context.now + options.avoid_for * (1 << relapses_);
  return true;
}

// An error of Open names no peer. This node is the likely cause if it can open
// none of the shards that it leads, and either no peer reaches it, or no single
// peer is in all of those shards. No single peer explains either why two
// partners have never called it (S14).
Sickness::Symptom Sickness::JudgeOpens(const StepContext& context) {
  if (unopened_.empty()) return Symptom::kNone;
  const ShardTable& table = context.table;
  // Dead peers are declared within this time. If two nodes have the symptom,
  // the one that has never served goes first.
  const MonotonicTime long_ago =
      context.now - LeftoverRetention(context.options) * (has_led_ ? 2 : 1);
  std::vector<size_t> shared(table.members.size());
  std::set<MemberIndex> partners;  // Each has the only other copy of a shard.
  bool all_fail = true;
  for (ShardId shard = 0; shard < table.rows.size(); ++shard) {
    const ShardRow& row = table.rows[shard];
    const bool leads = row.IsLedBy(context.me);
    if (!leads || table.LiveCopies(row) < row.copies.size())
      unopened_.erase(shard);
    if (row.Has(context.me) && row.copies.size() == 2 &&
        table.LiveCopies(row) == 2)
      partners.insert(row.copies[leads ? 1 : 0]);
    if (!leads) continue;
    const auto since = unopened_.find(shard);
    all_fail = all_fail && since != unopened_.end() && since->second < long_ago;
    for (const MemberIndex copy : row.copies) ++shared[copy];
  }
  const size_t led = shared[context.me];
  if (!all_fail || led == 0) return Symptom::kNone;
  if (std::count(shared.begin(), shared.end(), led) == 1 ||
      (reached_at_ == MonotonicTime::InfinitePast() && table.replicas >= 3 &&
       partners.size() >= 2))
    return Symptom::kOpensWithNoPeer;
  return reached_at_ < long_ago ? Symptom::kCannotOpen : Symptom::kNone;
}

// With one follower, a failure may be either node's fault. It is this node's if
// a move to a third node has failed too.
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

// The leader of three copies on disk calls its followers in Open (S14), and
// each entry causes an Open (S12). So a follower that was never called blocks
// its shards. It goes after a leader that has never served, and before one that
// has.
bool Sickness::IsUnreached(const StepContext& context) {
  const ShardOptions& options = context.options;
  if (reached_at_ != MonotonicTime::InfinitePast() || has_led_ ||
      options.local == nullptr || options.min_copies < 2)
    return false;
  const ShardTable& table = context.table;
  const bool follows = std::any_of(
      table.rows.begin(), table.rows.end(), [&](const ShardRow& row) {
        return row.Has(context.me) && !row.IsLedBy(context.me) &&
               table.LiveCopies(row) >= 3;
      });
  follows_since_ = follows ? std::min(follows_since_, context.now)
                           : MonotonicTime::InfiniteFuture();
  return follows_since_ < context.now - LeftoverRetention(options) * 3 / 2;
}

bool Sickness::IsNeeded(const StepContext& context, MemberIndex me) const {
  const ShardTable& table = context.table;
  if (context.options.stateless) {  // Any other node can start its shards.
    const bool is_available = table.IsLive(me) && table.members[me].weight > 0;
    return AvailableNodes(table, {}) == (is_available ? 1U : 0U);
  }
  const size_t min_copies = context.options.min_copies;
  return std::any_of(
      table.rows.begin(), table.rows.end(), [&](const ShardRow& row) {
        if (table.IsLive(me)) return row.Has(me) && !MayLeave(context, row);
        return table.IsLost(row) || (table.LiveCopies(row) < min_copies &&
                                     AvailableNodes(table, row) < min_copies);
      });
}

// S60
bool Sickness::MayLeave(const StepContext& context, const ShardRow& row) const {
  const size_t min_copies = context.options.min_copies;
  const size_t live = context.table.LiveCopies(row);
  if (live < 2 || AvailableNodes(context.table, row) <= min_copies)
    return false;
  // A fault of the whole network gives every node the other symptoms. It must
  // cost a shard at most one copy. A copy that was lost before the last
  // delivery had another cause.
  const bool fails_with_several =
      symptom_ == Symptom::kCutOff || symptom_ == Symptom::kOpensWithNoPeer;
  if (fails_with_several && min_copies > 1 && !has_lost_copy_) return true;
  const bool is_own_fault =
      symptom_ == Symptom::kSilentDisk || symptom_ == Symptom::kSlowDisk;
  return is_own_fault || live >= context.table.replicas;
}

std::string Sickness::Describe() const {
  const char* cause = "has a disk that hung or was too slow";
  if (symptom_ == Symptom::kCutOff) cause = "reaches no other node";
  if (symptom_ == Symptom::kUnreached) cause = "was reached by no other node";
  if (symptom_ == Symptom::kCannotOpen || symptom_ == Symptom::kOpensWithNoPeer)
    cause = "could open none of its shards";
  return absl::StrCat(
      cause,
      ", and leaves its shards to the others; check its disk and its network. "
      "It tries again after `avoid_for` or longer, or when you restart it");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

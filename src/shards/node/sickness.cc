// SPDX-License-Identifier: Apache-2.0

#include "src/shards/node/sickness.h"

#include <algorithm>
#include <cstddef>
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
  has_led_ = false;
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
    symptom_ = Symptom::kNone;
    if (CannotOpen(context)) symptom_ = Symptom::kCannotOpen;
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
// peer is in all of those shards.
bool Sickness::CannotOpen(const StepContext& context) {
  if (unopened_.empty()) return false;
  const ShardTable& table = context.table;
  // Dead peers are declared within this time. If two nodes have the symptom,
  // the one that has never served goes first.
  const MonotonicTime long_ago =
      context.now - LeftoverRetention(context.options) * (has_led_ ? 2 : 1);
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
  return all_fail && led > 0 &&
         (reached_at_ < long_ago ||
          std::count(shared.begin(), shared.end(), led) == 1);
}

bool Sickness::IsNeeded(const StepContext& context, MemberIndex me) const {
  const ShardTable& table = context.table;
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
  // cost a shard at most one copy.
  const bool is_own_fault =
      symptom_ == Symptom::kSilentDisk || symptom_ == Symptom::kSlowDisk;
  return is_own_fault || live >= context.table.replicas;
}

std::string Sickness::Describe() const {
  const char* cause = "has a disk that hung or was too slow";
  if (symptom_ == Symptom::kCutOff) cause = "reaches no other node";
  if (symptom_ == Symptom::kCannotOpen) cause = "could open none of its shards";
  return absl::StrCat(
      cause,
      ", and leaves its shards to the others; check its disk and its network. "
      "It tries again after `avoid_for` or longer, or when you restart it");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/failing_copies.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/node/table_queries.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

FailingCopies::FailingCopies(const ShardOptions& options)
    : evict_after_(EvictionDelay(options)),
      shown_for_(std::max(evict_after_, options.avoid_for)) {}

void FailingCopies::OnWrite(MonotonicTime now, ShardId shard,
                            const std::string& node,
                            const absl::Status& result) {
  constexpr int kSuccessesPerFailure = 3;
  constexpr int kSuccessesMax = 64;
  if (result.ok()) {
    succeeded_at_[node] = now;
    const auto found = streaks_.find(node);
    if (found != streaks_.end() &&
        (--found->second.successes_needed <= 0 ||
         now > found->second.last + evict_after_ / 4))
      streaks_.erase(found);
    return;
  }
  const auto [entry, is_new] = streaks_.try_emplace(node);
  Streak& streak = entry->second;
  if (is_new || now > streak.last + evict_after_) streak.first = now;
  streak.shard = shard;
  streak.last = now;
  streak.error = result;
  streak.successes_needed =
      std::min(streak.successes_needed + kSuccessesPerFailure, kSuccessesMax);
}

void FailingCopies::Observe(const ShardTable& table) {
  for (auto at = streaks_.begin(); at != streaks_.end();) {
    const MemberIndex node = table.Find(at->first);
    const uint64_t session =
        table.IsLive(node) ? table.members[node].session : 0;
    uint64_t& known = at->second.session;
    if (known == 0) known = session;
    at = session == 0 || session != known ? streaks_.erase(at) : std::next(at);
  }
  if (streaks_.empty()) succeeded_at_.clear();
}

bool FailingCopies::IsFailing(const StepContext& context,
                              const std::string& node) const {
  const auto found = streaks_.find(node);
  return found != streaks_.end() &&
         context.now <= found->second.last + context.options.ttl;
}

void FailingCopies::OnLeaseEnded(const std::string& node, uint64_t session) {
  const auto found = streaks_.find(node);
  if (found != streaks_.end() && found->second.session == session)
    found->second.has_lease = false;
}

bool FailingCopies::Evict(const StepContext& context, ShardTable* next) const {
  // If writes fail on two or more peers, this node's own network may be the
  // cause. It must not evict those peers, whose copies may be healthy.
  if (context.options.min_copies > 1 && CountUnreached(context, {}) >= 2)
    return false;
  const ShardTable& table = next != nullptr ? *next : context.table;
  bool is_found = false;
  for (const auto& [id, streak] : streaks_) {
    if (!IsDue(context, streak)) continue;
    const MemberIndex node = table.Find(id);
    for (size_t shard = 0; shard < table.rows.size(); ++shard) {
      const ShardRow& row = table.rows[shard];
      if (row.leader() != context.me || !row.Has(node) || row.is_offered() ||
          table.LiveCopies(row) < row.copies.size() ||
          row.copies.size() <= context.options.min_copies)  // S39
        continue;
      is_found = true;
      if (next != nullptr) next->Evict(node, &next->rows[shard]);
    }
  }
  return is_found || Replace(context, next);
}

bool FailingCopies::IsDue(const StepContext& context,
                          const Streak& streak) const {
  return streak.last >= streak.first + evict_after_ &&
         context.now <= streak.last + context.options.ttl;
}

// Returns the node on which writes have kept failing, if there is exactly one
// such node. Returns kNoMember if writes fail on several nodes, so that Replace
// moves no shards. The cause may then be an overload, which moving shards would
// make worse.
MemberIndex FailingCopies::SoleFailingNode(const StepContext& context) const {
  MemberIndex found = kNoMember;
  for (const auto& [id, streak] : streaks_) {
    if (streak.last - streak.first < evict_after_ / 2 ||
        context.now > streak.last + context.options.ttl)
      continue;
    if (found != kNoMember || !IsDue(context, streak)) return kNoMember;
    found = context.table.Find(id);
  }
  return found;
}

bool FailingCopies::Replace(const StepContext& context,
                            ShardTable* next) const {
  const MemberIndex failing = SoleFailingNode(context);
  if (failing == kNoMember || failing == context.me) return false;
  const ShardTable& table = next != nullptr ? *next : context.table;
  size_t sends = CountSends(table, context.me);
  bool is_found = false;
  for (size_t shard = 0;
       shard < table.rows.size() && sends < context.options.moves_per_node;
       ++shard) {
    const ShardRow& row = table.rows[shard];
    if (row.leader() != context.me || !row.Has(failing) || row.is_moving() ||
        table.LiveCopies(row) < row.copies.size())
      continue;
    const MemberIndex spare = ChooseSpare(table, shard);
    if (spare == kNoMember) continue;
    if (next == nullptr) return true;
    next->rows[shard].to = spare;
    next->rows[shard].instead = failing;
    is_found = true;
    ++sends;
  }
  return is_found;
}

bool FailingCopies::IsStuckWithOwnDisk(const StepContext& context) const {
  const std::vector<ShardRow>& rows = context.table.rows;
  return SoleFailingNode(context) == context.me &&
         std::any_of(rows.begin(), rows.end(), [&](const ShardRow& row) {
           return row.IsLedBy(context.me) &&
                  row.copies.size() <= context.options.min_copies;
         });
}

bool FailingCopies::IsCutOff(const StepContext& context) const {
  return CountUnreached(context, evict_after_) >= 2;
}

size_t FailingCopies::CountUnreached(const StepContext& context,
                                     absl::Duration span) const {
  const std::string& self = context.table.members[context.me].id;
  MonotonicTime success = MonotonicTime::InfinitePast();
  for (const auto& [id, at] : succeeded_at_) {
    if (id != self) success = std::max(success, at);
  }
  if (context.now - evict_after_ / 2 < success) return 0;
  size_t count = 0;
  for (const auto& [id, streak] : streaks_) {
    if (id != self && streak.has_lease && IsFailing(context, id) &&
        streak.last > success && streak.last >= streak.first + span)
      ++count;
  }
  return count;
}

std::vector<ShardHostError> FailingCopies::Errors(MonotonicTime now) const {
  std::vector<ShardHostError> errors;
  for (const auto& [id, streak] : streaks_) {
    // Leave out brief failures. They are normal after a change of the table,
    // until the peer has read the new table.
    if (streak.last - streak.first < evict_after_ / 4 ||
        now > streak.last + shown_for_)
      continue;
    errors.push_back(
        {streak.shard,
         "Write",
         {id},
         now - streak.first,
         WithContext(absl::StrCat("writes on ", Quoted(id), " have failed for ",
                                  AgeText(streak.last - streak.first),
                                  "; check its disk and its network"),
                     streak.error)});
  }
  return errors;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

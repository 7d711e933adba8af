// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/planner/keeper.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "src/parts/shards/planner/planner.h"
#include "src/parts/shards/planner/zones.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Each restart doubles the time that a node must stay up to count as steady.
// Each eviction doubles the time for which a node gets no new copy. This is the
// maximum number of doublings of either time.
constexpr int kDoublingsMax = 4;

// A node's restarts are forgotten once its latest start is older than this
// multiple of ShardOptions::steady.
constexpr int kForgetAfterSteadyTimes = 64;

}  // namespace

void ShardKeeper::Observe(const ShardOptions& options, MonotonicTime now,
                          const ShardTable& table) {
  // If this is the first table that this object sees, and the cluster is
  // already running, the members count as steady at once.
  const bool are_established = nodes_.empty() && !table.rows[0].copies.empty();
  const MonotonicTime long_ago = now - kForgetAfterSteadyTimes * options.steady;
  const size_t live_before = std::exchange(live_nodes_, 0);
  for (const ShardMember& member : table.members) {
    if (member.session != 0) ++live_nodes_;
    History& node = nodes_[member.id];
    // A stateless node with the weight 0 was asked to give up its shards, so
    // its next restart is no sign of a fault. Reset its count of starts, so
    // that this restart does not double its time to become steady.
    if (options.stateless && member.weight == 0) node.starts = 0;
    if (!options.stateless && member.session == 0 && member.weight == 0)
      node.has_stopped_as_planned = true;
    if (member.session == 0 || member.session == node.session) continue;
    const bool enters_again =
        std::exchange(node.may_enter_again, false) &&
        now < node.started + options.poll + 2 * options.ttl;
    if (enters_again || node.has_stopped_as_planned) {
      node = {member.session, 1, now, now};
      continue;
    }
    const int restarts =
        node.started < long_ago ? 0 : std::min(node.starts, kDoublingsMax);
    const History before = node;
    node = {member.session, restarts + 1, now,
            are_established ? now : now + options.steady * (1 << restarts)};
    node.may_enter_again = are_established && is_after_recovery_;
    if (IsSessionOf(before.session, member.session)) {
      node.processes = before.processes;
      node.trusted_at = before.trusted_at;
    } else if (restarts > 0) {
      node.processes = before.processes + 1;
      if (node.processes > 2)
        node.trusted_at = node.steady_at;  // A crash loop.
    } else if (options.begin_anew && now < crashed_at_ + options.avoid_for) {
      // This new node may be a node that has just crashed and is back under a
      // new id. A dead node looks live for `ttl`, so without this delay each id
      // of a node that keeps crashing would get a share of the shards.
      node.trusted_at = now + 2 * options.ttl;
      node.steady_at = std::max(node.steady_at, node.trusted_at);
    }
  }
  // Forget the nodes that are gone. The search takes quadratic time, so it runs
  // only if the number of live nodes has changed, and not for each move.
  if (live_nodes_ != live_before && nodes_.size() > table.members.size()) {
    for (auto at = nodes_.begin(); at != nodes_.end();) {
      const bool is_gone =
          at->second.started <= long_ago && table.Find(at->first) == kNoMember;
      at = is_gone ? nodes_.erase(at) : std::next(at);
    }
  }
  for (auto at = avoided_.begin(); at != avoided_.end();)
    at = at->second.until <= now ? avoided_.erase(at) : std::next(at);
  ObserveMoves(now + options.avoid_for, table);
  // The table has fewer live nodes than before. The node that is gone may have
  // caused the recent failures of moves, so allow those moves again.
  if (live_nodes_ < live_before) avoided_.clear();
  if (options.rebuild_after > absl::ZeroDuration())
    absences_.Observe(table, now + options.rebuild_after);
}

void ShardKeeper::ObserveMoves(MonotonicTime avoid_until,
                               const ShardTable& table) {
  for (const auto& [shard, link] : std::exchange(moves_, {})) {
    const ShardRow& row = table.rows[shard];
    bool failed = !row.is_moving();
    for (const MemberIndex copy : row.copies)
      failed = failed && table.members[copy].session != link.second;
    if (!failed) continue;
    const bool is_second = avoided_.count(link) > 0;
    avoided_[link] = {avoid_until, is_second ? kEveryShard : shard};  // S27
    after_failure_ = shard + 1;
  }
  for (size_t shard = 0; shard < table.rows.size(); ++shard) {
    const ShardRow& row = table.rows[shard];
    // Remember each move that is under way, so that the next call can tell
    // whether it has failed. Skip shards with a copy on a dead node, because a
    // failure of their moves would not be the fault of the sender or the
    // receiver.
    if (row.is_moving() && table.LiveCopies(row) == row.copies.size())
      moves_[shard] = {table.members[row.leader()].session,
                       table.members[row.to].session};
  }
}

void ShardKeeper::ObserveEvictions(const ShardOptions& options,
                                   MonotonicTime now, const ShardTable* table) {
  const ShardTable before =
      std::exchange(previous_, table != nullptr ? *table : ShardTable());
  for (size_t shard = 0; table != nullptr && shard < before.rows.size();
       ++shard) {
    const ShardRow& old = before.rows[shard];
    const ShardRow& row = table->rows[shard];
    // A new move that the keeper did not plan was started by the shard's
    // leader. A leader starts a move only to replace a failing copy, so treat
    // the replaced copy as evicted.
    if (!old.is_moving() && row.instead != kNoMember &&
        row.instead != row.leader() && planned_.count(shard) == 0)
      Distrust(options, now, table->members[row.instead].id);
    if (old.epoch == row.epoch) continue;
    for (const MemberIndex copy : old.copies) {
      const ShardMember& member = before.members[copy];
      const MemberIndex now_at = table->Find(member.id);
      const bool stays =
          row.Has(now_at) && !(row.is_offered() && row.leader() == now_at);
      if (stays || copy == old.instead || copy == old.to ||
          !table->IsLive(now_at) ||
          table->members[now_at].session != member.session)
        continue;
      Distrust(options, now, member.id);
    }
  }
}

void ShardKeeper::Distrust(const ShardOptions& options, MonotonicTime now,
                           const std::string& id) {
  History& node = nodes_[id];
  if (now < node.trusted_at) return;
  node.trusted_at = now + options.avoid_for * (1 << node.evictions);
  node.steady_at = std::max(node.steady_at, node.trusted_at);
  node.evictions = std::min(node.evictions + 1, kDoublingsMax);
}

void ShardKeeper::OnLeaseEnded(MonotonicTime now, const std::string& id,
                               uint64_t session) {
  History& node = nodes_[id];
  if (node.session == session) node.ended = std::min(node.ended, now);
}

bool ShardKeeper::Act(const ShardOptions& options, MonotonicTime now,
                      ShardTable* table, const NodeZones& zones) {
  bool changed = false;
  bool any_steady = false;
  PlanInput input;
  for (MemberIndex i = 0; i < static_cast<MemberIndex>(table->members.size());
       ++i) {
    const History& node = nodes_[table->members[i].id];
    if (table->IsLive(i) && now >= node.ended + options.give_up_after) {
      table->End(i);
      if (table->members[i].weight > 0) crashed_at_ = now;
      // The dead node may have caused the recent failures of moves, so allow
      // those moves again.
      avoided_.clear();
      changed = true;
    }
    input.steady.push_back(now >= node.steady_at && now < node.ended);
    if (now >= node.trusted_at && now < node.ended) input.trusted.insert(i);
    any_steady = any_steady || input.steady.back();
  }
  // Treat the running nodes as steady in two cases, preferring trusted ones:
  //
  //   * No shard is assigned yet, and one node has become steady. Nodes that
  //     started at about the same time then share the shards from the start,
  //     which saves later moves.
  //   * A shard has lost all its copies, and `begin_anew` is set. The shard
  //     can then restart without waiting for a node to become steady.
  if ((any_steady && table->rows[0].copies.empty()) ||
      (table->begin_anew && table->LossDigest() != 0)) {
    for (size_t i = 0; i < input.steady.size(); ++i) {
      const History& node = nodes_[table->members[i].id];
      input.steady[i] =
          now < node.ended && (now >= node.trusted_at || !any_steady);
    }
  }
  for (const auto& [link, failure] : avoided_) {
    if (now < failure.until) input.avoided[link] = failure.shard;
    if (now >= failure.until - options.avoid_for + options.poll)
      input.retriable.insert(link);
  }
  input.first = after_failure_;
  absences_.Await(*table, now, &input);
  input.zones = Zones(*table, zones);
  changed = PlanShards(options, input, table) || changed;
  planned_.clear();
  for (size_t shard = 0; shard < table->rows.size(); ++shard) {
    if (table->rows[shard].is_moving()) planned_.insert(shard);
  }
  return table->RemoveUnused() || changed;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

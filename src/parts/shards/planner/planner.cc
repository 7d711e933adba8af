// SPDX-License-Identifier: Apache-2.0
//
// A taker is a node that may receive copies: it is live and steady, and has a
// weight above 0. A node's excess is its number of copies minus its quota.

#include "src/parts/shards/planner/planner.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/parts/shards/planner/quotas.h"
#include "src/parts/shards/planner/zones.h"
#include "src/parts/shards/table/lead_shares.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class Planner {
 public:
  Planner(const ShardOptions& options, const PlanInput& input,
          ShardTable* table)
      : options_(options),
        input_(input),
        zones_(input.zones),
        table_(*table),
        loads_(table->members.size()),
        leads_(*table) {}

  bool Run() {
    for (MemberIndex i = 0; i < static_cast<MemberIndex>(loads_.size()); ++i) {
      if (table_.IsLive(i) && input_.steady[i] && Weight(i) > 0)
        takers_.push_back(i);
    }
    for (const ShardRow& row : table_.rows) {
      if (NeedsStart(row)) continue;
      for (const MemberIndex copy : row.copies)
        loads_[copy].excess += copy == row.to ? 0 : 1;
      if (row.is_moving()) CountMove(row);
    }
    if (takers_.empty()) {  // Rebuilds do not wait for a steady node.
      PlanMoves(&Planner::RebuildIfUrgent);
      PlanMoves(&Planner::Rebuild);
      return changed_;
    }
    SubtractQuotas();
    for (ShardRow& row : table_.rows) {
      if (NeedsStart(row)) Start(&row);
    }
    PlanMoves(&Planner::RebuildIfUrgent);
    PlanMoves(&Planner::Rebuild);  // S24
    if (zones_.matter()) PlanMoves(&Planner::Spread);
    PlanMoves(&Planner::Balance<Goal::kWithLeads>);
    PlanMoves(&Planner::Balance<Goal::kDirect>);
    // `awaited` lists the missing copies that are reserved for the nodes that
    // held them before. Copies and leaders are spread unevenly anyway until
    // those nodes have their copies back. So skip the remaining kinds of
    // balancing meanwhile.
    if (!input_.awaited.empty()) return changed_;
    if (moves_ == 0) PlanMoves(&Planner::Balance<Goal::kDetour>);
    if (moves_ == 0) PlanRelay();
    if (moves_ == 0) PlanExchanges();
    return changed_;
  }

 private:
  enum class Goal {
    // Like kDirect, but moves a leader's copy only if that evens out the number
    // of shards that the nodes lead.
    kWithLeads,
    kDirect,  // Moves a copy from a node above its quota to one below.
    // Moves a copy to a node whose excess is lower by at least 2, even if that
    // node is not below its quota. Used if no kDirect move is possible.
    kDetour
  };
  struct Load {
    int64_t excess = 0;  // Copies above the quota, once all moves are done.
    uint32_t sends = 0;
    uint32_t receives = 0;
  };

  uint32_t Weight(MemberIndex member) const {
    return table_.members[member].weight;
  }
  int64_t Excess(MemberIndex member) const { return loads_[member].excess; }
  bool NeedsStart(const ShardRow& row) const {
    return row.copies.empty() ||
           (table_.begin_anew && table_.LiveCopies(row) == 0);
  }

  void CountMove(const ShardRow& row) {
    ++loads_[row.to].excess;
    if (row.instead != kNoMember) --loads_[row.instead].excess;
    // A shard without a live copy cannot be sent, so its move must not count
    // against the limits on concurrent moves.
    if (table_.LiveCopies(row) == 0) return;
    ++loads_[row.to].receives;
    ++loads_[row.leader()].sends;
    ++moves_;
  }

  void BeginMove(MemberIndex to, MemberIndex instead, ShardRow* row) {
    row->to = to;
    row->instead = instead;
    CountMove(*row);
    if (instead == row->leader()) leads_.Pass(instead, to);
    changed_ = true;
  }

  void SubtractQuotas() {
    std::vector<int64_t> copies;
    copies.reserve(loads_.size());
    for (const Load& load : loads_) copies.push_back(load.excess);
    const std::vector<int64_t> quotas = Quotas(table_, zones_, takers_, copies);
    for (MemberIndex i = 0; i < static_cast<MemberIndex>(loads_.size()); ++i) {
      loads_[i].excess -= quotas[i];
      // Give a node that is being drained a higher excess than any other node
      // can have, so that its copies are the first to be replaced.
      if (table_.IsLive(i) && Weight(i) == 0)
        loads_[i].excess += 4 * static_cast<int64_t>(table_.rows.size());
    }
  }

  void Start(ShardRow* row) {
    row->copies.clear();
    row->to = row->instead = kNoMember;
    table_.NewEpoch(row);
    while (row->copies.size() <
           std::min<size_t>(table_.replicas, takers_.size())) {
      const size_t fewest =
          FewestNeighbors(*row, kNoMember, [](MemberIndex) { return true; });
      row->copies.push_back(Pick(*row, INT64_MAX, [&](MemberIndex member) {
        return zones_.Neighbors(*row, member) <= fewest;
      }));
      ++loads_[row->copies.back()].excess;
    }
    std::iter_swap(row->copies.begin(),
                   std::min_element(row->copies.begin(), row->copies.end(),
                                    [&](MemberIndex a, MemberIndex b) {
                                      return leads_.Excess(a) <
                                             leads_.Excess(b);
                                    }));
    leads_.Add(row->leader());
    changed_ = true;
  }

  bool CanSend(const ShardRow& row) const {
    return !row.copies.empty() && !row.is_moving() &&
           table_.LiveCopies(row) == row.copies.size() &&
           loads_[row.leader()].sends < options_.moves_per_node;
  }
  bool CanReceive(const ShardRow& row, MemberIndex to) const {
    return !row.Has(to) && loads_[to].receives < options_.moves_per_node &&
           !IsAvoided(row, to);
  }
  bool IsAvoided(const ShardRow& row, MemberIndex to) const {
    const auto link = input_.avoided.find(
        {table_.members[row.leader()].session, table_.members[to].session});
    return link != input_.avoided.end() &&
           (link->second == kEveryShard || link->second == ShardOf(row));
  }
  size_t ShardOf(const ShardRow& row) const {
    return static_cast<size_t>(&row - table_.rows.data());
  }
  bool IsComplete(const ShardRow& row) const {
    return row.copies.size() >= table_.replicas;
  }

  // Returns the nodes whose copy of the shard a move may replace, with the
  // highest excess first. If no two nodes share a zone, returns only the first
  // of these nodes. Any receiver can then replace that node, so the other nodes
  // need not be tried.
  ShardRow::Copies Sources(const ShardRow& row) const {
    ShardRow::Copies sources = row.copies;
    for (auto at = sources.begin(); at != sources.end(); ++at) {
      std::iter_swap(at, std::max_element(at, sources.end(),
                                          [&](MemberIndex a, MemberIndex b) {
                                            return Excess(a) < Excess(b);
                                          }));
    }
    if (!zones_.matter()) sources.resize(1);
    return sources;
  }

  // Returns the fewest neighbors that a new copy of the shard could have on any
  // taker that passes `accept`. A copy's neighbors are the shard's other copies
  // in the same zone, not counting the copy on `instead`.
  template <typename Accept>
  size_t FewestNeighbors(const ShardRow& row, MemberIndex instead,
                         Accept accept) const {
    size_t fewest = kReplicasMax;  // The result if no node qualifies.
    for (const MemberIndex to : takers_) {
      if (!row.Has(to) && accept(to))
        fewest = std::min(fewest, zones_.Neighbors(row, to, instead));
      if (fewest == 0) break;
    }
    return fewest;
  }
  size_t FewestNeighborsAfterMove(const ShardRow& row,
                                  MemberIndex instead) const {
    return FewestNeighbors(row, instead,
                           [&](MemberIndex to) { return !IsAvoided(row, to); });
  }

  // Whether a balancing move may replace the copy on `instead` with a copy on
  // `to`.
  bool CanReplace(const ShardRow& row, MemberIndex instead,
                  MemberIndex to) const {
    return CanReceive(row, to) && zones_.Neighbors(row, to, instead) <=
                                      zones_.Neighbors(row, instead);  // S25
  }

  // Indexes the rows cyclically, so that index 0 is the shard `input_.first`.
  ShardRow& RowAt(size_t i) {
    return table_.rows[(input_.first + i) % table_.rows.size()];
  }

  // Calls `plan` for each row that can move, until the limit on concurrent
  // moves is reached. `plan` may begin a move.
  void PlanMoves(void (Planner::*plan)(ShardRow*)) {
    for (size_t i = 0; i < table_.rows.size() && moves_ < options_.moves; ++i) {
      if (ShardRow& row = RowAt(i); CanSend(row)) (this->*plan)(&row);
    }
  }

  void RebuildIfUrgent(ShardRow* row) {
    if (row->copies.size() < options_.min_copies) Rebuild(row);
  }

  void Rebuild(ShardRow* row) {
    if (IsComplete(*row)) return;
    const size_t copies = row->copies.size();
    // A shard with fewer than `min_copies` copies refuses writes. So its
    // missing copy may go to a node that is not yet steady.
    const bool is_urgent = copies < options_.min_copies;
    const auto awaited = input_.awaited.find(ShardOf(*row));
    if (awaited != input_.awaited.end()) {  // S31
      const MemberIndex node = awaited->second;
      if (node != kNoMember && (input_.steady[node] || is_urgent) &&
          CanReceive(*row, node))
        return BeginMove(node, kNoMember, row);
      if (copies + 1 == table_.replicas && !is_urgent &&
          (node == kNoMember || !IsAvoided(*row, node)))
        return;
    }
    if (FewestNeighborsAfterMove(*row, kNoMember) < kReplicasMax)
      return MoveToBestZone(kNoMember, row);
    const auto rank = [&](MemberIndex node) {
      return std::pair(zones_.Neighbors(*row, node), Excess(node));
    };
    MemberIndex best = kNoMember;
    for (MemberIndex to = 0; to < static_cast<MemberIndex>(loads_.size());
         ++to) {
      if (table_.IsLive(to) && Weight(to) > 0 &&
          (is_urgent || input_.trusted.count(to) > 0) && CanReceive(*row, to) &&
          (best == kNoMember || rank(to) < rank(best)))
        best = to;
    }
    if (best != kNoMember) return BeginMove(best, kNoMember, row);
    if (is_urgent) RetryAvoided(row);
  }

  // Retries a recently failed move, for a shard that refuses writes because it
  // has too few copies. After an outage of the network, the moves to all nodes
  // may have failed. The shard would otherwise refuse writes for the whole time
  // `avoid_for`.
  void RetryAvoided(ShardRow* row) {
    MemberIndex best = kNoMember;
    for (MemberIndex to = 0; to < static_cast<MemberIndex>(loads_.size());
         ++to) {
      if (!table_.IsLive(to) || Weight(to) == 0 || row->Has(to)) continue;
      // No move to this node has failed, so the node is only busy with other
      // moves. A later plan can use it, and no retry is needed.
      if (!IsAvoided(*row, to)) return;
      if (loads_[to].receives < options_.moves_per_node &&
          input_.retriable.count({table_.members[row->leader()].session,
                                  table_.members[to].session}) > 0 &&
          (best == kNoMember || Excess(to) < Excess(best)))
        best = to;
    }
    if (best != kNoMember) BeginMove(best, kNoMember, row);
  }

  void Spread(ShardRow* row) {
    if (!IsComplete(*row)) return;
    for (const MemberIndex instead : Sources(*row)) {
      const size_t neighbors = zones_.Neighbors(*row, instead);
      // Moving the leader's copy would make the receiver the leader. So move
      // that copy only if the leader leads more than its share of the shards.
      // Otherwise try the shard's other copies.
      if (instead == row->leader() && leads_.Excess(instead) <= 0) continue;
      // A node that is being drained gives up its copy even if the receiver's
      // zone has more copies of the shard.
      if (Weight(instead) == 0 ||
          (neighbors > 0 &&
           FewestNeighborsAfterMove(*row, instead) < neighbors))
        return MoveToBestZone(instead, row);
    }
  }

  // Moves a copy to a zone with the fewest other copies of the shard. If the
  // nodes in those zones already receive as many shards as they may, a later
  // plan starts the move.
  void MoveToBestZone(MemberIndex instead, ShardRow* row) {
    const size_t fewest = FewestNeighborsAfterMove(*row, instead);
    const MemberIndex to = Pick(*row, INT64_MAX, [&](MemberIndex member) {
      return CanReceive(*row, member) &&
             zones_.Neighbors(*row, member, instead) <= fewest;
    });
    if (to != kNoMember) BeginMove(to, instead, row);
  }

  template <Goal Aim>
  void Balance(ShardRow* row) {
    if (!IsComplete(*row)) return;
    for (const MemberIndex instead : Sources(*row)) {
      if (Aim == Goal::kDetour ? !input_.steady[instead] && Weight(instead) > 0
                               : Excess(instead) <= 0)
        continue;
      const int64_t below = Aim == Goal::kDetour ? Excess(instead) - 1 : 0;
      const bool minds_leads =
          Aim == Goal::kWithLeads && instead == row->leader();
      const MemberIndex to = Pick(*row, below, [&](MemberIndex member) {
        return CanReplace(*row, instead, member) &&
               (!minds_leads || leads_.ShouldPass(instead, member));
      });
      if (to != kNoMember) return BeginMove(to, instead, row);
    }
  }

  // Balances two nodes by way of a third node, the *relay*. A node above its
  // quota cannot give a copy directly to a node below its quota if the second
  // node already has all shards of the first. This method then moves one copy
  // from the first node to the relay. The next plan moves a different shard
  // from the relay to the second node.
  void PlanRelay() {
    std::set<MemberIndex> relays;
    for (const MemberIndex to : takers_) {
      if (Excess(to) >= 0) continue;
      for (const ShardRow& row : table_.rows) {
        if (!CanSend(row)) continue;
        for (const MemberIndex copy : row.copies) {
          if (CanReplace(row, copy, to)) relays.insert(copy);
        }
      }
    }
    if (relays.empty()) return;
    for (ShardRow& row : table_.rows) {
      if (!CanSend(row) || !IsComplete(row)) continue;
      for (const MemberIndex instead : Sources(row)) {
        if (Excess(instead) <= 0) break;
        const MemberIndex to = Pick(row, /*below=*/1, [&](MemberIndex member) {
          return relays.count(member) > 0 && CanReplace(row, instead, member);
        });
        if (to != kNoMember) return BeginMove(to, instead, &row);
      }
    }
  }

  // Evens out the number of shards that the nodes lead, without changing any
  // node's number of copies. The node `from` gives the node `to` its copy of a
  // shard that `from` leads. In return, `to` gives `from` its copy of a shard
  // in which `to` is a follower.
  void PlanExchanges() {
    for (const MemberIndex from : takers_) {
      for (const MemberIndex to : takers_) {
        if (moves_ + 2 > options_.moves) return;
        if (!leads_.ShouldPass(from, to) ||
            !(leads_.IsFarOff(from) || leads_.IsFarOff(to)))
          continue;
        ShardRow* const led = FindMovable(from, /*leads=*/true, to);
        ShardRow* const followed =
            led == nullptr ? nullptr : FindMovable(to, /*leads=*/false, from);
        if (followed == nullptr) continue;
        BeginMove(to, from, led);
        BeginMove(from, to, followed);
      }
    }
  }

  ShardRow* FindMovable(MemberIndex holder, bool leads, MemberIndex to) {
    for (size_t i = 0; i < table_.rows.size(); ++i) {
      ShardRow& row = RowAt(i);
      if (row.Has(holder) && (row.leader() == holder) == leads &&
          IsComplete(row) && CanSend(row) && CanReplace(row, holder, to))
        return &row;
    }
    return nullptr;
  }

  // Chooses a receiver for the shard among the takers that pass `accept`, and
  // whose excess is less than `below`. Returns kNoMember if there is no such
  // taker. Prefers a taker that is below its quota, and is among the first 8
  // nodes after the shard's position on the hash ring. Otherwise chooses the
  // taker with the lowest excess.
  template <typename Accept>
  MemberIndex Pick(const ShardRow& row, int64_t below, Accept accept) {
    const auto fits = [&](MemberIndex member, int64_t limit) {
      return Excess(member) < limit && !row.Has(member) && accept(member);
    };
    MemberIndex emptiest = kNoMember;
    int64_t least = below;
    for (const MemberIndex member : takers_) {
      if (!fits(member, least)) continue;
      emptiest = member;
      least = Excess(member);
    }
    if (emptiest == kNoMember || least >= 0) return emptiest;
    if (!ring_.ok()) BuildRing();
    // Consider only nodes that are more than half as far below their quota as
    // the node `emptiest`. Otherwise the other nodes could take so many shards
    // that too few remain to fill `emptiest`.
    const int64_t limit = std::min(below, least / 2);
    int steps = 0;
    for (const RingNode& node : ring_->Walk(absl::StrCat(ShardOf(row)))) {
      const MemberIndex member = by_id_.at(node.id);
      if (fits(member, limit)) return member;
      if (++steps == 8) break;
    }
    return emptiest;
  }

  void BuildRing() {
    HashRingOptions sparse;
    sparse.vnodes_per_weight = 16;
    HashRing::Builder builder(sparse);
    for (const MemberIndex member : takers_) {
      builder.Add(table_.members[member].id);
      by_id_[table_.members[member].id] = member;
    }
    ring_ = builder.Build();
  }

  const ShardOptions& options_;
  const PlanInput& input_;
  const Zones& zones_;
  ShardTable& table_;
  std::vector<Load> loads_;
  LeadShares leads_;
  // The live, steady members with a weight above 0.
  std::vector<MemberIndex> takers_;
  absl::StatusOr<HashRing> ring_;
  std::map<std::string, MemberIndex> by_id_;
  uint32_t moves_ = 0;
  bool changed_ = false;
};

}  // namespace

bool PlanShards(const ShardOptions& options, const PlanInput& input,
                ShardTable* table) {
  return Planner(options, input, table).Run();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

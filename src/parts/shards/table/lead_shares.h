// SPDX-License-Identifier: Apache-2.0
//
// LeadShares: compares the number of shards that each node leads with its
// share, which is the number that it should lead. The shares of the live nodes
// are proportional to their weights.

#ifndef TRIVET_SRC_PARTS_SHARDS_TABLE_LEAD_SHARES_H_
#define TRIVET_SRC_PARTS_SHARDS_TABLE_LEAD_SHARES_H_

#include <cstdint>
#include <cstdlib>
#include <vector>

#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LeadShares {
 public:
  // Counts the shards that each node leads in `table`. A move that is under way
  // counts as if it were complete.
  explicit LeadShares(const ShardTable& table) {
    int64_t weights = 0;
    for (const ShardMember& member : table.members) {
      shares_.push_back(member.session == 0 ? 0 : member.weight);
      weights += shares_.back();
    }
    const int64_t whole = kShard * static_cast<int64_t>(table.rows.size());
    if (weights > 0) {
      for (int64_t& share : shares_) share = share * whole / weights;
    }
    leads_.resize(shares_.size());
    for (const ShardRow& row : table.rows) {
      if (row.copies.empty()) continue;
      Add(row.instead == row.leader() ? row.to : row.leader());
    }
  }

  void Add(MemberIndex member) { leads_[member] += kShard; }
  void Pass(MemberIndex from, MemberIndex to) {
    leads_[from] -= kShard;
    Add(to);
  }

  // Returns how many more shards the node leads than its share, in units of
  // 1/kShard of a shard. The result is negative if the node leads fewer.
  int64_t Excess(MemberIndex member) const {
    return leads_[member] - shares_[member];
  }

  // Whether `from` and `to` would be closer to their shares if `to` led one of
  // the shards that `from` leads.
  bool ShouldPass(MemberIndex from, MemberIndex to) const {
    return Excess(from) > 0 && Excess(to) < 0 &&
           Excess(from) - Excess(to) > kShard;
  }

  // Whether the number of shards that the node leads differs from its share by
  // at least one shard plus a tenth of the share.
  bool IsFarOff(MemberIndex member) const {
    return std::abs(Excess(member)) >= kShard + shares_[member] / 10;
  }

 private:
  static constexpr int64_t kShard = 1024;  // One shard, in fixed point.

  std::vector<int64_t> shares_;
  std::vector<int64_t> leads_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_TABLE_LEAD_SHARES_H_

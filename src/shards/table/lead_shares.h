// SPDX-License-Identifier: Apache-2.0
//
// LeadShares: compares how many shards each node leads with its share. The live
// nodes divide the shards by weight.

#ifndef TRIVET_SRC_SHARDS_TABLE_LEAD_SHARES_H_
#define TRIVET_SRC_SHARDS_TABLE_LEAD_SHARES_H_

#include <cstdint>
#include <cstdlib>
#include <vector>

#include "src/shards/table/shard_table.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LeadShares {
 public:
  // Counts the moves under way as done.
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

  // Negative below the share.
  int64_t Excess(MemberIndex member) const {
    return leads_[member] - shares_[member];
  }

  // Whether it evens out the leaders if `to` leads a shard of `from`.
  bool ShouldPass(MemberIndex from, MemberIndex to) const {
    return Excess(from) > 0 && Excess(to) < 0 &&
           Excess(from) - Excess(to) > kShard;
  }

  // Whether the node misses its share by a tenth plus one shard.
  bool IsFarOff(MemberIndex member) const {
    return std::abs(Excess(member)) >= kShard + shares_[member] / 10;
  }

 private:
  static constexpr int64_t kShard = 1024;  // The unit of these numbers.

  std::vector<int64_t> shares_;
  std::vector<int64_t> leads_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_TABLE_LEAD_SHARES_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/planner/quotas.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "src/parts/shards/planner/zones.h"
#include "src/parts/shards/table/shard_table.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class QuotaDivider {
 public:
  QuotaDivider(const ShardTable& table, const Zones& zones,
               const std::vector<MemberIndex>& takers,
               const std::vector<int64_t>& loads)
      : table_(table),
        shards_(static_cast<int64_t>(table.rows.size())),
        copies_(shards_ * table.replicas),
        loads_(loads),
        quotas_(loads) {
    for (const MemberIndex taker : takers) {
      zones_[zones.Of(taker)].takers.push_back(taker);
      quotas_[taker] = 0;
    }
    for (size_t i = 0; i < loads.size(); ++i) {
      const auto member = static_cast<MemberIndex>(i);
      if (table.IsLive(member) && Weight(member) == 0) quotas_[i] = 0;
      zones_[zones.Of(member)].kept += quotas_[i];
      copies_ -= quotas_[i];
    }
  }

  std::vector<int64_t> Run() && {
    int64_t per_zone = 1;
    while (!DivideAmongZones(per_zone) && per_zone < table_.replicas)
      ++per_zone;
    return std::move(quotas_);
  }

 private:
  struct Zone {
    std::vector<MemberIndex> takers;
    int64_t kept = 0;  // The copies on the zone's members that are not takers.
  };

  int64_t Weight(MemberIndex member) const {
    return table_.members[member].weight;
  }

  // Sets the quotas so that no zone gets more than `per_zone` copies of each
  // shard. Returns whether all copies fit within that limit.
  bool DivideAmongZones(int64_t per_zone) {
    std::map<MemberIndex, Zone> open = zones_;
    int64_t copies = copies_;
    for (;;) {
      std::vector<MemberIndex> takers;
      for (const auto& [name, zone] : open)
        takers.insert(takers.end(), zone.takers.begin(), zone.takers.end());
      const int64_t left = Divide(copies, std::move(takers));
      const auto room = [&](const Zone& zone) {
        return std::max<int64_t>(0, per_zone * shards_ - zone.kept);
      };
      const auto full =
          std::find_if(open.begin(), open.end(), [&](const auto& entry) {
            return QuotaOf(entry.second) > room(entry.second);
          });
      if (full == open.end()) return left <= 0;
      Divide(room(full->second), full->second.takers);
      copies -= room(full->second);
      open.erase(full);
    }
  }

  int64_t QuotaOf(const Zone& zone) const {
    int64_t sum = 0;
    for (const MemberIndex taker : zone.takers) sum += quotas_[taker];
    return sum;
  }

  // Divides `copies` among `takers` by weight, and sets their quotas. A taker
  // gets at most one copy of each shard. Returns the number of copies that are
  // left over because of that limit.
  int64_t Divide(int64_t copies, std::vector<MemberIndex> takers) {
    int64_t weights = 0;
    for (const MemberIndex taker : takers) weights += Weight(taker);
    std::sort(takers.begin(), takers.end(), [&](MemberIndex a, MemberIndex b) {
      return Weight(a) < Weight(b);
    });
    for (;
         !takers.empty() && copies * Weight(takers.back()) >= shards_ * weights;
         takers.pop_back()) {
      quotas_[takers.back()] = shards_;
      copies -= shards_;
      weights -= Weight(takers.back());
    }
    if (weights == 0) return copies;
    // Round each quota down, and then round some quotas up to use the remaining
    // copies. First round up for the nodes that already have more copies than
    // their rounded-down quota, which saves a move. Then round up for the nodes
    // whose quotas had the largest fractions.
    std::set<std::tuple<bool, int64_t, MemberIndex>, std::greater<>> rounded;
    int64_t left = copies;
    for (const MemberIndex taker : takers) {
      const int64_t share = copies * Weight(taker);
      quotas_[taker] = share / weights;
      left -= quotas_[taker];
      if (share % weights > 0)
        rounded.emplace(loads_[taker] > quotas_[taker], share % weights, taker);
    }
    for (const auto& [is_full, remainder, taker] : rounded) {
      if (left-- > 0) ++quotas_[taker];
    }
    return 0;
  }

  const ShardTable& table_;
  const int64_t shards_;
  int64_t copies_;  // The number of copies to divide among the takers.
  const std::vector<int64_t>& loads_;
  std::vector<int64_t> quotas_;
  std::map<MemberIndex, Zone> zones_;
};

}  // namespace

std::vector<int64_t> Quotas(const ShardTable& table, const Zones& zones,
                            const std::vector<MemberIndex>& takers,
                            const std::vector<int64_t>& loads) {
  return QuotaDivider(table, zones, takers, loads).Run();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/planner/absences.h"

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "src/parts/shards/planner/planner.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void Absences::Observe(const ShardTable& table, MonotonicTime until) {
  for (size_t shard = 0; shard < previous_.rows.size(); ++shard) {
    const ShardRow& before = previous_.rows[shard];
    const ShardRow& row = table.rows[shard];
    if (row.copies.size() >= table.replicas) {
      absences_.erase(shard);
      continue;
    }
    if (row.epoch == before.epoch) continue;
    const auto known = absences_.find(shard);
    if (known != absences_.end() && row.Has(table.Find(known->second.id)))
      absences_.erase(known);
    for (const MemberIndex copy : before.copies) {
      const std::string& id = previous_.members[copy].id;
      if (copy != before.to && !row.Has(table.Find(id)))
        absences_.insert_or_assign(shard, Absence{id, until});
    }
  }
  previous_ = table;
}

void Absences::Await(const ShardTable& table, MonotonicTime now,
                     PlanInput* input) const {
  for (const auto& [shard, absence] : absences_) {
    const MemberIndex node = table.Find(absence.id);
    if (!table.IsLive(node)) {
      if (now < absence.until) input->awaited[shard] = kNoMember;
    } else if (table.members[node].weight > 0) {
      // The copy's former holder is live again. Until `absence.until`, the copy
      // is reserved for that node. After that time, the copy stays reserved
      // only if the node may receive it now. That is the case if the node has
      // been up for long enough (`steady`), or has had no recent faults
      // (`trusted`). Otherwise the planner chooses another node.
      const bool is_overdue = now >= absence.until;
      if (is_overdue && input->trusted.count(node) > 0)
        input->steady[node] = true;
      if (!is_overdue || input->steady[node]) input->awaited[shard] = node;
    }
  }
}

std::map<std::string, std::pair<size_t, MonotonicTime>> Absences::Waits(
    MonotonicTime now) const {
  std::map<std::string, std::pair<size_t, MonotonicTime>> waits;
  for (const auto& [shard, absence] : absences_) {
    if (now >= absence.until || previous_.rows[shard].is_moving() ||
        previous_.IsLive(previous_.Find(absence.id)))
      continue;
    waits[absence.id] = {waits[absence.id].first + 1, absence.until};
  }
  return waits;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Absences: remembers from which dead node each shard has just lost a copy, for
// ShardOptions::rebuild_after. The table has no room for that, so each node
// learns it by comparing the tables that it reads. A keeper that has started
// since then rebuilds such a shard at once, on any node.

#ifndef TRIVET_SRC_SHARDS_PLANNER_ABSENCES_H_
#define TRIVET_SRC_SHARDS_PLANNER_ABSENCES_H_

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "src/shards/planner/planner.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Absences {
 public:
  // Call it with each new table. Copies that it has lost are awaited `until`.
  void Observe(const ShardTable& table, MonotonicTime until);

  // Fills in PlanInput::awaited, after `steady` and `trusted`. A trusted node
  // counts as steady once a copy for it is overdue.
  void Await(const ShardTable& table, MonotonicTime now,
             PlanInput* input) const;

  // For each dead node that shards still wait for: their number, and until
  // when.
  std::map<std::string, std::pair<size_t, MonotonicTime>> Waits(
      MonotonicTime now) const;

 private:
  struct Absence {
    std::string id;
    MonotonicTime until;
  };

  ShardTable previous_;
  std::map<size_t, Absence> absences_;  // By shard.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_PLANNER_ABSENCES_H_

// SPDX-License-Identifier: Apache-2.0
//
// Absences: remembers, for each shard that has just lost a copy, the dead node
// that had the copy. For the time ShardOptions::rebuild_after, the planner then
// waits for that node to return, instead of rebuilding the copy elsewhere.
//
// The table does not store the copy's former holder, so each node finds it by
// comparing successive tables. If the node that plans the moves started after
// the loss, it does not know the former holder, and rebuilds the copy at once.

#ifndef TRIVET_SRC_PARTS_SHARDS_PLANNER_ABSENCES_H_
#define TRIVET_SRC_PARTS_SHARDS_PLANNER_ABSENCES_H_

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "src/parts/shards/planner/planner.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Absences {
 public:
  // Call it with each new table. If a shard has lost a copy since the previous
  // table, the shard waits for that copy's node until the time `until`.
  void Observe(const ShardTable& table, MonotonicTime until);

  // Fills in `input->awaited`. `input->steady` and `input->trusted` must
  // already be set. If a shard's wait is over, and its awaited node is live
  // again and trusted, also sets `input->steady` for that node. The node can
  // then get its copy back at once.
  void Await(const ShardTable& table, MonotonicTime now,
             PlanInput* input) const;

  // For each dead node that shards still wait for, returns the number of those
  // shards and the end of the wait.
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

#endif  // TRIVET_SRC_PARTS_SHARDS_PLANNER_ABSENCES_H_

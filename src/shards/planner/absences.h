// SPDX-License-Identifier: Apache-2.0
//
// Absences: remembers the dead node on which each shard has just lost a copy,
// so that the shard can wait for that node for ShardOptions::rebuild_after. The
// table does not store this, so each node learns it by comparing the tables
// that it reads. A keeper that started after the loss does not know the node,
// and rebuilds the copy at once on any node.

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
  // Call it with each new table. A copy that has disappeared since the previous
  // table is awaited until the time `until`.
  void Observe(const ShardTable& table, MonotonicTime until);

  // Fills in PlanInput::awaited. PlanInput::steady and `trusted` must already
  // be set. If a trusted node has returned and the wait for it is over, this
  // also marks that node as steady.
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

#endif  // TRIVET_SRC_SHARDS_PLANNER_ABSENCES_H_

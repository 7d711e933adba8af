// SPDX-License-Identifier: Apache-2.0
//
// ShardKeeper: declares nodes dead and plans moves. Every node observes the
// table, and the one with the keeper's lease acts. Two keepers do no harm.

#ifndef TRIVET_SRC_SHARDS_PLANNER_KEEPER_H_
#define TRIVET_SRC_SHARDS_PLANNER_KEEPER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "src/shards/planner/absences.h"
#include "src/shards/table/node_format.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT ShardKeeper {
 public:
  // After a recovery each node enters again, and that is no restart.
  explicit ShardKeeper(bool is_after_recovery = false)
      : is_after_recovery_(is_after_recovery) {}

  // Call it with each new table.
  void Observe(const ShardOptions& options, MonotonicTime now,
               const ShardTable& table);

  // Also call it with each new table, or with null unless this node is the
  // keeper. Only that one sees every move, and can tell an eviction from it.
  void ObserveEvictions(const ShardOptions& options, MonotonicTime now,
                        const ShardTable* table);

  void OnLeaseEnded(MonotonicTime now, const std::string& id, uint64_t session);

  // Returns whether the table changed.
  bool Act(const ShardOptions& options, MonotonicTime now, ShardTable* table,
           const NodeZones& zones = {});

  const Absences& absences() const { return absences_; }

 private:
  using Link = std::pair<uint64_t, uint64_t>;  // Sessions: from, to.
  struct History {
    uint64_t session = 0;
    int starts = 0;
    MonotonicTime started = MonotonicTime::InfinitePast();
    MonotonicTime steady_at = MonotonicTime::InfinitePast();
    MonotonicTime ended = MonotonicTime::InfiniteFuture();
    int evictions = 0;
    bool may_enter_again = false;  // Without a new wait.
    int processes = 1;  // Those of `starts` that were not a mere new lease.
    // Until then, it has restarted or failed too recently to get a missing
    // copy.
    MonotonicTime trusted_at = MonotonicTime::InfinitePast();
  };
  struct Failure {
    MonotonicTime until;
    size_t shard;  // Or kEveryShard, once two have failed.
  };

  void ObserveMoves(MonotonicTime avoid_until, const ShardTable& table);

  void Distrust(const ShardOptions& options, MonotonicTime now,
                const std::string& id);

  bool is_after_recovery_;
  std::map<std::string, History> nodes_;
  std::map<size_t, Link> moves_;  // By shard.
  std::map<Link, Failure> avoided_;
  size_t live_nodes_ = 0;
  size_t after_failure_ = 0;  // The shard after the latest that failed.
  Absences absences_;
  std::set<size_t> planned_;  // The shards that move in the latest plan.
  ShardTable previous_;       // Without rows unless this node is the keeper.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_PLANNER_KEEPER_H_

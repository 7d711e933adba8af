// SPDX-License-Identifier: Apache-2.0
//
// ShardKeeper: declares nodes dead, and plans the moves of shards. Every node
// observes the table through a ShardKeeper, but only the keeper acts on it.

#ifndef TRIVET_SRC_PARTS_SHARDS_PLANNER_KEEPER_H_
#define TRIVET_SRC_PARTS_SHARDS_PLANNER_KEEPER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "src/parts/shards/planner/absences.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT ShardKeeper {
 public:
  // A recovery rebuilds a lost table, and every node then joins again with a
  // new session. If `is_after_recovery` is true, those sessions do not count as
  // restarts.
  explicit ShardKeeper(bool is_after_recovery = false)
      : is_after_recovery_(is_after_recovery) {}

  // Call it with each new table.
  void Observe(const ShardOptions& options, MonotonicTime now,
               const ShardTable& table);

  // Finds the nodes whose copies were evicted, so that they get no new copy for
  // a while. Call it for each new table. Pass the table if this node is the
  // keeper, and null otherwise. Only the keeper knows every planned move, so
  // only the keeper can tell whether a copy was evicted or moved.
  void ObserveEvictions(const ShardOptions& options, MonotonicTime now,
                        const ShardTable* table);

  void OnLeaseEnded(MonotonicTime now, const std::string& id, uint64_t session);

  // Declares nodes dead whose leases have been over for `give_up_after`, and
  // plans moves. Returns whether the table changed.
  bool Act(const ShardOptions& options, MonotonicTime now, ShardTable* table,
           const NodeZones& zones = {});

  const Absences& absences() const { return absences_; }

 private:
  // The sessions of a move's sender and receiver.
  using Link = std::pair<uint64_t, uint64_t>;
  struct History {
    uint64_t session = 0;
    int starts = 0;
    MonotonicTime started = MonotonicTime::InfinitePast();
    MonotonicTime steady_at = MonotonicTime::InfinitePast();
    MonotonicTime ended = MonotonicTime::InfiniteFuture();
    int evictions = 0;
    // Whether the node is expected to join again because of a recovery. If it
    // does so soon, it counts as steady at once.
    bool may_enter_again = false;
    // A planned stop is no fault, so the node counts as steady once it is back.
    bool has_stopped_as_planned = false;
    // How many of the node's recent sessions, which `starts` counts, began with
    // a new process. The other sessions began when a running process got a new
    // lease.
    int processes = 1;
    // Until this time the node is not given a missing copy, because it has
    // recently crashed repeatedly or lost a copy to failed writes.
    MonotonicTime trusted_at = MonotonicTime::InfinitePast();
  };
  struct Failure {
    MonotonicTime until;
    // The shard whose move failed, or kEveryShard once a second move between
    // the same nodes has failed.
    size_t shard;
  };

  void ObserveMoves(MonotonicTime avoid_until, const ShardTable& table);

  void Distrust(const ShardOptions& options, MonotonicTime now,
                const std::string& id);

  bool is_after_recovery_;
  std::map<std::string, History> nodes_;
  std::map<size_t, Link> moves_;  // By shard.
  std::map<Link, Failure> avoided_;
  size_t live_nodes_ = 0;
  // When this keeper last declared a node dead that was not drained.
  MonotonicTime crashed_at_ = MonotonicTime::InfinitePast();
  // The shard at which the planner starts to search for moves. It is the shard
  // after the one whose move failed last, so that a shard whose moves keep
  // failing does not block the other shards.
  size_t after_failure_ = 0;
  Absences absences_;
  std::set<size_t> planned_;  // The shards that move in the latest plan.
  // The table from the latest call of ObserveEvictions. It is empty unless this
  // node is the keeper.
  ShardTable previous_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_PLANNER_KEEPER_H_

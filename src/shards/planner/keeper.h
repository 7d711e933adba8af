// SPDX-License-Identifier: Apache-2.0
//
// ShardKeeper: declares nodes dead and plans moves. Every node observes the
// table, but only the node with the keeper's lease acts. Two keepers at once do
// no harm, because each change is a compare-and-set.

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
  // After a recovery every node joins the table again with a new session. If
  // `is_after_recovery` is true, those sessions do not count as restarts.
  explicit ShardKeeper(bool is_after_recovery = false)
      : is_after_recovery_(is_after_recovery) {}

  // Call it with each new table.
  void Observe(const ShardOptions& options, MonotonicTime now,
               const ShardTable& table);

  // Call it for each new table. Pass the table if this node is the keeper, and
  // null otherwise. Only the keeper knows every planned move, so only the
  // keeper can tell whether a copy was evicted or moved.
  void ObserveEvictions(const ShardOptions& options, MonotonicTime now,
                        const ShardTable* table);

  void OnLeaseEnded(MonotonicTime now, const std::string& id, uint64_t session);

  // Ends the sessions of dead nodes and plans moves. Returns whether the table
  // changed.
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
    // Whether the node's next session may be the result of a recovery. After
    // such a session, the node counts as steady without a wait.
    bool may_enter_again = false;
    // How many of `starts` were new processes, as opposed to new leases of a
    // running process.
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
  // The search for moves resumes at this shard, which follows the shard whose
  // move failed last.
  size_t after_failure_ = 0;
  Absences absences_;
  std::set<size_t> planned_;  // The shards that move in the latest plan.
  ShardTable previous_;       // Has rows only while this node is the keeper.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_PLANNER_KEEPER_H_

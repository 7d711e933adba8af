// SPDX-License-Identifier: Apache-2.0
//
// StoreChanger: an operator who deletes the table, puts an old one back, and
// restores, empties or replaces the store, while shards move. Each time, the
// operator then recovers the cluster.

#ifndef TRIVET_TESTS_PARTS_SHARDS_SIM_STORE_CHANGER_H_
#define TRIVET_TESTS_PARTS_SHARDS_SIM_STORE_CHANGER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/parts/shards/table/cluster_format.h"
#include "tests/parts/shards/sim/audit.h"
#include "tests/parts/shards/sim/service.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_router.h"
#include "trivet/testing/simulation.h"

namespace trivet {

class StoreChanger {
 public:
  static constexpr char kStranger[] = "f";

  // `reweigh` makes shards move. `stranger` starts the node kStranger.
  StoreChanger(SimCluster* cluster, testing::Simulation* sim,
               std::vector<std::string> ids,
               std::function<void(uint64_t)> reweigh,
               std::function<void()> stranger)
      : cluster_(*cluster),
        sim_(*sim),
        ids_(std::move(ids)),
        reweigh_(std::move(reweigh)),
        stranger_(std::move(stranger)),
        store_(cluster, &sim->AddHost(ShardAudit::kOperator)) {}

  void Run();
  void Finish();  // Call it when the other faults have ended.

 private:
  enum Mishap : uint64_t {
    kPutBack,
    kPutBackWhileDown,
    kDeleted,
    kRestored,
    kEmptied,
    kReplaced,
    kMishaps
  };
  struct Snapshot {
    VersionedValue table;
    std::map<std::string, VersionedValue> registers;
  };

  bool AwaitAgeOf(const Snapshot& snapshot);
  void Strike(Mishap mishap, Snapshot snapshot, bool versions_rise);
  void Recover();
  void RestartAll();
  internal::ClusterHead Head();
  // Lets time pass, and restarts the nodes that have crashed.
  void Pass(absl::Duration span);

  SimCluster& cluster_;
  ShardAudit& audit_ = cluster_.audit;
  testing::Simulation& sim_;
  std::vector<std::string> ids_;
  const std::function<void(uint64_t)> reweigh_;
  const std::function<void()> stranger_;
  std::string cluster_id_;
  SimTableStore store_;
  ShardRouter router_{&store_, "shards"};
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_SHARDS_SIM_STORE_CHANGER_H_

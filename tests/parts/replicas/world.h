// SPDX-License-Identifier: Apache-2.0
//
// World: ReplicatedRows in the simulator, on disks whose syncs take time.

#ifndef TRIVET_TESTS_PARTS_REPLICAS_WORLD_H_
#define TRIVET_TESTS_PARTS_REPLICAS_WORLD_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_router.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet::embed::replicas {

using Data = std::map<std::string, std::string>;

struct Machine {
  Data data;
  uint32_t weight = 1;
  absl::Duration sync_max = absl::Milliseconds(1);
  bool fails_writes = false;
  bool fails_reads = false;
  bool fails_scans = false;
  absl::StatusCode write_code = absl::StatusCode::kInternal;
  std::set<std::string> unreadable;  // Get and Scan fail at these keys.
  absl::Status medium;
  std::function<void()> on_call;   // Runs in each Get and WriteAndSync.
  ReplicatedRows* rows = nullptr;  // Null while it is down.
  absl::Status opened;
};

class World {
 public:
  explicit World(uint64_t seed = 1, const testing::FaultOptions& faults = {});

  // Each letter of `names` is a node. Found also creates the table, and
  // settles.
  void Found(std::string_view names);
  void Start(std::string_view names);
  void Kill(std::string_view names);
  testing::SimHost& host(char name) { return *sim.FindHost({&name, 1}); }
  ReplicatedRows& node(char name) { return *machines[name].rows; }
  char LeaderOf(const std::string& group);

  void After(absl::Duration time, Executor::Task task);

  // Waits until all shards have all copies, and none moves.
  bool Settle();

  // Expects equal copies, and no entry outside of their live areas.
  void ExpectEqualCopies();

  // Runs `start` with a callback, and waits for that.
  template <typename T, typename Begin>
  T Await(Begin start) {
    const auto result = std::make_shared<std::optional<T>>();
    start([result](T value) { *result = std::move(value); });
    const absl::Status waited =
        sim.RunUntil([&] { return result->has_value(); }, absl::Hours(1));
    return std::move(*result).value_or(waited);
  }

  ReplicatedOptions options;
  size_t piece_bytes = size_t{256} << 10;
  absl::Duration worked;   // Slow work adds its time here.
  double disk_errors = 0;  // The probability, for each write.
  // Returns a message's further delay, which is infinite for a loss.
  std::function<absl::Duration(char from, char to, const std::string& bytes)>
      delay;
  std::string warnings;
  std::map<char, Machine> machines;

 private:
  class Process;

  const EventLog log_{
      [this](const LogEvent& event) { warnings += event.ToString() + "\n"; },
      LogEvent::Level::kWarning};

 public:
  testing::Simulation sim;
  testing::SimHost& tool = sim.AddHost("tool");
  ShardRouter router{tool.versioned_store(), "shards"};
};

}  // namespace trivet::embed::replicas

#endif  // TRIVET_TESTS_PARTS_REPLICAS_WORLD_H_

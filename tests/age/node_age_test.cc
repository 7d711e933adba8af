// SPDX-License-Identifier: Apache-2.0
//
// The nodes of a Cluster and of ReplicatedRows keep nothing for expired keys
// and deleted rows, and little for former nodes.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/age/aging.h"
#include "trivet/host/event_log.h"
#include "trivet/host/transport.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/ring/placement.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet::age::node_age_test {
namespace {

constexpr absl::Duration kRetention = absl::Minutes(2);
constexpr absl::Duration kTimeout = absl::Seconds(30);
constexpr int kRequests = 6000;
constexpr int kRequestsPerChange = 300;
// What a former node may leave in the other nodes and in the simulator.
constexpr double kBytesPerChange = 16384;

// Creates the row `row`, or deletes it if it exists.
absl::StatusOr<std::string> Toggle(embed::Rows& rows, const std::string& row) {
  if (rows.Get(row).has_value()) {
    rows.Delete(row);
  } else {
    rows.Put(row, "open");
  }
  return "done";
}

// Each row has a new name, and is deleted by the second request that uses it.
embed::Part PartOf(const char* table, int request) {
  const std::string row = absl::StrCat(table, request / 2);
  return {row, row};
}

// `Node` is Cluster or ReplicatedRows.
template <typename Node>
struct NodeAgeTest : ::testing::Test {
  struct Process {
    testing::SimHost* host = nullptr;
    std::string name;
    std::optional<CasLockBackend> locks;
    std::unique_ptr<Node> node;
  };

  void TearDown() override { sim.EndAllProcesses(); }

  // The caller must set the result's `node`.
  Process& AddProcess() {
    Process& process = processes.emplace_back();
    process.name = absl::StrCat("node", ++started);
    process.host = &AddHost(&sim, process.name);
    process.host->OnReceive(process.name, [&process](const Envelope& envelope) {
      process.node->Deliver(envelope.payload);
    });
    return process;
  }

  static auto SenderOf(const Process& process) {
    return [&process](const std::string& to, std::string bytes) {
      process.host->transport()->Send({process.name, to, std::move(bytes)});
    };
  }

  // Also empties the host's disk, which the simulator would keep.
  void RemoveOldest() {
    testing::SimHost& host = *processes.front().host;
    host.OnReceive(processes.front().name, nullptr);
    processes.pop_front();
    embed::KeyValueStore& disk = *host.key_value_store("rows");
    for (embed::KeyValueStore::Writes deletes;; deletes.clear()) {
      const auto entries = disk.Scan("", "\xFF\xFF", 100);
      for (const auto& entry : entries.value()) deletes[entry.first] = {};
      if (deletes.empty()) break;
      ASSERT_EQ(disk.WriteAndSync(deletes), absl::OkStatus());
    }
    host.Crash();
  }

  const EventLog silent{[](const LogEvent& /*event*/) {}};
  testing::Simulation sim{1};
  int started = 0;
  std::deque<Process> processes;
};

struct ClusterAgeTest : NodeAgeTest<embed::Cluster> {
  void SetUp() override {
    for (int i = 0; i < 3; ++i) AddNode();
    UseNewestThree();
    sim.RunFor(absl::Seconds(10));
  }

  void AddNode() {
    Process& process = AddProcess();
    embed::ClusterOptions options;
    options.host.name = process.name;
    options.host.send = SenderOf(process);
    options.host.work = Toggle;
    options.host.storage.key_retention = kRetention;
    options.host.storage.event_log = &silent;
    options.groups = embed::GroupRule::WholeKey();
    auto& ring = options.ring.emplace();  // A small ring starts faster.
    ring.placement = Placement::kEven;
    ring.arc_bits = 10;
    process.node =
        embed::Cluster::Open(process.host->key_value_store("rows"), options)
            .value();
  }

  void UseNewestThree() {
    embed::NodeList list = {++lists, {}};
    for (size_t i = processes.size() - 3; i < processes.size(); ++i)
      list.nodes[processes[i].name] = 1;
    for (const Process& process : processes) {
      process.node->SetNodesAsync(list, kTimeout,
                                  [](const absl::Status& status) {
                                    EXPECT_EQ(status, absl::OkStatus());
                                  });
    }
  }

  void Commit(int number, embed::Part first, embed::Part second,
              const Done& done) {
    processes[1].node->CommitAsync(
        absl::StrCat(number), {std::move(first), std::move(second)}, kTimeout,
        [done](const auto& results) { done(results.status()); });
  }

  uint64_t lists = 0;
};

TEST_F(ClusterAgeTest, Healthy) {
  const auto start = [this](int number, const Done& done) {
    Commit(number, PartOf("order", number), PartOf("stock", number), done);
  };
  ExpectLevelCosts(&sim, {kRetention, kRequests, start});
}

TEST_F(ClusterAgeTest, OneNodeStaysDown) {
  const std::string down = processes.front().name;
  RemoveOldest();
  const auto elsewhere = [&](embed::Part part) {
    while (processes[0].node->OwnerOf(part.group) == down)
      part.work = part.group += '.';
    return part;
  };
  const auto start = [&](int number, const Done& done) {
    Commit(number, elsewhere(PartOf("order", number)),
           elsewhere(PartOf("stock", number)), done);
  };
  ExpectLevelCosts(&sim, {kRetention, kRequests, start});
}

TEST_F(ClusterAgeTest, NodesKeepChanging) {
  const auto start = [this](int number, const Done& done) {
    if (number % kRequestsPerChange == 0) {
      if (processes.size() > 3) RemoveOldest();
      AddNode();
      UseNewestThree();
    }
    Commit(number, PartOf("order", number), PartOf("stock", number), done);
  };
  ExpectLevelCosts(&sim, {kRetention, kRequests, start,
                          kBytesPerChange / kRequestsPerChange});
}

struct ReplicasAgeTest : NodeAgeTest<embed::ReplicatedRows> {
  void SetUp() override {
    for (int i = 0; i < 3; ++i) AddNode();
    sim.RunFor(absl::Minutes(1));
  }

  void AddNode() {
    Process& process = AddProcess();
    testing::SimHost& host = *process.host;
    embed::ReplicatedOptions options;
    options.name = process.name;
    options.send = SenderOf(process);
    options.work = Toggle;
    options.groups = embed::GroupRule::WholeKey();
    options.key_retention = kRetention;
    options.log_bytes = 20'000;
    options.shards.create_table = true;
    options.shards.shards = 8;
    options.shards.event_log = &silent;
    process.locks.emplace(host.executor(), host.versioned_store());
    process.node = embed::ReplicatedRows::Open(
                       host.executor(), host.versioned_store(), &*process.locks,
                       host.key_value_store("rows"), options)
                       .value();
  }

  void Commit(int number, const Done& done) {
    processes[1].node->CommitAsync(
        absl::StrCat(number), PartOf("order", number), kTimeout,
        [done](const auto& result) { done(result.status()); });
  }

  Load SteadyLoad() {
    return {kRetention, kRequests,
            [this](int number, const Done& done) { Commit(number, done); }};
  }
};

TEST_F(ReplicasAgeTest, Healthy) { ExpectLevelCosts(&sim, SteadyLoad()); }

TEST_F(ReplicasAgeTest, OneNodeStaysDown) {
  RemoveOldest();
  ExpectLevelCosts(&sim, SteadyLoad());
}

TEST_F(ReplicasAgeTest, NodesKeepChanging) {
  const auto start = [this](int number, const Done& done) {
    if (number % kRequestsPerChange == 0) {
      if (processes.size() > 3) {
        EXPECT_TRUE(processes.front().node->node()->HasLeft());
        RemoveOldest();
      }
      AddNode();
      processes.front().node->node()->SetWeight(0);
    }
    Commit(number, done);
  };
  ExpectLevelCosts(&sim, {kRetention, kRequests, start,
                          kBytesPerChange / kRequestsPerChange});
}

}  // namespace
}  // namespace trivet::age::node_age_test

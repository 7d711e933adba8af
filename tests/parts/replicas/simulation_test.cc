// SPDX-License-Identifier: Apache-2.0
//
// ReplicatedRows runs in the simulator through its public interface.

#include "trivet/testing/simulation.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/host/transport.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet::embed {
namespace {

struct SimulatedReplica {
  SimulatedReplica(testing::SimHost& host, ReplicatedOptions options)
      : locks(host.executor(), host.versioned_store()) {
    const std::string name(host.name());
    options.name = name;
    options.send = [&host, name](const std::string& to, std::string bytes) {
      host.transport()->Send({name, to, std::move(bytes)});
    };
    rows = ReplicatedRows::Open(host.executor(), host.versioned_store(), &locks,
                                host.key_value_store("rows"), options)
               .value();
    host.OnReceive(name,
                   [this](const Envelope& got) { rows->Deliver(got.payload); });
  }

  CasLockBackend locks;
  std::unique_ptr<ReplicatedRows> rows;
};

// Returns the hash of the trace.
uint64_t WriteThroughPowerCuts(uint64_t seed) {
  ReplicatedOptions options;
  options.groups = GroupRule::WholeKey();
  options.shards = ShardOptions::Durable(nullptr, 2);
  options.shards.shards = 2;
  options.shards.create_table = true;
  options.work = [](Rows& rows, const std::string& item) {
    std::string cart = rows.Get("cart").value_or("") + item;
    rows.Put("cart", cart);
    return cart;
  };
  testing::Simulation sim(seed);
  std::map<std::string, ReplicatedRows*> nodes;
  for (const char* const name : {"a", "b"}) {
    sim.AddHost(name, [&, name](testing::SimHost& host) {
      auto process = std::make_shared<SimulatedReplica>(host, options);
      nodes[name] = process->rows.get();
      return process;
    });
  }
  std::string cart;
  for (const char* const name : {"a", "b"}) {
    ReplicatedRows::Result result;
    nodes[name]->CommitAsync(
        name, {"cart", name}, absl::Minutes(2),
        [&](ReplicatedRows::Result given) { result = std::move(given); });
    EXPECT_EQ(sim.RunUntil([&] { return result.ok(); }, absl::Minutes(3)),
              absl::OkStatus());
    cart += name;
    EXPECT_EQ(result, ReplicatedRows::Result(cart));
    for (const char* const host : {"a", "b"}) {
      sim.FindHost(host)->PowerLoss();
      sim.FindHost(host)->Restart();
    }
  }
  return sim.TraceHash();
}

TEST(ReplicaSimulationTest, OneSeedGivesOneTrace) {
  const uint64_t first = WriteThroughPowerCuts(1);
  EXPECT_EQ(WriteThroughPowerCuts(1), first);
  EXPECT_NE(WriteThroughPowerCuts(2), first);
}

}  // namespace
}  // namespace trivet::embed

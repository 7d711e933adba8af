// SPDX-License-Identifier: Apache-2.0
//
// A Cluster runs in the simulator through its public interface.

#include "trivet/testing/simulation.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/sim/sim_cluster.h"
#include "trivet/host/transport.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/testing/sim_host.h"

namespace trivet::embed {
namespace {

using testing::SimHost;

// Follows src/manual/extend/testkit.md, and returns the trace's hash.
uint64_t CommitAndCutThePower(uint64_t seed) {
  testing::Simulation sim(seed);
  ClusterOptions options;
  options.host.work = RunListVerb;
  options.groups = GroupRule::WholeKey();
  options.ring.emplace();  // This ring is built sooner than the default one.
  // [cluster]
  std::map<std::string, std::weak_ptr<Cluster>> nodes;  // Empty while down.
  const auto boot = [&](SimHost& host) -> std::shared_ptr<void> {
    const std::string name(host.name());
    options.host.name = name;
    options.host.send = [&host, name](std::string to, std::string bytes) {
      host.transport()->Send({name, std::move(to), std::move(bytes)});
    };
    auto opened = Cluster::Open(host.key_value_store("rows"), options);
    if (!opened.ok()) return nullptr;  // The host starts again soon.
    std::shared_ptr<Cluster> node = *std::move(opened);
    host.OnReceive(name, [cluster = node.get()](const Envelope& envelope) {
      cluster->Deliver(envelope.payload);
    });
    node->SetNodesAsync({1, {{"a", 1}, {"b", 1}}}, absl::InfiniteDuration(),
                        [](const absl::Status&) {});
    nodes[name] = node;
    return node;
  };
  sim.AddHost("a", boot);
  sim.AddHost("b", boot);
  // [/cluster]
  std::string list;
  for (const std::string name : {"a", "b"}) {
    Cluster::Results results;
    nodes[name].lock()->CommitAsync(
        name, {AppendTo("x", name)}, absl::Seconds(5),
        [&](Cluster::Results given) { results = std::move(given); });
    sim.RunFor(absl::Seconds(6));
    list += " " + name;
    EXPECT_EQ(results, Cluster::Results(std::vector<std::string>{list}));
    for (const char* const host : {"a", "b"}) {
      sim.FindHost(host)->PowerLoss();
      sim.FindHost(host)->Restart();
    }
  }
  return sim.TraceHash();
}

TEST(ClusterSimulationTest, OneSeedGivesOneTrace) {
  const uint64_t first = CommitAndCutThePower(1);
  EXPECT_EQ(CommitAndCutThePower(1), first);
  EXPECT_NE(CommitAndCutThePower(2), first);
}

TEST(ClusterSimulationTest, APowerCutCanStrikeBeforeOrAfterTheSync) {
  std::set<std::string> seen;
  for (uint64_t events = 0; events < 20; ++events) {
    bool has_run = false;
    SimCluster world;
    world.options.host.work = [&](auto& rows, const std::string& work) {
      has_run = true;
      return RunListVerb(rows, work);
    };
    ASSERT_EQ(world.SetNodes(1, "a"), absl::OkStatus());
    world.sim().RunFor(absl::Milliseconds(1500));
    const auto call = world.BeginRequest('a', "k", {AppendTo("x", "k")});
    const uint64_t end = world.sim().events() + events;
    ASSERT_EQ(world.sim().RunUntil([&] { return world.sim().events() >= end; },
                                   absl::Minutes(1)),
              absl::OkStatus());
    if (!has_run) continue;
    world.host('a').PowerLoss();
    world.Start("a");
    seen.insert((world.Await(call).ok() ? "confirmed:" : "unknown:") +
                world.Read('a', "x").value());
    EXPECT_TRUE(world.events.empty()) << world.sim().Trace();
  }
  EXPECT_EQ(seen,
            (std::set<std::string>{"unknown:", "unknown: k", "confirmed: k"}));
}

TEST(ClusterSimulationTest, ASyncTakesSimulatedTime) {
  SimCluster world;
  ASSERT_EQ(world.SetNodes(1, "a"), absl::OkStatus());
  const absl::Duration before = world.sim().Elapsed();
  EXPECT_TRUE(world.Request('a', "k", {AppendTo("x", "k")}).ok());
  EXPECT_GT(world.sim().Elapsed(), before);
}

TEST(ClusterSimulationTest, HeldFramesOfAnAbortedRequestChangeNothing) {
  SimCluster world;
  ASSERT_EQ(world.SetNodes(1, "ab"), absl::OkStatus());
  const std::string row = world.NewGroupOn('b');
  const std::vector<Part> parts = {AppendTo(row, "k"),
                                   AppendTo(world.NewGroupOn('a'), "k")};
  std::vector<Frame> held;
  world.drops = [&](const Frame& frame) {
    held.push_back(frame);
    return true;
  };
  EXPECT_FALSE(world.Request('a', "k", parts).ok());
  world.drops = nullptr;
  world.Close('b');
  world.Start("b");
  for (const Frame& frame : held) world.Deliver(frame);
  EXPECT_EQ(world.Read('a', row), Cluster::Result(""));
}

}  // namespace
}  // namespace trivet::embed

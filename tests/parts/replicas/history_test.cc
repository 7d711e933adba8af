// SPDX-License-Identifier: Apache-2.0
//
// Random faults, and single events with the default times, under an audited
// load.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/replicas/audited_load.h"
#include "tests/parts/replicas/world.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/testing/fault_options.h"

namespace trivet::embed::replicas {
namespace {

testing::FaultOptions FaultsOf(uint64_t seed) {
  testing::FaultOptions faults;
  faults.call_timeout = absl::Milliseconds(300);
  faults.envelope_loss = faults.envelope_duplication =
      seed % 4 == 0 ? 0.1 : 0.02;
  faults.envelope_reordering = 0.1;
  faults.envelope_corruption = faults.request_loss = faults.reply_loss = 0.003;
  faults.delay_tail = faults.slow_sync = 0.01;
  faults.delay_tail_max = absl::Seconds(1);
  faults.partition = faults.partition_one_way = faults.pause = 0.01;
  faults.partition_max = faults.pause_max = faults.restart_max =
      absl::Seconds(4);
  faults.crash = 0.00003;
  faults.crash_in_append = 0.002;
  faults.clock_rate_spread = 0.004;
  return faults;
}

void RunHistory(uint64_t seed) {
  SCOPED_TRACE(absl::StrCat("seed ", seed));
  World world(seed, FaultsOf(seed));
  AuditedLoad load(&world);
  load.sends_copies = true;
  ShardOptions& shards = world.options.shards;
  shards = ShardOptions::Durable(
      nullptr, static_cast<uint32_t>(std::min<uint64_t>(1 + seed % 5, 3)));
  shards.shards = 3;
  shards.ttl = absl::Seconds(2);
  shards.poll = absl::Seconds(1);
  shards.avoid_for = absl::Seconds(3);
  shards.give_up_after = shards.steady = absl::Milliseconds(200);
  shards.rebuild_after = absl::Seconds(seed % 3 * 2);
  world.piece_bytes = 800;
  world.options.log_bytes = seed % 2 == 0 ? 4000 : 60'000;
  world.options.key_retention = absl::Seconds(25);
  world.disk_errors = 0.005;
  world.Found("abcde");
  for (auto& [name, machine] : world.machines)
    machine.sync_max = absl::Milliseconds(1 + load.Draw(10));
  load.Start(8);
  for (int step = 0; step < 20; ++step) {
    world.sim.RunFor(absl::Seconds(3));
    if (ReplicatedRows* const rows = world.machines["abcde"[load.Draw(5)]].rows)
      rows->node()->SetWeight(load.Draw(2) == 0 ? 1 : 6);
    if (load.Draw(15) > 0) continue;
    world.Kill("abcde");
    world.Start("abcde");
  }
  load.Finish();
}

TEST(ReplicaHistoryTest, OneHistory) { RunHistory(2); }

TEST(ReplicaHistoryTest, ManyHistories) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed)
    RunHistory(seed);
}

TEST(ReplicaHistoryTest, ACrashPausesDistantNodesForAtMost13Seconds) {
  testing::FaultOptions distant;
  distant.delay_min = distant.delay_max = absl::Milliseconds(50);
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    World world(seed, distant);
    AuditedLoad load(&world);
    world.Found("abc");
    load.Start(4);
    world.sim.RunFor(absl::Milliseconds(5000 + 777 * seed));
    const std::string_view victim = std::string_view("abc").substr(seed % 3, 1);
    world.Kill(victim);
    world.sim.RunFor(absl::Seconds(20));
    world.Start(victim);
    load.Finish();
    EXPECT_LT(load.longest, absl::Seconds(13)) << "seed " << seed;
  }
}

struct ReplicaEventTest : ::testing::Test, World {
  void Begin(std::string_view names = "abc") {
    Found(names);
    load.Start(4);
    sim.RunFor(absl::Seconds(5));
  }
  void TearDown() override { load.Finish(); }

  AuditedLoad load{this};
};

TEST_F(ReplicaEventTest, ADeployNeedsNoFullCopyNoLongPauseAndNoWarning) {
  Begin();
  for (const char name : {'a', 'b', 'c'}) {
    EXPECT_EQ(Await<absl::Status>([&](auto done) {
                node(name).StopAsync(absl::Seconds(10), done);
              }),
              absl::OkStatus());
    host(name).Crash();
    sim.RunFor(absl::Seconds(6));
    host(name).Restart();
    ASSERT_TRUE(Settle());
    EXPECT_EQ(node(name).Status().full_copies, 0U);
  }
  EXPECT_LT(load.longest, absl::Milliseconds(250));
  EXPECT_EQ(warnings, "");
}

TEST_F(ReplicaEventTest, ADeadNodesCopiesAreRebuilt) {
  options.log_bytes = 2000;
  Begin("abcd");
  Kill("a");
  sim.RunFor(absl::Seconds(15));
  EXPECT_LT(load.longest, absl::Seconds(10));
}

TEST_F(ReplicaEventTest, ABrokenLinkCostsACopy) {
  Begin();
  sim.Partition("a", "b");
  sim.RunFor(absl::Seconds(40));
  sim.Heal();
  sim.RunFor(absl::Seconds(3));
  EXPECT_LT(load.longest, absl::Seconds(30));
}

TEST_F(ReplicaEventTest, ANodeWithAFailingDiskSaysSoAndGivesWay) {
  Begin();
  machines['a'].fails_writes = true;
  sim.RunFor(absl::Seconds(30));
  EXPECT_THAT(node('a').Health().ToString(), ::testing::HasSubstr("disk full"));
  EXPECT_THAT(warnings, ::testing::HasSubstr("embed.store_failing"));
  machines['a'].fails_writes = false;
  sim.RunFor(absl::Seconds(3));
  EXPECT_LT(load.longest, absl::Seconds(15));
}

TEST_F(ReplicaEventTest, AMoveEndsThoughTheReceiverIsSlowerThanTheWrites) {
  options.shards.shards = 1;
  options.log_bytes = 8000;
  piece_bytes = 2000;
  load.think = absl::Milliseconds(50);
  Begin();
  delay = [](char, char to, const std::string& bytes) {
    return absl::Milliseconds(to == 'd' && bytes.size() > 1000 ? 240 : 0);
  };
  Start("d");
  node('a').node()->SetWeight(0);
  EXPECT_TRUE(
      sim.RunUntil([&] { return node('d').node()->Counters().copies == 1; },
                   absl::Seconds(90))
          .ok());
  delay = nullptr;
}

}  // namespace
}  // namespace trivet::embed::replicas

// SPDX-License-Identifier: Apache-2.0
//
// Nodes that give way because of evictions or a planned stop.

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace operations {
namespace {

struct ShardGivingWayTest : ShardOperationsTest {
  void Found(std::string_view names, uint32_t replicas) {
    options = ShardOptions::Durable(nullptr, replicas);
    options.create_table = notes_writes = notes_own_writes = true;
    options.shards = 24;
    Begin(names, replicas);
  }

  // Node a can still call its peers, but has no reason to.
  void ExpectDeafNodeToGiveWay(int limit = 30) {
    machines['a'].is_deaf = true;
    for (int second = 0; Write(2) < kKeys; ++second, Wait(absl::Seconds(1)))
      ASSERT_LT(second, limit) << Notes();
  }

  void ExpectMembersFor(int seconds, std::string_view names) {
    for (; seconds > 0; seconds -= 2, Wait(absl::Seconds(2))) {
      Write(2);
      for (const char name : names)
        ASSERT_EQ(node(name).Health(), absl::OkStatus());
    }
  }

  void Stop(char name) {
    EXPECT_FALSE(node(name).IsReadyToStop());
    node(name).PrepareStop();
    Wait(absl::Milliseconds(200));
    EXPECT_TRUE(node(name).IsReadyToStop());
  }
};

TEST_F(ShardGivingWayTest, S64_AnUnreachableLeaderGivesWay) {
  Found("abc", 3);
  ExpectDeafNodeToGiveWay();
  ExpectHealth('a', "several nodes could not write to it");
  ExpectMembersFor(90, "bc");
  EXPECT_EQ(Write(2), kKeys);
  machines['a'].is_deaf = false;
  ExpectAllCopies("abc", 2);
}

TEST_F(ShardGivingWayTest, AnUnreachableLeaderWithOneOfTwoCopiesGivesWay) {
  Found("abcd", 2);
  ExpectDeafNodeToGiveWay();
}

TEST_F(ShardGivingWayTest, AnUnreachableLeaderGivesWayThoughRebuildsDoNotWait) {
  notes_writes = true;
  Begin("abcde", 3);
  ExpectDeafNodeToGiveWay();
}

TEST_F(ShardGivingWayTest, AnUnreachableLeaderLeavesShardsThatLackACopy) {
  Found("abcde", 3);
  Kill("e");
  Fill(3);
  ExpectDeafNodeToGiveWay();
}

// At first, c is the only other leader.
TEST_F(ShardGivingWayTest, ALeaderThatBecomesUnreachableDuringADeployGivesWay) {
  Found("abc", 2);
  Stop('b');
  Kill("b");
  Settle("ac");
  Start("b");
  ExpectHealth('b', "OK");
  ExpectDeafNodeToGiveWay(/*limit=*/100);
}

TEST_F(ShardGivingWayTest, TwoUnreachableNodesDoNotKeepTheTableBusy) {
  Found("abcdef", 3);
  Kill("f");
  Fill(3);
  machines['a'].is_deaf = machines['b'].is_deaf = true;
  for (int second = 0; second < 60; ++second, Wait(absl::Seconds(1))) {
    Write(2);
    ASSERT_LT(stores["store"].values["shards"].version, 300U);
  }
  machines['a'].is_deaf = machines['b'].is_deaf = false;
  Fill(4);
}

TEST_F(ShardGivingWayTest, S64_OneLeaderDeposesNoNode) {
  Found("abc", 3);
  machines['a'].misses = "b";
  ExpectMembersFor(100, "abc");
  EXPECT_LT(Member('b').copies, 24U);
}

TEST_F(ShardGivingWayTest, MovesBetweenTwoReadsAreNoEvictions) {
  Found("abc", 3);
  tells = false;
  Start("defgh");
  ExpectMembersFor(60, "abc");
  EXPECT_EQ(Member('a').copies, 9U);
  node('d').SetWeight(4);
  node('a').SetWeight(0);
  ExpectMembersFor(40, "abcdefgh");
}

TEST_F(ShardGivingWayTest, APlannedStopHardlyPausesWrites) {
  Found("abc", 3);
  for (const char name : {'a', 'b', 'c'}) {
    Stop(name);
    Write(name);  // Tells the nodes of the latest table.
    Wait(absl::Milliseconds(50));
    ASSERT_EQ(Write(name), kKeys);
    Kill({&name, 1});
    Start({&name, 1});
    ExpectAllCopies("abc", name);
  }
}

TEST_F(ShardGivingWayTest, AStoppingNodeDoesNotReturn) {
  Found("abc", 3);
  Stop('a');
  Wait(2 * options.avoid_for);
  EXPECT_FALSE(Member('a').is_live);
  ExpectHealth('a', "is stopping");
}

TEST_F(ShardGivingWayTest, StoppingAllNodesCostsEachShardOneCopyAtMost) {
  Found("abcde", 3);
  for (const auto& [name, machine] : machines) node(name).PrepareStop();
  Wait(absl::Seconds(1));
  for (const auto& [name, machine] : machines)
    EXPECT_TRUE(node(name).IsReadyToStop());
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardGivingWayTest, ANodeGetsItsCopiesAtOnceAfterEachPlannedStop) {
  Found("abc", 3);
  for (const char name : std::string_view("aaabbbccc")) {
    Stop(name);
    Kill({&name, 1});
    Start({&name, 1});
    Await([&] { return Member(name).is_live; });
    Wait(options.steady / 2);
    EXPECT_EQ(Member(name).copies, options.shards) << name;
    Wait(options.steady);
  }
}

TEST_F(ShardGivingWayTest, APlannedStopKeepsOneOfTwoCopies) {
  Found("abc", 2);
  const auto copies = Member('a').copies;
  Stop('a');
  EXPECT_EQ(Member('a').copies, copies);
  EXPECT_EQ(Write(2), kKeys);
}

// Moves to "b" begin, but "a" dies before it sends anything.
TEST_F(ShardGivingWayTest, S65_AMoveFromADeadLeaderDeletesNoCopy) {
  options.steady = absl::Seconds(2);
  Begin("abc", 3);
  Kill("c");
  Wait(absl::Seconds(15));
  Fill(2);
  Kill("b");
  Wait(absl::Seconds(15));
  int sends = 0;
  fault = [&](char, std::string_view call, ShardId) {
    if (call != "Send") return absl::OkStatus();
    ++sends;
    return absl::CancelledError();
  };
  Start("b");
  Await([&] { return sends > 0; });
  Kill("a");
  volume('a') = {};
  fault = nullptr;
  Start("c");
  Wait(absl::Seconds(10));
  Start("a");
  Wait(absl::Seconds(30));
  EXPECT_EQ(Stored('b', 2), kKeys);
  ExpectNote("has the newest copy that is at hand of 24 waiting shards");
}

TEST_F(ShardGivingWayTest, AfterAnOutageNoNodeOfADistantClusterLosesACopy) {
  const std::string_view names = "abcdefghijklmnopqrstuvwx";
  options.spread_over_zones = true;
  for (const char name : names) machines[name].zone = std::to_string(name % 3);
  Begin(names, 3);
  for (const char name : names) {
    machines[name].round_trip = absl::Milliseconds(150);
    machines[name].lease_error = absl::UnavailableError("down");
  }
  Wait(absl::Seconds(10));
  const uint64_t before = stores["store"].values["shards"].version;
  for (const char name : names) machines[name].lease_error = absl::OkStatus();
  Wait(absl::Seconds(25));
  EXPECT_EQ(stores["store"].values["shards"].version - before, names.size());
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardGivingWayTest, APlannedStopEndsWhileTheStoreIsDown) {
  Found("abc", 3);
  stores["store"].write_error = absl::UnavailableError("down");
  node('a').PrepareStop();
  Wait(options.ttl + absl::Seconds(1));
  EXPECT_TRUE(node('a').IsReadyToStop());
}

}  // namespace
}  // namespace operations
}  // namespace trivet

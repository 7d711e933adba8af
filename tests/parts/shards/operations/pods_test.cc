// SPDX-License-Identifier: Apache-2.0
//
// Nodes without data. Each test also checks that no two hosts own one shard.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace operations {
namespace {

using ::testing::HasSubstr;

constexpr std::string_view kAll = "abcdefghijklmnopqrstuvwxyz";

struct ShardPodTest : ShardOperationsTest {
  ShardPodTest() {
    options = ShardOptions::Stateless();
    options.shards = 64;
    tells = false;
    for (const char name : kAll) {
      machines[name].has_local = false;
      machines[name].configure = [this, name](ShardOptions* own) {
        own->on_lost = [this, name](ShardId shard) {
          EXPECT_EQ(owners[shard], name);
          owners.erase(shard);
        };
      };
    }
    fault = [this](char name, std::string_view call, ShardId shard) {
      if (call == "Open") {
        EXPECT_EQ(owners.emplace(shard, name).first->second, name);
        if (broken.count(name) > 0)
          return absl::UnavailableError("no database");
      }
      return absl::OkStatus();
    };
  }
  void TearDown() override {
    for (const auto& [name, machine] : machines) {
      if (machine.process != nullptr) Kill({&name, 1});
    }
    EXPECT_TRUE(owners.empty());
  }

  size_t Owned(char name) const {
    size_t count = 0;
    for (const auto& [shard, owner] : owners) count += owner == name ? 1U : 0U;
    return count;
  }
  // Waits until these nodes own all shards evenly. Returns the virtual time.
  absl::Duration Share(std::string_view names) {
    int steps = 0;
    std::vector<int> gaps(options.shards);
    longest_gap = absl::ZeroDuration();
    Await([&] {
      ++steps;
      for (ShardId shard = 0; shard < options.shards; ++shard) {
        int& gap = gaps[shard];
        gap = owners.count(shard) > 0 ? 0 : gap + 1;
        longest_gap = std::max(longest_gap, gap * absl::Milliseconds(100));
      }
      size_t owned = 0;
      for (const char name : names) {
        if (Owned(name) < options.shards / names.size()) return false;
        owned += Owned(name);
      }
      return owned == options.shards;
    });
    return steps * absl::Milliseconds(100);
  }
  void Launch(std::string_view names) {
    Start(names);
    Share(names);
  }
  // Destroys the store's latest table, and expects higher stamps afterwards.
  void ExpectNewStartOn(const Registers& older) {
    const auto epoch = [&] {
      return node(owners.at(node('a').ShardOf("k")))
          .Write("k", 0)
          .value()
          .NextStamp()
          .epoch;
    };
    const uint64_t before = epoch();
    stores["store"].values = older.values;
    ExpectHealth('a', "starts anew");
    EXPECT_EQ(Owned('a'), 0U);
    EXPECT_LT(Share("ab"), absl::Seconds(15));
    Wait(options.ttl);
    EXPECT_GT(epoch(), before);
    EXPECT_EQ(Write(1), kKeys);
  }
  // Raises the epochs, by moving every shard a few times.
  void MoveBackAndForth() {
    for (const char name : std::string_view("ababab")) {
      node(name).SetWeight(0);
      Share(name == 'a' ? "b" : "a");
      node(name).SetWeight(1);
      Share("ab");
    }
  }

  std::map<ShardId, char> owners;  // From Open until on_lost.
  absl::Duration longest_gap;      // Without an owner, in the latest Share.
  std::set<char> broken;           // Their Open fails.
};

TEST_F(ShardPodTest, S57_APodThatIsCutOffIsToldBeforeAnotherOpens) {
  Launch("ab");
  machines['a'].lease_error = absl::UnavailableError("no route");
  Wait(options.ttl);
  EXPECT_EQ(Owned('a'), 0U);
  Share("b");
  machines['a'].lease_error = absl::OkStatus();
  Share("ab");
}

TEST_F(ShardPodTest, APodThatStopsForGoodIsTold) {
  Launch("a");
  VersionedValue& table = stores["store"].values["shards"];
  table = {"junk", table.version + 1};
  Await([&] { return node('a').HasStopped(); });
  EXPECT_EQ(Owned('a'), 0U);
}

TEST_F(ShardPodTest, ThousandsOfShardsFollowAScaleOutAndADrain) {
  options.shards = 4096;
  Launch("ab");
  Start("cd");
  EXPECT_LT(Share("abcd"), absl::Seconds(10));
  node('a').SetWeight(0);
  EXPECT_LT(Share("bcd"), absl::Seconds(10));
  Await([&] { return node('a').HasLeft(); });
}

TEST_F(ShardPodTest, TwelvePodsShareADistantStore) {
  options.shards = 4096;
  for (auto& [name, machine] : machines)
    machine.round_trip = absl::Milliseconds(100);
  Launch("abc");
  Start("defghijkl");
  EXPECT_LT(Share("abcdefghijkl"), absl::Seconds(12));
  EXPECT_LT(longest_gap, absl::Seconds(3));
  for (const char name : std::string_view("abcdefghi")) node(name).SetWeight(0);
  EXPECT_LT(Share("jkl"), absl::Seconds(10));
  EXPECT_LT(longest_gap, absl::Seconds(3));
}

TEST_F(ShardPodTest, ManyPodsOnADistantStoreLeaveOnlyShortGaps) {
  options.shards = 260;
  for (auto& [name, machine] : machines)
    machine.round_trip = absl::Milliseconds(100);
  Launch("ab");
  Start(kAll.substr(2));
  Share(kAll);
  EXPECT_LT(longest_gap, absl::Seconds(4));
  for (const char name : kAll.substr(2)) node(name).SetWeight(0);
  Share("ab");
  EXPECT_LT(longest_gap, absl::Seconds(6));
}

TEST_F(ShardPodTest, APodCanLeaveWhileTheStoreIsDown) {
  Launch("ab");
  machines['a'].lease_error = stores["store"].write_error =
      absl::UnavailableError("down");
  node('a').SetWeight(0);
  Wait(absl::Seconds(1));
  EXPECT_FALSE(node('a').HasLeft());
  Wait(options.ttl);
  EXPECT_TRUE(node('a').HasLeft());
  EXPECT_EQ(Owned('a'), 0U);
}

TEST_F(ShardPodTest, OneSickPodKeepsNoShardsAfterASharedOutage) {
  broken = {'a', 'b', 'c'};
  Launch("abc");
  Wait(absl::Seconds(45));
  ASSERT_FALSE(owners.empty());
  const char sick = owners.begin()->second;
  broken = {sick};
  std::string healthy = "abc";
  healthy.erase(healthy.find(sick), 1);
  EXPECT_LT(Share(healthy), absl::Seconds(45));
}

TEST_F(ShardPodTest, CleanRestartsUnderOneIdGetNoSlower) {
  Launch("abc");
  for (int restarts = 0; restarts < 5; ++restarts) {
    node('c').SetWeight(0);
    Await([&] { return node('c').HasLeft(); });
    Kill("c");
    Start("c");
    ExpectHealth('c', "OK");
    EXPECT_LT(Share("abc"), absl::Seconds(6));
  }
}

TEST_F(ShardPodTest, APodThatCrashesUnderNewIdsCostsOnlyItsShare) {
  Launch("abc");
  for (int run = 0; run < 30; ++run) {
    machines['d'].id = "d" + std::to_string(run);
    Start("d");
    Wait(absl::Seconds(3));
    Kill("d");
    // Until the first death is declared, the crashes look like a scale-out.
    if (run < 6) continue;
    ASSERT_GE(owners.size(), options.shards * 3 / 4) << run;
  }
  Start("e");
  EXPECT_LT(Share("abce"), 3 * options.ttl);
}

TEST_F(ShardPodTest, APodWhoseOpenFailsGivesWay) {
  broken = {'c'};
  Launch("abc");
  EXPECT_LT(Share("ab"), absl::Seconds(22));
  Wait(options.avoid_for / 2);
  EXPECT_EQ(Owned('c'), 0U);
  ExpectHealth('c', "could open none of its shards");
  node('c').SetWeight(0);
  Wait(2 * options.poll);
  EXPECT_TRUE(node('c').HasLeft());
}

TEST_F(ShardPodTest, APodThatOpensNoNewShardGivesWay) {
  Launch("abc");
  Wait(options.ttl);
  broken = {'a'};
  node('b').SetWeight(0);
  EXPECT_LT(Share("c"), absl::Seconds(25));
}

TEST_F(ShardPodTest, APodKeepsItsShardsBesideSomeThatOpenNowhere) {
  fault = [record = fault](char name, std::string_view call, ShardId shard) {
    const absl::Status status = record(name, call, shard);
    return call == "Open" && shard < 8 ? absl::InternalError("bad") : status;
  };
  Launch("abc");
  Wait(options.ttl);
  node('b').SetWeight(0);
  for (int second = 0; second < 50; ++second, Wait(absl::Seconds(1))) {
    for (const char name : {'a', 'c'})
      ASSERT_EQ(node(name).Health(), absl::OkStatus());
  }
}

TEST_F(ShardPodTest, APodWhoseOpenFailsCanBeDrained) {
  broken = {'c'};
  Launch("abc");
  node('c').SetWeight(0);
  Wait(absl::Seconds(4));
  EXPECT_TRUE(node('c').HasLeft());
  EXPECT_EQ(Write(1), kKeys);
}

TEST_F(ShardPodTest, PodsRecoverAfterOpenHasFailedOnAll) {
  broken = {'a', 'b', 'c'};
  Launch("abc");
  Wait(absl::Seconds(50));
  broken.clear();
  Wait(absl::Seconds(3));
  EXPECT_EQ(Write(1), kKeys);
  EXPECT_LT(Share("abc"), options.avoid_for);
}

TEST_F(ShardPodTest, ShardsWithoutAnOwnerGoToAllLivePods) {
  options.steady = absl::Minutes(1);
  Launch("abc");
  Start("def");
  ExpectHealth('f', "OK");
  Kill("abc");
  EXPECT_LT(Share("def"), 3 * options.ttl);
}

TEST_F(ShardPodTest, ASurgeDeployEndsEvenly) {
  Launch("abc");
  for (const std::string_view pair : {"ad", "be", "cf"}) {
    Start(pair.substr(1));
    ExpectHealth(pair[1], "OK");
    node(pair[0]).SetWeight(0);
    Wait(absl::Seconds(4));
    EXPECT_TRUE(node(pair[0]).HasLeft());
    Kill(pair.substr(0, 1));
    EXPECT_EQ(owners.size(), options.shards);
    Wait(2 * options.ttl);  // It may have been the keeper.
  }
  EXPECT_LT(Share("def"), absl::Seconds(1));
}

TEST_F(ShardPodTest, OutagesOfTheStoreDelayNoTakeOver) {
  options.steady = ShardOptions().steady;
  Launch("abc");
  for (int outages = 0; outages < 4; ++outages) {
    for (auto& [name, machine] : machines)
      machine.lease_error = absl::UnavailableError("down");
    Wait(absl::Seconds(7));
    for (auto& [name, machine] : machines)
      machine.lease_error = absl::OkStatus();
    Wait(3 * options.ttl);
  }
  ASSERT_EQ(owners.size(), options.shards);
  Kill(std::string(1, owners[0]));
  Wait(3 * options.ttl);
  EXPECT_EQ(owners.size(), options.shards);
}

TEST_F(ShardPodTest, TheLastPodsLeaveAtOnce) {
  Launch("ab");
  for (const char name : {'a', 'b'}) node(name).SetWeight(0);
  Wait(2 * options.poll);
  for (const char name : {'a', 'b'}) EXPECT_TRUE(node(name).HasLeft());
}

TEST_F(ShardPodTest, TheStatusAsksForNoDisk) {
  Launch("ab");
  Kill("b");
  node('a').SetWeight(0);
  Await([&] { return !Report().short_of_copies.empty(); });
  EXPECT_TRUE(Report().begin_anew);
  EXPECT_THAT(Notes(), ::testing::Not(HasSubstr("disk")));
}

TEST_F(ShardPodTest, PodsStartAnewOnAnEmptyStore) {
  Launch("ab");
  MoveBackAndForth();
  ExpectNewStartOn({});
}

TEST_F(ShardPodTest, PodsStartAnewOnARestoredStore) {
  Launch("ab");
  const Registers backup = stores["store"];
  MoveBackAndForth();
  ExpectNewStartOn(backup);
}

TEST_F(ShardPodTest, StatelessRefusesOptionsForData) {
  EXPECT_EQ(options.Validate(), absl::OkStatus());
  options.kept_data = true;
  EXPECT_THAT(options.Validate().ToString(), HasSubstr("use Durable"));
}

}  // namespace
}  // namespace operations
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Nodes that hold their lease and cannot serve, and nodes that stop in turn.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace operations {
namespace {

using ::testing::HasSubstr;

struct ShardSickNodeTest : ShardOperationsTest {
  void Found(std::string_view names, uint32_t replicas, uint32_t shards = 24) {
    options = ShardOptions::Durable(nullptr, replicas);
    options.create_table = notes_writes = notes_own_writes = true;
    options.shards = shards;
    Begin(names, replicas);
  }
  // Writes every key once a second, until all succeed.
  bool WritesReturnWithin(int seconds) {
    for (; seconds > 0 && Write(2) < kKeys; --seconds) Wait(absl::Seconds(1));
    return seconds > 0;
  }
  void ExpectWritesFor(int seconds) {
    for (; seconds > 0; seconds -= 5, Wait(absl::Seconds(5)))
      ASSERT_TRUE(WritesReturnWithin(3)) << Notes();
  }
  void ExpectCopiesWhileWritesFail(size_t least) {
    for (int second = 0; second < 90; ++second, Wait(absl::Seconds(1))) {
      Write(2);
      for (const auto& [shard, live] : Report().short_of_copies)
        ASSERT_GE(live, least);
    }
  }
  // Writes once a second, and expects the table to list at least `listed`
  // copies of each shard, also on dead nodes.
  void ExpectCopiesFor(int seconds, size_t listed) {
    for (; seconds > 0; --seconds, Wait(absl::Seconds(1))) {
      Write(2);
      for (const internal::ShardRow& row : Table().rows)
        ASSERT_GE(row.copies.size(), listed) << seconds;
    }
  }
  internal::ShardTable Table() {
    return internal::DecodeShardTable(stores["store"].values["shards"]).value();
  }
  char Leader() {
    Report();
    return router.Find("k").node[0];
  }
  void LoseNode(char name) {
    Kill({&name, 1});
    Fill(3);
  }
  void HangDisk(char name) {
    volume(name).mark.hangs = true;
    ExpectHealth(name, "the local store has not answered");
  }
  void ResumeDisk(char name) {
    volume(name).mark.hangs = false;
    for (const auto& read : std::exchange(volume(name).mark.hung, {})) read();
  }
  void RestartWithoutNetwork(std::string_view names) {
    options = ShardOptions::Durable(nullptr, 3);
    options.create_table = true;
    options.shards = 24;
    options.give_up_after = absl::Seconds(8);  // It is back before that.
    Begin(names, 3);
    Kill("a");
    machines['a'].is_cut_off = true;
    Start("a");
    ExpectHealth('a', "OK");
    ASSERT_GT(Member('a').leads, 0U);
    EXPECT_TRUE(WritesReturnWithin(35)) << Notes();
    ExpectHealth('a', "several nodes could not write to it");
    machines['a'].is_cut_off = false;
    ExpectAllCopies(names, 2);
  }
};

TEST_F(ShardSickNodeTest, AHungDiskGivesWayUntilItAnswers) {
  Found("abcd", 3);
  HangDisk('a');
  EXPECT_TRUE(WritesReturnWithin(10));
  ExpectWritesFor(120);
  EXPECT_FALSE(Member('a').is_live);
  ResumeDisk('a');
  ExpectAllCopies("abcd", 2);
}

TEST_F(ShardSickNodeTest, AHungDiskWithOneOfTwoCopiesIsReplacedByASpare) {
  Found("abc", 2);
  HangDisk('a');
  EXPECT_TRUE(WritesReturnWithin(15));
  ExpectAllCopies("bc", 2);
}

TEST_F(ShardSickNodeTest, S60_AHungDiskStaysIfNoNodeCanReplaceIt) {
  Found("ab", 2);
  HangDisk('a');
  ExpectCopiesWhileWritesFail(2);
  ResumeDisk('a');
  EXPECT_TRUE(WritesReturnWithin(2));
}

TEST_F(ShardSickNodeTest, ANodeThatHasGivenWayReturnsAtOnceIfItIsNeeded) {
  Found("abc", 3);
  HangDisk('a');
  EXPECT_TRUE(WritesReturnWithin(10));
  ResumeDisk('a');
  Kill("b");
  EXPECT_TRUE(WritesReturnWithin(25)) << Notes();
}

TEST_F(ShardSickNodeTest, ASlowDiskWithOneOfTwoCopiesGivesWay) {
  Found("abcd", 2);
  machines['a'].is_slow = true;
  EXPECT_TRUE(WritesReturnWithin(20));
  ExpectWritesFor(50);
  machines['a'].is_slow = false;
  ExpectAllCopies("abcd", 2);
}

TEST_F(ShardSickNodeTest, TheOnlyLeaderGivesWayIfItsDiskIsSlow) {
  Found("abc", 2, /*shards=*/1);
  machines[Leader()].is_slow = true;
  EXPECT_TRUE(WritesReturnWithin(20)) << Notes();
}

TEST_F(ShardSickNodeTest, TheOnlyLeaderGivesWayIfItsOpenFails) {
  Found("abc", 2, /*shards=*/1);
  const char leader = Leader();
  fault = [leader](char name, std::string_view, ShardId) {
    return name == leader ? absl::InternalError("bad") : absl::OkStatus();
  };
  for (auto& [name, machine] : machines)
    machine.lease_error = absl::UnavailableError("down");
  Wait(2 * options.ttl);
  for (auto& [name, machine] : machines) machine.lease_error = absl::OkStatus();
  ExpectHealth(leader, "could open none of its shards");
  EXPECT_TRUE(WritesReturnWithin(10)) << Notes();
}

TEST_F(ShardSickNodeTest, AHungDiskLeavesShardsThatLackACopy) {
  Found("abcd", 3);
  LoseNode('d');
  HangDisk('a');
  EXPECT_TRUE(WritesReturnWithin(10)) << Notes();
  Wait(options.ttl);
  EXPECT_FALSE(Member('a').is_live);
}

TEST_F(ShardSickNodeTest, ALeaderWhosePeersAllCrashStays) {
  Found("abc", 3);
  for (const std::string_view names : {"abc", "bca", "cab"}) {
    Kill(names.substr(1));
    for (int second = 0; second < 20; ++second, Wait(absl::Seconds(1))) {
      Write(2);
      ASSERT_EQ(node(names[0]).Health(), absl::OkStatus());
    }
    Start(names.substr(1));
    Settle("abc");
  }
}

TEST_F(ShardSickNodeTest, ALeaderThatReachesSomePeersStays) {
  Found("abcdef", 3);
  machines['a'].is_full = machines['b'].is_full = true;
  for (int second = 0; second < 20; ++second, Wait(absl::Seconds(1))) {
    Write(2);
    for (const char name : {'c', 'd', 'e', 'f'})
      ASSERT_EQ(node(name).Health(), absl::OkStatus());
  }
}

TEST_F(ShardSickNodeTest, ANodeThatIsBackJustInTimeGetsItsOwnShards) {
  Found("abcd", 3);
  LoseNode('d');
  const size_t copies = Member('a').copies;
  Wait(options.rebuild_after - options.steady);
  Start("d");
  Await([&] { return Report().short_of_copies.empty(); });
  EXPECT_EQ(Member('a').copies, copies);
}

TEST_F(ShardSickNodeTest, AtMinCopiesAMoveReplacesAFailingFollower) {
  Found("abcd", 2);
  notes_own_writes = false;
  machines['a'].is_slow = true;
  EXPECT_TRUE(WritesReturnWithin(20));
  ExpectWritesFor(45);
  EXPECT_EQ(Member('a').copies, Member('a').leads);
  ExpectCopiesWhileWritesFail(2);
}

TEST_F(ShardSickNodeTest, S59_ALeaderThatEvictsItselfStopsReadsFirst) {
  Found("abc", 3);
  std::string key = "k";
  while (router.Find(key).node != "a") key += "k";
  // The node cannot tell this from a write whose reply is lost.
  stores["store"].write_error = absl::UnavailableError("no reply");
  for (int second = 0; second < 12; ++second, Wait(absl::Seconds(1))) {
    if (const auto pass = node('a').Write(key, 0); pass.ok())
      node('a').NoteWrite(*pass, "a", absl::DeadlineExceededError("slow"));
  }
  EXPECT_THAT(node('a').Read(key, 0).status().ToString(), HasSubstr("moving"));
  stores["store"].write_error = absl::OkStatus();
  EXPECT_TRUE(WritesReturnWithin(5));
}

TEST_F(ShardSickNodeTest, OneOfFourNodesRestartsWithoutANetwork) {
  RestartWithoutNetwork("abcd");
}

TEST_F(ShardSickNodeTest, OneOfThreeNodesRestartsWithoutANetwork) {
  RestartWithoutNetwork("abc");
}

TEST_F(ShardSickNodeTest, ANodeWithOneOfTwoCopiesThatReachesNoPeerGivesWay) {
  Found("abcd", 2);
  machines['a'].is_cut_off = true;
  EXPECT_TRUE(WritesReturnWithin(25)) << Notes();
}

// This host stops at the first follower that fails.
TEST_F(ShardSickNodeTest, ALeaderOfOneShardWithoutPeersEvictsNoHealthyCopy) {
  Found("abc", 3, /*shards=*/1);
  const char leader = Leader();
  machines[leader].is_cut_off = true;
  EXPECT_TRUE(WritesReturnWithin(12)) << Notes();
  ExpectHealth(leader, "reaches no other node");
}

TEST_F(ShardSickNodeTest, ANodeThatLeadsNothingRestartsWithoutANetwork) {
  Found("abc", 3, /*shards=*/1);
  const char follower = Leader() == 'a' ? 'b' : 'a';
  machines[follower].is_cut_off = true;
  Kill({&follower, 1});
  Start({&follower, 1});
  ExpectHealth(follower, "OK");
  ASSERT_EQ(Member(follower).copies, 1U);
  EXPECT_TRUE(WritesReturnWithin(40)) << Notes();
  EXPECT_EQ(Member(follower).copies, 0U);
}

TEST_F(ShardSickNodeTest, AnIdleFollowerStays) {
  Found("abc", 3, /*shards=*/1);
  Kill("abc");
  Start("abc");
  Wait(3 * options.ttl);
  for (int step = 0; step < 12; ++step, Wait(options.ttl))
    ASSERT_TRUE(Report().short_of_copies.empty()) << Notes();
}

TEST_F(ShardSickNodeTest, ANodeWithoutPeersLeavesShardsThatLackACopy) {
  Found("abcd", 3);
  LoseNode('d');
  machines['b'].is_cut_off = true;
  EXPECT_TRUE(WritesReturnWithin(25)) << Notes();
}

TEST_F(ShardSickNodeTest, ANodeRestartsWithoutANetworkWhileAnotherIsDown) {
  Found("abcd", 3);
  LoseNode('d');
  machines['b'].is_cut_off = true;
  Kill("b");
  Start("b");
  EXPECT_TRUE(WritesReturnWithin(40)) << Notes();
}

TEST_F(ShardSickNodeTest, ALeaderWhoseFollowersFailInTurnStays) {
  Found("abcd", 3, /*shards=*/3);
  LoseNode('d');
  machines['c'].is_cut_off = true;
  Kill("c");
  Start("c");
  for (int second = 0; second < 20; ++second, Wait(absl::Seconds(1))) {
    Write(2);
    for (const char name : {'a', 'b'})
      ASSERT_EQ(node(name).Health(), absl::OkStatus());
  }
}

TEST_F(ShardSickNodeTest, ANodeLosesItsPeersWhileAnotherReboots) {
  Found("abc", 3);
  LoseNode('c');
  machines['a'].is_cut_off = true;
  Start("c");
  EXPECT_TRUE(WritesReturnWithin(50)) << Notes();
  machines['a'].is_cut_off = false;
  ExpectAllCopies("abc", 2);
}

TEST_F(ShardSickNodeTest, ALeaderThatReachesNeitherFollowerNorSpareGivesWay) {
  Found("abc", 2, /*shards=*/1);
  machines[Leader()].is_cut_off = true;
  EXPECT_TRUE(WritesReturnWithin(45)) << Notes();
}

TEST_F(ShardSickNodeTest, ShardsThatLackACopySurviveAFaultOfTheWholeNetwork) {
  Found("abcde", 3);
  LoseNode('e');
  for (auto& [name, machine] : machines) machine.is_cut_off = true;
  ExpectCopiesWhileWritesFail(1);
  for (auto& [name, machine] : machines) machine.is_cut_off = false;
  ExpectAllCopies("abcd", 3);
}

TEST_F(ShardSickNodeTest, S60_AFaultOfTheWholeNetworkCostsOneCopy) {
  Found("abcde", 3);
  for (auto& [name, machine] : machines) machine.is_cut_off = true;
  ExpectCopiesWhileWritesFail(2);
  for (auto& [name, machine] : machines) machine.is_cut_off = false;
  EXPECT_TRUE(WritesReturnWithin(10));
}

TEST_F(ShardSickNodeTest, S61_AShardThatIsOpenWithoutAFollowerServesNothing) {
  Found("abc", 3, /*shards=*/1);
  const char leader = Leader();
  const std::string rebooting(1, leader == 'a' ? 'b' : 'a');
  machines[leader == 'c' ? 'b' : 'c'].is_cut_off = true;
  Kill(rebooting);
  Await([&] { return Member(rebooting[0]).copies == 0; });
  bool is_sending = false;
  fault = [&](char, std::string_view call, ShardId) {
    is_sending = is_sending || call == "Send";
    return call == "Send" ? absl::CancelledError() : absl::OkStatus();
  };
  Start(rebooting);
  Await([&] { return is_sending; });
  EXPECT_EQ(Readable(1), 0U);
  EXPECT_EQ(Write(2), 0U);
}

// The follower may have a failed write that the leader lacks, and a host need
// not equalize two replicas. The leader's partial Open succeeds, and its move
// fails.
TEST_F(ShardSickNodeTest, S62_WithTwoReplicasNoFollowerLeadsBesideItsLeader) {
  equalizes_two = true;
  Found("abc", 2, /*shards=*/1);
  const std::string leader(1, Leader());
  machines[leader[0]].is_cut_off = true;
  Kill(leader);
  Start(leader);
  Await([&] {
    const internal::ShardTable table = Table();
    const internal::ShardRow& row = table.rows[0];
    if (!row.Has(table.Find(leader))) return true;
    EXPECT_EQ(table.IdsOf(row)[0], leader);
    return false;
  });
}

TEST_F(ShardSickNodeTest, S63_ANodeWithoutPeersKeepsARebootingCopyListed) {
  equalizes_two = true;
  Found("abc", 2);
  machines['a'].is_cut_off = true;
  ExpectCopiesFor(2, 1);
  Kill("b");
  ExpectCopiesFor(20, 1);
  EXPECT_THAT(Notes(), HasSubstr("because it seems to reach no other node"));
  Start("b");
  EXPECT_TRUE(WritesReturnWithin(80)) << Notes();
}

TEST_F(ShardSickNodeTest, ADiskThatHungBesideANodeWithoutPeersKeepsItsCopies) {
  equalizes_two = true;
  Found("abc", 2);
  machines['a'].is_cut_off = true;
  volume('b').mark.hangs = true;
  ExpectCopiesFor(20, 1);
  ResumeDisk('b');
  EXPECT_TRUE(WritesReturnWithin(80)) << Notes();
}

TEST_F(ShardSickNodeTest, ANodeWithALastCopyLeavesItsOtherShards) {
  equalizes_two = true;
  Found("abcd", 2);
  const auto stuck = [&] {
    const internal::ShardTable table = Table();
    size_t count = 0;
    for (const internal::ShardRow& row : table.rows)
      count += row.copies.size() > 1 && row.Has(table.Find("a")) ? 1U : 0U;
    return count;
  };
  Kill("b");
  machines['a'].is_cut_off = true;
  for (int second = 0; second < 130 && stuck() > 0; ++second)
    ExpectCopiesFor(1, 1);
  EXPECT_EQ(stuck(), 0U) << Notes();
  EXPECT_GT(Member('a').copies, 0U);
  machines['a'].is_cut_off = false;
  EXPECT_TRUE(WritesReturnWithin(15)) << Notes();
}

TEST_F(ShardSickNodeTest, TwoCopiesStayListedWhileTheWholeNetworkIsDown) {
  equalizes_two = true;
  Found("abc", 2);
  for (auto& [name, machine] : machines) machine.is_cut_off = true;
  ExpectCopiesFor(100, 2);
  machines['a'].is_cut_off = machines['b'].is_cut_off = false;
  EXPECT_TRUE(WritesReturnWithin(80)) << Notes();
}

TEST_F(ShardSickNodeTest, AShardThatRefusesWritesSoonRetriesAFailedMove) {
  Found("abc", 2);
  machines['a'].is_full = machines['b'].is_full = true;
  Kill("c");
  Wait(absl::Seconds(30));
  ASSERT_LT(Write(2), kKeys);
  machines['a'].is_full = machines['b'].is_full = false;
  EXPECT_TRUE(WritesReturnWithin(10)) << Notes();
}

TEST_F(ShardSickNodeTest, ACrashLoopDelaysNoOverdueRebuild) {
  Found("abcd", 3);
  for (int crashes = 0; crashes < 12; ++crashes) {
    Kill("d");
    Start("d");
    ExpectHealth('d', "OK");
    Wait(absl::Seconds(5));
  }
  EXPECT_EQ(Member('d').copies, 0U);
  EXPECT_TRUE(Report().short_of_copies.empty());
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardSickNodeTest, LostLeasesDelayNoOverdueRebuild) {
  Found("abcd", 3);
  for (int outages = 0; outages < 4; ++outages) {
    for (auto& [name, machine] : machines)
      machine.lease_error = absl::UnavailableError("down");
    Wait(absl::Seconds(7));
    for (auto& [name, machine] : machines)
      machine.lease_error = absl::OkStatus();
    Wait(absl::Seconds(15));
  }
  Kill("d");
  Wait(options.rebuild_after + 5 * options.ttl);
  EXPECT_EQ(Member('d').copies, 0U);
  EXPECT_TRUE(Report().short_of_copies.empty()) << Notes();
}

TEST_F(ShardSickNodeTest, S58_TheMajorityThatStoppedFirstServes) {
  Found("abc", 3);
  Kill("ab");
  Wait(absl::Seconds(40));
  EXPECT_THAT(Notes(), HasSubstr("c awaits: lets 24 shards wait"));
  Kill("c");
  Start("ab");
  Wait(4 * options.ttl);
  EXPECT_EQ(Readable(1), kKeys);
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardSickNodeTest, AMajorityServesAfterThreeStopsInTurn) {
  Found("abc", 3);
  Kill("a");
  Fill(3);
  Kill("b");
  Wait(absl::Seconds(25));
  Kill("c");
  Start("ab");
  Wait(5 * options.ttl);
  EXPECT_EQ(Readable(3), kKeys);
  EXPECT_EQ(Write(4), kKeys);
}

TEST_F(ShardSickNodeTest, ALoneNodeServesAllReadsAfterRebuildAfter) {
  Found("abc", 3);
  Kill("ab");
  Wait(options.rebuild_after + 4 * options.ttl);
  EXPECT_EQ(Readable(1), kKeys);
}

TEST_F(ShardSickNodeTest, ADiskThatWasFullHasLostNoData) {
  Found("ab", 1);
  EXPECT_FALSE(node('a').HasStopped());
  volume('a').mark.write_error = absl::ResourceExhaustedError("disk full");
  Await([&] { return node('a').HasStopped(); });
  EXPECT_TRUE(absl::IsResourceExhausted(node('a').Health()));
  EXPECT_THAT(node('a').Health().ToString(), HasSubstr("no data is lost"));
  volume('a').mark.write_error = absl::OkStatus();
  Kill("a");
  Start("a");
  ExpectAllCopies("ab", 1);
}

}  // namespace
}  // namespace operations
}  // namespace trivet

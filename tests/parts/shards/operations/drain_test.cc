// SPDX-License-Identifier: Apache-2.0
//
// Drains: from the program and from outside, across restarts, and stuck.

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/host/completion.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
namespace operations {
namespace {

struct ShardDrainTest : ShardOperationsTest {
  absl::Status Order(const std::string& id, bool is_drained) {
    return router.SetDrained(id, is_drained, kFuture).get();
  }
  void Restart(std::string_view name) {
    Kill(name);
    Start(name);
  }
  void ExpectEmptyForGood(char name) {
    Await([&] { return node(name).HasLeft(); });
    Wait(absl::Minutes(5));
    EXPECT_TRUE(node(name).HasLeft());
  }
};

TEST_F(ShardDrainTest, OutlastsRestartsUntilAnotherWeightIsSet) {
  Begin("abc", 2);
  node('c').SetWeight(0);
  Await([&] { return Member('c').copies < 16; });
  ASSERT_GT(Member('c').copies, 0U);
  Restart("c");
  ExpectEmptyForGood('c');
  Restart("c");
  ExpectEmptyForGood('c');
  ExpectNote("c drain: has no shards left, and can be stopped; it stays empty");
  node('c').SetWeight(1);
  ExpectAllCopies("abc", 1);
  Restart("c");
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardDrainTest, WithoutLocalARestartEndsTheProgramsOwnDrain) {
  machines['c'].has_local = false;
  Begin("abc", 2);
  node('c').SetWeight(0);
  ExpectEmptyForGood('c');
  Restart("c");
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardDrainTest, AnOrderOutlastsRestartsAndItsEndRestoresTheWeight) {
  machines['c'].has_local = false;
  Begin("abc", 2);
  node('c').SetWeight(3);
  Wait(absl::Seconds(1));
  EXPECT_TRUE(Order("c", true).ok());
  ExpectEmptyForGood('c');
  EXPECT_TRUE(Order("c", false).ok());
  Await([&] { return Member('c').weight == 3; });

  EXPECT_TRUE(Order("c", true).ok());
  Restart("c");
  ExpectEmptyForGood('c');
  Kill("c");
  Await([&] { return Report().nodes.size() == 2; });
  EXPECT_TRUE(Order("c", false).ok());
  Start("c");
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardDrainTest, AnOrderIsRefusedForAnUnknownOrOldNode) {
  machines['b'].is_old = true;
  Begin("ab", 1);
  EXPECT_THAT(Order("x", true).ToString(),
              ::testing::HasSubstr(R"(no node "x"; its nodes are "a", "b")"));
  EXPECT_TRUE(absl::IsFailedPrecondition(Order("b", true)));
}

TEST_F(ShardDrainTest, SaysThatTooFewNodesAreLeft) {
  Begin("abc", 3);
  EXPECT_TRUE(Order("c", true).ok());
  ExpectNote("c drain: is to be drained");
  ExpectNote(
      "c drain: still has 24 shards; the drain is stuck, because it needs 3 "
      "live nodes with a weight above 0, and the cluster has 2");
}

TEST_F(ShardDrainTest, PassesABadShardAndNamesIt) {
  Begin("abc", 2);
  fault = [](char, std::string_view call, ShardId shard) {
    return call == "Send" && shard == 0 ? absl::InternalError("bad sector")
                                        : absl::OkStatus();
  };
  const char follower = router.CopiesOf(0)[1].node[0];
  const char leader = router.CopiesOf(0)[0].node[0];
  node(follower).SetWeight(0);
  Wait(absl::Seconds(20));
  EXPECT_EQ(Member(follower).copies, 1U);
  for (int minute = 0; minute < 5; ++minute, Wait(absl::Seconds(61))) {
    EXPECT_THAT(Notes(), ::testing::ContainsRegex(
                             "still has 1 shard; the drain is held up on .*: "
                             "Send of shard 0 to .* has failed for .*sector"));
    EXPECT_TRUE(absl::IsInternal(node(leader).LastHostError()));
  }
  fault = nullptr;
  ExpectEmptyForGood(follower);
  EXPECT_TRUE(node(leader).LastHostError().ok());
}

TEST_F(ShardDrainTest, NamesAPassThatIsNeverGivenBack) {
  Begin("ab", 1);
  const char leader = router.Find("key").node[0];
  const auto pass = node(leader).Write("key", 0);
  node(leader).SetWeight(0);
  ExpectNote(": Pass of shard " + std::to_string(pass.value().shard()));
}

}  // namespace
}  // namespace operations
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Faults that could stall a cluster, and what its operator sees.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
namespace operations {
namespace {

struct ShardStallTest : ShardOperationsTest {
  // Kills d whenever it has joined. Returns the crashes until it has no copy.
  int CrashInALoop() {
    int crashes = 0;
    for (; crashes < 10 && Member('d').copies > 0; ++crashes) {
      Kill("d");
      Start("d");
      ExpectHealth('d', "OK");
    }
    return crashes;
  }
};

TEST_F(ShardStallTest, OneShardThatCannotBeSentBlocksNoOther) {
  fault = [](char, std::string_view call, ShardId shard) {
    return call == "Send" && shard == 0 ? absl::InternalError("bad sector")
                                        : absl::OkStatus();
  };
  options.replicas = 2;
  Start("a");
  Await([&] { return Member('a').copies == 24; });
  Start("b");
  ExpectNote("b no_shards: ");
  Wait(absl::Seconds(30));
  EXPECT_EQ(Report().short_of_copies.size(), 1U);
  EXPECT_THAT(Notes(), ::testing::HasSubstr(
                           R"(a host_error: Send of shard 0 to "b" has)"));
  const std::vector<ShardHostError> errors = node('a').HostErrors();
  ASSERT_EQ(errors.size(), 1U);
  EXPECT_EQ(errors[0].shard, 0U);
  EXPECT_EQ(errors[0].call, "Send");
  EXPECT_THAT(errors[0].peers, ::testing::ElementsAre("b"));
  EXPECT_EQ(node('a').Counters().failed_sends, 5U);
  EXPECT_EQ(node('a').Counters().sends, 5U + 23U);

  Kill("b");  // The Send is no longer needed.
  Await([&] { return node('a').LastHostError().ok(); });
}

TEST_F(ShardStallTest, ACallThatHangsIsShown) {
  Begin("a", 1);
  fault = [](char, std::string_view call, ShardId) {
    return call == "Send" ? absl::CancelledError("") : absl::OkStatus();
  };
  Start("b");
  ExpectNote(R"(to "b" has not ended after)");
  EXPECT_TRUE(absl::IsDeadlineExceeded(node('a').LastHostError()));
}

TEST_F(ShardStallTest, AFullDiskShowsInItsPeersErrors) {
  Begin("abcd", 3);
  machines['d'].is_full = true;
  Kill("a");
  ExpectNote("the disk of d is full");
  EXPECT_THAT(node('b').LastHostError().ToString(),
              ::testing::ContainsRegex(R"(of shard [0-9]+ .*"d".* is full)"));
  Kill("d");  // As the guide says.
  Await([&] { return Readable(1) == kKeys; });
}

TEST_F(ShardStallTest, ARefusedLeaseIsShownWithItsCause) {
  Begin("abc", 2);
  machines['a'].lease_error = absl::PermissionDeniedError("no UPDATE");
  ExpectNote("a not_joined: has lost its lease");
  ExpectNote("no UPDATE");
  ExpectHealth('a', "no UPDATE");
  machines['a'].lease_error = absl::OkStatus();
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardStallTest, HealthRecoversAfterAPasswordWasWrongForAMoment) {
  Begin("abc", 2);
  for (auto& [name, machine] : machines)
    machine.lease_error = absl::UnauthenticatedError("wrong password");
  Wait(absl::Milliseconds(1500));
  for (auto& [name, machine] : machines) machine.lease_error = absl::OkStatus();
  Wait(2 * options.ttl);
  for (const char name : {'a', 'b', 'c'})
    EXPECT_EQ(node(name).Health(), absl::OkStatus());
}

TEST_F(ShardStallTest, ACrashLoopOfAllNodesKeepsEnoughCopiesForWrites) {
  options.min_copies = 2;
  Begin("abc", 3);
  for (int crashes = 0; crashes < 5; ++crashes) {
    Kill("abc");
    Start("abc");
    Wait(options.ttl + absl::Seconds(4));
    size_t copies = 0;
    for (const char name : {'a', 'b', 'c'}) copies += Member(name).copies;
    EXPECT_GE(copies, 2U * 24) << "after crash " << crashes;
  }
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardStallTest, ANodeInACrashLoopLosesItsCopies) {
  options.give_up_after = absl::Seconds(30);
  Begin("abcd", 2);
  EXPECT_EQ(CrashInALoop(), 4);
  Wait(absl::Seconds(5));
  Kill("d");
  EXPECT_EQ(Write(2), kKeys);
  Start("d");
  ExpectAllCopies("abcd", 2);
}

TEST_F(ShardStallTest, ACrashLoopEndsAlsoForANodeWithoutData) {
  options.give_up_after = absl::Seconds(30);
  options.begin_anew = true;
  machines['d'].has_local = false;
  Begin("abcd", 1);
  EXPECT_EQ(CrashInALoop(), 4);
}

TEST_F(ShardStallTest, ACrashLoopKeepsTheOnlyCopy) {
  Begin("abcd", 1);
  EXPECT_EQ(CrashInALoop(), 10);
  ExpectAllCopies("abcd", 1);
}

TEST_F(ShardStallTest, LeadersReturnToTheirShare) {
  Begin("abc", 3);
  for (const char* const name : {"a", "b"}) {
    Kill(name);
    Await([&] { return Member(name[0]).copies == 0; });
    Start(name);
    Settle("abc");
  }
  for (const char name : {'a', 'b', 'c'}) EXPECT_EQ(Member(name).leads, 8U);
}

TEST_F(ShardStallTest, TwoProcessesWithOneIdAreShownWhileBothRun) {
  Begin("abc", 2);
  machines['t'].id = "a";
  Start("t");
  ExpectHealth('t', "another process has this id");
  Wait(absl::Seconds(1));
  for (int second = 0; second < 60; ++second, Wait(absl::Seconds(1)))
    ASSERT_THAT(Notes(), ::testing::StartsWith("a duplicate_id: "));
  Kill("t");
  Await([&] { return Notes().empty(); });
}

TEST_F(ShardStallTest, TheErrorAndTheReportNameTheDeadNodes) {
  Begin("abcd", 1);
  std::string key = "k";
  while (router.Find(key).node != "c") key += "k";
  Kill("cd");
  Wait(absl::Seconds(30));
  EXPECT_THAT(node('a').Read(key, 0).status().ToString(),
              ::testing::ContainsRegex(R"(^UNAVAILABLE.* waits for "c")"));
  EXPECT_THAT(std::string(node('a').Read(key, 0).status().message()),
              ::testing::EndsWith(" (runbook: shard-last-copy-lost)"));
  EXPECT_EQ(Report().waiting_for,
            (decltype(ShardReport::waiting_for){{{"c"}, 6}, {{"d"}, 6}}));
  const auto copies = router.CopiesOf(node('a').ShardOf(key));
  ASSERT_EQ(copies.size(), 1U);
  EXPECT_EQ(copies[0].node, "c");
  EXPECT_FALSE(copies[0].is_live);
}

TEST_F(ShardStallTest, AnUnreadableStatusStopsNothingAndIsKept) {
  stores["store"].values["shards/status/a"] = {"junk", 1};
  Begin("ab", 2);
  EXPECT_THAT(node('a').SafetyWarnings(),
              ::testing::Contains(::testing::HasSubstr("is damaged")));
  ExpectNote(R"(a no_status: register "shards/status/a": it is damaged)");
  EXPECT_EQ(stores["store"].values["shards/status/a"].value, "junk");
}

TEST_F(ShardOperationsTest, NodesAndRoutersAgreeOnWhoHasAShard) {
  EXPECT_FALSE(router.ShardOf("key").has_value());
  Begin("abc", 2);
  EXPECT_EQ(router.ShardOf("key"), node('a').ShardOf("key"));
  EXPECT_THAT(router.CopiesOf(24), ::testing::IsEmpty());
  size_t led = 0;
  for (const char name : {'a', 'b', 'c'}) {
    for (const ShardId shard : node(name).LedShards()) {
      ++led;
      const std::vector<ShardRouter::Copy> copies = router.CopiesOf(shard);
      ASSERT_EQ(copies.size(), 2U);
      EXPECT_EQ(copies[0].node[0], name);
      EXPECT_EQ(volume(copies[1].node[0]).shards[shard],
                volume(name).shards[shard]);
    }
  }
  EXPECT_EQ(led, 24U);
  Pause('a', absl::Minutes(1));
  Wait(options.ttl);
  EXPECT_THAT(node('a').LedShards(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace operations
}  // namespace trivet

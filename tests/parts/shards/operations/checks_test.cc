// SPDX-License-Identifier: Apache-2.0
//
// The operator's checks and warnings, a change of the copies, and a slow node.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/shards/table/cluster_format.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/host/completion.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace operations {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

struct ShardChecksTest : ShardOperationsTest {
  absl::Status Accept(const std::string& id) {
    return router.AcceptDisk(id, kFuture).get();
  }
  // The disk of b then has all acknowledged writes.
  void LoseADiskWhileBIsAbsent() {
    options.min_copies = 2;
    Begin("ab", 2);
    Kill("b");
    Await([&] { return Member('b').copies == 0; });
    EXPECT_THAT(CanStop("b").ToString(), HasSubstr("only one live copy"));
    Kill("a");
    volume('a') = {};
    Start("a");
    ExpectNote("b absent: is down and no longer listed");
  }
  void Restart(const std::string& name) {
    Kill(name);
    Start(name);
    ExpectHealth(name[0], "OK");
  }
};

TEST_F(ShardChecksTest, DisksAreReplacedInTurn) {
  options.min_copies = 2;
  Begin("abc", 3);
  EXPECT_TRUE(absl::IsNotFound(CanStop("typo")));
  for (const std::string name : {"a", "b", "c"}) {
    Await([&] { return CanStop(name).ok(); });
    Kill(name);
    volume(name[0]) = {};
    Start(name);
  }
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardChecksTest, ADeadPeerThatIsStillListedGivesNoProof) {
  options.give_up_after = absl::Hours(1);
  Begin("ab", 2);
  EXPECT_EQ(CanStop("b"), absl::OkStatus());
  Kill("a");
  EXPECT_THAT(CanStop("b").ToString(), HasSubstr(R"("a" gave no proof)"));
}

TEST_F(ShardChecksTest, TheOnlyCopyMustBeDrainedFirst) {
  Begin("ab", 1);
  EXPECT_THAT(CanStop("a").ToString(), HasSubstr("drain it first"));
  node('a').SetWeight(0);
  Await([&] { return CanStop("a").ok(); });
  EXPECT_EQ(Stored('b', 1), kKeys);
}

TEST_F(ShardChecksTest, AnEmptyDiskDoesNotReplaceAStruckCopy) {
  options.min_copies = 2;
  Begin("abc", 3);
  Kill("c");
  Fill(2);
  Kill("b");
  Await([&] { return Member('b').copies == 0; });
  Kill("a");
  volume('a') = {};
  Start("abc");
  ExpectNote("b best_copy: has the newest copy that is at hand of 24");
  EXPECT_THAT(Accept("a").ToString(), HasSubstr(R"("b" has a newer copy)"));
  EXPECT_FALSE(Accept("c").ok());
  EXPECT_EQ(Accept("b"), absl::OkStatus());
  ExpectAllCopies("abc", 2);
}

TEST_F(ShardChecksTest, AnEmptyDiskDoesNotReplaceTheCopyOfAnAbsentNode) {
  LoseADiskWhileBIsAbsent();
  Start("c");  // A new member rewrites the list of nodes that have had a disk.
  ExpectHealth('c', "OK");
  EXPECT_THAT(Accept("a").ToString(),
              HasSubstr(R"("b" is down, and may have)"));
  Start("b");
  ExpectNote("b best_copy");
  EXPECT_EQ(Accept("b"), absl::OkStatus());
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardChecksTest, ADrainGivesAnAbsentNodeUp) {
  LoseADiskWhileBIsAbsent();
  ASSERT_EQ(router.SetDrained("b", true, kFuture).get(), absl::OkStatus());
  EXPECT_THAT(Notes(), ::testing::Not(HasSubstr("absent")));
  EXPECT_EQ(Accept("a"), absl::OkStatus());
}

TEST_F(ShardChecksTest, ABackupWithADamagedDateCountsAsTheOlderOne) {
  Begin("ab", 2);
  Volume damaged = volume('a');
  damaged.mark.values.at(internal::kLocalDateKey).value.back() ^= 1;
  const Volume intact = volume('b');
  Wait(options.poll * 1.1);
  Kill("ab");
  volume('a') = damaged;
  volume('b') = intact;
  Start("ab");
  ExpectNote("b best_copy: has the newest copy that is at hand of 24");
}

TEST_F(ShardChecksTest, ADiskThatRefusesItsDateStopsItsNode) {
  Begin("ab", 2);
  volume('a').mark.is_denied = [](const std::string& key) {
    return key == internal::kLocalDateKey;
  };
  ExpectHealth('a', "the local store failed");
}

TEST_F(ShardChecksTest, NodesNoticeThatTheirLockStoresDiffer) {
  Begin("ab", 2);
  machines['c'].lock_url = "other";
  Start("c");
  ExpectNote("other_locks: is declared dead again and again");
  Kill("c");
  Await([&] { return !absl::StrContains(Notes(), "other_locks"); });
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardChecksTest, AnOlderBackupDoesNotReplaceALaterOne) {
  Begin("ab", 2);
  Volume older = volume('a');
  older.mark.values.at(internal::kLocalDateKey).value = internal::EncodeDate(1);
  Fill(2);
  const Volume later = volume('b');
  Wait(options.poll * 1.1);
  Kill("ab");
  volume('a') = older;
  volume('b') = later;
  Start("ab");
  ExpectNote("b best_copy: has the newest copy that is at hand of 24");
  EXPECT_THAT(Accept("a").ToString(), HasSubstr(R"("b" has a newer copy)"));
  EXPECT_EQ(Accept("b"), absl::OkStatus());
  ExpectAllCopies("ab", 2);
}

TEST_F(ShardChecksTest, NeitherOfTwoBackupsOfOneMinuteIsCalledTheNewest) {
  Begin("ab", 2);
  const Volume older = volume('a');
  Fill(2);
  const Volume later = volume('b');
  Wait(options.poll * 1.1);
  Kill("ab");
  volume('a') = older;
  volume('b') = later;
  Start("ab");
  ExpectNote("accept the node whose backup you took last");
  EXPECT_THAT(Notes(), ::testing::Not(HasSubstr("newest")));
  EXPECT_EQ(Accept("b"), absl::OkStatus());
  ExpectAllCopies("ab", 2);
}

TEST_F(ShardChecksTest, AnEmptyDiskDoesNotReplaceABackup) {
  Begin("ab", 2);
  const Volume backup = volume('b');
  Wait(options.poll * 1.1);
  Kill("ab");
  volume('a') = {};
  volume('b') = backup;
  Start("ab");
  ExpectNote("b best_copy");
  EXPECT_THAT(Accept("a").ToString(), HasSubstr(R"("b" has a newer copy)"));
  EXPECT_EQ(Accept("b"), absl::OkStatus());
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardChecksTest, OneCopyBecomesThree) {
  Begin("abc", 1);
  EXPECT_THAT(SetCopies(3).ToString(), HasSubstr("first restart each node"));
  options.replicas = 3;
  for (const char* const name : {"a", "b", "c"}) Restart(name);
  ExpectNote("a fewer_copies: has replicas=3, but the table has 1");
  Await([&] { return SetCopies(3).ok(); });
  ExpectAllCopies("abc", 1);
  machines['a'].configure = [](ShardOptions* o) { o->replicas = 2; };
  Kill("a");
  Start("a");
  ExpectNote("a not_joined: has stopped: it has replicas=3");
}

TEST_F(ShardChecksTest, AcknowledgingOneOfSeveralCopiesIsAWarning) {
  machines['b'].configure = [](ShardOptions* o) { o->min_copies = 2; };
  Begin("ab", 2);
  EXPECT_THAT(node('a').SafetyWarnings(), Contains(HasSubstr("min_copies=1")));
  EXPECT_THAT(node('b').SafetyWarnings(), ::testing::IsEmpty());
  EXPECT_EQ(router.Diagnose(kFuture).get().value().notes.at(0).kind,
            "one_copy");
}

TEST_F(ShardChecksTest, MistypedAndTooFewZonesAreWarnings) {
  options.spread_over_zones = true;
  machines['a'].zone = machines['b'].zone = "eu-1a";
  machines['c'].zone = "eu-1A";
  Begin("ab", 2);
  ExpectNote("a few_zones");
  Start("c");
  ExpectNote("c zone_typo");
  EXPECT_THAT(Notes(), ::testing::Not(HasSubstr("few_zones")));
}

TEST_F(ShardChecksTest, ASlowNodeLosesItsCopiesDownToMinCopies) {
  notes_writes = true;
  options.min_copies = 2;
  Begin("abc", 3);
  machines['c'].is_slow = machines['c'].is_full = true;
  Await([&] { return Write(2) < kKeys && !Notes().empty(); });
  EXPECT_THAT(Notes(), HasSubstr(R"(writes on "c" have failed)"));
  Fill(2);
  machines['b'].is_slow = machines['b'].is_full = true;
  for (int second = 0; second < 60; ++second) {
    Write(3);
    Wait(absl::Seconds(1));
  }
  for (const auto& [shard, live] : Report().short_of_copies)
    EXPECT_GE(live, 2U);
  for (auto& [name, machine] : machines)
    machine.is_slow = machine.is_full = false;
  Fill(4);
  ExpectAllCopies("abc", 4);
}

TEST_F(ShardChecksTest, ANodeThatFailsHalfOfItsWritesLosesItsCopies) {
  notes_writes = true;
  options.min_copies = 2;
  Begin("abc", 3);
  machines['c'].is_slow = true;
  machines['c'].slow_every = 2;
  EXPECT_TRUE(Await([&] { return Write(2) == kKeys; }));
}

TEST_F(ShardChecksTest, RareFailuresCostNoCopy) {
  notes_writes = true;
  Begin("abc", 3);
  machines['c'].is_slow = true;
  machines['c'].slow_every = 20;
  for (int second = 0; second < 60; ++second) {
    EXPECT_LT(Write(2), kKeys);
    Wait(absl::Seconds(1));
  }
  EXPECT_TRUE(Report().short_of_copies.empty());
}

TEST_F(ShardChecksTest, NodesStopServingWhileTheStoreRefusesTheirMarks) {
  Begin("ab", 2);
  stores["store"].write_error = absl::PermissionDeniedError("no UPDATE");
  ExpectHealth('a', "the store refuses its mark");
  ExpectHealth('b', "the store refuses its mark");
  EXPECT_EQ(Write(2), 0U);
  stores["store"].write_error = absl::OkStatus();
  Fill(3);
  ExpectAllCopies("ab", 3);
}

TEST_F(ShardChecksTest, NodesStopServingWhileTheirMarksTimeOut) {
  Begin("ab", 2);
  stores["store"].write_error = absl::UnavailableError("lock timeout");
  const auto takes_writes = [&] {
    return node('a').Write("k", 0).status().ok() ||
           node('b').Write("k", 0).status().ok();
  };
  Wait(options.poll + options.ttl);
  EXPECT_TRUE(takes_writes());
  Wait(options.poll + 2 * options.ttl);
  EXPECT_FALSE(takes_writes());
  stores["store"].write_error = absl::OkStatus();
  ExpectHealth('a', "OK");
  Fill(4);
  ExpectAllCopies("ab", 4);
}

TEST_F(ShardChecksTest, ANodeWithoutAShardToGetIsNotToldToWait) {
  options.shards = 2;
  Start("abc");
  Await([&] { return Write(1) == kKeys; });
  Wait(absl::Minutes(1));
  EXPECT_THAT(Notes(), HasSubstr("used up"));
}

TEST_F(ShardChecksTest, FewerCopiesNeedProofOfThoseThatRemain) {
  Begin("abc", 2);
  Kill("a");
  volume('a') = {};
  Await([&] { return SetCopies(1).ok(); });
  options.replicas = 1;
  ExpectAllCopies("bc", 1);
}

TEST_F(ShardChecksTest, ANodeThatReturnsKeepsTheLastCopies) {
  options.rebuild_after = absl::Seconds(1);  // A receiver keeps its old copy.
  Begin("abc", 2);
  const size_t own = Stored('c', 1);
  Kill("c");
  Settle("ab");
  Kill("ab");
  volume('a') = volume('b') = {};
  Start("c");
  ExpectNote("c best_copy");
  ASSERT_EQ(router.SetDrained("c", true, kFuture).get(), absl::OkStatus());
  ExpectNote("keep its disk");
  ASSERT_EQ(router.SetDrained("c", false, kFuture).get(), absl::OkStatus());
  EXPECT_EQ(Accept("c"), absl::OkStatus());
  Wait(absl::Minutes(1));
  EXPECT_EQ(Stored('c', 1), own);
  EXPECT_EQ(Readable(1), own);
}

TEST_F(ShardChecksTest, AnEmptyDiskIsNoticedAlthoughItsMarkWasDeleted) {
  Begin("ab", 2);
  for (const bool is_last : {false, true}) {
    Kill(is_last ? "ab" : "a");
    volume('a') = {};
    stores["store"].values.erase("shards/disk/a");
    Start("a");
    if (!is_last) ExpectAllCopies("ab", 1);
  }
  ExpectNote("a not_joined: has an empty or outdated disk");
  Await([&] { return Accept("a").ok(); });
  ExpectHealth('a', "OK");
}

TEST_F(ShardChecksTest, AnOldTableWithoutTheNodeIsNoProof) {
  Begin("ab", 1);
  Start("d");
  ExpectHealth('d', "OK");
  const Registers backup = stores["store"];
  Settle("abd");
  Kill("abd");
  stores["store"] = backup;
  EXPECT_THAT(CanStop("d").ToString(), HasSubstr("gave no proof"));
}

TEST_F(ShardChecksTest, AcceptSparesTheShardsOfANodeThatIsStillDown) {
  Begin("abc", 2);
  const size_t on_c = Stored('c', 1);
  Kill("abc");
  volume('a') = volume('b') = {};
  Start("ab");
  Wait(absl::Minutes(1));
  EXPECT_EQ(Accept("a"), absl::OkStatus());
  Wait(absl::Minutes(1));
  Start("c");
  Settle("abc");
  EXPECT_EQ(Readable(1), on_c);
}

TEST_F(ShardChecksTest, ACloneIsNotAcceptedWhileItsOriginalWaits) {
  Begin("ab", 1);
  machines['t'].id = "a";
  volume('t') = volume('a');
  Start("t");
  Fill(2);
  Wait(options.poll * 1.1);
  Kill("a");
  ExpectNote("a not_joined: has an empty or outdated disk");
  Start("a");
  ExpectNote("a duplicate_id");
  EXPECT_THAT(Accept("a").ToString(), HasSubstr("a second process"));
  Kill("t");
  ExpectAllCopies("ab", 2);
}

TEST_F(ShardChecksTest, ACopyThatCannotBeOpenedDoesNotCount) {
  Begin("ab", 2);
  fault = [](char name, std::string_view call, ShardId) {
    return name == 'b' && call == "Open" ? absl::DataLossError("bad block")
                                         : absl::OkStatus();
  };
  Kill("b");
  Start("b");
  ExpectNote("b host_error");
  EXPECT_THAT(CanStop("a").ToString(), HasSubstr(R"("b" may be damaged)"));
  EXPECT_THAT(SetCopies(1).ToString(), HasSubstr(R"("b" may be damaged)"));
}

TEST_F(ShardChecksTest, ANodeWithTheLastUnlistedCopiesHasNotLeft) {
  Begin("ab", 2);
  Kill("a");
  Wait(absl::Minutes(1));
  Kill("b");
  Start("a");
  Wait(absl::Seconds(1));
  node('a').SetWeight(0);
  for (int second = 0; second < 60; ++second) {
    Wait(absl::Seconds(1));
    EXPECT_FALSE(node('a').HasLeft());
  }
}

}  // namespace
}  // namespace operations
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Nodes that return with another disk, or with another store.

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/host/completion.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace operations {
namespace {

using ::testing::HasSubstr;

TEST_F(ShardOperationsTest, AnEmptyDiskThatReturnsFirstErasesNothing) {
  Begin("abc", 3);
  Kill("abc");
  volume('a') = {};
  Start("a");
  Wait(absl::Minutes(1));
  ExpectHealth('a', R"(no mark), and waits for the copies on "b", "c")");
  ExpectNote("a not_joined: has an empty or outdated disk");
  EXPECT_EQ((Report().waiting_for[{"a", "b", "c"}]), 24U);
  Start("bc");
  ExpectAllCopies("abc", 1);
  EXPECT_EQ(Notes(), "");
}

TEST_F(ShardOperationsTest, AQuickRestartWithAnEmptyDiskErasesNothing) {
  Begin("abc", 3);
  Kill("a");
  volume('a') = {};
  Start("a");
  Wait(absl::Seconds(15));
  EXPECT_EQ(Readable(1), kKeys);
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardOperationsTest, ABackupThatReturnsFirstReplacesNothing) {
  Begin("abc", 3);
  const Volume backup = volume('a');
  Fill(2);
  Wait(options.poll * 1.1);
  Kill("abc");
  volume('a') = backup;
  Start("a");
  Wait(absl::Minutes(1));
  Start("bc");
  ExpectAllCopies("abc", 2);
}

TEST_F(ShardOperationsTest, AFreshBackupIsNoticedOnceItsMarkIsDeleted) {
  Begin("abc", 3);
  const Volume backup = volume('a');
  Fill(2);
  Kill("a");
  volume('a').shards = backup.shards;
  volume('a').mark = {};
  Start("a");
  ExpectAllCopies("abc", 2);
}

TEST_F(ShardOperationsTest, AVolumeThatIsMountedLateIsWelcome) {
  Begin("ab", 1);
  Kill("a");
  const Volume late = std::exchange(volume('a'), {});
  Start("a");
  ExpectHealth('a', "its latest disk has the only listed copy of 12 shards");
  Wait(absl::Minutes(1));
  Kill("a");
  volume('a') = late;
  Start("a");
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardOperationsTest, AnotherNodesDiskStopsTheNode) {
  Begin("ab", 2);
  Kill("ab");
  std::swap(volume('a'), volume('b'));
  volume('c') = volume('a');
  Start("abc");
  ExpectHealth('a', R"(belongs to node "b" of table "shards", not to "a")");
  ExpectHealth('b', R"(belongs to node "a")");
  ExpectHealth('c', R"(belongs to node "b")");
  ExpectNote("a not_joined: has stopped: the disk belongs to");
  Kill("abc");
  std::swap(volume('a'), volume('b'));
  Start("ab");
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardOperationsTest, AClonedMachineAndItsOriginalLoseNothing) {
  Begin("abc", 2);
  machines['t'].id = "a";
  volume('t') = volume('a');
  Start("t");
  Fill(2);
  Wait(options.poll * 1.1);
  Pause('a', absl::Minutes(5));
  ExpectAllCopies("tbc", 2);
  Fill(3);
  Kill("t");
  Wait(absl::Minutes(5));
  EXPECT_EQ(Readable(3), kKeys);
  Kill("a");
  Start("a");
  ExpectAllCopies("abc", 3);
}

TEST_F(ShardOperationsTest, ATwinTrustsNoTableFromBeforeItsLease) {
  options.replicas = 3;
  machines['t'].id = "a";
  machines['t'].configure = [](ShardOptions* o) { o->poll = absl::Hours(1); };
  Start("abc");
  ExpectHealth('a', "OK");
  Start("t");  // No shard is assigned yet.
  Settle("abc");
  Fill(1);
  Kill("a");
  Wait(absl::Minutes(1));
  EXPECT_EQ(Stored('b', 1) + Stored('c', 1), 2 * kKeys);
}

TEST_F(ShardOperationsTest, ATypingErrorInTheUrlDeletesNothing) {
  Begin("abcde", 3);
  Start("f");
  Settle("abcdef");
  Kill("abcdef");
  for (auto& [name, machine] : machines) machine.url = "typo";
  Start("abcdef");
  Wait(absl::Minutes(1));
  ExpectHealth('f', "no trace of this cluster");
  ExpectHealth('f', "check the store's URL");
  EXPECT_EQ(stores["typo"].values["shards"].version, 0U);
  Kill("abcdef");
  for (auto& [name, machine] : machines) machine.url = "store";
  Start("abcdef");
  ExpectAllCopies("abcdef", 1);
}

TEST_F(ShardOperationsTest, AnotherClusterOrTableStopsTheNode) {
  machines['x'].id = "a";
  machines['x'].url = "other";
  options.replicas = 2;
  Start("x");
  Begin("abc", 2);
  Kill("ax");
  machines['a'].url = "other";
  Start("a");
  ExpectHealth('a', "belongs to a cluster in another store");
  Kill("a");
  machines['a'].url = "store";
  machines['a'].configure = [](ShardOptions* o) { o->table = "typo"; };
  Start("a");
  ExpectHealth('a', R"(belongs to node "a" of table "shards")");
  Kill("a");
  machines['a'].configure = nullptr;
  Start("a");
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardOperationsTest, ARestoredStoreStopsEveryNode) {
  Begin("ab", 2);
  const Registers backup = stores["store"];
  Fill(2);
  Wait(options.poll * 2.1);
  Kill("ab");
  stores["store"] = backup;
  Start("ab");
  ExpectHealth('a', "the store went back");
  ExpectHealth('b', "the store went back");
  EXPECT_EQ(Stored('a', 2) + Stored('b', 2), 2 * kKeys);
}

TEST_F(ShardOperationsTest, ADeletedTableIsNotCreatedAgain) {
  Begin("abc", 2);
  Kill("abc");
  stores["store"].values.erase("shards");
  volume('c') = {};
  Start("abc");
  for (const char name : {'a', 'b', 'c'}) ExpectHealth(name, "it is missing");
  EXPECT_EQ(stores["store"].values["shards"].version, 0U);
}

TEST_F(ShardOperationsTest, AFailingLocalStoreStopsTheNode) {
  Begin("abc", 2);
  volume('a').mark.hangs = true;
  ExpectHealth('a', "the local store has not answered for");
  ExpectNote("cannot raise its mark");
  Kill("a");
  Start("a");  // It gets its lease, but must not block the others.
  Await([&] { return Write(2) == kKeys; });
  Settle("bc");
  volume('b').mark.write_error = absl::InternalError("bad sector");
  ExpectHealth('b', "DATA_LOSS");
  EXPECT_THAT(node('b').Health().ToString(), HasSubstr("bad sector"));
  Await([&] { return Readable(2) == kKeys; });
}

struct ShardLastCopyTest : ShardOperationsTest {
  absl::Status Accept(const std::string& id) {
    return router.AcceptDisk(id, kFuture).get();
  }
};

TEST_F(ShardLastCopyTest, TheBackupReplacesOnlyShardsWithoutALiveCopy) {
  Begin("abcd", 2);
  const Volume backup = volume('a');
  Fill(2);
  Wait(options.poll * 1.1);
  size_t lost = 0;
  for (const auto& [shard, rows] : volume('a').shards)
    lost += volume('b').shards[shard].empty() ? 0 : rows.size();
  ASSERT_GT(lost, 0U);
  Kill("ab");
  volume('a') = backup;
  volume('b') = {};
  Start("ba");
  Wait(absl::Minutes(1));
  EXPECT_GT((Report().waiting_for[{"a", "b"}]), 0U);
  EXPECT_TRUE(absl::IsNotFound(Accept("typo")));
  EXPECT_TRUE(Accept("a").ok());
  Settle("abcd");
  EXPECT_EQ(Readable(1), lost);
  EXPECT_EQ(Readable(2), kKeys - lost);

  Fill(3);
  Kill("a");  // The acceptance is used up.
  volume('a') = {};
  Start("a");
  ExpectAllCopies("abcd", 3);
}

TEST_F(ShardLastCopyTest, TheBackupSurvivesAClearedKeptData) {
  Begin("ab", 2);
  Kill("ab");
  volume('b') = {};
  for (auto& [name, machine] : machines)
    machine.configure = [](ShardOptions* o) { o->kept_data = false; };
  Start("ab");
  Wait(absl::Minutes(1));
  EXPECT_TRUE(Accept("a").ok());
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardLastCopyTest, ANeedlessAcceptanceIsRefused) {
  Begin("abc", 3);
  Kill("a");
  volume('a') = {};
  EXPECT_THAT(Accept("a").ToString(), HasSubstr(R"(no shard waits for "a")"));
  Start("a");
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardLastCopyTest, AnAcceptanceIsNotForALaterStart) {
  Begin("ab", 1);
  const Volume backup = volume('a');
  Wait(options.poll * 1.1);
  Kill("a");
  Await([&] { return !Report().waiting_for.empty(); });
  EXPECT_TRUE(Accept("a").ok());
  volume('a') = {};  // The restore has not begun.
  Start("a");
  Wait(absl::Minutes(1));
  ExpectNote("outdated disk (it has no mark)");
  Kill("a");
  volume('a') = backup;
  Start("a");
  ExpectNote("outdated disk (a backup with mark");
  EXPECT_TRUE(Accept("a").ok());
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardLastCopyTest, AGoodCopyThatReturnsBeatsAnAcceptedDisk) {
  Begin("abc", 3);
  Kill("abc");
  volume('a') = {};
  Start("a");
  Await([&] { return !Report().waiting_for.empty(); });
  EXPECT_TRUE(Accept("a").ok());
  Start("b");
  Wait(absl::Minutes(1));
  Start("c");
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardOperationsTest, OnlyANodeWithoutAStatusGetsANote) {
  machines['c'].has_local = false;
  machines['c'].configure = [](ShardOptions* o) { o->kept_data = false; };
  machines['d'].is_old = true;
  options.min_copies = 2;
  Begin("abcd", 2);
  EXPECT_THAT(node('a').SafetyWarnings(), ::testing::IsEmpty());
  EXPECT_THAT(node('c').SafetyWarnings(), ::testing::IsEmpty());
  EXPECT_THAT(Notes(), ::testing::MatchesRegex("d no_status: [^\n]*\n"));
}

TEST_F(ShardOperationsTest, NodesUpgradeAndDowngradeOneByOne) {
  struct Restart {
    char name;
    bool is_old;
    bool is_wiped;
  };
  for (const char name : {'a', 'b', 'c'}) machines[name].is_old = true;
  Begin("abc", 2);
  int value = 1;
  for (const auto& [name, is_old, is_wiped] :
       std::vector<Restart>{{'a', false, false},
                            {'a', false, true},
                            {'b', false, false},
                            {'a', true, false},
                            {'b', false, true},
                            {'c', false, false},
                            {'a', false, false},
                            {'c', false, true}}) {
    Kill({&name, 1});
    machines[name].is_old = is_old;
    if (is_wiped) volume(name) = {};
    Start({&name, 1});
    ExpectAllCopies("abc", value);
    Fill(++value);
  }
}

}  // namespace
}  // namespace operations
}  // namespace trivet

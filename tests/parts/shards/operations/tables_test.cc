// SPDX-License-Identifier: Apache-2.0
//
// Tables that are lost, put back or created anew, and their recovery.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/operator/recovery.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/parts/shards/operations/cluster.h"
#include "tests/parts/shards/table_text.h"
#include "trivet/host/completion.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
namespace operations {
namespace {

using ::testing::HasSubstr;

struct ShardTableLossTest : ShardOperationsTest {
  void Found(const char* names, uint32_t replicas) {
    options = ShardOptions::Durable(nullptr, replicas);
    options.shards = 24;
    ASSERT_EQ(router.Create(options, kFuture).get(), absl::OkStatus());
    Begin(names, replicas);
  }
  // Returns the first result that no further answer can change.
  absl::Status Recover(const ShardRouter::RecoverOptions& choices = {}) {
    Wait(3 * options.poll + options.ttl);
    return RunTool([&](Executor* executor, ShardRouter::Done done) {
      ShardRouter(&stores[url], "shards")
          .Recover(choices, executor, absl::Seconds(10),
                   [done = std::move(done)](
                       const absl::StatusOr<ShardReport>& report) mutable {
                     std::move(done)(report.status());
                   });
    });
  }
  void ExpectAlarm(const std::string& names) {
    for (const char name : names) ExpectHealth(name, "DATA_LOSS");
    EXPECT_THAT(
        node(names[0]).Health().ToString(),
        HasSubstr("trivet shards recover URL` (runbook: shard-table-lost)"));
  }
  void ExpectRecovery(const char* names, int value) {
    ASSERT_EQ(Recover(), absl::OkStatus());
    ExpectAllCopies(names, value);
    Fill(value + 1);
  }
  // Returns the disk that the recovery has given up.
  Volume ReplaceTheDiskOfAInARecovery() {
    Kill("ab");
    store() = {};
    Start("b");
    EXPECT_EQ(Recover({{"a"}}), absl::OkStatus());
    Volume old = std::exchange(volume('a'), {});
    Start("a");
    return old;
  }
  Registers& store() { return stores[url]; }

  std::string url = "store";
};

TEST_F(ShardTableLossTest, AnOldTableWithAHigherVersionErasesNothing) {
  Found("abc", 2);
  const std::string old = store().values["shards"].value;
  Start("de");
  Settle("abcde");
  Fill(2);
  VersionedValue& table = store().values["shards"];
  table = {old, table.version + 1};
  ExpectAlarm("abcde");
  EXPECT_THAT(Report().alarm, HasSubstr("went back"));
  EXPECT_EQ(router.Find("key").node, "");
  ExpectRecovery("abcde", 2);
}

TEST_F(ShardTableLossTest, ARouterGivesNoRouteDuringAnAlarm) {
  Found("ab", 2);
  const Registers backup = store();
  Wait(options.poll * 3);
  store() = backup;
  ExpectAlarm("ab");
  router.Refresh(kFuture).wait();
  EXPECT_TRUE(absl::IsDataLoss(router.Health()));
  EXPECT_EQ(router.Find("key").node, "");
  EXPECT_EQ(router.Diagnose(kFuture).get().value().answered,
            (std::vector<std::string>{"a", "b"}));
  ExpectRecovery("ab", 1);
}

TEST_F(ShardTableLossTest, CopiesAreRebuiltAtOnceAfterARecovery) {
  Found("abc", 2);
  Kill("a");
  store().values.clear();
  ExpectAlarm("bc");
  ASSERT_EQ(Recover({{"a"}}), absl::OkStatus());
  Wait(options.steady);
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardTableLossTest, RecoverRefusesAStoreOnWhichTheTableWouldNotFit) {
  options.shards = 30000;
  internal::ClusterView view;
  view.head = {1, 1, 3, "", {"a"}};
  view.head_version = uint64_t{1} << 52;
  internal::NodeAnswer& answer = view.nodes["a"].answer;
  answer.alarm = 3;
  answer.record.table = internal::NewShardTable(options);
  EXPECT_THAT(internal::PlanRecovery("t", view, {}, 1).status().ToString(),
              HasSubstr("this store has larger version numbers"));
}

TEST_F(ShardTableLossTest, ADeletedTableIsRebuilt) {
  Found("abcd", 3);
  EXPECT_THAT(Recover().ToString(), HasSubstr("no node has raised the alarm"));
  store().values.erase("shards");
  EXPECT_TRUE(absl::IsAlreadyExists(router.Create(options, kFuture).get()));
  ExpectAlarm("abcd");
  ExpectRecovery("abcd", 1);
}

TEST_F(ShardTableLossTest, RunningNodesKeepTheirCopiesThroughARecovery) {
  Found("abc", 3);
  store().values.erase("shards");
  ExpectAlarm("abc");
  ASSERT_EQ(Recover(), absl::OkStatus());
  for (int step = 0; step < 300; ++step) {
    ASSERT_THAT(Report().short_of_copies, ::testing::IsEmpty());
    Wait(absl::Milliseconds(100));
  }
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardTableLossTest, ALostStoreNeedsEveryNodeWithACopy) {
  Found("abc", 1);
  Kill("abc");
  store() = {};
  Start("ab");
  EXPECT_THAT(Recover().ToString(), HasSubstr(R"(no answer yet from "c")"));
  EXPECT_TRUE(absl::IsNotFound(Recover({{"typo"}})));
  Start("c");
  ExpectRecovery("abc", 1);
}

TEST_F(ShardTableLossTest, ANewNodeServesNothingFromAnEmptyStore) {
  Found("abc", 2);
  Kill("abc");
  store() = {};
  Start("n");
  Wait(absl::Minutes(1));
  EXPECT_TRUE(absl::IsNotFound(node('n').Health()));
  EXPECT_EQ(Write(2), 0U);
  Start("abc");
  ExpectRecovery("abcn", 1);
}

TEST_F(ShardTableLossTest, ATableThatWasCreatedAnewIsTakenBack) {
  Found("abc", 2);
  const std::string cluster = Report().cluster;
  Kill("abc");
  store() = {};
  ASSERT_EQ(router.Create(options, kFuture).get(), absl::OkStatus());
  Start("abc");
  ExpectHealth('a', "--cluster " + cluster);
  EXPECT_TRUE(absl::IsUnavailable(Recover({{}, {}, cluster})));
  EXPECT_THAT(Recover().ToString(), HasSubstr("no node has answered"));
  Kill("abc");
  Start("abc");
  ExpectRecovery("abc", 1);
}

TEST_F(ShardTableLossTest, TheClusterMovesToAnotherStore) {
  Found("abc", 2);
  Kill("abc");
  for (const bool copies_registers : {false, true}) {
    const Registers before = store();
    url += "+";
    for (const auto& [key, stored] : before.values) {
      if (copies_registers && stored.version != 0)
        store().values[key] = {stored.value, 1};
    }
    for (auto& [name, machine] : machines) machine.url = url;
    router = ShardRouter(&store(), "shards");
    Start("abc");
    if (!copies_registers) {
      ASSERT_EQ(Recover(), absl::OkStatus());
    }
    ExpectAllCopies("abc", 1);
    Kill("abc");
  }
}

TEST_F(ShardTableLossTest, ABackupOfADiskDoesNotCountInARecovery) {
  Found("ab", 2);
  const Volume backup = volume('a');
  Fill(2);
  Wait(options.poll * 1.1);
  Kill("ab");
  volume('a') = backup;
  store().values.erase("shards");
  Start("ab");
  EXPECT_THAT(Recover().ToString(), HasSubstr("empty or outdated disk"));
  ASSERT_EQ(Recover({{"a"}}), absl::OkStatus());
  ExpectAllCopies("ab", 2);
}

TEST_F(ShardTableLossTest, ABackupOfADiskIsNoticedAlthoughTheStoreIsLost) {
  Found("ab", 2);
  Volume backup = volume('a');
  // The date is the machine's time of day, which the simulation does not move.
  VersionedValue& date = backup.mark.values.at(internal::kLocalDateKey);
  date.value = internal::EncodeDate(internal::DecodeDate(date).value() - 3600);
  Fill(2);
  Kill("ab");
  volume('a') = backup;
  store() = {};
  Start("ab");
  EXPECT_THAT(Recover().ToString(),
              HasSubstr(R"(the disk of "a" was last used 1h)"));
  ASSERT_EQ(Recover({{"a"}}), absl::OkStatus());
  ExpectAllCopies("ab", 2);
}

TEST_F(ShardTableLossTest, ADiskOfANodeWithAWrongClockCanBeKept) {
  Found("ab", 2);
  Kill("ab");
  volume('a').mark.values.at(internal::kLocalDateKey).value =
      internal::EncodeDate(1);
  store() = {};
  Start("ab");
  EXPECT_THAT(Recover().ToString(), HasSubstr("pass --keep"));
  ASSERT_EQ(Recover({{}, {"a"}}), absl::OkStatus());
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardTableLossTest, AnEmptyNodeThatHasMissedARecoveryStopsAlone) {
  Found("abcd", 3);
  node('d').SetWeight(0);
  Await([&] { return node('d').HasLeft(); });
  Kill("abcd");
  store() = {};
  Start("abc");
  ExpectAlarm("abc");
  EXPECT_FALSE(node('a').HasStopped());
  ExpectRecovery("abc", 1);
  Start("d");
  ExpectHealth('d', "holds no shard; empty its folder");
  Wait(3 * options.poll);
  EXPECT_EQ(Write(3), kKeys);
  Kill("d");
  volume('d') = {};
  Start("d");
  ExpectAllCopies("abcd", 3);
}

TEST_F(ShardTableLossTest, TheRegistersOfARemovedNodeCanBeDeleted) {
  Found("abcd", 3);
  node('d').SetWeight(0);
  Await([&] { return node('d').HasLeft(); });
  Kill("d");
  volume('d') = {};
  Await([&] { return Report().nodes.size() == 3; });
  int deleted = 0;
  for (auto& [key, stored] : store().values) {
    if (key.substr(key.size() - 2) != "/d") continue;
    stored = {};
    ++deleted;
  }
  EXPECT_EQ(deleted, 4);
  ExpectAllCopies("abc", 1);
  Start("d");
  ExpectAllCopies("abcd", 1);
}

TEST_F(ShardTableLossTest, AGoneNodeThatReturnsKeepsItsData) {
  Found("ab", 1);
  const size_t own = Stored('b', 1);
  Kill("ab");
  store().values.erase("shards");
  Start("a");
  ASSERT_EQ(Recover({{"b"}}), absl::OkStatus());
  Await([&] { return Readable(1) == kKeys - own; });
  Start("b");
  ExpectAlarm("ba");
  EXPECT_EQ(Stored('b', 1), own);
  EXPECT_THAT(node('a').LedShards(), ::testing::IsEmpty());
}

TEST_F(ShardTableLossTest, ABackupFromBeforeARecoveryIsNoLatestDisk) {
  Found("ab", 1);
  const Volume backup = ReplaceTheDiskOfAInARecovery();
  Wait(absl::Minutes(1));
  ASSERT_EQ(router.AcceptDisk("a", kFuture).get(), absl::OkStatus());
  Await([&] { return Write(2) == kKeys; });
  Kill("a");
  const Volume latest = std::exchange(volume('a'), backup);
  Start("a");
  ExpectHealth('a', "a backup from before a recovery");
  EXPECT_EQ(node('b').Health(), absl::OkStatus());
  store().values.erase("shards");
  ExpectAlarm("b");
  EXPECT_THAT(Recover().ToString(), HasSubstr("empty or outdated disk"));
  Kill("a");
  volume('a') = latest;
  Start("a");
  ASSERT_EQ(Recover(), absl::OkStatus());
  Await([&] { return Readable(2) == kKeys; });
}

TEST_F(ShardTableLossTest, ABackupFromBeforeARecoveryWaitsAloneWithItsData) {
  Found("ab", 2);
  const Volume backup = ReplaceTheDiskOfAInARecovery();
  ExpectAllCopies("ab", 1);
  Fill(2);
  Kill("a");
  volume('a') = backup;
  Start("a");
  Wait(absl::Minutes(5));
  ExpectHealth('a', "a backup from before a recovery");
  EXPECT_EQ(Readable(2), kKeys);
  EXPECT_EQ(Stored('a', 1), kKeys);

  Kill("a");
  volume('a') = {};
  Start("a");
  ExpectAllCopies("ab", 2);
  Kill("ab");  // The backup is now the last copy.
  volume('a') = backup;
  volume('b') = {};
  Start("ab");
  ExpectNote("a best_copy");
  ASSERT_EQ(router.AcceptDisk("a", kFuture).get(), absl::OkStatus());
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardTableLossTest, AnEmptyDiskOfAGoneNodeMustBeAccepted) {
  Found("ab", 1);
  const size_t own = Stored('b', 1);
  Kill("ab");
  store() = {};
  volume('b') = {};
  Start("a");
  ASSERT_EQ(Recover({{"b"}}), absl::OkStatus());
  Start("b");
  Wait(absl::Minutes(1));
  EXPECT_EQ(Write(2), kKeys - own);
  EXPECT_EQ(router.AcceptDisk("b", kFuture).get(), absl::OkStatus());
  Fill(3);
}

TEST_F(ShardTableLossTest, AnOutdatedCopyDoesNotReplaceTheNewestInSilence) {
  Found("abc", 2);
  Kill("c");
  Settle("ab");
  Fill(2);
  Kill("b");
  Await([&] { return Member('b').copies == 0; });
  Wait(options.poll * 2);
  // The disk of a is lost. Only its record shows that b is outdated, so a
  // witness has joined.
  Start("w");
  machines['w'].is_full = true;
  Wait(absl::Minutes(1));
  Kill("aw");
  store() = {};
  Start("bcw");
  ASSERT_EQ(Recover({{"a"}}), absl::OkStatus());
  Wait(absl::Minutes(1));
  EXPECT_EQ(Readable(1) + Readable(2), 0U);
  EXPECT_EQ((Report().waiting_for[{"a"}]), 24U);
}

TEST_F(ShardTableLossTest, TwoHistoriesNeedAChoice) {
  options.replicas = 2;
  Begin("ab", 2);
  const Registers backup = store();
  Kill("b");
  Fill(2);
  Wait(options.poll * 2.1);
  Kill("a");
  store() = backup;
  Start("b");
  Fill(3);
  Start("a");
  ExpectAlarm("ab");
  EXPECT_THAT(Recover().ToString(), HasSubstr("written in two places"));
  EXPECT_EQ(Stored('a', 2) + Stored('b', 3), 2 * kKeys);
  ASSERT_EQ(Recover({{}, {"a"}}), absl::OkStatus());
  ExpectAllCopies("ab", 2);
}

// The parameter is a register whose repair fails once, or "".
struct ShardKeepNewestTest : ShardTableLossTest,
                             ::testing::WithParamInterface<const char*> {};

TEST_P(ShardKeepNewestTest, PassesOverANodeOfTheRestoredStore) {
  Found("ab", 2);
  Kill("a");
  const Registers backup = store();
  Await([&] { return Member('a').copies == 0; });
  Start("c");
  Settle("bc");
  Fill(2);
  Wait(options.poll * 3);
  Kill("bc");
  store() = backup;
  Start("a");
  Wait(absl::Minutes(1));
  Start("bc");
  ExpectAlarm("abc");
  std::string failing = GetParam();
  store().fails_write = [&](const std::string& key, const std::string& value) {
    if (key != failing ||
        (key == "shards/head" && internal::DecodeHead({value, 1})->alarm != 0))
      return false;
    failing.clear();
    return true;
  };
  ShardRouter::RecoverOptions choices;
  choices.keep_newest = true;
  ASSERT_EQ(Recover(choices), absl::OkStatus());
  store().fails_write = nullptr;
  EXPECT_EQ(failing, "");
  Wait(absl::Minutes(1));
  EXPECT_EQ(Readable(2), kKeys);
}

INSTANTIATE_TEST_SUITE_P(, ShardKeepNewestTest,
                         ::testing::Values("", "shards/disk/b", "shards/disk/c",
                                           "shards/head"));

// The node b has handed its shard to a, and has not saved that. The store has
// since gone back, so both disks are ahead of their marks.
TEST_F(ShardTableLossTest, ARepeatOfAnInterruptedRecoveryChoosesTheSameCopy) {
  internal::ClusterView view = {
      {1, 1, 3, "", {"a", "b"}}, 1, absl::NotFoundError(""), 0, {}};
  for (const auto& [id, epoch] : {std::pair("a", 9U), std::pair("b", 5U)}) {
    internal::NodeView& node = view.nodes[id];
    node.mark = {"shards", id, 1, 5};
    node.floor = epoch;
    node.answer.alarm = 3;
    node.answer.mark = {"shards", id, 1, 9};
    node.answer.record = {1, TableOf({id}), {epoch}};
    node.answer.record.table.clock = epoch;
    node.answer.record.table.rows[0].epoch = epoch;
  }
  ShardRouter::RecoverOptions choices;
  choices.keep_newest = true;
  const auto plan = [&] {
    internal::Recovery recovery =
        internal::PlanRecovery("shards", view, choices, 1).value();
    EXPECT_EQ(recovery.table.IdsOf(recovery.table.rows[0]),
              std::vector<std::string>{"a"});
    return recovery;
  };
  const internal::Recovery first = plan();
  int repaired = 0;
  for (const auto& batch : first.repairs) {
    for (const internal::RegisterWrite& write : batch) {
      if (!absl::StartsWith(write.key, "shards/disk/")) continue;
      view.nodes[write.key.substr(write.key.size() - 1)].mark =
          internal::DecodeDiskCounter({write.value, 1}).value();
      ++repaired;
      plan();
    }
  }
  EXPECT_EQ(repaired, 2);
}

TEST_F(ShardTableLossTest, ADiskThatWasRestoredWithTheStoreErasesNothing) {
  Found("ab", 2);
  const Registers backup = store();
  const auto disk = volume('a');
  Fill(2);
  Wait(options.poll * 3);
  Kill("ab");
  store() = backup;
  volume('a') = disk;
  Start("a");
  Wait(absl::Minutes(1));
  Start("b");
  ExpectAlarm("ab");
  EXPECT_THAT(Recover().ToString(), HasSubstr("written in two places"));
  ASSERT_EQ(Recover({{"a"}}), absl::OkStatus());
  Wait(absl::Minutes(1));
  EXPECT_EQ(Stored('b', 2), kKeys);
}

TEST_F(ShardTableLossTest, ANodeJoinsOnlyOnceItMayReadTheHead) {
  store().is_denied = [](const std::string& key) {
    return key == "shards/head";
  };
  Start("ab");
  ExpectHealth('a', R"(register "shards/head")");
  EXPECT_TRUE(absl::IsPermissionDenied(node('a').Health()));
  EXPECT_TRUE(absl::IsPermissionDenied(CanStop("a")));
  Wait(absl::Minutes(1));
  EXPECT_EQ(store().values["shards"].version, 0U);
  store().is_denied = nullptr;
  Settle("ab");
}

// The node c has saved that the shard was on d and a, and a that it was on b
// and a before that. Since then b has become its only copy, and d is gone.
TEST_F(ShardTableLossTest, ACopyThatWasOpenedEarlierIsNotListed) {
  internal::ClusterView view = {
      {1, 1, 3, "", {"a", "b", "c"}}, 1, absl::NotFoundError(""), 0, {}};
  const auto answer = [&](const std::string& id, const char* row,
                          uint64_t epoch, std::optional<uint64_t> held) {
    internal::NodeAnswer& said = view.nodes[id].answer;
    said = {1,
            2,
            1,
            true,
            false,
            3,
            0,
            {"shards", id, 1, 5},
            {1, TableOf({row}), {held}}};
    said.record.table.members.push_back({"d", 1, 4});
    said.record.table.rows[0].epoch = epoch;
  };
  answer("a", "ba", 5, 5);
  answer("c", "da", 10, std::nullopt);
  answer("b", "b", 20, 20);
  const internal::ShardTable table =
      internal::PlanRecovery("shards", view, {{"d"}}, 1).value().table;
  EXPECT_EQ(table.IdsOf(table.rows[0]), std::vector<std::string>{"b"});
}

TEST_F(ShardTableLossTest, AnswersFromAMoveThatWasCalledOffDoNotCount) {
  Found("abc", 2);
  const auto restart = [&](const char* stopped, const char* started,
                           const char* to) {
    Kill(stopped);
    for (auto& [name, machine] : machines) machine.url = url = to;
    router = ShardRouter(&store(), "shards");
    Start(started);
  };
  restart("abc", "abc", "new");
  ExpectAlarm("abc");
  restart("abc", "bc", "store");
  Settle("bc");
  Fill(2);
  restart("bc", "a", "new");
  EXPECT_THAT(Recover().ToString(), HasSubstr("no answer yet"));
  Start("bc");
  ASSERT_EQ(Recover(), absl::OkStatus());
  Wait(absl::Minutes(1));  // Until then, a keeps its unlisted copies.
  ExpectAllCopies("abc", 2);
  Fill(3);
}

TEST_F(ShardTableLossTest, BackupsOfGoneNodesBeatAnOlderCopy) {
  Found("abc", 2);
  Kill("c");
  Settle("ab");
  Fill(2);
  Kill("ab");
  store() = {};
  Start("abc");
  ASSERT_EQ(Recover({{"a", "b"}}), absl::OkStatus());
  Wait(absl::Minutes(1));
  EXPECT_EQ(Readable(1), 0U);
  EXPECT_EQ(router.AcceptDisk("a", kFuture).get(), absl::OkStatus());
  ExpectAllCopies("abc", 2);
}

TEST_F(ShardTableLossTest, AllDisksMayBeBackups) {
  Found("ab", 2);
  Kill("ab");
  store() = {};
  Start("ab");
  ASSERT_EQ(Recover({{"a", "b"}}), absl::OkStatus());
  Await([&] { return router.AcceptDisk("a", kFuture).get().ok(); });
  ExpectAllCopies("ab", 1);
}

TEST_F(ShardTableLossTest, AClusterWithDataIsNotTakenOverByMistake) {
  Found("ab", 2);
  EXPECT_THAT(Recover({{}, {}, "00000000000000ff"}).ToString(),
              HasSubstr(R"(has shards on "a", "b")"));
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardTableLossTest, ADrainOutlastsTheStore) {
  Found("abc", 2);
  node('c').SetWeight(0);
  Await([&] { return node('c').HasLeft(); });
  Wait(absl::Minutes(1));
  Kill("abc");
  store() = {};
  Start("abc");
  ASSERT_EQ(Recover(), absl::OkStatus());
  Await([&] { return node('c').HasLeft(); });
}

TEST_F(ShardTableLossTest, ADrainOutlastsARestoreFromBeforeIt) {
  Found("abc", 2);
  const auto backup = store().values;
  ASSERT_EQ(router.SetDrained("c", true, kFuture).get(), absl::OkStatus());
  Await([&] { return node('c').HasLeft(); });
  Wait(absl::Minutes(1));
  store().values = backup;
  ASSERT_EQ(Recover(), absl::OkStatus());
  Wait(absl::Minutes(5));
  EXPECT_TRUE(node('c').HasLeft());
  ExpectAllCopies("ab", 1);
}

}  // namespace
}  // namespace operations
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Single faults of disks, links and the table.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/replicas/entries.h"
#include "tests/parts/replicas/rows_test.h"
#include "tests/parts/replicas/world.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/testing/sim_host.h"

namespace trivet::embed::replicas {
namespace {

using ::testing::HasSubstr;
using ReplicaFaultTest = RowsTest;

TEST_F(ReplicaFaultTest, AnAnswerWaitsForTheSyncOfEachCopy) {
  Found("abc");
  for (auto& [name, machine] : machines) {
    const std::string row = std::string("ann/") + name;
    machine.sync_max = absl::Milliseconds(400);
    EXPECT_EQ(Do('a', row, row + " add"), "1");
    EXPECT_THAT(
        machine.data,
        ::testing::Contains(::testing::Key(::testing::EndsWith(kRow + row))));
    machine.fails_writes = true;
    timeout = absl::Seconds(2);
    EXPECT_THAT(Do('a', row + "2", row + " add"), HasSubstr("DEADLINE"));
    EXPECT_THAT(Do('a', "", row + " get"), HasSubstr("DEADLINE"));
    machine.fails_writes = false;
    machine.sync_max = absl::Milliseconds(1);
    sim.RunFor(absl::Seconds(10));
  }
}

TEST_F(ReplicaFaultTest, WaitingRequestsShareTheNextBatch) {
  Found("abc");
  ReplicatedRows& leader = node(LeaderOf("ann"));
  delay = [](char, char, const auto&) { return absl::Milliseconds(50); };
  const uint64_t syncs = leader.Status().syncs;
  const auto answers = std::make_shared<int>();
  for (int i = 0; i < 200; ++i) {
    leader.CommitAsync(absl::StrCat(i), {"ann", "ann add"}, timeout,
                       [answers](const auto&) { ++*answers; });
    sim.RunFor(absl::Milliseconds(5));
  }
  EXPECT_GT(*answers, 150);
  EXPECT_LT(leader.Status().syncs - syncs, 15U);
}

// Ten seconds bring work for 30 s on each node.
TEST_F(ReplicaFaultTest, AnOverloadedNodeServesAndKeepsItsCopies) {
  options.work = [this](Rows& rows, const std::string& work) {
    worked += absl::Milliseconds(45);
    return TestWork(rows, work);
  };
  Found("abc");
  const uint64_t version = router.Report().version;
  timeout = absl::Seconds(3);
  const auto served = std::make_shared<int>();
  const auto count = [served](const auto& got) { *served += got.ok() ? 1 : 0; };
  for (int i = 0; i < 1000; ++i) {
    const std::string row = absl::StrCat(i);
    node('a').ReadAsync({row, row + " get"}, timeout, count);
    node('b').CommitAsync("k", {row, row + " add"}, timeout, count);
    sim.RunFor(absl::Milliseconds(10));
  }
  sim.RunFor(timeout);
  EXPECT_GT(*served, 500);
  EXPECT_EQ(Do('c', "k", "ann add"), "1");
  ExpectEqualCopies();
  EXPECT_EQ(router.Report().version, version);
}

TEST_F(ReplicaFaultTest, ADeposedLeaderNeitherReadsNorWrites) {
  options.shards.shards = 1;
  Found("abc");
  const char old = LeaderOf("ann");
  const char other = old == 'a' ? 'b' : 'a';
  delay = [old](char from, char, const auto&) {
    return from == old ? absl::InfiniteDuration() : absl::ZeroDuration();
  };
  node(old).CommitAsync("late", {"bob", "bob add"}, timeout, nullptr);
  sim.Partition({&old, 1}, testing::SimHost::kWorld);
  EXPECT_EQ(Do(other, "k", "ann add"), "1");
  delay = nullptr;
  timeout = absl::Seconds(5);
  EXPECT_THAT(Do(old, "", "ann get"), HasSubstr("DEADLINE"));
  EXPECT_EQ(Do(other, "", "ann get"), "1");
}

// The pieces of one Open have the same stamp, so Admit lets each pass.
TEST_F(ReplicaFaultTest, ALateDuplicateOfAPieceChangesNothing) {
  options.shards.shards = 1;
  options.shards.poll = absl::Minutes(10);
  options.shards.give_up_after = absl::Seconds(30);
  piece_bytes = 1;
  Found("abc");
  const char follower = LeaderOf("ann") == 'a' ? 'b' : 'a';
  const Data backup = machines[follower].data;
  EXPECT_EQ(Do('a', "1", "ann add"), "1");
  EXPECT_EQ(Do('a', "2", "ann add"), "2");
  host(follower).Crash();
  machines[follower].data = backup;
  std::vector<std::string> sent;
  delay = [&](char, char to, const std::string& bytes) {
    if (to == follower) sent.push_back(bytes);
    return absl::ZeroDuration();
  };
  Start({&follower, 1});
  sim.RunFor(absl::Seconds(20));
  delay = nullptr;
  for (; !sent.empty(); sent.pop_back()) node(follower).Deliver(sent.back());
  ExpectEqualCopies();
}

TEST_F(ReplicaFaultTest, AFormerLeaderGivesUpItsUnconfirmedBatch) {
  options.shards.shards = 1;
  Found("abc");
  const char old = LeaderOf("ann");
  delay = [](char, char, const auto&) { return absl::InfiniteDuration(); };
  node(old).CommitAsync("1", {"bob", "bob add"}, timeout, nullptr);
  sim.RunFor(absl::Milliseconds(100));
  host(old).Crash();
  delay = nullptr;
  EXPECT_EQ(Do(old == 'a' ? 'b' : 'a', "2", "ann add"), "1");
  Start({&old, 1});
  ExpectEqualCopies();
}

TEST_F(ReplicaFaultTest, AValueThatWasReadOutlastsItsLeader) {
  Found("abc");
  const char leader = LeaderOf("ann");
  delay = [](char, char, const auto&) { return absl::InfiniteDuration(); };
  node(leader).CommitAsync("k", {"ann", "ann add"}, timeout, nullptr);
  sim.RunFor(absl::Milliseconds(100));
  Restart("abc");
  delay = nullptr;
  ASSERT_EQ(Do(leader, "", "ann get"), "1");
  host(leader).Crash();
  EXPECT_EQ(Do(leader == 'a' ? 'b' : 'a', "", "ann get"), "1");
}

// The backup is so recent that its mark is current.
TEST_F(ReplicaFaultTest, ALeaderTakesWhatOnlyItsFollowersHave) {
  options.shards.poll = absl::Minutes(10);
  options.shards.give_up_after = absl::Seconds(30);
  Found("abc");
  const char leader = LeaderOf("ann");
  const Data backup = machines[leader].data;
  EXPECT_EQ(Do('a', "k", "ann add"), "1");
  host(leader).Crash();
  machines[leader].data = backup;
  Start({&leader, 1});
  EXPECT_EQ(Do('a', "", "ann get"), "1");
  EXPECT_EQ(LeaderOf("ann"), leader);
}

TEST_F(ReplicaFaultTest, AFailedReadIsNoMissingRow) {
  Found("abc");
  EXPECT_EQ(Do('a', "1", "ann add"), "1");
  const char leader = LeaderOf("ann");
  machines[leader].fails_reads = true;
  timeout = absl::Milliseconds(100);
  EXPECT_THAT(Do('a', "", "ann get"), HasSubstr("bad sector"));
  EXPECT_THAT(Do('a', "2", "ann add"), HasSubstr("bad sector"));
  EXPECT_THAT(node(leader).Health().ToString(), HasSubstr("bad sector"));
  machines[leader].fails_reads = false;
  EXPECT_EQ(Do('a', "2", "ann add"), "2");
  sim.RunFor(absl::Seconds(12));
  EXPECT_EQ(node(leader).Health(), absl::OkStatus());
}

TEST_F(ReplicaFaultTest, ADroppedCopyIsDeletedOnceItCanBeRead) {
  const auto has_row =
      ::testing::Contains(::testing::Key(::testing::EndsWith("ann")));
  Found("abcd");
  EXPECT_EQ(Do('a', "1", "ann add"), "1");
  Machine& leaver = machines[LeaderOf("ann")];
  leaver.fails_scans = true;
  leaver.rows->node()->SetWeight(0);
  sim.RunFor(absl::Minutes(1));
  ASSERT_EQ(leaver.rows->node()->Counters().copies, 0U);
  EXPECT_THAT(leaver.data, has_row);
  leaver.fails_scans = false;
  sim.RunFor(absl::Seconds(2));
  EXPECT_THAT(leaver.data, ::testing::Not(has_row));
}

TEST_F(ReplicaFaultTest, ANodeWhoseDiskHangsSaysSoAndStillForwards) {
  Found("abc");
  const char leader = LeaderOf("ann");
  machines[leader].sync_max = absl::Hours(100);
  timeout = absl::Seconds(20);
  EXPECT_EQ(Do(leader, "k", "ann add"), "1");
  EXPECT_THAT(node(leader).Health().ToString(), HasSubstr("busy for over 5s"));
}

TEST_F(ReplicaFaultTest, AnEmptiedNodeIsRebuiltAtFiveMegabitsASecond) {
  options.log_bytes = 0;
  Found("abc");
  for (int i = 0; i < 12; ++i)
    EXPECT_EQ(Do('a', "k", absl::StrCat(i, " fill 1000000")), "1000000");
  delay = [this, free_at = absl::Duration()](char, char to,
                                             const std::string& bytes) mutable {
    if (to != 'c') return absl::ZeroDuration();
    free_at = std::max(free_at, sim.Elapsed()) +
              absl::Nanoseconds(1600 * bytes.size());
    return free_at - sim.Elapsed();
  };
  Kill("c");
  machines['c'].data = {};
  Start("c");
  sim.RunFor(absl::Seconds(15));
  ExpectEqualCopies();
  EXPECT_GT(node('c').Status().full_copies, 0U);
}

TEST_F(ReplicaFaultTest, ABackupServesOnceItIsAccepted) {
  Found("abc");
  EXPECT_EQ(Do('a', "1", "ann add"), "1");
  const Data backup = machines['b'].data;
  sim.RunFor(absl::Seconds(20));
  EXPECT_EQ(Do('a', "2", "ann add"), "2");
  Kill("abc");
  machines['a'].data = machines['c'].data = {};
  machines['b'].data = backup;
  Start("abc");
  EXPECT_THAT(Do('a', "", "ann get"), HasSubstr("trivet shards status"));
  EXPECT_EQ(
      Await<absl::Status>([&](auto done) { router.AcceptDisk("b", done); }),
      absl::OkStatus());
  EXPECT_EQ(Do('a', "3", "ann add"), "2");
  ExpectEqualCopies();
}

TEST_F(ReplicaFaultTest, R15_ARecentBackupOfEveryReplicaWaitsForTheOperator) {
  const std::string mark(KeyValueStore::kBackupKey);
  Found("abc");
  EXPECT_EQ(Do('a', "1", "ann add"), "1");
  const auto backups = machines;
  EXPECT_EQ(Do('a', "2", "ann add"), "2");
  Kill("abc");
  for (auto& [name, machine] : machines) {
    machine.data = backups.at(name).data;
    machine.data[mark] = "";
  }
  Start("abc");
  ASSERT_THAT(Do('a', "", "ann get"), HasSubstr("trivet shards status"));
  Restart("abc");
  ASSERT_THAT(Do('a', "", "ann get"), HasSubstr("trivet shards status"));
  EXPECT_EQ(
      Await<absl::Status>([&](auto done) { router.AcceptDisk("a", done); }),
      absl::OkStatus());
  EXPECT_EQ(Do('a', "3", "ann add"), "2");
  ExpectEqualCopies();

  // The mark is gone, so the next restart needs no operator.
  Restart("abc");
  EXPECT_EQ(Do('a', "4", "ann add"), "3");
}

TEST_F(ReplicaFaultTest, R15_ANodeOnABackupIsRefilledFromTheOtherReplicas) {
  Found("abc");
  EXPECT_EQ(Do('a', "1", "ann add"), "1");
  const char leader = LeaderOf("ann");
  Data backup = machines[leader].data;
  backup[std::string(KeyValueStore::kBackupKey)] = "";
  EXPECT_EQ(Do('a', "2", "ann add"), "2");
  Kill({&leader, 1});
  machines[leader].data = backup;
  Start({&leader, 1});
  EXPECT_EQ(Do(leader, "3", "ann add"), "3");
  ExpectEqualCopies();
}

TEST_F(ReplicaFaultTest, ADamagedTableIsRecovered) {
  Found("abc");
  EXPECT_EQ(Do('a', "1", "ann add"), "1");
  tool.versioned_store()->CompareAndSet("shards", router.Find("ann").seen,
                                        "damage", [](const auto&) {});
  sim.RunFor(absl::Seconds(15));
  EXPECT_TRUE(absl::IsDataLoss(node('a').Health()));
  const auto recovered = Await<absl::StatusOr<ShardReport>>(
      [&](auto done) { router.Recover({}, tool.executor(), timeout, done); });
  EXPECT_EQ(recovered.status(), absl::OkStatus());
  EXPECT_EQ(Do('a', "2", "ann add"), "2");
}

}  // namespace
}  // namespace trivet::embed::replicas

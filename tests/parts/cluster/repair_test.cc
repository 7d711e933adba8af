// SPDX-License-Identifier: Apache-2.0
//
// RepairCluster after lost and restored stores.

#include "tests/parts/cluster/repair_test.h"

#include <algorithm>
#include <cstddef>
#include <iostream>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/commit_matchers.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/repair_cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::cluster {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// --- One damaged node -------------------------------------------------------

TEST_F(ClusterRepairTest, AnEmptiedStoreLosesOnlyItsOwnRows) {
  Bootstrap();
  PayMany();
  LaunchMany();
  BackUpInDoubt('a');
  Strike({{'c', {}}});
  EXPECT_THAT(Repair("abc").losses,
              Contains(HasSubstr("\"c\" has no data from this cluster")));
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, ANewStoreMayAlreadyHaveLocalRows) {
  const std::string row = std::string(KeyValueStore::kLocalPrefix) + "schema";
  Bootstrap();
  Strike({{'c', {{row, "2"}}}});
  Repair("abc");
  AuditRepair("abc");
  EXPECT_EQ(StoreOf('c').Copy()[row], "2");
}

// A request on one node leaves no trace on the others, so only the mark shows
// that the store has lost it.
TEST_F(ClusterRepairTest, E8_ANodeStartsOnABackupOnlyAfterTheRepair) {
  Bootstrap();
  const TestStore::Data backup = MarkedAsBackup(StoreOf('c').Copy());
  Pay(NewTransfer(RowOn('c'), RowOn('c')), 'c', "abc");
  Strike({{'c', backup}});
  const absl::Status refused = Open('c');
  ASSERT_EQ(refused.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(refused, Says("RepairCluster"));
  EXPECT_THAT(refused, Says("(runbook: own-server-disk-lost)"));
  EXPECT_EQ(StoreOf('c').Copy(), backup);

  ASSERT_EQ(CallRepair("abc", /*dry_run=*/true).status(), absl::OkStatus());
  EXPECT_EQ(Open('c'), refused);
  Repair("abc");
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R8_EachBackupMustBeNamedAsDamaged) {
  Bootstrap();
  PayMany();
  Disks backups = DisksOf("abc");
  for (auto& [node, data] : backups) data = MarkedAsBackup(data);
  Strike(backups);
  for (const auto& named : std::vector<std::set<std::string>>{{}, {"b", "c"}}) {
    repair_.damaged = named;
    ExpectRefusal("abc", "the store of node \"a\" is a backup");
  }
  repair_.damaged.insert("a");
  Repair("abc");
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, ABackupFromBeforeTheFirstStartCountsAsEmpty) {
  Bootstrap();
  Strike({{'c', MarkedAsBackup({})}});
  Repair("abc");
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, ABackupUnderLoadKeepsItsPreparedCommits) {
  Bootstrap();
  PayMany();
  LaunchMany();
  const TestStore::Data backup = BackUpInDoubt('c');
  Settle("abc");
  Start("abc");
  PayMany();
  LaunchMany();
  BackUpInDoubt('b');
  Strike({{'c', backup}});
  EXPECT_FALSE(Repair("abc").branches.empty());
  AuditRepair("abc");
}

// Node "c" loses a deposit, and the debit of a transfer that has spent it.
TEST_F(ClusterRepairTest,
       TheReplayCompletesATransferWhoseDebitIsRefusedAtFirst) {
  options.work = AddWithoutDebts;
  Bootstrap();
  const std::string payer = RowOn('c');
  const std::string payee = RowOn('a');
  const Part deposit = {payer, payer + " 5"};
  const Part debit = {payer, payer + " -5"};
  const Part credit = {payee, payee + " 5"};
  const TestStore::Data backup = StoreOf('c').Copy();
  ASSERT_THAT(Request("deposit", {deposit}), HasCommitted());
  ASSERT_THAT(Request("transfer", {debit, credit}), HasCommitted());
  Settle("abc");
  Strike({{'c', backup}});
  Repair("abc");

  options.storage.replay_after_repair = true;
  Start("abc");
  EXPECT_THAT(At('c').Status().host.participant.warnings,
              Contains(HasSubstr("replay_after_repair")));
  EXPECT_THAT(Request("transfer", {debit, credit}).status(),
              Says("ALREADY_EXISTS"));
  EXPECT_THAT(Request("transfer", {credit}), HasCommitted());
  EXPECT_THAT(Request("transfer", {debit}), IsRefusal("no funds"));
  EXPECT_THAT(Request("deposit", {deposit}), HasCommitted());
  EXPECT_THAT(Request("transfer", {debit}), HasCommitted());

  options.storage.replay_after_repair = false;
  Start("abc");
  EXPECT_THAT(Request("transfer", {debit, credit}), HasCommitted());
  model_ = {{payer, "0"}, {payee, "5"}};
  Settle("abc");
  CheckRows("abc");
}

// The restored coordinator has no record of the commit.
TEST_F(ClusterRepairTest, R2_ABackupsOwnBranchFollowsACommitElsewhere) {
  Bootstrap();
  const Transfer transfer = NewTransfer(RowOn('c'), RowOn('a'));
  CutTransactions("ca");
  Launch(transfer, 'c');
  const TestStore::Data backup = BackUpInDoubt('c');
  drops_ = nullptr;
  Settle("abc");
  Strike({{'c', backup}});

  const ClusterRepairReport report = Repair("abc");
  ASSERT_EQ(report.branches.size(), 1U);
  const ClusterRepairReport::FinishedBranch& branch = report.branches[0];
  EXPECT_EQ(branch.decision, Decision::kCommit);
  EXPECT_EQ(branch.node, "c");
  EXPECT_EQ(branch.key, transfer.key);
  ASSERT_EQ(branch.parts.size(), 1U);
  EXPECT_EQ(branch.parts[0].group, transfer.first);
  EXPECT_EQ(branch.parts[0].work, "+" + transfer.first);
  EXPECT_FALSE(branch.may_be_incomplete);
  EXPECT_EQ(PartsOf(transfer), 2U);
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R2_ABranchOfALostCoordinatorAbortsWithoutProof) {
  Bootstrap();
  const Transfer transfer = NewTransfer(RowOn('a'), RowOn('b'));
  CutTransactions("cb");
  Launch(transfer, 'c');
  BackUpInDoubt('a');
  Strike({{'c', {}}});

  const ClusterRepairReport report = Repair("abc");
  ASSERT_EQ(report.branches.size(), 1U);
  EXPECT_EQ(report.branches[0].decision, Decision::kAbort);
  EXPECT_FALSE(report.branches[0].may_be_incomplete);
  EXPECT_EQ(PartsOf(transfer), 0U);
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R2_ACommitWithALostPartIsReportedAsIncomplete) {
  Bootstrap();
  const TestStore::Data backup = StoreOf('c').Copy();
  const Transfer transfer = NewTransfer(RowOn('b'), RowOn('c'));
  // The vote of "b" arrives, but the decision does not reach it.
  drops_ = [this](const std::string& link, const Frame&) {
    return link == "ab" && !EntriesOf('b', Table::kBranch).empty();
  };
  Launch(transfer, 'a');
  RunUntil([this] { return running_ == 0; });
  Strike({{'c', backup}});

  const ClusterRepairReport report = Repair("abc");
  EXPECT_THAT(report.ToString(),
              testing::ContainsRegex("commit: request \"" + transfer.key +
                                     "\" on node \"b\" .* MAY BE INCOMPLETE"));
  EXPECT_EQ(PartsOf(transfer), 1U);
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R2_AnAbortIsReportedIfItsProofMayHaveExpired) {
  Bootstrap();
  const Transfer transfer = NewTransfer(RowOn('c'), RowOn('a'));
  CutTransactions("ca");
  Launch(transfer, 'c');
  const TestStore::Data backup = BackUpInDoubt('c');
  drops_ = nullptr;
  Settle("abc");

  // A day later, "a" deletes the markers below its horizon, in blocks of 64.
  Start("c");
  Pay(NewTransfer(RowOn('a'), RowOn('b')), 'c', "abc");
  const size_t blocks = EntriesOf('a', Table::kMarkers).size();
  for (int days = 2; EntriesOf('a', Table::kMarkers).size() >= blocks;
       days += 2) {
    ASSERT_LT(days, 100);
    SetClock('a', days * options.storage.key_retention);
    Pay(NewTransfer(RowOn('a'), RowOn('b')), 'c', "abc");
  }
  Strike({{'c', backup}});

  const ClusterRepairReport report = Repair("abc");
  ASSERT_EQ(report.branches.size(), 1U);
  EXPECT_EQ(report.branches[0].decision, Decision::kAbort);
  EXPECT_TRUE(report.branches[0].may_be_incomplete);
}

TEST_F(ClusterRepairTest, R2_AnAbortIsReportedIfTheLogWasTrimmed) {
  Bootstrap();
  // The request has no other participant, so no other node gets its marker.
  const Transfer transfer = NewTransfer(RowOn('c'), RowOn('c'));
  drops_ = [this](const std::string& link, const Frame&) {
    return link == "ac" && !EntriesOf('c', Table::kBranch).empty();
  };
  Launch(transfer, 'a');
  const TestStore::Data backup = BackUpInDoubt('c');
  drops_ = nullptr;
  Settle("abc");
  ASSERT_EQ(PartsOf(transfer), 2U);

  const KeyValueStore::Entries records = EntriesOf('a', Table::kRecord);
  const auto has_old_record = [&] {
    return std::any_of(records.begin(), records.end(), [&](const auto& entry) {
      return StoreOf('a').Get(entry.first).value().has_value();
    });
  };
  const Transfer later = {"later", RowOn('a'), RowOn('b')};
  for (int i = 0; has_old_record(); ++i) {
    ASSERT_LT(i, 10'000);
    ASSERT_TRUE(Request(later.key + std::to_string(i), later.parts()).ok());
  }
  Settle("abc");
  Strike({{'c', backup}});

  const ClusterRepairReport report = Repair("abc");
  ASSERT_EQ(report.branches.size(), 1U);
  EXPECT_EQ(report.branches[0].decision, Decision::kAbort);
  EXPECT_TRUE(report.branches[0].may_be_incomplete);
}

TEST_F(ClusterRepairTest, R2_ATableOnAJoiningNodeProvesItsCommit) {
  Bootstrap();
  // The votes of "b" and "c" arrive, but the decision reaches neither node.
  drops_ = [this](const std::string& link, const Frame& frame) {
    return frame.kind == Frame::kToClusterParticipant && link != "aa" &&
           !EntriesOf(link[1], Table::kBranch).empty();
  };
  Begin(2, "abcd");
  RunUntil([this] { return At('d').Status().list.number == 2; });
  Strike({{'a', {}}});

  repair_.may_delete_copies = true;
  const ClusterRepairReport report = Repair("abcd");
  ASSERT_EQ(report.branches.size(), 2U);
  for (const ClusterRepairReport::FinishedBranch& branch : report.branches)
    EXPECT_EQ(branch.decision, Decision::kCommit) << branch.node;
  Start("abcd");
  Change(2, "abcd");
  CheckAudits("abcd");
  CheckRows("abcd");
}

TEST_F(ClusterRepairTest, R2_AnAbortIsReportedIfALaterTryHasCommitted) {
  Bootstrap();
  const Transfer transfer = NewTransfer(RowOn('b'), RowOn('c'));
  CutTransactions("ab");
  Launch(transfer, 'a');
  const TestStore::Data backup = BackUpInDoubt('c');
  Start("a");
  drops_ = nullptr;
  Pay(transfer, 'b', "abc");
  Strike({{'c', backup}});

  Repair("abc");
  EXPECT_THAT(doubtful_aborts_, testing::ElementsAre(transfer.key));
  EXPECT_EQ(PartsOf(transfer), 1U);
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R3_AReusedIdDoesNotCommitAnotherRequest) {
  Bootstrap();
  PayMany();
  const TestStore::Data backup = StoreOf('c').Copy();
  Start("c");
  PayMany();

  // On its backup, "c" issues the ids of that run again.
  drops_ = [](const std::string&, const Frame&) { return true; };
  Restore('c', backup);
  const Transfer transfer = NewTransfer(RowOn('c'), RowOn('a'));
  // A stored refusal has the form of a receipt, but proves no commit.
  ASSERT_THAT(Request(transfer.key, {{transfer.second, "!"}}).status(),
              Says("FAILED_PRECONDITION"));
  Launch(transfer, 'c');
  Strike({{'c', BackUpInDoubt('c')}});

  const ClusterRepairReport report = Repair("abc");
  ASSERT_EQ(report.branches.size(), 1U);
  EXPECT_TRUE(report.branches[0].may_be_incomplete) << "no id was reused";
  EXPECT_EQ(PartsOf(transfer), 0U);
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R6_TheLostCommitsAreCounted) {
  Bootstrap();
  PayMany();
  const TestStore::Data backup = StoreOf('c').Copy();
  for (int i = 0; i < 3; ++i)
    Pay(NewTransfer(RowOn('b'), RowOn('c')), 'a', "abc");
  Pay(NewTransfer(RowOn('b'), RowOn('c')), 'c', "abc");
  Strike({{'c', backup}});
  EXPECT_THAT(Repair("abc").losses,
              testing::ElementsAre(
                  HasSubstr("node \"c\" lacks 3 commits that node \"a\" has "
                            "coordinated, including a.coordinator#"),
                  HasSubstr("node \"c\" has no record of 1 commit that it has "
                            "coordinated on node \"b\"")));
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R6_ARestoredNodeSkipsTheIdsOfItsLostRuns) {
  Bootstrap();
  const TestStore::Data backup = StoreOf('c').Copy();
  for (int run = 0; run < 3; ++run) Start("c");
  PayMany();
  Strike({{'c', backup}});
  ASSERT_THAT(Repair("abc").changes, Contains(HasSubstr("skips")));
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R6_NodesThatHaveStoppedAtTheLossOpenAgain) {
  Bootstrap();
  const TestStore::Data backup = StoreOf('c').Copy();
  Start("c");
  PayMany();
  Restore('c', backup);
  Start("ab");
  RunUntil([this] { return absl::IsDataLoss(At('c').Health()); });
  EXPECT_THAT(At('c').Health(), Says("RepairCluster"));
  Close("c");
  Strike({{'c', StoreOf('c').Copy()}});
  Repair("abc");
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, R6_ASecondRestoreIsNoticedAndRepaired) {
  Bootstrap();
  const TestStore::Data backup = StoreOf('c').Copy();
  PayMany();
  Strike({{'c', backup}});
  Repair("abc");
  Start("abc");
  PayMany();
  Restore('c', backup);
  Launch(NewTransfer(RowOn('b'), RowOn('c')), 'a');
  RunUntil([this] { return absl::IsDataLoss(At('c').Health()); });
  Strike({{'c', backup}});
  Repair("abc");
  AuditRepair("abc");
}

// --- Changes of nodes -------------------------------------------------------

TEST_F(ClusterRepairTest, R4_ABackupFromBeforeAChangeGetsTheNewList) {
  Bootstrap();
  const Transfer moved = NewTransfer(Moving('c', 'd'), Moving('c', 'c'));
  Pay(moved, 'a', "abc");
  PayMany();
  const TestStore::Data backup = StoreOf('c').Copy();
  Change(2, "abcd");
  Strike({{'c', backup}});
  EXPECT_THAT(Repair("abcd").changes, Contains(HasSubstr("\"c\" gets list 2")));
  EXPECT_EQ(PartsOf(moved, "abcd"), 2U);
  AuditRepair("abcd");

  Start("abcde");
  Change(3, "abcde", 'c');
  CheckRows("abcde");
}

TEST_F(ClusterRepairTest, ABackupNoLongerWaitsForARemovedNode) {
  Bootstrap();
  PayMany();

  // The backup has a commit that "b" has not acknowledged.
  const Transfer unacknowledged =
      NewTransfer(Moving('b', 'a', "ac"), Moving('c', 'c', "ac"));
  drops_ = [&](const std::string& link, const Frame&) {
    return link == "bc" && StoreOf('b').Copy().count(unacknowledged.first) > 0;
  };
  Launch(unacknowledged, 'c');
  RunUntil([&] { return PartsOf(unacknowledged) == 2; });
  const TestStore::Data backup = StoreOf('c').Copy();
  drops_ = nullptr;
  Settle("abc");

  Change(2, "ac");
  Strike({{'c', backup}});
  EXPECT_THAT(Repair("ac").changes,
              Contains(HasSubstr("stops waiting for the removed node \"b\"")));
  AuditRepair("ac");
}

TEST_F(ClusterRepairTest, TheStoreOfARemovedNodeIsOnlyEvidence) {
  Bootstrap();
  const Transfer transfer =
      NewTransfer(Moving('b', 'a', "ac"), Moving('c', 'c', "ac"));
  // The vote of "c" is late, so its backup has a branch that "b" coordinates.
  drops_ = [this](const std::string& link, const Frame&) {
    return link == "cb" && !EntriesOf('c', Table::kBranch).empty();
  };
  Launch(transfer, 'b');
  const TestStore::Data backup = BackUpInDoubt('c');
  drops_ = nullptr;
  Settle("abc");
  Change(2, "ac");
  Strike({{'c', backup}});

  // Only "b" has a proof of the commit.
  const Repaired without = CallRepair("ac", /*dry_run=*/true);
  ASSERT_EQ(without.status(), absl::OkStatus());
  ASSERT_EQ(without->branches.size(), 1U);
  EXPECT_EQ(without->branches[0].decision, Decision::kAbort);
  EXPECT_TRUE(without->branches[0].may_be_incomplete);

  const size_t syncs = SyncsOf("b");
  Repair("abc");
  EXPECT_EQ(SyncsOf("b"), syncs);
  EXPECT_EQ(PartsOf(transfer, "ac"), 2U);
  AuditRepair("ac");
}

TEST_F(ClusterRepairTest, R5_AnUnfinishedChangeNeedsConsentAndStartsAgain) {
  Found();
  const std::string lost = Moving('c', 'd');
  Count(lost);
  CopyHalf();
  Strike({{'c', {}}});
  ASSERT_EQ(survived_['d'].count(lost), 1U);
  ExpectRefusal("abcd", "the change to list 2 (a=1 b=1 c=1 d=1) is unfinished");

  // The first try fails after it has restarted the change on one node.
  repair_.may_delete_copies = true;
  StoreOf('b').fails_once = true;
  EXPECT_TRUE(absl::IsUnavailable(CallRepair("abcd").status()));
  EXPECT_THAT(Repair("abcd").changes, Contains(HasSubstr("start again")));
  Start("abcd");
  Change(2, "abcd");
  const HashRing before = RingFor("abc");
  for (const auto& [row, value] : TestStore::Data(model_)) {
    if (before.Lookup(row).id == "c") model_.erase(row);
  }
  CheckAudits("abcd");
  CheckRows("abcd");
}

TEST_F(ClusterRepairTest, R5_ASwitchInDoubtIsDecidedOnAllNodes) {
  Bootstrap();
  PayMany();
  const TestStore::Data backup = StoreOf('c').Copy();
  // Only "b" misses the decision.
  drops_ = [this](const std::string& link, const Frame&) {
    return link == "ab" && HasPreparedSwitch('b');
  };
  Begin(2, "abcd");
  RunUntil([this] { return At('d').Status().stage == Stage::kSwitched; });
  Strike({{'c', backup}});
  ExpectRefusal("abcd", "is unfinished");
  repair_.may_delete_copies = true;
  EXPECT_THAT(Repair("abcd").ToString(),
              HasSubstr("commit: a step of a change of nodes on node \"b\""));
  AuditRepair("abcd");
}

TEST_F(ClusterRepairTest, R5_TheLastCopyOfARowIsNotDeleted) {
  Bootstrap();
  const Transfer moved = NewTransfer(Moving('c', 'd'), Moving('a', 'a'));
  Pay(moved, 'a', "abc");
  const TestStore::Data backup = StoreOf('c').Copy();
  Change(2, "abcd");
  Strike({{'c', backup}, {'d', {}}});
  ExpectRefusal("abcd", "may have the last copy of row \"" + moved.first);
  repair_.may_delete_copies = true;
  Repair("abcd");
  AuditRepair("abcd");
}

// --- Backups of all nodes ---------------------------------------------------

TEST_F(ClusterRepairTest, BackupsFromDifferentMomentsKeepAllThatTheyHave) {
  Bootstrap();
  Disks backups;
  for (const char node : {'b', 'c', 'a'}) {
    LaunchMany();
    backups[node] = BackUpInDoubt(node);
    Settle("abc");
    Start({node});
  }
  PayMany();
  Strike(backups);
  EXPECT_THAT(Repair("abc").losses, testing::Not(IsEmpty()));
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, TheBackupsOfAStoppedClusterAreWhole) {
  Bootstrap();
  PayMany();
  LaunchMany();
  BackUpInDoubt('c');
  Strike({});
  Strike(DisksOf("abc"));
  const ClusterRepairReport report = Repair("abc");
  EXPECT_THAT(report.losses, IsEmpty());
  EXPECT_THAT(report.changes, IsEmpty());
  EXPECT_THAT(report.ToString(), testing::Not(HasSubstr("INCOMPLETE")));
  for (const Transfer& transfer : transfers_) EXPECT_NE(PartsOf(transfer), 1U);
  AuditRepair("abc");
}

TEST_F(ClusterRepairTest, ACheckWithoutDamagedNodesWritesNothing) {
  Bootstrap();
  LaunchMany();
  BackUpInDoubt('c');
  Strike({});
  const size_t syncs = SyncsOf("abc");
  EXPECT_EQ(Repair("abc").ToString(), "The stores show no loss.\n");
  EXPECT_EQ(SyncsOf("abc"), syncs);
}

// --- Failing stores ---------------------------------------------------------

class ClusterRepairFaultTest : public ClusterRepairTest {
 protected:
  // Each step of the repair then has work to do.
  void SetUp() override {
    Bootstrap();
    LaunchMany();
    const TestStore::Data backup = BackUpInDoubt('b');
    Settle("abc");
    Change(2, "abcd");
    Start("b");
    LaunchMany();
    BackUpInDoubt('a');
    Strike({{'b', backup}});
  }

  void Rewind() {
    for (const auto& [node, data] : survived_) StoreOf(node).Restore(data);
  }

  // A failed read must never pass for a missing entry.
  void FailEachRead(char node) {
    const Repaired expected = CallRepair("abcd", /*dry_run=*/true);
    ASSERT_EQ(expected.status(), absl::OkStatus());
    TestStore& disk = StoreOf(node);
    size_t failures = 0;
    for (size_t read = 1; disk.reads >= disk.failing_read; ++read) {
      disk.failing_read = disk.reads + read;
      const Repaired report = CallRepair("abcd", /*dry_run=*/true);
      if (report.ok()) {  // The number was that of an entry within a scan.
        ASSERT_EQ(report->ToString(), expected->ToString());
      } else {
        ASSERT_THAT(report.status(), Says("UNAVAILABLE: nothing was changed"));
        ++failures;
      }
    }
    disk.failing_read = 0;
    EXPECT_GT(failures, 10U);
  }
};

TEST_F(ClusterRepairFaultTest, R1_ARepeatAfterAnyFailedWriteEndsTheSame) {
  Repair("abcd");
  const Disks repaired = DisksOf("abcd");
  for (const TestStore::Fault fault :
       {TestStore::kLosesWrite, TestStore::kWritesAndFails,
        TestStore::kThrows}) {
    // A repair writes to each store once.
    for (const char node : std::string("abcd")) {
      Rewind();
      const size_t syncs = StoreOf(node).syncs;
      StoreOf(node).Set(fault);
      EXPECT_THAT(CallRepair("abcd").status(), Says("repeat the repair"));
      StoreOf(node).Set(TestStore::kNone);
      Repair("abcd");
      EXPECT_EQ(StoreOf(node).syncs, syncs + 2);
      EXPECT_TRUE(DisksOf("abcd") == repaired) << node << ", fault " << fault;
    }
  }
  AuditRepair("abcd");
}

TEST_F(ClusterRepairFaultTest, R1_AFailedReadChangesNothing) {
  FailEachRead('a');
  FailEachRead('b');
  StoreOf('c').fails_gets = true;
  ExpectRefusal("abcd", "bad sector", absl::StatusCode::kUnavailable);
}

TEST_F(ClusterRepairFaultTest, R1_AChangedVolumeFailsTheRepair) {
  TestStore& disk = StoreOf('b');
  disk.mounted_at_sync = disk.syncs.load();
  ExpectRefusal("abcd", "another volume", absl::StatusCode::kUnavailable);

  // The write may have gone to the wrong files.
  disk.mounted_at_sync = disk.syncs + 1;
  EXPECT_THAT(CallRepair("abcd").status(), Says("repeat the repair"));
}

// --- The runbook's code -----------------------------------------------------

// [repair]
absl::Status RepairNodeC(
    const std::map<std::string, trivet::embed::KeyValueStore*>& stores,
    const trivet::embed::ClusterOptions& options, bool dry_run) {
  trivet::embed::ClusterRepairOptions repair;
  repair.damaged = {"c"};
  repair.dry_run = dry_run;
  const auto report = trivet::embed::RepairCluster(stores, options, repair);
  if (report.ok()) std::cout << report->ToString();
  return report.status();
}
// [/repair]

TEST_F(ClusterRepairTest, ARepairedNodeCanBeRemoved) {
  Bootstrap();
  PayMany();
  Strike({{'c', {}}});
  ASSERT_EQ(
      RepairNodeC(
          {{"a", &StoreOf('a')}, {"b", &StoreOf('b')}, {"c", &StoreOf('c')}},
          {options, groups_, ring_}, /*dry_run=*/false),
      absl::OkStatus());
  Start("abc");
  Change(2, "ab");
  Strike({});
  AuditRepair("ab");
}

}  // namespace
}  // namespace trivet::embed::cluster

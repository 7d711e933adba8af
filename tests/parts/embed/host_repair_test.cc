// SPDX-License-Identifier: Apache-2.0
//
// The runbook src/manual/runbooks/own-server-repair-by-hand.md. Each repair
// sees only the store of one node, as on separate machines.

#include <algorithm>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/stopped_host.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace embed {

namespace {

// [accept]
absl::StatusOr<trivet::RepairReport> Accept(trivet::embed::KeyValueStore* store,
                                            const std::string& name) {
  const auto node = trivet::embed::StoppedHost::Open(store, name);
  if (!node.ok()) return node.status();
  return trivet::AcceptLoss((*node)->roles());
}
// [/accept]

class HostRepairTest : public ::testing::Test {
 protected:
  void SetUp() override {
    nodes_.Hurry();
    nodes_.OpenAll();
  }

  // Pays through each node, and repairs each node that reports a loss.
  void PayAndRepair() {
    for (const char* node : {"a", "b", "c"}) {
      const std::string key = std::to_string(++keys_);
      for (bool is_paid = false; !is_paid;) {
        auto pending = nodes_.Start(node, key, {{"a", "x -1"}, {"b", "y 1"}});
        ASSERT_TRUE(nodes_.RunUntil(
            [&] { return pending.IsReady() || !Stopped().empty(); }));
        if (Stopped().empty()) {
          ASSERT_EQ(pending.Wait().status(), absl::OkStatus())
              << nodes_.warnings.Text();
          is_paid = true;
        } else {
          ASSERT_NO_FATAL_FAILURE(Repair(Stopped()));
        }
      }
    }
  }

  std::string Stopped() {
    for (const char* node : {"a", "b", "c"}) {
      if (absl::IsDataLoss(nodes_[node].Health())) return node;
    }
    return "";
  }

  void Repair(const std::string& node) {
    ASSERT_LT(repaired_.size(), 8U) << repaired_ << nodes_.warnings.Text();
    repaired_ += node;
    EXPECT_THAT(nodes_[node].Health().ToString(),
                ::testing::HasSubstr("StoppedHost"));
    for (const char* word :
         {"trivet txn", "runbook: participant", "runbook: coordinator"}) {
      EXPECT_THAT(nodes_[node].Health().ToString() + nodes_.warnings.Text(),
                  ::testing::Not(::testing::HasSubstr(word)));
    }
    nodes_.Close(node);
    if (const absl::Status again = nodes_.Open(node); !again.ok()) {
      EXPECT_THAT(again.ToString(),
                  ::testing::EndsWith(
                      "StoppedHost (runbook: own-server-repair-by-hand)"));
    }
    nodes_.Close(node);
    ASSERT_EQ(Accept(&nodes_.store(node), node).status(), absl::OkStatus())
        << repaired_ << nodes_.warnings.Text();
    ASSERT_EQ(nodes_.Open(node), absl::OkStatus());
  }

  // On node "a".
  void Retire(const std::string& node) {
    nodes_.Close("a");
    {
      const auto stopped = StoppedHost::Open(&nodes_.store("a"), "a").value();
      EXPECT_EQ(RetireParticipant(stopped->roles(), node).status(),
                absl::OkStatus());
      EXPECT_TRUE(
          absl::IsNotFound(RetireParticipant(stopped->roles(), node).status()));
    }
    ASSERT_EQ(nodes_.Open("a"), absl::OkStatus());
  }

  void RestartAll() {
    nodes_.Settle();
    for (const char* node : {"a", "b", "c"}) nodes_.Close(node);
    nodes_.OpenAll();
  }

  void Replace(const std::string& node, TestStore::Data data) {
    nodes_.Close(node);
    nodes_.store(node).Restore(std::move(data));
    ASSERT_EQ(nodes_.Open(node), absl::OkStatus());
  }

  void RestoreBackup(const std::string& node, const TestStore::Data& data) {
    nodes_.Close(node);
    TestStore& store = nodes_.store(node);
    store.Restore(MarkedAsBackup(data));
    const absl::Status refused = nodes_.Open(node);
    EXPECT_EQ(refused.code(), absl::StatusCode::kDataLoss);
    EXPECT_THAT(refused.ToString(),
                ::testing::EndsWith(
                    "AcceptBackup (runbook: own-server-repair-by-hand)"));
    EXPECT_EQ(store.Copy(), MarkedAsBackup(data));

    // Looking at a backup does not make it a live store.
    EXPECT_EQ(
        InspectRoles(StoppedHost::Open(&store, node).value()->roles()).status(),
        absl::OkStatus());
    EXPECT_EQ(nodes_.Open(node), refused);

    ASSERT_EQ(StoppedHost::Open(&store, node).value()->AcceptBackup(),
              absl::OkStatus());
    ASSERT_EQ(nodes_.Open(node), absl::OkStatus());
  }

  Hosts nodes_;
  int keys_ = 0;
  std::string repaired_;
};

TEST_F(HostRepairTest, ALostDiskIsReportedAndHasAWayBack) {
  PayAndRepair();
  nodes_.Settle();
  EXPECT_EQ(repaired_, "");
  Replace("b", {});
  ASSERT_NO_FATAL_FAILURE(PayAndRepair());
  EXPECT_THAT(repaired_, ::testing::HasSubstr("b"));
  EXPECT_EQ(nodes_.Read("a", "x"), "-6");
  EXPECT_EQ(nodes_.Read("b", "y"), "3");
}

TEST_F(HostRepairTest, TheLostDiskOfTheOnlyCoordinatorIsLogged) {
  EXPECT_EQ(nodes_.Run("b", "1", {{"a", "x -1"}, {"b", "y 1"}}), "-1;1;");
  nodes_.Settle();
  EXPECT_EQ(nodes_.warnings.Text(), "");
  Replace("b", {});
  EXPECT_EQ(nodes_.Run("b", "2", {{"a", "x -1"}, {"b", "y 1"}}), "-2;1;");
  nodes_.RunUntil([&] {
    return absl::StrContains(nodes_.warnings.Text(), "store_replaced");
  });
}

TEST_F(HostRepairTest, ARestoredDiskIsReportedAndHasAWayBack) {
  PayAndRepair();
  nodes_.Settle();
  const TestStore::Data backup = nodes_.store("b").Copy();
  for (int restarts = 0; restarts < 3; ++restarts) {
    nodes_.Close("b");
    ASSERT_TRUE(nodes_.Open("b").ok());
  }
  PayAndRepair();
  nodes_.Settle();
  ASSERT_NO_FATAL_FAILURE(RestoreBackup("b", backup));
  ASSERT_NO_FATAL_FAILURE(PayAndRepair());
  // A later audit may find the rest, so the nodes restart to force one.
  for (const char* node : {"a", "b", "c"}) {
    nodes_.Close(node);
    if (!nodes_.Open(node).ok()) {
      ASSERT_TRUE(Accept(&nodes_.store(node), node).ok() &&
                  nodes_.Open(node).ok());
    }
  }
  ASSERT_NO_FATAL_FAILURE(PayAndRepair());
  EXPECT_THAT(repaired_, ::testing::HasSubstr("b"));
  RecordProperty("repaired", repaired_);
  EXPECT_EQ(nodes_.Read("a", "x"), "-12");
  EXPECT_EQ(nodes_.Read("b", "y"), "9");
}

// Node "b" loses a deposit, and the debit of a transfer that has spent it.
TEST_F(HostRepairTest, TheReplayCompletesATransferWhoseDebitIsRefusedAtFirst) {
  const Branch deposit = {"b", "payer 5"};
  const Branch debit = {"b", "payer -5"};
  const Branch credit = {"a", "payee 5"};
  EXPECT_EQ(nodes_.Run("c", "deposit", {deposit}), "5;");
  EXPECT_EQ(nodes_.Run("c", "transfer", {debit, credit}), "0;5;");
  nodes_.Settle();
  Replace("b", {});
  ASSERT_NO_FATAL_FAILURE(PayAndRepair());

  nodes_.options.work = AddWithoutDebts;
  nodes_.options.storage.replay_after_repair = true;
  RestartAll();
  EXPECT_THAT(nodes_.Run("c", "transfer", {debit, credit}),
              ::testing::StartsWith("ALREADY_EXISTS"));
  EXPECT_EQ(nodes_.Run("c", "transfer", {credit}), "5;");
  EXPECT_THAT(nodes_.Run("c", "transfer", {debit}),
              ::testing::StartsWith("FAILED_PRECONDITION"));
  EXPECT_EQ(nodes_.Run("c", "deposit", {deposit}), "5;");
  EXPECT_EQ(nodes_.Run("c", "transfer", {debit}), "0;");

  nodes_.options.storage.replay_after_repair = false;
  RestartAll();
  EXPECT_EQ(nodes_.Run("c", "transfer", {debit, credit}), "0;5;");
  EXPECT_EQ(nodes_.Read("b", "payer"), "0");
  EXPECT_EQ(nodes_.Read("a", "payee"), "5");
}

TEST_F(HostRepairTest, E8_ABackupFromBeforeTheFirstStartHasAWayBack) {
  ASSERT_NO_FATAL_FAILURE(RestoreBackup("b", {{"y", "7"}}));
  EXPECT_EQ(nodes_.Read("b", "y"), "7");
}

TEST_F(HostRepairTest, ARetiredNodeGetsNoMessagesAndDelaysNoStop) {
  PayAndRepair();
  nodes_.Settle();
  // Node "b" ends before it can acknowledge a commit.
  nodes_.copies = [](const std::string& to, const std::string& bytes) {
    return to != "b" || absl::StrContains(bytes, "y 1");
  };
  EXPECT_EQ(nodes_.Run("a", "last", {{"a", "x -1"}, {"b", "y 1"}}), "-4;4;");
  nodes_.Close("b");
  nodes_.options.send = [send = nodes_.options.send](const std::string& to,
                                                     const std::string& bytes) {
    EXPECT_NE(to, "b");
    send(to, bytes);
  };
  Retire("b");
  EXPECT_EQ(nodes_.Run("a", "k", {{"a", "z 1"}, {"c", "z 1"}}), "1;1;");
  Awaiter<absl::Status> stopped;
  nodes_["a"].StopAsync(kPatience / 2, stopped.Done());
  EXPECT_EQ(nodes_.Await(stopped), absl::OkStatus());
}

TEST_F(HostRepairTest, ANodeThatWasRetiredByMistakeCanReturn) {
  PayAndRepair();
  nodes_.Settle();
  Retire("b");
  EXPECT_EQ(nodes_.Run("b", "back", {{"a", "z 1"}}), "1;");
  nodes_.Close("a");
  ASSERT_EQ(nodes_.Open("a"), absl::OkStatus());
  EXPECT_EQ(nodes_.Run("a", "k", {{"b", "z 1"}}), "1;");
}

TEST_F(HostRepairTest, ABranchOfALostCoordinatorCanBeResolved) {
  int committed = 0;
  for (const Decision decision : {Decision::kCommit, Decision::kAbort}) {
    nodes_.Start("c", std::to_string(++keys_), {{"a", "x 1"}, {"dead", ""}});
    nodes_.RunUntil([&] {
      const auto open = nodes_["a"].Status().participant.unfinished;
      return std::any_of(open.begin(), open.end(), [](const auto& branch) {
        return branch.state == branch.kInDoubt;
      });
    });
    nodes_.Close("a");
    Replace("c", {});
    {
      const auto node = StoppedHost::Open(&nodes_.store("a"), "a").value();
      EXPECT_TRUE(absl::IsFailedPrecondition(
          RetireParticipant(node->roles(), "c").status()));
      const RepairReport report = InspectRoles(node->roles()).value();
      for (const StoredTransaction& open : report.transactions) {
        if (!open.branches.at(0).is_prepared) continue;
        EXPECT_EQ(open.branches[0].work, "x 1");
        EXPECT_EQ(ResolveTransaction(node->roles(), open.id, decision),
                  absl::OkStatus());
      }
    }
    ASSERT_EQ(nodes_.Open("a"), absl::OkStatus());
    committed += decision == Decision::kCommit;
    EXPECT_EQ(nodes_.Read("a", "x"), std::to_string(committed));
  }
}

}  // namespace

}  // namespace embed
}  // namespace trivet

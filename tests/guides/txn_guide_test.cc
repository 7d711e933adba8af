// SPDX-License-Identifier: Apache-2.0
//
// Roles without an election, and the manual's code for resources and repairs.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/notification.h"
#include "tests/guides/account.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace txn_guide_test {
namespace {

struct TxnGuideTest : ::testing::Test {
  template <typename Role>
  void Route(const std::string& name, Role* role) {
    net.Register(name, [role](Envelope e) { role->Receive(std::move(e)); });
  }

  void SetUp() override {
    bank_log = FileLogStore::Create(dir + "/bank").value();
    bank = Coordinator::Open(executor.get(), &net, bank_log.get(), "bank", {})
               .value();
    Route("bank", bank.get());

    alice_log = FileLogStore::Create(dir + "/alice").value();
    alice = Participant::Open(executor.get(), &net, alice_log.get(),
                              &alice_account, "alice", {})
                .value();
    Route("alice", alice.get());
    bob_log = FileLogStore::Create(dir + "/bob").value();
    OpenBob();
  }

  void TearDown() override {
    for (const char* name : {"bank", "alice", "bob"}) net.Unregister(name);
  }

  void OpenBob() {
    bob = Participant::Open(executor.get(), &net, bob_log.get(), &bob_account,
                            "bob", {})
              .value();
    Route("bob", bob.get());
  }

  void ReopenBank(const CoordinatorOptions& options = {}) {
    bank_log = FileLogStore::Open(dir + "/bank").value();
    bank =
        Coordinator::Open(executor.get(), &net, bank_log.get(), "bank", options)
            .value();
    Route("bank", bank.get());
  }

  // Commits a transfer of 40, but cuts bob off after the prepare request and
  // then destroys the coordinator.
  TxnId LeaveBobInDoubt() {
    net.Register("bob", [this](Envelope envelope) {
      net.Unregister("bob");
      bob->Receive(std::move(envelope));
    });
    CommitOptions options;
    options.await_apply = false;
    EXPECT_EQ(
        bank->TryCommit({{"alice", "-40"}, {"bob", "40"}}, options).status(),
        absl::OkStatus());
    EXPECT_EQ(alice_account.BalanceAfterApplies(1), 60);
    net.Unregister("bank");
    bank.reset();
    bank_log.reset();
    internal::Notification
        flushed;  // Queued envelopes must not reach bob later.
    executor->Post([&] { flushed.Notify(); });
    flushed.WaitForNotification();
    return bob->InDoubt().at(0).id;
  }

  const TempDir temp;
  const std::string dir = temp.path();
  WatchedAccount alice_account, bob_account;
  // One worker, so that tasks finish in the order posted.
  std::unique_ptr<ThreadExecutor> executor =
      ThreadExecutor::Create({1}).value();
  InProcessTransport net{executor.get()};
  std::unique_ptr<FileLogStore> bank_log, alice_log, bob_log;
  std::unique_ptr<Participant> alice, bob;
  std::unique_ptr<Coordinator> bank;
};

TEST_F(TxnGuideTest, CommitsOrAbortsAllBranches) {
  const CommitResult paid = bank->TryCommit({{"alice", "-40"}, {"bob", "40"}});
  EXPECT_EQ(paid.status(), absl::OkStatus());
  const CommitResult denied =
      bank->TryCommit({{"alice", "-70"}, {"bob", "70"}});
  EXPECT_EQ(RefusalOf(denied.status()),
            absl::FailedPreconditionError("insufficient funds"));
  EXPECT_EQ(alice_account.BalanceAfterApplies(1), 60);
  EXPECT_EQ(bob_account.BalanceAfterApplies(2), 140);
}

TEST_F(TxnGuideTest, ReopenedRolesFinishACommit) {
  const TxnId id = LeaveBobInDoubt();
  bob.reset();
  OpenBob();
  EXPECT_EQ(bob->InDoubt().size(), 1U);
  std::vector<TxnId> committed;
  CoordinatorOptions options;
  options.on_untold = [&](const TxnId& untold) { committed.push_back(untold); };
  ReopenBank(options);
  EXPECT_EQ(committed, std::vector<TxnId>{id});
  EXPECT_EQ(bob_account.BalanceAfterApplies(1), 140);
  EXPECT_EQ(alice_account.balance(), 60);
}

TEST_F(TxnGuideTest, StandbyFencesThePreviousCoordinator) {
  // After a read-only transaction, the coordinator has no append in flight.
  ASSERT_EQ(bank->TryCommit({{"alice", "0"}}).status(), absl::OkStatus());
  const uint64_t token = 7;
  CoordinatorOptions options;
  options.epoch = token;  // lease.fencing_token().value
  const std::unique_ptr<Coordinator> standby =
      Coordinator::Open(executor.get(), &net, bank_log.get(), "bank", options)
          .value();
  Route("bank", standby.get());

  // The previous coordinator is still running, but cannot log a commit.
  Route("bank", bank.get());
  const CommitResult stale = bank->TryCommit({{"alice", "-10"}, {"bob", "10"}});
  EXPECT_EQ(stale.status().code(), absl::StatusCode::kAborted);
  EXPECT_TRUE(absl::IsAborted(bank->Health()));

  Route("bank", standby.get());
  const CommitResult paid =
      standby->TryCommit({{"alice", "-40"}, {"bob", "40"}});
  EXPECT_EQ(paid.status(), absl::OkStatus());
  EXPECT_EQ(alice_account.BalanceAfterApplies(2), 60);
  EXPECT_EQ(bob_account.BalanceAfterApplies(2), 140);
  net.Unregister("bank");
}

TEST_F(TxnGuideTest, AStoppedParticipantIsResolved) {
  LeaveBobInDoubt();
  // [resolve_stopped]
  bob.reset();
  const StoppedRole role = {"bob", bob_log.get(), &bob_account};
  const RepairReport report = InspectRoles({role}).value();
  // Alice committed this transaction, so Bob must commit it too.
  const absl::Status resolved = ResolveTransaction(
      {role}, report.transactions.at(0).id, Decision::kCommit);
  // [/resolve_stopped]
  ASSERT_EQ(resolved, absl::OkStatus());
  OpenBob();
  EXPECT_EQ(bob_account.BalanceAfterApplies(1), 140);
}

TEST_F(TxnGuideTest, ALostLogIsReplaced) {
  const TxnId id = LeaveBobInDoubt();
  // [accept]
  bob.reset();
  bob_log = FileLogStore::Create(dir + "/bob-new").value();  // Any LogStore.
  const StoppedRole role = {"bob", bob_log.get(), &bob_account};
  // kNotFound means that there is nothing to accept.
  const absl::StatusOr<RepairReport> accepted = AcceptLoss({role});
  // For each commit that Bob has not acknowledged.
  const absl::Status restored = RestoreCommit(role, id, /*work=*/"40");
  // [/accept]
  EXPECT_TRUE(absl::IsNotFound(accepted.status()));  // It has no fence.
  ASSERT_EQ(restored, absl::OkStatus());
  EXPECT_EQ(bob_account.BalanceAfterApplies(1), 140);
}

TEST_F(TxnGuideTest, OperatorResolvesAnInDoubtTransaction) {
  const TxnId id = LeaveBobInDoubt();
  ASSERT_EQ(bob->InDoubt().size(), 1U);
  // [resolve]
  const TxnId in_doubt = bob->InDoubt().at(0).id;
  // Alice committed this transaction, so Bob must commit it too.
  const absl::Status resolved = bob->Resolve(in_doubt, Decision::kCommit);
  // [/resolve]
  ASSERT_EQ(resolved, absl::OkStatus());
  EXPECT_EQ(bob_account.BalanceAfterApplies(1), 140);
  EXPECT_EQ(bob->Verdicts().at(0).answer, std::nullopt);
  EXPECT_TRUE(absl::IsFailedPrecondition(bob->Resolve(id, Decision::kCommit)));

  Route("bob", bob.get());
  ReopenBank();
  internal::Notification acknowledged;
  bank->Drain([&] { acknowledged.Notify(); });
  acknowledged.WaitForNotification();
  EXPECT_EQ(bob->Verdicts().at(0).answer, Decision::kCommit);
  // [verdicts]
  absl::Status removed;
  for (const Participant::Verdict& verdict : bob->Verdicts()) {
    if (verdict.answer != verdict.decision) continue;  // Unanswered or mixed.
    removed.Update(bob->Resolve(verdict.id, verdict.decision));
  }
  // [/verdicts]
  EXPECT_EQ(removed, absl::OkStatus());
}

TEST_F(TxnGuideTest, DrainFinishesRunningTransactions) {
  absl::Status status = absl::UnknownError("no answer");
  bank->TryCommitAsync(
      {{"alice", "-40"}, {"bob", "40"}},
      [&](const CommitResult& result) { status = result.status(); });
  internal::Notification drained;  // Must outlive the coordinator.
  bank->Drain([&] { drained.Notify(); });
  const bool clean = drained.WaitForNotificationWithTimeout(absl::Seconds(30));
  net.Unregister("bank");
  bank.reset();
  bank_log.reset();
  ASSERT_TRUE(clean);
  ASSERT_EQ(status, absl::OkStatus());
  EXPECT_EQ(alice_account.BalanceAfterApplies(1), 60);
  EXPECT_EQ(bob_account.BalanceAfterApplies(1), 140);
}

}  // namespace
}  // namespace txn_guide_test
}  // namespace trivet

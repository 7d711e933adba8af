// SPDX-License-Identifier: Apache-2.0
//
// Roles without an election, which Node::AddCoordinator and AddParticipant
// open.

#include <functional>
#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/guides/account.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/node/node.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace node_guide_test {
namespace {

struct Flags {
  std::string bank_address;      // Such as "127.0.0.1:7000".
  std::string accounts_address;  // Such as "127.0.0.1:7001".
  std::string directory;         // For the logs of this process.
  bool is_first_start = false;
  std::string tls = {};  // A folder with PEM files, or empty.
};

NodeOptions OptionsFor(const Flags& flags, const std::string& own_address) {
  NodeOptions options;
  options.directory = flags.directory;
  options.create_logs = flags.is_first_start;
  options.net.listen = own_address;
  options.net.peers = {{"bank", flags.bank_address},
                       {"alice", flags.accounts_address},
                       {"bob", flags.accounts_address}};
  if (!flags.tls.empty()) {
    options.net.tls = TlsFiles{/*ca=*/flags.tls + "/ca.pem",
                               /*certificate=*/flags.tls + "/own.pem",
                               /*key=*/flags.tls + "/own.key"};
  }
  return options;
}

absl::Status ServeAccounts(const Flags& flags, Resource* alice, Resource* bob,
                           const std::function<void()>& wait_for_shutdown) {
  const auto opened = Node::Open(OptionsFor(flags, flags.accounts_address));
  if (!opened.ok()) return opened.status();
  Node& node = **opened;
  absl::Status status = node.AddParticipant("alice", alice).status();
  if (status.ok()) status = node.AddParticipant("bob", bob).status();
  if (!status.ok()) return status;

  wait_for_shutdown();  // The node serves on its own threads meanwhile.
  if (!node.Drain(absl::Seconds(30))) std::cerr << "work is unfinished\n";
  return node.Health();
}

absl::StatusOr<Outcome> Transfer(const Flags& flags, int amount) {
  const auto opened = Node::Open(OptionsFor(flags, flags.bank_address));
  if (!opened.ok()) return opened.status();
  Node& node = **opened;
  CoordinatorOptions options;
  options.prepare_timeout = absl::Seconds(30);  // How long to wait for votes.
  const auto added = node.AddCoordinator("bank", options);
  if (!added.ok()) return added.status();
  Coordinator& bank = **added;

  for (const TxnId& id : bank.Untold()) {
    std::cout << id.ToString() << " committed before this start\n";
    bank.Forget(id);
  }

  absl::StatusOr<Outcome> outcome = bank.Run(
      {{"alice", std::to_string(-amount)}, {"bob", std::to_string(amount)}});
  if (!node.Drain(absl::Seconds(30))) std::cerr << "work is unfinished\n";
  return outcome;
}

struct NodeGuideTest : ::testing::Test {
  const TempDir dir{WhereSyncsAreCheap()};
  Flags flags = {"unix:" + dir.Sub("bank.sock"),
                 "unix:" + dir.Sub("accounts.sock"), dir.Sub("logs")};
  WatchedAccount alice, bob;
};

TEST_F(NodeGuideTest, CommitsAndAbortsAcrossRestarts) {
  absl::StatusOr<Outcome> outcome;
  const auto transfer = [&] { outcome = Transfer(flags, 70); };
  flags.is_first_start = true;
  ASSERT_EQ(ServeAccounts(flags, &alice, &bob, transfer), absl::OkStatus());
  ASSERT_EQ(outcome.value().decision, Decision::kCommit);
  EXPECT_EQ(alice.BalanceAfterApplies(1), 30);
  EXPECT_EQ(bob.BalanceAfterApplies(1), 170);

  flags.is_first_start = false;
  ASSERT_EQ(ServeAccounts(flags, &alice, &bob, transfer), absl::OkStatus());
  EXPECT_EQ(outcome.value().decision, Decision::kAbort);
  EXPECT_EQ(outcome.value().reason, "insufficient funds");
}

TEST_F(NodeGuideTest, MissingLogIsAnErrorAfterTheFirstStart) {
  EXPECT_TRUE(absl::IsNotFound(Transfer(flags, 70).status()));
}

}  // namespace
}  // namespace node_guide_test
}  // namespace trivet

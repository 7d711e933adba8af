// SPDX-License-Identifier: Apache-2.0
//
//   standby postgres|etcd CONNECTION LISTEN PARTICIPANTS
//
// A coordinator on a shared log. It answers the commands "lead" and "run".

#include <iostream>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "tests/parts/node/role_on_node.h"
#include "trivet/adapters/etcd/etcd_log_store.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/parts/node/node.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/transaction.h"

// NOLINTNEXTLINE(bugprone-exception-escape): an exception fails the test.
int main(int argc, char** argv) {
  if (argc != 5) return 2;
  trivet::PostgresOptions postgres;
  trivet::EtcdOptions etcd;
  postgres.connection = argv[2];
  etcd.endpoints = {argv[2]};
  postgres.answer_timeout = etcd.answer_timeout = absl::Seconds(60);
  const auto log = (std::string(argv[1]) == "etcd"
                        ? trivet::OpenEtcdLog(etcd, "bank")
                        : trivet::OpenPostgresLog(postgres, "bank"))
                       .value();
  trivet::NodeOptions options;
  options.net.listen = argv[3];
  options.net.peers = {{"a", argv[4]}, {"b", argv[4]}};
  const auto node = trivet::Node::Open(options).value();
  trivet::CoordinatorOptions patient;
  patient.prepare_timeout = absl::Seconds(30);
  std::optional<trivet::RoleOnNode<trivet::Coordinator>> bank;
  for (std::string command; std::cin >> command;) {
    if (command == "lead" || !bank.has_value()) {
      bank.emplace(*node, "bank", log.get(), patient);
      std::cout << "leading\n";
    } else {
      // The test freezes leaders between a decision and its application.
      trivet::CommitOptions at_decision;
      at_decision.await_apply = false;
      const bool committed =
          (*bank)->TryCommit({{"a", "w"}, {"b", "w"}}, at_decision).ok();
      std::cout << (committed ? "commit" : "no commit") << "\n";
    }
  }
  return 0;
}

// SPDX-License-Identifier: Apache-2.0
//
// The coordinator. Moves each amount on standard input from east to west.

#include <iostream>
#include <string>

#include "absl/time/time.h"
#include "cluster.h"
#include "trivet/adapters/node/node.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc may end the process.
int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: bank FOLDER create|open <AMOUNTS\n";
    return 2;
  }
  const auto node =
      OrExit(trivet::Node::Open(OptionsFor("bank", argv[1], argv[2])));
  trivet::Coordinator* const bank = OrExit(node->AddCoordinator("bank"));

  for (std::string amount; std::cin >> amount;) {
    const trivet::Outcome outcome =
        OrExit(bank->Run({{"east", "-" + amount}, {"west", amount}}));
    if (outcome.decision == trivet::Decision::kCommit) {
      std::cout << "commit\n";
    } else {
      std::cout << (outcome.decision ? "abort: " : "unknown: ")
                << outcome.reason << "\n";
    }
  }
  return node->Drain(absl::Seconds(30)) ? 0 : 1;
}

// SPDX-License-Identifier: Apache-2.0
//
// The coordinator. Each line of its input is a request's id and an amount,
// which it moves from east to west.

#include <iostream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cluster.h"
#include "trivet/service.h"

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc may end the process.
int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: bank FOLDER create|open|standby <REQUESTS\n";
    return 2;
  }
  const std::string mode = argv[2];
  const auto node = OpenNode(argv[1], "bank", mode == "standby");
  const auto bank = OrExit(
      trivet::ElectedCoordinator::Start({node->executor(), node->transport()},
                                        "bank", ElectionIn(argv[1], mode)));

  for (std::string line; std::getline(std::cin, line);) {
    std::string id;
    std::string amount;
    if (!(std::istringstream(line) >> id >> amount)) {
      std::cerr << "expected a request's id and an amount, not: " << line
                << "\n";
      continue;
    }
    // The id is the request key: a repeat moves nothing, and gets the same
    // answer.
    auto results = bank->RunOnceOrError(
        id, {{"east", "-" + amount}, {"west", amount}}, absl::Seconds(30));
    if (absl::IsFailedPrecondition(results.status())) {
      std::cout << id << ": " << results.status().message() << "\n";
      continue;
    }
    const std::vector<std::string> left = OrExit(std::move(results));
    std::cout << id << ": east has " << left[0] << ", west has " << left[1]
              << "\n";
  }
  return bank->Stop() ? 0 : 1;
}

// SPDX-License-Identifier: Apache-2.0
//
// The coordinator. It runs the requests of the front ends until SIGTERM.

#include <iostream>
#include <string>

#include "cluster.h"
#include "daemon.h"
#include "trivet/service.h"

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc may end the process.
int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: bank FOLDER create|open|standby\n";
    return 2;
  }
  const Daemon daemon;
  const std::string folder = argv[1];
  const std::string mode = argv[2];
  const auto node = OpenNode(folder, "bank", mode);
  trivet::ElectedOptions election = ElectionIn(folder, mode);
  election.callers = {kFrontEnds};
  const auto bank = OrExit(trivet::ElectedCoordinator::Start(
      {node->executor(), node->transport()}, "bank", election));
  return daemon.Serve(*bank, PathOf(folder, "bank", mode) + ".healthy");
}

// SPDX-License-Identifier: Apache-2.0
//
// A participant. Serves one account until its standard input ends.

#include <iostream>
#include <limits>
#include <string>

#include "absl/time/time.h"
#include "cluster.h"
#include "sqlite_account.h"
#include "trivet/adapters/node/node.h"

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc may end the process.
int main(int argc, char** argv) {
  const std::string name = argc == 4 ? argv[3] : "";
  if (name != "east" && name != "west") {
    std::cerr << "usage: account FOLDER create|open east|west\n";
    return 2;
  }
  const trivet::NodeOptions options = OptionsFor(name, argv[1], argv[2]);
  SqliteAccount account(options.directory + "/" + name + ".db",
                        options.create_logs);
  const auto node = OrExit(trivet::Node::Open(options));
  OrExit(node->AddParticipant(name, &account));

  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  return node->Drain(absl::Seconds(30)) ? 0 : 1;
}

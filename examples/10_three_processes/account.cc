// SPDX-License-Identifier: Apache-2.0
//
// A participant. Serves one account until SIGTERM.

#include <iostream>
#include <string>

#include "account_sql.h"
#include "cluster.h"
#include "daemon.h"
#include "trivet/service.h"

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc may end the process.
int main(int argc, char** argv) {
  const std::string name = argc == 4 ? argv[3] : "";
  if (name != "east" && name != "west") {
    std::cerr << "usage: account FOLDER create|open|standby east|west\n";
    return 2;
  }
  const Daemon daemon;
  const std::string folder = argv[1];
  const std::string mode = argv[2];
  const auto data = OrExit(trivet::SqliteResource::Open(
      folder + "/" + name + ".db",
      AccountOptions(/*create=*/mode == "create")));
  const auto node = OpenNode(folder, name, mode);
  const auto account = OrExit(trivet::ElectedParticipant::Start(
      {node->executor(), node->transport()}, name, data.get(),
      ElectionIn(folder, mode)));
  return daemon.Serve(*account, PathOf(folder, name, mode) + ".healthy");
}

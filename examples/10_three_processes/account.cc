// SPDX-License-Identifier: Apache-2.0
//
// A participant. Serves one account until SIGTERM.

#include <cstdint>
#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "cluster.h"
#include "daemon.h"
#include "trivet/service.h"

namespace {

using trivet::SqlSession;

// The work is the amount to add. A debit is held until the decision, and a
// credit cannot be spent before it. The result is what would be left to spend.
absl::StatusOr<std::string> Reserve(SqlSession& sql, const std::string& work) {
  int32_t amount = 0;
  if (!absl::SimpleAtoi(work, &amount))
    return absl::InvalidArgumentError("not a 32-bit amount: " + work);
  const auto rows = sql.Run(
      "UPDATE account SET held = held - min($1, 0) "
      "WHERE balance - held + $1 >= 0 RETURNING balance - held + max($1, 0)",
      {amount});
  if (rows.empty()) return absl::FailedPreconditionError("insufficient funds");
  return rows[0][0].text;
}

void Cancel(SqlSession& sql, const std::string& work) {
  sql.Run("UPDATE account SET held = held + min($1, 0)", {std::stoi(work)});
}

void Confirm(SqlSession& sql, const std::string& work) {
  Cancel(sql, work);
  sql.Run("UPDATE account SET balance = balance + $1", {std::stoi(work)});
}

}  // namespace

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
      folder + "/" + name + ".db", {mode == "create",
                                    "CREATE TABLE IF NOT EXISTS account AS "
                                    "SELECT 100000 AS balance, 0 AS held",
                                    Reserve, Confirm, Cancel}));
  const auto node = OpenNode(folder, name, mode);
  const auto account = OrExit(trivet::ElectedParticipant::Start(
      {node->executor(), node->transport()}, name, data.get(),
      ElectionIn(folder, mode)));
  return daemon.Serve(*account, PathOf(folder, name, mode) + ".healthy");
}

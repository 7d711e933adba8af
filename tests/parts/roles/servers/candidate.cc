// SPDX-License-Identifier: Apache-2.0
//
//   candidate bank|east|west 0|1 FOLDER STORE POSTGRES
//
// One of two candidates for a role; east has its data in POSTGRES, and west in
// a SQLite file. The bank runs each request that it reads, and appends a line
// with the results to FOLDER/told. A participant answers each line with its
// health.

#include <fstream>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "tests/parts/roles/account.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/parts/node/node.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace {

// As a supervisor would, it tries again while a server is down.
template <typename Open>
auto Insist(Open open) {
  for (int attempt = 0;; ++attempt) {
    auto opened = open();
    if (opened.ok() || attempt == 1000) return std::move(opened).value();
    LetTimePass(absl::Milliseconds(50));
  }
}

// It reads on while it is a standby, so that the writer is never held up.
void RunRequests(ElectedCoordinator& bank, const std::string& told) {
  const auto clients = ThreadExecutor::Create({4}).value();
  for (std::string key; std::cin >> key;) {
    clients->Post([&, key] {
      const CommitResult results =
          bank.Commit(key, {{"east", key + " -1"}, {"west", key + " 1"}},
                      absl::InfiniteDuration());
      const std::string line = results.ok()
                                   ? "commit " + absl::StrJoin(*results, " ")
                                   : results.status().ToString();
      std::ofstream(told, std::ios::app) << absl::StrCat(key, " ", line, "\n");
    });
  }
}

void Run(const std::string& role, const std::string& number,
         const std::string& folder, const std::string& store,
         const std::string& postgres) {
  NodeOptions options;
  const std::string at = "unix:" + folder + "/";
  options.net.listen = at + role + number;
  for (const char* const name : {"bank", "east", "west"})
    options.net.peers[name] = absl::StrCat(at, name, "0,", at, name, "1");
  const auto node = Node::Open(options).value();
  const RoleNetwork net(node->executor(), node->transport());
  ElectedOptions elected = {store, /*create=*/true};
  elected.lease_ttl = absl::Seconds(2);
  if (role == "bank") {
    RunRequests(
        *Insist([&] { return ElectedCoordinator::Start(net, role, elected); }),
        folder + "/told");
    return;
  }
  std::unique_ptr<Resource> data;
  if (role == "east") {
    data = Insist(
        [&] { return PostgresResource::Open({postgres}, PostgresAccount); });
  } else {
    data = Insist([&] {
      return SqliteResource::Open(folder + "/west.db", SqliteAccount());
    });
  }
  const auto participant = Insist([&] {
    return ElectedParticipant::Start(net, role, data.get(), elected);
  });
  for (std::string line; std::getline(std::cin, line);)
    std::cout << participant->Health().ToString() << "\n";
}

}  // namespace
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an exception fails the test.
int main(int argc, char** argv) {
  if (argc != 6) return 2;
  trivet::Run(argv[1], argv[2], argv[3], argv[4], argv[5]);
  return 0;
}

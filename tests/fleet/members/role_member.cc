// SPDX-License-Identifier: Apache-2.0
//
// A process of a service, which runs until it is killed. Each request adds its
// key to the ledgers of the participants "east" and "west".
//
//   role_member FOLDER front_end
//   role_member FOLDER bank 1|2 STORE
//   role_member FOLDER east|west 1|2 STORE DATABASE
//
// The number tells a role's two candidates apart. DATABASE is a PostgreSQL URL
// or a SQLite file, with the tables `ledger` and, on SQLite, `reserved`.

#include <filesystem>
#include <iostream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "tests/fleet/members/member.h"
#include "tests/support/real_time_passing.h"
#include "trivet/service.h"
#include "trivet/txn/resource.h"

namespace trivet::fleet {
namespace {

constexpr char kCaller[] = "web";
constexpr char kForbidden[] = "forbidden";

std::string AddressOf(const std::string& role, const std::string& candidate) {
  return "unix:" + std::filesystem::absolute(role + "." + candidate).string();
}

std::string AddressesOf(const std::string& role) {
  return AddressOf(role, "1") + "," + AddressOf(role, "2");
}

// Reports the answer, and returns whether the request has committed.
bool Send(CoordinatorClient& bank, const std::string& key,
          const std::string& work_of_west) {
  // A commit whose acknowledgement is missed is reported after 2.5 s.
  constexpr absl::Duration kStall = absl::Seconds(2);
  const absl::Time begin = absl::Now();
  const auto results =
      CommitRequest(bank, key, {{"east", key}, {"west", work_of_west}});
  if (absl::Now() - begin > kStall) Report("stalled ", key);
  if (!absl::IsFailedPrecondition(results.status())) {
    Report("committed ", key, " ", absl::StrJoin(OrExit(results), ","));
    return true;
  }
  Report("refused ", key);
  if (absl::StrContains(results.status().message(), "repeats an earlier"))
    Report("recalled ", key);
  return false;
}

// The front ends of both releases send the same requests, so each request is
// also repeated through the other release. West refuses every fifth one, and
// the front end then repeats it.
[[noreturn]] void SendRequests() {
  const auto bank =
      OrExit(OpenCoordinatorClient({"bank", AddressesOf("bank"), kCaller}));
  for (int number = 0;; ++number) {
    const std::string key = absl::StrCat(number);
    const std::string work = number % 5 == 4 ? kForbidden : key;
    if (!Send(*bank, key, work)) Send(*bank, key, work);
  }
}

// The result tells which release has run the branch.
SqlWork InsertInto(const std::string& table) {
  return [table](SqlSession& sql,
                 const std::string& key) -> absl::StatusOr<std::string> {
    if (key == kForbidden) return absl::FailedPreconditionError(key);
    sql.Run("INSERT INTO " + table + " VALUES ($1)", {key});
    return TRIVET_VERSION_STRING;
  };
}

std::unique_ptr<Resource> OpenDatabase(const std::string& database) {
  if (absl::StartsWith(database, "postgres://"))
    return OrExit(PostgresResource::Open({database}, InsertInto("ledger")));
  SqliteResourceOptions options;
  options.reserve = InsertInto("reserved");
  const auto cancel = [](SqlSession& sql, const std::string& key) {
    sql.Run(
        "DELETE FROM reserved WHERE rowid = "
        "(SELECT min(rowid) FROM reserved WHERE key = $1)",
        {key});
  };
  options.cancel = cancel;
  options.confirm = [cancel](SqlSession& sql, const std::string& key) {
    cancel(sql, key);
    sql.Run("INSERT INTO ledger VALUES ($1)", {key});
  };
  return OrExit(SqliteResource::Open(database, options));
}

[[noreturn]] void ReportTerms(const std::string& name, ElectedRole& role) {
  for (bool has_served = false;; LetTimePass(absl::Milliseconds(20))) {
    const absl::Status health = role.Health();
    if (absl::IsDataLoss(health)) OrExit(health);
    if (role.Counters().malformed != 0)
      OrExit(absl::InternalError(name + " has got a malformed envelope"));
    if (health.ok() && !has_served) Report("serves ", name);
    has_served = health.ok();
  }
}

[[noreturn]] void Serve(const std::string& name, const std::string& candidate,
                        const std::string& store, const std::string& database) {
  NodeOptions options;
  options.net.listen = AddressOf(name, candidate);
  for (const char* const peer : {"bank", "east", "west"})
    options.net.peers[peer] = AddressesOf(peer);
  const auto node = OrExit(Node::Open(options));
  const RoleNetwork net(node->executor(), node->transport());
  ElectedOptions election = {store, /*create=*/true};
  election.lease_ttl = absl::Seconds(3);
  if (name == "bank") {
    election.callers = {kCaller};
    ReportTerms(name, *OrExit(ElectedCoordinator::Start(net, name, election)));
  }
  const auto data = OpenDatabase(database);
  ReportTerms(name, *OrExit(ElectedParticipant::Start(net, name, data.get(),
                                                      election)));
}

}  // namespace
}  // namespace trivet::fleet

// NOLINTNEXTLINE(bugprone-exception-escape): the test sees the process end.
int main(int argc, char** argv) {
  if (argc != 3 && argc != 5 && argc != 6) {
    std::cerr << "usage: role_member FOLDER ROLE [1|2 STORE [DATABASE]]\n";
    return 2;
  }
  std::filesystem::current_path(argv[1]);
  if (argc == 3) trivet::fleet::SendRequests();
  trivet::fleet::Serve(argv[2], argv[3], argv[4], argc == 6 ? argv[5] : "");
}

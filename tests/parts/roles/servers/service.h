// SPDX-License-Identifier: Apache-2.0
//
// A service with two participants. East keeps its data in PostgreSQL or SQLite.
// The logs and west are in PostgreSQL.

#ifndef TRIVET_TESTS_PARTS_ROLES_SERVERS_SERVICE_H_
#define TRIVET_TESTS_PARTS_ROLES_SERVERS_SERVICE_H_

#include <future>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/cli/txn/txn_command.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/parts/roles/account.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace losses_test {

using Words = std::vector<std::string>;

struct Service : ::testing::Test {
  explicit Service(bool sqlite = false) : is_sqlite(sqlite) {
    for (const char* const database : {"east", "west"}) {
      EXPECT_EQ(Session(postgres).Run(absl::StrCat("CREATE DATABASE ", database,
                                                   " STRATEGY file_copy")),
                "");
      EXPECT_EQ(Session(Url(database)).Run(kAccountSchema), "");
    }
    where = {Url("postgres"), /*create=*/true};
    where.pause = absl::Milliseconds(10);
    where.drain_timeout = absl::ZeroDuration();
    where.lease_ttl = absl::Seconds(6);
  }

  std::string Url(const std::string& database,
                  const std::string& user = "postgres") const {
    return absl::StrCat("postgres://", user, "@127.0.0.1:", postgres.port(),
                        "/", database);
  }
  Words Sources() const {
    return {Url("postgres"), Url("west"),
            is_sqlite ? "sqlite://" + folder.Sub("east") : Url("east")};
  }
  std::string InEast(const std::string& sql) const {
    return is_sqlite ? SqliteFile(folder.Sub("east")).Run(sql)
                     : Session(Url("east")).Run(sql);
  }
  std::string InLogs(const std::string& sql) const {
    return Session(postgres).Run(sql);
  }

  // Any name but "west" gets east's data.
  std::unique_ptr<Resource> OpenData(
      const std::string& name, const std::string& user = "postgres") const {
    if (name != "west" && is_sqlite)
      return SqliteResource::Open(folder.Sub("east"), SqliteAccount()).value();
    return PostgresResource::Open({Url(name == "west" ? name : "east", user)},
                                  PostgresAccount)
        .value();
  }

  ElectedParticipant& Start(const std::string& name,
                            const std::string& user = "postgres") {
    roles.erase(name);
    data[name] = OpenData(name, user);
    ParticipantOptions options;
    options.inquire_min = absl::Milliseconds(50);
    options.orphan_scan = absl::Milliseconds(200);
    options.inquire_max = absl::Seconds(2);
    roles[name] =
        ElectedParticipant::Start(net, name, data[name].get(), where, options)
            .value();
    return *roles[name];
  }
  void StartBank() {
    bank.reset();
    bank = ElectedCoordinator::Start(net, "bank", where).value();
  }
  void StartAll() {
    Start("east");
    Start("west");
    StartBank();
    ASSERT_EQ(Pay("first"), absl::OkStatus());
    AwaitQuiet();
  }

  absl::Status Pay(const std::string& key,
                   const std::string& from = "east") const {
    return bank
        ->Commit(key, {{from, key + " -1"}, {"west", key + " 1"}}, kPatience)
        .status();
  }
  void AwaitQuiet() const {
    Eventually([&] {
      return bank->Health().ok() && bank->Status().unfinished.empty();
    });
  }

  // East votes yes and stops. West commits, and the caller is told so.
  std::string CommitWithoutEast() {
    roles.erase("west");
    CommitOptions options;
    options.prepare_timeout = kPatience;
    options.await_apply = false;
    std::future<CommitResult> told =
        bank->CommitAsync("split", {{"east", "split -1"}, {"west", "split 1"}},
                          2 * kPatience, kFuture, options);
    Eventually([&] { return !roles.at("east")->Status().unfinished.empty(); });
    const TxnId id = roles.at("east")->Status().unfinished.at(0).id;
    // Its vote leaves before its answer to this.
    EXPECT_TRUE(bank->LookUp("first", "east", kPatience).ok());
    roles.erase("east");
    Start("west");
    EXPECT_EQ(told.get().status(), absl::OkStatus());
    return id.ToString();
  }

  // `name` votes yes, and the other participant never does.
  TxnId PrepareAt(const std::string& name, const std::string& work = "k -1") {
    CommitOptions patient;
    patient.prepare_timeout = absl::Hours(1);
    EXPECT_TRUE(bank->With([&](Coordinator& role) {
      role.TryCommitAsync(
          {{name, work}, {"absent", ""}}, [](const CommitResult&) {}, patient);
    }));
    Eventually([&] { return !roles[name]->Status().unfinished.empty(); });
    return roles[name]->Status().unfinished.at(0).id;
  }

  void AwaitCommitAtWest() const {
    Eventually([&] {
      return Session(Url("west")).Run("SELECT count(*) FROM entry") == "2";
    });
  }

  // The coordinator's log then goes back to before that commit, which stops it.
  std::string CommitWithoutEastAndLoseIt() {
    EXPECT_EQ(InLogs(Save(log_tables, "name = 'bank'")), "");
    std::string id = CommitWithoutEast();
    AwaitCommitAtWest();
    EXPECT_EQ(InLogs(Restore(log_tables, "name = 'bank'")), "");
    EXPECT_TRUE(absl::IsDataLoss(
        bank->Commit("other", {{"west", "other 0"}}, kPatience).status()));
    return id;
  }

  static std::string LossOf(const ElectedRole& role) {
    Eventually([&] { return absl::IsDataLoss(role.Health()); });
    return std::string(role.Health().message());
  }
  static void AwaitWarning(const ElectedRole& role,
                           const std::string& pattern) {
    Eventually([&] {
      return ::testing::Value(absl::StrJoin(role.Status().warnings, "\n"),
                              ::testing::ContainsRegex(pattern));
    });
  }

  // Waits until a participant has checked its data without its coordinator.
  void ExpectNoCheckFails(const std::string& name) {
    const ElectedRole& role = *roles[name];
    Eventually([&] {
      return role.Counters().messages_sent >= 8 ||
             absl::IsDataLoss(role.Health());
    });
    EXPECT_EQ(role.Health(), absl::OkStatus());
  }

  std::string Accept() const {
    cli::TxnCommand command = {Sources()};
    command.accepts = true;
    return TxnTool(command, "accept");
  }
  std::string Resolve(const std::string& id, Decision decision) const {
    return TxnTool({Sources(), id, decision, /*json=*/false, /*yes=*/true});
  }
  void ExpectThatOnlyAnAbortIsAllowed(const TxnId& id) const {
    EXPECT_THAT(
        TxnTool({Sources()}),
        ::testing::AllOf(::testing::ContainsRegex("decision +unknown"),
                         ::testing::HasSubstr("an earlier one with this id")));
    EXPECT_THAT(Resolve(id.ToString(), Decision::kCommit),
                ::testing::HasSubstr("cannot commit"));
    EXPECT_THAT(Resolve(id.ToString(), Decision::kAbort),
                ::testing::HasSubstr("resolved: abort"));
  }
  std::string Retire(const std::string& name) const {
    cli::TxnCommand command = {Sources()};
    command.retired = name;
    return TxnTool(command, "retire");
  }

  // A backup is one snapshot of all its tables.
  std::string Save(const Words& tables,
                   const std::string& rows = "true") const {
    std::string sql = is_sqlite && tables != log_tables
                          ? "BEGIN IMMEDIATE;"
                          : "BEGIN ISOLATION LEVEL REPEATABLE READ;";
    for (const std::string& table : tables)
      absl::StrAppend(&sql, "CREATE TABLE saved_", table, " AS SELECT * FROM ",
                      table, " WHERE ", rows, ";");
    return sql + "COMMIT;";
  }
  static std::string Restore(const Words& tables,
                             const std::string& rows = "true") {
    std::string sql = "BEGIN;";
    for (auto table = tables.rbegin(); table != tables.rend(); ++table)
      absl::StrAppend(&sql, "DELETE FROM ", *table, " WHERE ", rows, ";");
    for (const std::string& table : tables)
      absl::StrAppend(&sql, "INSERT INTO ", table, " SELECT * FROM saved_",
                      table, ";");
    return sql + "COMMIT";
  }

  const Words data_tables = {
      "account",        "entry",         "trivet_participant", "trivet_request",
      "trivet_refusal", "trivet_marker", "trivet_tally",       "trivet_term"};
  const Words log_tables = {"trivet_log", "trivet_log_batch"};
  const bool is_sqlite;
  const TempDir folder{WhereSyncsAreCheap()};
  PostgresServer postgres{{"max_prepared_transactions=8"}};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
  ElectedOptions where;
  std::map<std::string, std::unique_ptr<Resource>> data;
  std::map<std::string, std::unique_ptr<ElectedParticipant>> roles;
  std::unique_ptr<ElectedCoordinator> bank;
};

struct ServiceLossTest : Service, ::testing::WithParamInterface<bool> {
  ServiceLossTest() : Service(GetParam()) {}
};

}  // namespace losses_test
}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_ROLES_SERVERS_SERVICE_H_

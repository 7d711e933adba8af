// SPDX-License-Identifier: Apache-2.0
//
// A service whose stores go back in time, and the tool's ways out. East keeps
// its data in PostgreSQL or SQLite. The logs and west are in PostgreSQL.

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/cli/txn/txn_command.h"
#include "tests/adapters/elected/account.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/elected/elected.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace losses_test {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using Words = std::vector<std::string>;

struct Service : ::testing::Test {
  explicit Service(bool sqlite = false) : is_sqlite(sqlite) {
    for (const char* const database : {"east", "west"}) {
      EXPECT_EQ(
          Session(postgres).Run(absl::StrCat("CREATE DATABASE ", database)),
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
  ElectedParticipant& Start(const std::string& name,
                            const std::string& user = "postgres") {
    roles.erase(name);
    if (name != "west" && is_sqlite) {
      data[name] =
          SqliteResource::Open(folder.Sub("east"), SqliteAccount()).value();
    } else {
      data[name] =
          PostgresResource::Open({Url(name == "west" ? name : "east", user)},
                                 PostgresAccount)
              .value();
    }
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
        ->RunOnceOrError(key, {{from, key + " -1"}, {"west", key + " 1"}},
                         kPatience)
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
    std::promise<Outcome> paid;
    std::future<Outcome> told = paid.get_future();
    EXPECT_TRUE(bank->With([&](Coordinator& role) {
      role.RunAsync({{"east", "split -1"}, {"west", "split 1"}},
                    {kPatience, "split"},
                    [&](const absl::StatusOr<Outcome>& outcome) {
                      paid.set_value(outcome.value());
                    });
    }));
    Eventually([&] { return !roles.at("east")->Status().unfinished.empty(); });
    // Its vote leaves before its answer to this.
    EXPECT_TRUE(bank->LookUp("first", "east", kPatience).ok());
    roles.erase("east");
    Start("west");
    const Outcome outcome = told.get();
    EXPECT_EQ(outcome.ToStatus(), absl::OkStatus());
    return outcome.id.ToString();
  }

  // `name` votes yes, and the other participant never does.
  TxnId PrepareAt(const std::string& name) {
    EXPECT_TRUE(bank->With([&](Coordinator& role) {
      role.RunAsync({{name, "k -1"}, {"absent", ""}}, {absl::Hours(1)},
                    [](const auto& /*outcome*/) {});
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
        bank->RunOnce("other", {{"west", "other 0"}}, kPatience).status()));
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
                              ContainsRegex(pattern));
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
    EXPECT_THAT(TxnTool({Sources()}),
                AllOf(ContainsRegex("decision +unknown"),
                      HasSubstr("an earlier one with this id")));
    EXPECT_THAT(Resolve(id.ToString(), Decision::kCommit),
                HasSubstr("cannot commit"));
    EXPECT_THAT(Resolve(id.ToString(), Decision::kAbort),
                HasSubstr("resolved: abort"));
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
      "account",       "entry",        "trivet_participant", "trivet_request",
      "trivet_marker", "trivet_tally", "trivet_term"};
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
INSTANTIATE_TEST_SUITE_P(IsSqlite, ServiceLossTest, ::testing::Bool());

TEST_P(ServiceLossTest, ABranchThatIsGoneStopsItsParticipantUntilAccepted) {
  StartAll();
  const std::string id = CommitWithoutEast();
  EXPECT_EQ(InEast(is_sqlite ? "DELETE FROM trivet_branch"
                             : "ROLLBACK PREPARED '" +
                                   InEast("SELECT gid FROM pg_prepared_xacts "
                                          "WHERE database = 'east'") +
                                   "'"),
            "");
  EXPECT_THAT(LossOf(Start("east")),
              AllOf(HasSubstr(id), HasSubstr("trivet txn accept")));
  EXPECT_THAT(LossOf(Start("east")), HasSubstr(id));
  EXPECT_THAT(TxnTool({Sources()}),
              AllOf(ContainsRegex("loss: .*east.*prepared branch of 1 commit"),
                    ContainsRegex("east +gone from its database"),
                    HasSubstr("1 for `trivet txn accept`")));
  EXPECT_THAT(Accept(),
              ContainsRegex("accepted: .*repair by hand: .*split -1"));
  EXPECT_THAT(Accept(), HasSubstr("show no loss"));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
}

TEST_P(ServiceLossTest, DataThatGoesBackDuringATermStopsItsParticipant) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  for (const char* const key : {"a", "b", "c"})
    ASSERT_EQ(Pay(key), absl::OkStatus());
  AwaitQuiet();
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(LossOf(*roles["east"]), HasSubstr("lacks 3 of the commits"));
  bank.reset();
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("lacks 3 of the commits"));
  // It does not serve for a moment, even after a term without markers.
  roles.erase("east");
  ASSERT_EQ(data["east"]->Fence(
                "east", data["east"]->Identify("east").value().epoch + 1),
            absl::OkStatus());
  EXPECT_THAT(data["east"]->FenceWithMarkers("east", 100, {}).ToString(),
              ContainsRegex("DATA_LOSS.*lacks 3 of the commits"));
  StartBank();
  EXPECT_THAT(Accept(), HasSubstr("lacks 3 of the commits"));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  EXPECT_TRUE(absl::IsAlreadyExists(Pay("a")));
}

TEST_P(ServiceLossTest, DataOfAnEarlierTermNeedsOneAcceptance) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  Start("east");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  roles.erase("east");
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("backup or a clone"));
  EXPECT_THAT(Accept(),
              AllOf(ContainsRegex("accepted: .*backup or a clone"),
                    ContainsRegex("accepted: .*lacks 1 of the commits")));
  bank.reset();  // East checks its last commit instead.
  Start("east");
  ExpectNoCheckFails("east");
  StartBank();
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, DataThatIsLostNeedsOneAcceptance) {
  StartAll();
  roles.erase("east");
  data.erase("east");
  for (const std::string& table : data_tables)
    ASSERT_EQ(InEast("DROP TABLE " + table), "");
  ASSERT_EQ(InEast(is_sqlite ? "DROP TABLE trivet_branch; DROP TABLE "
                               "trivet_branch_time; DROP TABLE trivet_format"
                             : kAccountSchema),
            "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("another resource"));
  EXPECT_THAT(Accept(), ContainsRegex("accepted: .*lacks 1 of the commits"));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, TheToolFindsALossBeforeAnyRoleAndNoneUnderLoad) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  std::future<void> load = std::async(std::launch::async, [&] {
    for (int i = 0; i < 40; ++i)
      EXPECT_EQ(Pay(absl::StrCat("k", i)), absl::OkStatus());
  });
  Eventually([&] {
    EXPECT_THAT(TxnTool({Sources()}), ::testing::Not(HasSubstr("loss:")));
    return load.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  });
  AwaitQuiet();
  roles.clear();
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(TxnTool({Sources()}),
              ContainsRegex("loss: .*east.*lacks [0-9]+ of the commits"));
}

TEST_P(ServiceLossTest, DataThatGoesBackIsNoticedWithoutItsCoordinator) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  roles.erase("east");
  bank.reset();
  bank = ElectedCoordinator::Start(net, "renamed", where).value();
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(LossOf(Start("east")),
              HasSubstr("earlier commits may be missing"));
  EXPECT_THAT(Accept(), HasSubstr("accepted: "));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  EXPECT_EQ(roles["west"]->Health(), absl::OkStatus());
}

TEST_P(ServiceLossTest, DataFromBeforeItsFirstCountIsNoticed) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables) +
                   "UPDATE saved_trivet_tally SET commits = NULL"),
            "");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  roles.erase("east");
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(LossOf(Start("east")),
              HasSubstr("earlier commits may be missing"));
}

TEST_P(ServiceLossTest, ALostLogLosesNoCommit) {
  StartAll();
  CommitWithoutEast();
  ASSERT_EQ(InLogs("DELETE FROM trivet_log_batch WHERE name = 'east'; DELETE "
                   "FROM trivet_log WHERE name = 'east'"),
            "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("another log"));
  EXPECT_THAT(Accept(), HasSubstr("accepted: "));
  Start("east");
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, TheLossOfAllLogsLosesNoCommitThatHasAMarker) {
  StartAll();
  const std::string id = CommitWithoutEast();
  AwaitCommitAtWest();
  roles.clear();
  bank.reset();
  ASSERT_EQ(InLogs("DELETE FROM trivet_log_batch; DELETE FROM trivet_log"), "");
  StartBank();
  for (const char* const name : {"east", "west"})
    EXPECT_THAT(LossOf(Start(name)), HasSubstr("another log"));
  EXPECT_THAT(Accept(), HasSubstr("commit it first"));
  EXPECT_THAT(Resolve(id, Decision::kCommit), HasSubstr("resolved: commit"));
  EXPECT_THAT(Accept(),
              ContainsRegex("accepted: .*nothing can check the data"));
  Start("east");
  Start("west");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  Eventually([&] { return InEast("SELECT count(*) FROM entry") == "3"; });
}

TEST_P(ServiceLossTest, LogsThatArePutBackNeedOneAcceptance) {
  StartAll();
  const auto stop = [&] {
    roles.clear();
    bank.reset();
  };
  ASSERT_EQ(InLogs(Save(log_tables)), "");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  stop();
  ASSERT_EQ(InLogs("CREATE SCHEMA newer"), "");
  ASSERT_EQ(InLogs("SET search_path = newer, public;" + Save(log_tables)), "");
  ASSERT_EQ(InLogs(Restore(log_tables)), "");
  StartBank();
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("lacks 1 of the commits"));
  stop();
  ASSERT_EQ(InLogs("SET search_path = newer, public;" + Restore(log_tables)),
            "");
  StartBank();
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("has since run on one"));
  EXPECT_THAT(Accept(), ::testing::Not(HasSubstr("lacks")));
  Start("east");
  Start("west");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, ALogThatGoesBackLosesNoCommit) {
  StartAll();
  ASSERT_EQ(InLogs(Save(log_tables, "name = 'east'")), "");
  CommitWithoutEast();
  ASSERT_EQ(InLogs(Restore(log_tables, "name = 'east'")), "");
  Start("east");
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, ACallerLearnsWhoHasCommittedAKey) {
  StartAll();
  const auto run = [&](const std::string& key, const std::string& east) {
    return bank->RunOnce(key, {{"east", east}, {"west", key + " 1"}}, kPatience)
        .value();
  };
  EXPECT_EQ(bank->LookUp("k", "east", kPatience).value(), std::nullopt);
  EXPECT_FALSE(run("k", "k -1").key_has_committed);
  EXPECT_EQ(bank->LookUp("k", "east", kPatience).value(), "99998");
  const Outcome repeat = run("k", "k -1");
  EXPECT_TRUE(repeat.ToStatus().ok() && repeat.key_has_committed);
  EXPECT_TRUE(absl::IsAlreadyExists(run("k", "k -2").ToStatus()));
  EXPECT_TRUE(
      absl::IsFailedPrecondition(run("poor", "poor -999999").ToStatus()));
  EXPECT_EQ(bank->LookUp("poor", "west", kPatience).value(), std::nullopt);
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
}

TEST_P(ServiceLossTest, SqlThatAlwaysFailsIsAWarning) {
  StartAll();
  ASSERT_EQ(InEast("ALTER TABLE account RENAME TO renamed"), "");
  Eventually([&] {
    EXPECT_FALSE(
        bank->RunOnce("k", {{"east", "k -1"}}, absl::Milliseconds(100)).ok());
    return ::testing::Value(absl::StrJoin(roles["east"]->Status().warnings, ""),
                            ContainsRegex("failed all .*account"));
  });
  ASSERT_EQ(InEast("ALTER TABLE renamed RENAME TO account"), "");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  EXPECT_EQ(roles["east"]->Status().warnings, Words());
}

TEST_P(ServiceLossTest, AFailingSweepIsOnlyAWarning) {
  StartAll();
  ASSERT_EQ(InEast("ALTER TABLE trivet_request RENAME TO renamed"), "");
  AwaitWarning(*roles["east"], "pile up.*trivet_request");
  EXPECT_TRUE(PreparedOf(*data["east"]).ok());
}

// The clock of the rows goes back, which is what a step ahead looks like.
TEST_P(ServiceLossTest, AStepOfTheClockExpiresNoKeyButAgeDoes) {
  StartAll();
  Eventually([&] {
    return InEast(
               "SELECT count(*) FROM trivet_tally, trivet_term WHERE commits = "
               "1 AND clock > 0") == "1";
  });
  roles.erase("east");
  const std::string day = is_sqlite ? "90000" : "interval '25 hours'";
  const std::string older = absl::StrCat(
      "UPDATE trivet_request SET committed = committed - ", day,
      "; UPDATE trivet_marker SET committed = committed - ", day, ";");
  constexpr char kRows[] =
      "SELECT (SELECT count(*) FROM trivet_request) + (SELECT count(*) FROM "
      "trivet_marker)";
  ASSERT_EQ(InEast(older + "UPDATE trivet_term SET clock = clock - 90000"), "");
  ASSERT_EQ(Start("east").AwaitServing(kPatience), absl::OkStatus());
  ASSERT_TRUE(PreparedOf(*data["east"]).ok());
  EXPECT_EQ(InEast(kRows), "2");
  ASSERT_EQ(InEast(older), "");
  Eventually([&] { return InEast(kRows) == "0"; });
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, TheToolReadsAndAcceptsTheGoldenFinding) {
  const std::string kind = is_sqlite ? "sqlite" : "postgres";
  ASSERT_EQ(InEast(GoldenSql(kind + "_resource_v1.sql")), "");
  ASSERT_EQ(InEast(GoldenSql(kind + "_markers_v1.sql")), "");
  EXPECT_THAT(Accept(),
              ContainsRegex("accepted: .* bank#1/3.2; the data lacks 2 of"));
  EXPECT_EQ(InEast("SELECT commits || ' ' || (SELECT count(*) FROM "
                   "trivet_marker) FROM trivet_tally"),
            "11 2");
}

TEST_P(ServiceLossTest, AParticipantIsRenamed) {
  StartAll();
  const std::string id = CommitWithoutEast();
  EXPECT_THAT(TxnTool({{Sources().back()}}),
              AllOf(HasSubstr(id), ContainsRegex("east +prepared +for")));
  EXPECT_THAT(
      Retire("east"),
      ContainsRegex(is_sqlite ? "has 1 prepared.*start it under that name"
                              : "has 1 prepared"));
  cli::TxnCommand without_data = {{Url("postgres")}};
  without_data.retired = "east";
  EXPECT_THAT(TxnTool(without_data, "retire"),
              HasSubstr("name its database too"));
  if (is_sqlite) {
    EXPECT_THAT(LossOf(Start("east2")), HasSubstr("belongs to participant"));
    Start("east");
    AwaitQuiet();
    roles.erase("east");
  } else {
    data.erase("east");
    AwaitWarning(Start("east2"), "\"east\" is not running, and keeps 1 branch");
    AwaitCommitAtWest();
    EXPECT_THAT(
        TxnTool(
            {{Url("east"), Url("west")}, id, Decision::kAbort, false, true}),
        HasSubstr("cannot abort"));
    EXPECT_THAT(Resolve(id, Decision::kCommit), HasSubstr("resolved: commit"));
  }
  EXPECT_THAT(Retire("east"), HasSubstr("ended: "));
  AwaitQuiet();  // No request makes the coordinator write.
  Eventually([&] { return TxnTool({Sources()}) == "0 unfinished\n"; });
  Start("east2");
  EXPECT_EQ(Pay("next", "east2"), absl::OkStatus());
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "3");
  EXPECT_EQ(
      Pay("first", "east2").code(),
      is_sqlite ? absl::StatusCode::kOk : absl::StatusCode::kAlreadyExists);
}

TEST_P(ServiceLossTest, RetiringHidesNoLoss) {
  StartAll();
  const std::string id = CommitWithoutEast();
  AwaitCommitAtWest();
  EXPECT_EQ(InEast(is_sqlite ? "DELETE FROM trivet_branch"
                             : "ROLLBACK PREPARED '" +
                                   InEast("SELECT gid FROM pg_prepared_xacts "
                                          "WHERE database = 'east'") +
                                   "'"),
            "");
  EXPECT_THAT(Retire("east"),
              AllOf(HasSubstr(id), HasSubstr("run `trivet txn accept` first")));
  EXPECT_THAT(Accept(), HasSubstr("repair by hand"));
  EXPECT_THAT(Retire("east"), HasSubstr("ended: "));
}

TEST_P(ServiceLossTest, AParticipantThatFindsALogOutdatedStopsItsCoordinator) {
  StartAll();
  ASSERT_EQ(InLogs(Save(log_tables, "name = 'bank'")), "");
  const std::string id = CommitWithoutEast();
  AwaitCommitAtWest();
  bank.reset();
  roles.clear();
  ASSERT_EQ(InLogs(Restore(log_tables, "name = 'bank'")), "");
  StartBank();
  EXPECT_THAT(LossOf(Start("west")),
              HasSubstr("lacks 1 of the commits in the data"));
  EXPECT_THAT(LossOf(*bank), HasSubstr("gone back in time"));
  EXPECT_THAT(Resolve(id, Decision::kCommit), HasSubstr("resolved: commit"));
  EXPECT_THAT(Accept(), HasSubstr("accepted: "));
  StartBank();
  Start("east");
  Start("west");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  Eventually([&] { return InEast("SELECT count(*) FROM entry") == "3"; });
}

struct ServiceOnSqlite : Service {
  ServiceOnSqlite() : Service(/*sqlite=*/true) {}
};

TEST_F(ServiceOnSqlite, RetiringNeedsAStoppedParticipantAndCanBeUndone) {
  StartAll();
  EXPECT_THAT(Retire("east"), HasSubstr("\"east\" is running"));
  std::string name = "east";
  for (const std::string next : {"east2", "east"}) {
    roles.erase(name);
    EXPECT_THAT(Retire(name), HasSubstr("ended: "));
    Start(name = next);
    EXPECT_EQ(Pay(name, name), absl::OkStatus());
    AwaitQuiet();
  }
  EXPECT_EQ(TxnTool({Sources()}), "0 unfinished\n");
}

TEST_F(ServiceOnSqlite, TheToolDoesNotTakeACopyForTheData) {
  StartAll();
  const std::string copy = "sqlite://" + folder.Sub("copy");
  ASSERT_EQ(InEast("VACUUM INTO '" + folder.Sub("copy") + "'"), "");
  CommitWithoutEast();
  cli::TxnCommand command = {{Url("postgres"), copy}};
  EXPECT_THAT(TxnTool(command), HasSubstr("is a copy of"));
  command.retired = "east";
  EXPECT_THAT(TxnTool(command, "retire"), HasSubstr("name only the copy"));
  command.sources = {copy};
  EXPECT_THAT(TxnTool(command, "retire"),
              ContainsRegex("ended: .*nothing can check the data"));
  Start("east");
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
}

TEST_F(ServiceOnSqlite, ABranchInABackupIsCommittedAndNotCountedAsLost) {
  StartAll();
  const std::string id = CommitWithoutEast();
  Words tables = data_tables;
  tables.insert(tables.end(), {"trivet_branch", "trivet_branch_time"});
  ASSERT_EQ(InEast(Save(tables)), "");
  Start("east");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  roles.erase("east");
  ASSERT_EQ(InEast(Restore(tables)), "");
  EXPECT_THAT(Accept(), HasSubstr("commit it first"));
  EXPECT_THAT(Resolve(id, Decision::kCommit), HasSubstr("resolved: commit"));
  EXPECT_THAT(Accept(), HasSubstr("lacks 1 of the commits"));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "3");
  EXPECT_EQ(TxnTool({Sources()}), "0 unfinished\n");
}

TEST_F(Service, TheToolShowsLongWorkWhole) {
  StartAll();
  const std::string work = std::string(100, 'k') + " -1";
  EXPECT_TRUE(bank->With([&](Coordinator& role) {
    role.RunAsync({{"east", work}, {"absent", ""}}, {absl::Hours(1)},
                  [](const auto& /*outcome*/) {});
  }));
  Eventually([&] { return !roles["east"]->Status().unfinished.empty(); });
  const std::string id = roles["east"]->Status().unfinished.at(0).id.ToString();
  Eventually([&] {
    return ::testing::Value(TxnTool({Sources(), id}), HasSubstr(work));
  });
}

TEST_P(ServiceLossTest, ACoordinatorsLogThatGoesBackStopsItAndSavesTheBranch) {
  StartAll();
  const std::string id = CommitWithoutEastAndLoseIt();
  StartBank();
  EXPECT_THAT(LossOf(*bank), HasSubstr("gone back in time"));
  EXPECT_THAT(Accept(), HasSubstr("commit it first"));
  EXPECT_THAT(Resolve(id, Decision::kCommit), HasSubstr("resolved: commit"));
  EXPECT_THAT(
      Accept(),
      AllOf(
          ContainsRegex("accepted: .*log bank"),
          ContainsRegex(
              "accepted: [^\n]*east[^\n]*lacks 1 of the commits in the data"),
          ContainsRegex(
              "accepted: [^\n]*west[^\n]*lacks 1 of the commits in the data")));
  StartBank();
  Start("east");
  Start("west");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "3");
}

TEST_P(ServiceLossTest, ARunningParticipantKeepsACommitThatTheToolHasSaved) {
  StartAll();
  const std::string id = CommitWithoutEastAndLoseIt();
  where.lease_ttl = absl::Hours(1);  // East does not probe its log.
  Eventually([&, &east = Start("east")] {
    const RoleStatus status = east.Status();
    return !status.unfinished.empty() &&
           status.unfinished[0].age > absl::Milliseconds(200);
  });
  EXPECT_THAT(Resolve(id, Decision::kCommit), HasSubstr("resolved: commit"));
  EXPECT_THAT(Accept(), ContainsRegex("accepted: .*bank"));
  StartBank();
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "3");
}

TEST_F(Service, TheToolReadsTheGoldenTimeOfASqliteBranch) {
  const std::string path = folder.Sub("golden");
  ASSERT_EQ(SqliteFile(path).Run(GoldenSql("sqlite_resource_v1.sql")), "");
  EXPECT_THAT(TxnTool({{"sqlite://" + path}}),
              ContainsRegex("east +prepared\n"));
  ASSERT_EQ(SqliteFile(path).Run(GoldenSql("sqlite_branch_time_v1.sql")), "");
  EXPECT_THAT(TxnTool({{"sqlite://" + path}}),
              ContainsRegex("east +prepared +for"));
}

TEST_P(ServiceLossTest, AnOlderMarkerAtEastProvesNoCommitAtWest) {
  StartAll();
  const TxnId id = PrepareAt("west");
  roles.clear();
  ASSERT_EQ(
      InEast(absl::StrCat(
          "UPDATE trivet_marker SET sequence = ", id.number.sequence,
          ", committed = committed - ", is_sqlite ? "60" : "interval '60 s'")),
      "");
  ExpectThatOnlyAnAbortIsAllowed(id);
}

TEST_P(ServiceLossTest, AnOlderMarkerAtWestProvesNoCommitAtEast) {
  StartAll();
  const TxnId id = PrepareAt("east");
  roles.clear();
  bank.reset();
  ASSERT_EQ(Session(Url("west"))
                .Run(absl::StrCat(
                    "UPDATE trivet_marker SET sequence = ", id.number.sequence,
                    ", committed = committed - interval '60 s'")),
            "");
  ExpectThatOnlyAnAbortIsAllowed(id);
}

TEST_F(Service, AnAuditDoesNotOverwriteATallyThatIsBeingRestored) {
  StartAll();
  Eventually([&] { return InEast("SELECT commits FROM trivet_tally") == "1"; });
  ASSERT_EQ(InEast(Save(data_tables)), "");
  Session dba(Url("east"));
  ASSERT_EQ(dba.Run("BEGIN; SELECT commits FROM trivet_tally FOR UPDATE"), "1");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  // The first audit that waits for the row may have a statement from before the
  // acknowledgement. The one after it has not.
  const std::string waiting =
      "FROM pg_stat_activity WHERE datname = 'east' AND wait_event_type = "
      "'Lock'";
  std::string first;
  Eventually([&] {
    first =
        InEast("SELECT CASE WHEN pg_cancel_backend(pid) THEN xact_start END " +
               waiting);
    return !first.empty();
  });
  Eventually([&] {
    return InEast(absl::StrCat("SELECT count(*) ", waiting,
                               " AND xact_start > '", first, "'")) == "1";
  });
  ASSERT_EQ(dba.Run(Restore(data_tables).substr(sizeof("BEGIN"))), "");
  EXPECT_THAT(LossOf(*roles["east"]), HasSubstr("lacks 1 of the commits"));
}

TEST_F(Service, OneAcceptancePassesAllTermsThatALogHasLost) {
  StartAll();
  ASSERT_EQ(InLogs(Save(log_tables, "name = 'bank'")), "");
  for (const char* const key : {"a", "b", "c", "d", "e"}) {
    StartBank();
    ASSERT_EQ(Pay(key), absl::OkStatus());
  }
  AwaitQuiet();
  bank.reset();
  roles.clear();
  ASSERT_EQ(InLogs(Restore(log_tables, "name = 'bank'")), "");
  StartBank();
  ASSERT_EQ(bank->AwaitServing(kPatience), absl::OkStatus());
  Start("east");
  bank->RunOnce("f", {{"east", "f 0"}}, absl::Seconds(1)).IgnoreError();
  EXPECT_THAT(LossOf(*bank), HasSubstr("gone back in time"));
  roles.clear();
  EXPECT_THAT(Accept(), HasSubstr("accepted: "));
  EXPECT_GE(
      std::stoi(InLogs("SELECT epoch FROM trivet_log WHERE name = 'bank'")), 6);
  Start("east");
  Start("west");
  StartBank();
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_F(Service, ABranchInAnotherDatabaseOfTheServerIsALoss) {
  StartAll();
  const std::string id = CommitWithoutEast();
  const std::string gid =
      InEast("SELECT gid FROM pg_prepared_xacts WHERE database = 'east'");
  ASSERT_EQ(InEast("ROLLBACK PREPARED '" + gid + "'"), "");
  ASSERT_EQ(InLogs("BEGIN; PREPARE TRANSACTION '" + gid + "'"), "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr(id));
}

TEST_F(Service, BothRolesNameACoordinatorsTwoLogs) {
  StartAll();
  const std::string id = CommitWithoutEast();
  const std::string old_name = id.substr(0, id.find('/'));
  where.store = Url("west");
  StartBank();
  where.store = Url("postgres");
  AwaitWarning(Start("east"), old_name + ".*another log, as \"bank#");
  AwaitWarning(*bank, old_name + ".*another log, as \"bank#");
  StartBank();
  Eventually([&] { return InEast("SELECT count(*) FROM entry") == "2"; });
}

TEST_P(ServiceLossTest, TheToolAbortsTheBranchOfACoordinatorThatIsGone) {
  StartAll();
  const std::string id = PrepareAt("east").ToString();
  roles.erase("east");
  bank.reset();
  ASSERT_EQ(InLogs("DELETE FROM trivet_log_batch WHERE name = 'bank'; DELETE "
                   "FROM trivet_log WHERE name = 'bank'"),
            "");
  ASSERT_EQ(Start("east").AwaitServing(kPatience), absl::OkStatus());
  EXPECT_THAT(Resolve(id, Decision::kAbort), HasSubstr("resolved: abort"));
  Eventually([&] {
    return PreparedOf(*data["east"]).value_or(std::vector<TxnId>(1)).empty() &&
           roles["east"]->Health().ok() &&
           roles["east"]->Status().unfinished.empty();
  });
  EXPECT_EQ(TxnTool({Sources()}), "0 unfinished\n");
}

TEST_F(Service, TheToolAbortsTheBranchOfAnAbsentParticipant) {
  StartAll();
  const std::string id = PrepareAt("east").ToString();
  roles.erase("east");
  EXPECT_THAT(Resolve(id, Decision::kCommit),
              HasSubstr("has recorded no commit"));
  EXPECT_THAT(Resolve(id, Decision::kAbort), HasSubstr("resolved: abort"));
  EXPECT_EQ(TxnTool({Sources()}), "0 unfinished\n");
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_F(Service, TermsWithoutTheRightToMarkersWarnAndRaiseNoAlarm) {
  StartAll();
  ASSERT_EQ(InEast("CREATE ROLE app LOGIN; GRANT ALL ON account, entry, "
                   "trivet_participant, trivet_request TO app"),
            "");
  EXPECT_THAT(TxnTool({{Url("east", "app")}}),
              HasSubstr("not read: the losses in"));
  roles.erase("east");
  data.erase("east");
  AwaitWarning(Start("east", "app"), "lost commits go unnoticed");
  ASSERT_EQ(Pay("unmarked"), absl::OkStatus());
  AwaitQuiet();
  Start("east");
  ASSERT_EQ(Pay("marked"), absl::OkStatus());
  Eventually([&] { return InEast("SELECT commits FROM trivet_tally") == "3"; });
  EXPECT_EQ(roles["east"]->Health(), absl::OkStatus());
}

TEST_F(Service, AStandbyNamesTheLeaderAndChecksItsData) {
  where.candidate = "10.0.0.1:80";
  StartAll();
  where.candidate = "10.0.0.2:80";
  where.standby_refuses = true;
  const auto standby = ElectedCoordinator::Start(net, "bank", where).value();
  EXPECT_EQ(
      standby->RunOnce("k", {{"west", "k 1"}}, kPatience).status(),
      absl::UnavailableError(
          "role \"bank\": it stands by; send the request to \"10.0.0.1:80\""));
  const auto wrong =
      PostgresResource::Open({Url("west")}, PostgresAccount).value();
  const auto stray =
      ElectedParticipant::Start(net, "east", wrong.get(), where).value();
  Eventually([&] { return absl::IsFailedPrecondition(stray->Health()); });
  EXPECT_FALSE(stray->IsStandby());
  EXPECT_THAT(stray->Health().ToString(), HasSubstr("is not that of its log"));
  bank->Stop();
  EXPECT_EQ(bank->Counters().commits, 1U);
}

TEST_F(Service, ALeaderOnAReadOnlyDatabaseIsNotHealthy) {
  StartAll();
  const auto set = [&](const std::string& value) {
    ASSERT_EQ(
        InLogs("ALTER DATABASE east SET default_transaction_read_only = " +
               value),
        "");
    InLogs(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname "
        "= 'east'");
  };
  set("on");
  Eventually([&] {
    return ::testing::Value(roles["east"]->Health().ToString(),
                            HasSubstr("read-only"));
  });
  set("off");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_F(Service, AnAbortWithoutTheCoordinatorsLogIsReportedIfItWasACommit) {
  StartAll();
  const std::string id = CommitWithoutEast();
  EXPECT_THAT(TxnTool({{Url("postgres") + "?log=east", Url("east")},
                       id,
                       Decision::kAbort,
                       /*json=*/false,
                       /*yes=*/true}),
              HasSubstr("resolved: abort"));
  EXPECT_THAT(LossOf(Start("east")), HasSubstr(id));
}

}  // namespace
}  // namespace losses_test
}  // namespace trivet

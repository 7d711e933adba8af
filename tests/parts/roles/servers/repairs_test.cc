// SPDX-License-Identifier: Apache-2.0
//
// The tool's ways out of a loss, a rename and a branch in doubt.

#include <future>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/cli/txn/txn_command.h"
#include "src/txn/audit/markers.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/parts/roles/account.h"
#include "tests/parts/roles/servers/service.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "tests/support/sqlite_file.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace losses_test {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

TEST_P(ServiceLossTest, TheToolReadsAndAcceptsTheGoldenFinding) {
  const std::string kind = is_sqlite ? "sqlite" : "postgres";
  ASSERT_EQ(InEast(GoldenSql(kind + "_resource_v1.sql")), "");
  ASSERT_EQ(InEast(GoldenSql(kind + "_markers_v1.sql")), "");
  EXPECT_THAT(Accept(),
              ContainsRegex("accepted: .* bank#1/3.2; the data lacks 2 of"));
  EXPECT_EQ(InEast("SELECT commits || ' ' || (SELECT count(*) FROM "
                   "trivet_marker) FROM trivet_tally"),
            "11 2");

  constexpr char kDate[] =
      "SELECT committed FROM trivet_marker WHERE sequence = 2";
  const std::string written = InEast(kDate);
  ASSERT_EQ(InEast("DELETE FROM trivet_marker WHERE sequence = 2;" +
                   GoldenSql(kind + "_accepted_loss_v1.sql")),
            "");
  EXPECT_EQ(InEast(kDate), written);
  EXPECT_THAT(TxnTool({{Sources().back()}, "bank#1/3.2"}),
              ContainsRegex("east +lost, and accepted"));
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
    AwaitWarning(Start("east2"),
                 "\"east\" is not running, and keeps 1 branch.*runbook: "
                 "participant-gone");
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

TEST_F(Service, AcceptingAForeignDatabaseLeavesARunningParticipantAlone) {
  StartAll();
  ASSERT_EQ(InLogs("CREATE DATABASE staging"), "");
  ASSERT_TRUE(PostgresResource::Open({Url("staging")}, PostgresAccount)
                  .value()
                  ->Identify("east")
                  .ok());
  cli::TxnCommand command = {{Url("postgres"), Url("staging")}};
  command.accepts = true;
  EXPECT_THAT(TxnTool(command, "accept"),
              AllOf(HasSubstr("is the participant's database"),
                    HasSubstr("\"east\" is running")));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_F(Service, AMigrationBehindAPreparedBranchIsCancelled) {
  StartAll();
  CommitWithoutEast();
  std::future<std::string> migration = std::async(std::launch::async, [&] {
    return InEast(
        "BEGIN; LOCK TABLE trivet_participant; LOCK TABLE account; COMMIT");
  });
  Eventually([&] {
    return InEast("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1";
  });
  Start("east");
  EXPECT_EQ(migration.get(), "57014");  // query_canceled
  Eventually([&] { return InEast("SELECT count(*) FROM entry") == "2"; });
}

TEST_F(Service, TheToolReadsFrozenDatabases) {
  StartAll();
  bank.reset();
  roles.clear();
  for (const std::string database : {"east", "postgres"})
    ASSERT_EQ(InLogs("ALTER DATABASE " + database +
                     " SET default_transaction_read_only = on"),
              "");
  EXPECT_THAT(TxnTool({Sources()}), HasSubstr("0 unfinished"));
}

TEST_F(Service, VacuumFullBehindAPreparedBranchIsCancelled) {
  StartAll();
  PrepareAt("east");
  roles.erase("east");
  StartBank();  // It presumes that the branch has aborted.
  std::future<std::string> vacuum = std::async(
      std::launch::async, [&] { return InEast("VACUUM FULL trivet_marker"); });
  Eventually([&] {
    return InEast("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1";
  });
  Start("east");
  EXPECT_EQ(vacuum.get(), "57014");  // query_canceled
  EXPECT_EQ(Pay("next"), absl::OkStatus());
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
  Eventually([&] { return TxnTool({Sources()}) == "0 unfinished\n"; });
}

TEST_F(ServiceOnSqlite, RetiringWithoutTheDataLeavesNothingUnfinished) {
  StartAll();
  CommitWithoutEast();
  AwaitCommitAtWest();
  const Words left = {Url("postgres"), Url("west")};
  const auto retire = [](const Words& sources) {
    cli::TxnCommand command = {sources};
    command.retired = "east";
    return TxnTool(command, "retire");
  };
  EXPECT_THAT(retire(left), HasSubstr("and then with both logs"));
  EXPECT_THAT(retire({Url("postgres") + "?log=bank"}), HasSubstr("ended: "));
  EXPECT_THAT(retire(left), HasSubstr("has 1 unfinished branch"));
  AwaitQuiet();
  Eventually([&] { return TxnTool({left}) == "0 unfinished\n"; });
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
  Eventually([&] { return TxnTool({Sources()}) == "0 unfinished\n"; });
}

TEST_F(Service, TheToolShowsLongWorkWhole) {
  StartAll();
  const std::string work = std::string(100, 'k') + " -1";
  const std::string id = PrepareAt("east", work).ToString();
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
  bank->Commit("f", {{"east", "f 0"}}, absl::Seconds(1)).IgnoreError();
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
  AwaitWarning(*bank, "runbook: coordinator-log-lost");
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
  Eventually([&] { return TxnTool({Sources()}) == "0 unfinished\n"; });
}

TEST_P(ServiceLossTest, AResolvedBranchDoesNotWaitForItsCoordinator) {
  StartAll();
  const std::string id = PrepareAt("east").ToString();
  roles.erase("east");
  bank.reset();
  EXPECT_THAT(Resolve(id, Decision::kAbort), HasSubstr("resolved: abort"));
  ElectedParticipant& east = Start("east");
  ASSERT_EQ(east.AwaitServing(kPatience), absl::OkStatus());
  Eventually([&] { return east.Status().unfinished.empty(); });
  StartBank();
  EXPECT_EQ(Pay("second"), absl::OkStatus());
}

TEST_F(Service, TheToolAbortsTheBranchOfAnAbsentParticipant) {
  StartAll();
  const std::string id = PrepareAt("east").ToString();
  roles.erase("east");
  EXPECT_THAT(Resolve(id, Decision::kCommit),
              HasSubstr("has recorded no commit"));
  EXPECT_THAT(Resolve(id, Decision::kAbort), HasSubstr("resolved: abort"));
  Eventually([&] { return TxnTool({Sources()}) == "0 unfinished\n"; });
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_F(Service, TermsWithoutTheRightToMarkersWarnAndRaiseNoAlarm) {
  StartAll();
  ASSERT_EQ(InEast("CREATE ROLE app LOGIN; GRANT ALL ON account, entry, "
                   "trivet_participant, trivet_request, trivet_refusal TO app"),
            "");
  EXPECT_THAT(TxnTool({{Url("east", "app")}}),
              HasSubstr("not read: the losses in"));
  roles.erase("east");
  data.erase("east");
  AwaitWarning(Start("east", "app"), "lost commits go unnoticed");
  EXPECT_FALSE(internal::ResourceAccess::AnnouncesMarkers(
      data["east"]->Identify("east").value()));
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
      standby->Commit("k", {{"west", "k 1"}}, kPatience).status(),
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

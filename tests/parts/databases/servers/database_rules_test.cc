// SPDX-License-Identifier: Apache-2.0
//
// The rules and refusals of DatabaseTransaction, on PostgreSQL.

#include <libpq-fe.h>
#include <signal.h>

#include <array>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/pgbouncer.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace database_rules_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct DatabaseRulesTest : TwoServers {
  Service service = New();
};

TEST_F(DatabaseRulesTest, RecoveryFencesTheCommitBeforeItRollsBack) {
  Once(kDecision, kBefore,
       [&](PGconn*) { EXPECT_TRUE(New().all.Recover().ok()); });
  EXPECT_THAT(service.Move().ToString(), HasSubstr("recovery aborted it"));
  ExpectMoved(0);
}

TEST_F(DatabaseRulesTest, RecoveryLeavesYoungBranchesAlone) {
  Service patient(east.port(), west.port(), kPatience,
                  {absl::InfiniteDuration(), absl::Hours(1)});
  Once(kDecision, kBefore,
       [&](PGconn*) { EXPECT_TRUE(patient.all.Recover().ok()); });
  EXPECT_EQ(service.Move(), absl::OkStatus());
}

TEST_F(DatabaseRulesTest, TheRowDecidesEvenIfTheXidIsAssignedAgain) {
  // A first commit stores its span, and so makes its own xid durable.
  ASSERT_EQ(service.Move(), absl::OkStatus());
  Once(kDecision, kBefore, [&](PGconn*) { east.Kill(); });
  EXPECT_TRUE(absl::IsUnknown(service.Move()));
  const TxnId id = service.last_id;
  EXPECT_FALSE(service.all.Recover().ok());
  EXPECT_THAT(service.all.Stuck(), ElementsAre(id.ToString()));
  EXPECT_EQ(Session(west).Run("SELECT gid FROM pg_prepared_xacts"),
            "trivet:5:" + id.ToString());
  east.Start();
  for (int i = 0; i < 5; ++i)
    Session(east).Run("UPDATE account SET money = money");
  EXPECT_TRUE(service.all.Recover().ok());
  EXPECT_EQ(service.all.OutcomeOf(id).value(), Decision::kAbort);
  ExpectMoved(1);
}

TEST_F(DatabaseRulesTest, TheRowStaysUntilEveryBranchHasCommitted) {
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) { west.Kill(); });
  EXPECT_EQ(service.Move(), absl::OkStatus());
  EXPECT_FALSE(service.all.Recover().ok());
  EXPECT_EQ(Session(east).Run(
                "SELECT count(*) FROM trivet_decision WHERE finished IS NULL"),
            "1");
  west.Start();
  EXPECT_TRUE(service.all.Recover().ok());
  ExpectMoved(1);
}

TEST_F(DatabaseRulesTest, ALostReplyIsSettledEvenAfterRecovery) {
  Once(kDecision, kAnswered, [&](PGconn* connection) {
    LoseReply(connection);
    EXPECT_TRUE(New().all.Recover().ok());
  });
  EXPECT_EQ(service.Move(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseRulesTest, RowsExpireAfterADayUnlessATransactionIsOlder) {
  Session admin(east);
  admin.Run(
      "INSERT INTO trivet_decision SELECT h, NULL, now() - h * interval '1 "
      "hour' FROM unnest('{23,25,99}'::int[]) h;"
      // Shadows the system view with a transaction that is two days old.
      "CREATE VIEW public.pg_stat_activity AS SELECT now() - interval '2 days' "
      "AS xact_start; GRANT SELECT ON public.pg_stat_activity TO app; ALTER "
      "ROLE app SET search_path = public, pg_catalog");
  const char* const rows =
      "SELECT string_agg(txn, ' ' ORDER BY txn) FROM trivet_decision";
  EXPECT_TRUE(New().all.Recover().ok());
  EXPECT_EQ(admin.Run(rows), "23 25");
  EXPECT_TRUE(service.all.Recover().ok());
  EXPECT_EQ(admin.Run(rows), "23");
}

TEST_F(DatabaseRulesTest, AReportedCommitSurvivesAsynchronousSettings) {
  kill(
      std::stoi(Session(east).Run(
          "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")),
      SIGSTOP);
  service.east.Run("SET synchronous_commit = off");
  EXPECT_EQ(service.Move(), absl::OkStatus());
  EXPECT_EQ(service.east.Run("SHOW synchronous_commit"), "off");
  east.Kill();
  east.Start();
  ExpectMoved(1);
}

TEST_F(DatabaseRulesTest, AManualRollbackIsReportedAsLost) {
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) {
    Session admin(west);
    admin.Run(admin.Run(
        "SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts"));
  });
  EXPECT_THAT(service.Move().ToString(), HasSubstr("is aborted"));
  service.all.Recover().IgnoreError();
  EXPECT_TRUE(absl::IsDataLoss(service.all.Recover()));
  ASSERT_EQ(service.all.Lost().size(), 1U);
  EXPECT_EQ(service.all.Lost()[0].database, service.west_db->id());
}

TEST_F(DatabaseRulesTest, AHelpersCommitIsNoticed) {
  for (const char* const helper : {"COMMIT; BEGIN", "ROLLBACK; SELECT 1/0"}) {
    EXPECT_THAT(service.Move(helper, "").ToString(),
                HasSubstr("ended before Commit"));
    EXPECT_THAT(service.Move("", helper).ToString(),
                HasSubstr("ended before Commit"));
  }
  ExpectMoved(0);
}

TEST_F(DatabaseRulesTest, AFailedStatementAborts) {
  EXPECT_THAT(service.Move("SELECT 1/0", ""), HasRolledBack());
  EXPECT_THAT(service.Move("", "SELECT 1/0"), HasRolledBack());
  EXPECT_EQ(service.Move("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"),
            absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseRulesTest, AMissingStandbyDoesNotBlockForEver) {
  RequireStandby(west);
  west.Kill();
  west.Start();
  Service hasty = New(absl::Seconds(3));
  EXPECT_THAT(hasty.Move().ToString(), HasSubstr("no answer for 3s"));
  EXPECT_EQ(PQstatus(hasty.west.get()), CONNECTION_BAD);
  EXPECT_EQ(MoneyIn(east), 0);
}

TEST_F(DatabaseRulesTest, APromotedStandbyFinishesTheCommit) {
  PostgresServer standby({"max_prepared_transactions=4"});
  RequireStandby(east);
  standby.Follow(&east);
  Once(kDecision, kAnswered, [&](PGconn* connection) {
    LoseReply(connection);
    east.Kill();
  });
  Eventually([&] {
    return Session(east).Run("SELECT sync_state FROM pg_stat_replication") ==
           "sync";
  });
  const absl::Status unknown = New().Move();
  EXPECT_TRUE(absl::IsUnknown(unknown)) << unknown;
  const TxnId id = TxnIdOf(unknown).value_or(TxnId());
  EXPECT_FALSE(
      PostgresDatabase::Open({UrlOf(standby.port())}).ok());  // It may lag.
  EXPECT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  Service next(standby.port(), west.port());
  EXPECT_TRUE(next.all.Recover().ok());
  EXPECT_EQ(next.all.OutcomeOf(id).value(), Decision::kCommit);
  EXPECT_EQ(MoneyIn(standby), -1);
  EXPECT_EQ(MoneyIn(west), 1);
}

TEST_F(DatabaseRulesTest, TheRowStaysUntilTheBranchesStandbyHasTheCommit) {
  PostgresServer standby({"max_prepared_transactions=4"});
  Session(west).Run("ALTER ROLE app SET synchronous_commit = local");
  RequireStandby(west);
  standby.Follow(&west);
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) { standby.Kill(); });
  // SET LOCAL does not reach COMMIT PREPARED.
  EXPECT_EQ(New(absl::Seconds(3)).Move("", "SET LOCAL synchronous_commit = on"),
            absl::OkStatus());
  west.Kill();
  standby.Start();
  Session(standby).Run("SELECT pg_promote()");
  ASSERT_EQ(PreparedIn(standby), 1);
  EXPECT_TRUE(Service(east.port(), standby.port()).all.Recover().ok());
  EXPECT_EQ(MoneyIn(standby), 1);
}

TEST_F(DatabaseRulesTest, ForeignBranchesStayAndCanUseUpTheSlots) {
  const std::string prepare = "BEGIN; PREPARE TRANSACTION '";
  const std::string ours = "trivet:5:" + service.east_db->id() + "#x/0.";
  Session(west).Run("CREATE DATABASE other");
  service.west.Run(prepare + "another application'");
  service.west.Run(prepare + "trivet:5:pg.1.2#x/0.1'");
  Session(west).Run(prepare + ours + "1'");
  Session(UrlOf(west.port()) + " dbname=other").Run(prepare + ours + "2'");
  EXPECT_THAT(service.all.Recover().ToString(), HasSubstr("pg.1.2"));
  EXPECT_THAT(service.all.Stuck(),
              ElementsAre("pg.1.2#x/0.1", service.east_db->id() + "#x/0.1"));
  EXPECT_EQ(PreparedIn(west), 4);
  EXPECT_THAT(service.Move().ToString(), HasSubstr("53200"));
  EXPECT_EQ(MoneyIn(east), 0);
}

TEST_F(DatabaseRulesTest, OnlyTheCommitPointMayUseSessionState) {
  for (const char* const sql :
       {"CREATE TEMP TABLE t (x int)", "LISTEN x", "NOTIFY x",
        "DECLARE c CURSOR WITH HOLD FOR SELECT 1"}) {
    EXPECT_THAT(service.Move("", sql).ToString(), HasSubstr("cannot PREPARE"));
    EXPECT_EQ(service.Move(sql, ""), absl::OkStatus());
  }
  Session(west).Run("GRANT postgres TO app");
  EXPECT_THAT(service.Move("", "SET ROLE postgres").ToString(),
              HasSubstr("role is not \"app\""));
  ExpectMoved(4);
}

TEST_F(DatabaseRulesTest, RefusesUnfitConnections) {
  const auto refuses = [&](auto method, const Session& session) {
    DatabaseTransaction txn(&service.all);
    return absl::IsFailedPrecondition(
        (*service.east_db.*method)(session.get(), &txn));
  };
  EXPECT_TRUE(refuses(&PostgresDatabase::Begin, service.west));
  EXPECT_TRUE(
      refuses(&PostgresDatabase::Begin, Session(east)));  // Another user.
  EXPECT_TRUE(refuses(&PostgresDatabase::Adopt, service.east));
  service.east.Run("BEGIN; UPDATE account SET money = -7");
  service.west.Run("BEGIN; UPDATE account SET money = 7");
  EXPECT_TRUE(refuses(&PostgresDatabase::Begin, service.east));
  DatabaseTransaction txn(&service.all);
  EXPECT_TRUE(service.east_db->Adopt(service.east.get(), &txn).ok());
  EXPECT_TRUE(service.west_db->Adopt(service.west.get(), &txn).ok());
  EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  ExpectMoved(7);
}

TEST_F(DatabaseRulesTest, AServerThatCannotPrepareDecidesAndNeedsTheTable) {
  const PostgresServer plain;
  Session(plain).Run(
      "CREATE ROLE app LOGIN SUPERUSER; CREATE TABLE account (money int)");
  Service mixed(east.port(), plain.port());
  const absl::Status error = mixed.Move();
  ASSERT_TRUE(absl::IsFailedPrecondition(error));
  const std::string message(error.message());
  EXPECT_EQ(mixed.west.Run(message.substr(message.find("CREATE TABLE"))), "");
  EXPECT_EQ(mixed.Move(), absl::OkStatus());
  EXPECT_THAT(mixed.last_id.coordinator,
              HasSubstr(mixed.west_db->id() + "-public#"));
  EXPECT_EQ(MoneyIn(east), -1);
}

TEST_F(DatabaseRulesTest, ADeadlockAcrossDatabasesEnds) {
  Session rival(west);  // Holds west and would wait for east next.
  rival.Run("BEGIN; UPDATE account SET money = money");
  EXPECT_THAT(service.Move(), HasRolledBack());
  EXPECT_EQ(Session(east).Run("SELECT money FROM account FOR UPDATE NOWAIT"),
            "0");
}

TEST_F(DatabaseRulesTest, MessagesNameAPoolersAlias) {
  const PgBouncer pool(east.port(), "app");
  const auto database =
      PostgresDatabase::Open({UrlOf(pool.port()) + " dbname=alias"}).value();
  EXPECT_THAT(database->display_name(), ::testing::EndsWith("/alias)"));
}

TEST_F(DatabaseRulesTest, WorksBehindAPooler) {
  const PgBouncer east_pool(east.port(), "app");
  const PgBouncer west_pool(west.port(), "app");
  std::array<std::thread, 2> clients;
  for (std::thread& client : clients) {
    client = std::thread([&] {
      Service pooled(east_pool.port(), west_pool.port());
      for (int i = 0; i < 25; ++i) EXPECT_EQ(pooled.Move(), absl::OkStatus());
    });
  }
  for (std::thread& client : clients) client.join();
  ExpectMoved(50);
}

// Each forced commit writes the WAL once. The WAL writer adds a few writes.
TEST_F(DatabaseRulesTest, ForcesThreeWrites) {
  const auto writes = [&] {
    int sum = 0;
    for (Session* const session : {&service.east, &service.west}) {
      session->Run("SELECT pg_stat_force_next_flush()");
      sum += std::stoi(session->Run("SELECT wal_write FROM pg_stat_wal"));
    }
    return sum;
  };
  const int before = writes();
  for (int i = 0; i < 200; ++i) ASSERT_EQ(service.Move(), absl::OkStatus());
  EXPECT_NEAR((writes() - before) / 200.0, 3, 0.4);
}

}  // namespace
}  // namespace database_rules_test
}  // namespace trivet

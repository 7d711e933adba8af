// SPDX-License-Identifier: Apache-2.0
//
// The application's connections and settings, on PostgreSQL.

#include <libpq-fe.h>

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace database_application_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

struct DatabaseApplicationTest : TwoServers {
  absl::Status BeginBoth(DatabaseTransaction* txn) const {
    return txn->BeginAll({service.east_db->On(service.east.get()),
                          service.west_db->On(service.west.get())});
  }

  // Commits in west, which has no trivet_decision.
  absl::Status CommitAlone(const std::string& first = "") {
    DatabaseTransaction txn(&service.all);
    EXPECT_TRUE(service.west_db->Begin(service.west.get(), &txn).ok());
    service.west.Run(first + "; UPDATE account SET money = money + 1");
    return txn.CommitOrError();
  }

  // A request starts a round trip unless another one's reply is still unread.
  void CountRoundTrips() {
    round_trips = 0;
    SetStatementHook([this](PGconn*, const std::string&, int phase) {
      if (phase == kBefore &&
          PQtransactionStatus(service.east.get()) != PQTRANS_ACTIVE &&
          PQtransactionStatus(service.west.get()) != PQTRANS_ACTIVE)
        ++round_trips;
    });
  }

  Service service = New();
  int round_trips = 0;
};

TEST_F(DatabaseApplicationTest, BeginAllMakesSixRoundTripsInARow) {
  service.west.Run("SET lock_timeout = 200");
  ASSERT_EQ(service.Move(), absl::OkStatus());
  CountRoundTrips();
  DatabaseTransaction txn(&service.all);
  ASSERT_EQ(BeginBoth(&txn), absl::OkStatus());
  for (const auto& [session, sql] :
       {std::pair(&service.east, "UPDATE account SET money = money - 1"),
        {&service.west, "UPDATE account SET money = money + 1"}})
    PQclear(PQexecParams(session->get(), sql, 0, {}, {}, {}, {}, 0));
  EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  EXPECT_EQ(round_trips, 6);
  ExpectMoved(2);
}

TEST_F(DatabaseApplicationTest, AServerThatDiesInBeginAllLeavesTheOtherClean) {
  ASSERT_EQ(service.Move(), absl::OkStatus());
  east.Kill();
  DatabaseTransaction txn(&service.all);
  EXPECT_TRUE(absl::IsUnavailable(BeginBoth(&txn)));
  EXPECT_EQ(PQstatus(service.east.get()), CONNECTION_BAD);
  EXPECT_EQ(PQtransactionStatus(service.west.get()), PQTRANS_IDLE);
  EXPECT_TRUE(absl::IsUnavailable(txn.CommitOrError()));
}

TEST_F(DatabaseApplicationTest, BeginOnlyShortensTimeOuts) {
  ASSERT_EQ(service.Move(), absl::OkStatus());
  const std::string idle = "idle_in_transaction_session_timeout";
  const struct {
    const char* lock;
    const char* idle;
    const char* then;
  } cases[] = {{"200ms", "50s", "200ms 50s"},
               {"2s", "1h", "2s 1min"},
               {"1d", "55s", "limit 55s"},
               {"0", "0", "limit 1min"},
               {"1min", "2min", "limit 1min"}};
  for (const auto& one : cases) {
    service.east.Run(absl::StrCat("SET lock_timeout = '", one.lock, "'; SET ",
                                  idle, " = '", one.idle, "'"));
    for (const int round_trips_max : {2, 1}) {
      CountRoundTrips();
      DatabaseTransaction txn(&service.all);
      ASSERT_EQ(BeginBoth(&txn), absl::OkStatus());
      EXPECT_LE(round_trips, round_trips_max);
      EXPECT_EQ(
          service.east.Run("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"), "");
      EXPECT_EQ(service.east.Run(
                    "SELECT CASE WHEN t::interval BETWEEN '4.5 s' AND '5.5 s' "
                    "THEN 'limit' ELSE t END || ' ' || current_setting('" +
                    idle + "') FROM current_setting('lock_timeout') t"),
                one.then);
      EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
      EXPECT_EQ(service.east.Run("SHOW lock_timeout"), one.lock);
    }
  }
}

TEST_F(DatabaseApplicationTest, ACommitWaitsForALockLessLongThanForAnAnswer) {
  Service app = New(absl::Seconds(5));
  ASSERT_EQ(Session(east).Run(R"sql(
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS
  $$BEGIN RAISE 'waits %.', current_setting('lock_timeout'); END$$;
CREATE CONSTRAINT TRIGGER tell AFTER UPDATE ON account INITIALLY DEFERRED
  FOR EACH ROW EXECUTE FUNCTION tell())sql"),
            "");
  EXPECT_THAT(app.Move().ToString(), HasSubstr("waits 4s."));
}

TEST_F(DatabaseApplicationTest, AnAdoptedCommitOnlyShortensTheLockTimeout) {
  for (const PostgresServer* const server : {&east, &west}) {
    ASSERT_EQ(Session(*server).Run(R"sql(
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS
  $$BEGIN RAISE 'waits %.', current_setting('lock_timeout'); END$$;
CREATE CONSTRAINT TRIGGER tell AFTER UPDATE ON account INITIALLY DEFERRED
  FOR EACH ROW EXECUTE FUNCTION tell())sql"),
              "");
  }
  Service app = New(absl::Seconds(50));
  for (Session* const session : {&app.east, &app.west}) {
    for (const auto& [set, seen] : {std::pair("200", "waits 200ms."),
                                    {"0", "waits 40s."},
                                    {"'1min'", "waits 40s."}}) {
      app.east.Run("BEGIN");
      app.west.Run("BEGIN");
      session->Run(absl::StrCat("SET LOCAL lock_timeout = ", set,
                                "; UPDATE account SET money = 1"));
      DatabaseTransaction txn(&app.all);
      ASSERT_TRUE(app.east_db->Adopt(app.east.get(), &txn).ok());
      ASSERT_TRUE(app.west_db->Adopt(app.west.get(), &txn).ok());
      EXPECT_THAT(txn.CommitOrError().ToString(), HasSubstr(seen));
    }
  }
}

TEST_F(DatabaseApplicationTest, OneDatabaseCommitsWithoutTheTable) {
  EXPECT_EQ(CommitAlone(), absl::OkStatus());
  EXPECT_NE(RefusalOf(CommitAlone("SELECT 1 / 0")), absl::OkStatus());
  EXPECT_THAT(CommitAlone("ROLLBACK; BEGIN").ToString(),
              HasSubstr("ended before Commit"));
  EXPECT_EQ(MoneyIn(west), 1);
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  EXPECT_EQ(service.all.Counters().commits, 1U);

  Once("; COMMIT", kAnswered, LoseReply);
  const absl::Status lost = CommitAlone();
  EXPECT_TRUE(absl::IsUnknown(lost));
  const TxnId id = TxnIdOf(lost).value_or(TxnId());
  EXPECT_NE(id, TxnId());
  EXPECT_TRUE(absl::IsInvalidArgument(service.all.OutcomeOf(id).status()));
}

TEST_F(DatabaseApplicationTest, OneDatabaseWithTheTableTellsAnUnknownOutcome) {
  DatabaseTransaction txn(&service.all);
  ASSERT_TRUE(service.east_db->Begin(service.east.get(), &txn).ok());
  Once(kDecision, kBefore, [&](PGconn*) { east.Kill(); });
  EXPECT_TRUE(absl::IsUnknown(txn.CommitOrError()));
  east.Start();
  Eventually([&] {
    return service.all.OutcomeOf(txn.id()).value() == Decision::kAbort;
  });
}

TEST_F(DatabaseApplicationTest, AConnectionThatTrivetHasShutLooksBroken) {
  for (const char* const sql :
       {"COPY account TO STDOUT", "COPY account FROM STDIN",
        "COPY (SELECT generate_series(1, 1e6)) TO STDOUT"}) {
    {
      DatabaseTransaction txn(&service.all);
      ASSERT_EQ(BeginBoth(&txn), absl::OkStatus());
      service.east.Run(sql);
    }
    EXPECT_EQ(PQstatus(service.east.get()), CONNECTION_BAD);
    EXPECT_TRUE(absl::IsUnavailable(service.Move()));
    PQreset(service.east.get());
  }
}

TEST_F(DatabaseApplicationTest, AFullListOfPreparedBranchesHasARetryCause) {
  for (int i = 0; i < 4; ++i)
    service.west.Run(absl::StrCat("BEGIN; PREPARE TRANSACTION '", i, "'"));
  EXPECT_THAT(service.Move(), HasRolledBack());
  EXPECT_EQ(service.last_cause, internal::RetryCause::kUnavailable);
}

TEST_F(DatabaseApplicationTest, AnIdleBranchsErrorNamesTheLimitOfBegin) {
  for (const auto& [session, server] :
       {std::pair(&service.east, &east), {&service.west, &west}}) {
    DatabaseTransaction txn(&service.all);
    ASSERT_EQ(BeginBoth(&txn), absl::OkStatus());
    const std::string find =
        absl::StrCat("SELECT 1 FROM pg_stat_activity WHERE pid = ",
                     PQbackendPID(session->get()));
    session->Run("SET LOCAL idle_in_transaction_session_timeout = 50");
    Session admin(*server);
    Eventually([&] { return admin.Run(find).empty(); });
    EXPECT_THAT(txn.CommitOrError().ToString(), HasSubstr("Begin limits"));
    PQreset(session->get());
  }
}

TEST_F(DatabaseApplicationTest, ACommitSurvivesTheLossOfItsPreparedChecks) {
  for (const bool is_inside : {false, true}) {
    Service fresh = New();
    ASSERT_EQ(fresh.Move(), absl::OkStatus());
    for (Session* const session : {&fresh.east, &fresh.west}) {
      EXPECT_EQ(session->Run("SELECT count(*) FROM pg_prepared_statements"),
                "1");
      if (!is_inside) session->Run("DISCARD ALL");
    }
    const std::string sql = is_inside ? "DEALLOCATE ALL" : "";
    EXPECT_EQ(fresh.Move(sql, sql), absl::OkStatus());
    EXPECT_EQ(fresh.Move(), absl::OkStatus());
  }
  ExpectMoved(6);
}

TEST_F(DatabaseApplicationTest, AFailedFirstCommitCostsNoPreparedChecks) {
  EXPECT_THAT(service.Move("", "SELECT 1 / 0"), HasRolledBack());
  EXPECT_EQ(service.Move(), absl::OkStatus());
  EXPECT_EQ(service.west.Run("SELECT count(*) FROM pg_prepared_statements"),
            "1");
}

TEST_F(DatabaseApplicationTest, TwoObjectsShareASessionsPreparedChecks) {
  ASSERT_EQ(service.Move(), absl::OkStatus());
  Service other = New();
  DatabaseTransaction txn(&other.all);
  ASSERT_EQ(txn.BeginAll({other.east_db->On(service.east.get()),
                          other.west_db->On(service.west.get())}),
            absl::OkStatus());
  EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
}

TEST_F(DatabaseApplicationTest, BeginAfterSetRoleNamesTheRole) {
  Session(west).Run("GRANT postgres TO app");
  service.west.Run("SET ROLE postgres");
  const std::string error = service.Move().ToString();
  EXPECT_THAT(error, HasSubstr("RESET ROLE"));
  EXPECT_THAT(error, Not(HasSubstr("restored")));
}

TEST_F(DatabaseApplicationTest, TheFirstErrorWithoutAStandbyNamesIt) {
  RequireStandby(west);
  west.Kill();
  west.Start();
  EXPECT_THAT(New(absl::Seconds(3)).Move().ToString(),
              HasSubstr("synchronous standby"));
}

}  // namespace
}  // namespace database_application_test
}  // namespace trivet

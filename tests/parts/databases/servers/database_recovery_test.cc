// SPDX-License-Identifier: Apache-2.0
//
// Recovery on PostgreSQL through the events of an ordinary day.

#include <libpq-fe.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace database_recovery_test {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct DatabaseRecoveryTest : TwoServers {
  DatabaseRecoveryTest() { InEast("DROP TRIGGER forget ON trivet_decision"); }

  std::string InEast(const std::string& sql) const {
    return Session(east).Run(sql);
  }

  // Meanwhile a service without west expires east's rows.
  void Pass(const std::string& time) const {
    ASSERT_EQ(
        InEast("UPDATE trivet_decision SET finished = finished - interval '" +
               time + "'"),
        "");
    ASSERT_EQ(InEast("DELETE FROM trivet_decision WHERE finished < now() - "
                     "interval '24 h'"),
              "");
  }
  void FollowSynchronously() {
    RequireStandby(west);
    standby.Follow(&west);
  }
  // REQUIRES: the standby is down.
  void FailOver() {
    west.Kill();
    standby.Start();
    ASSERT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  }
  Service OnStandby() const { return {east.port(), standby.port()}; }

  PostgresServer standby{{"max_prepared_transactions=4"}};
};

TEST_F(DatabaseRecoveryTest, AnAbortSurvivesASynchronousFailOver) {
  InEast(
      "CREATE TABLE once (x int UNIQUE DEFERRABLE INITIALLY DEFERRED); GRANT "
      "ALL ON once TO app");
  FollowSynchronously();
  Once("ROLLBACK PREPARED", kBefore, [&](PGconn* connection) {
    standby.Kill();
    PQclear(PQexec(connection, "SET synchronous_commit = local"));
  });
  EXPECT_THAT(New().Move("INSERT INTO once VALUES (1), (1)"), HasRolledBack());
  FailOver();
  Pass("31 days");
  ASSERT_EQ(PreparedIn(standby), 1);
  EXPECT_EQ(OnStandby().all.Recover(), absl::OkStatus());
  EXPECT_EQ(PreparedIn(standby), 0);
  EXPECT_EQ(MoneyIn(standby), 0);
}

TEST_F(DatabaseRecoveryTest, ASwitchToARestartedStandbyLosesNothing) {
  FollowSynchronously();
  CrashBefore("AND txn IN", [&] { New().Move().IgnoreError(); });
  standby.Kill();
  FailOver();
  EXPECT_EQ(OnStandby().all.Recover(), absl::OkStatus());
  EXPECT_EQ(
      InEast("SELECT count(*) FROM trivet_decision WHERE finished IS NULL"),
      "0");
}

TEST_F(DatabaseRecoveryTest, AMonthlyJobFinishesItsLastRunAndExits) {
  for (const char* const step : {kDecision, "COMMIT PREPARED"}) {
    CrashBefore(step, [&] { New().Move().IgnoreError(); });
    Pass("31 days");
    const Service job(east.port(), west.port(), kPatience,
                      {absl::Seconds(5), {}});
  }
  ExpectMoved(1);
  Pass("39 days");
  EXPECT_EQ(InEast("SELECT count(parts) FROM trivet_decision"), "1");
  Pass("2 days");
  EXPECT_EQ(InEast("SELECT count(*) FROM trivet_decision"), "0");
}

TEST_F(DatabaseRecoveryTest, AnOutcomeIsKnownForAMonth) {
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  const TxnId committed = New().west_db->ListPrepared().value().at(0).id;
  ASSERT_EQ(New().all.Recover(), absl::OkStatus());
  // The process's next transaction has left neither a branch nor a row.
  TxnId unprepared = committed;
  ++unprepared.number.sequence;
  Pass("31 days");
  EXPECT_EQ(New().all.OutcomeOf(committed).value(), Decision::kCommit);
  EXPECT_EQ(New().all.OutcomeOf(unprepared).value(), Decision::kAbort);
}

TEST_F(DatabaseRecoveryTest, AConnectionToAStandbyIsWorthARetry) {
  standby.Follow(&west);
  Service service = New();
  const Session stale(UrlOf(standby.port()));
  DatabaseTransaction txn(&service.all);
  EXPECT_TRUE(absl::IsUnavailable(service.west_db->Begin(stale.get(), &txn)));
}

TEST_F(DatabaseRecoveryTest, ARestartedServerMayPrepareFromThenOn) {
  PostgresServer plain;
  const auto database =
      PostgresDatabase::Open({ConnectionTo(plain.port())}).value();
  EXPECT_FALSE(database->can_prepare());
  Session(plain).Run("ALTER SYSTEM SET max_prepared_transactions = 4");
  plain.Kill();
  plain.Start();
  Eventually([&] { return database->ListPrepared().ok(); });
  EXPECT_TRUE(database->can_prepare());
}

TEST_F(DatabaseRecoveryTest, AClockThatIsAheadAfterARestartRaisesNoDoubt) {
  Service service = New();
  ASSERT_EQ(service.all.Recover(), absl::OkStatus());
  CrashBefore(kDecision, [&] { New().Move().IgnoreError(); });
  ASSERT_EQ(
      Session(west).Run("CREATE FUNCTION public.clock_timestamp() RETURNS "
                        "timestamptz RETURN now() + interval '1 h'; ALTER ROLE "
                        "app SET search_path = public, pg_catalog"),
      "");
  west.Kill();
  ASSERT_FALSE(service.all.Recover().ok());
  west.Start();
  Eventually([&] { return service.all.Recover().ok(); });
  ExpectMoved(0);
}

TEST_F(DatabaseRecoveryTest, ALaggingFailOverIsReportedUntilItIsGivenUp) {
  ASSERT_EQ(New().Move(), absl::OkStatus());
  standby.Follow(&west);
  standby.Kill();
  for (int i = 0; i < 5; ++i) ASSERT_EQ(New().Move(), absl::OkStatus());
  FailOver();
  EXPECT_TRUE(absl::IsDataLoss(OnStandby().all.Recover()));
  Pass("50 days");
  Service service = OnStandby();
  EXPECT_THAT(service.all.Recover().ToString(),
              HasSubstr("lost in a failover"));
  EXPECT_THAT(service.all.Health().ToString(),
              HasSubstr("(runbook: database-fail-over)"));
  EXPECT_THAT(service.all.Lost(), SizeIs(5));
  for (const LostBranch& lost : service.all.Lost())
    ASSERT_TRUE(service.east_db->KeepDecision(lost.id).ok());
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  EXPECT_EQ(OnStandby().all.Recover(), absl::OkStatus());
}

TEST_F(DatabaseRecoveryTest, ADecisionLastsItsMinuteWhenSummerTimeBegins) {
  const std::string zone = InEast(
      "SELECT format('AAA0BBB,%s/%s,%s', d, extract(hour FROM t), (d + 100) % "
      "365) FROM (SELECT now() AT TIME ZONE 'UTC' - interval '3 h' AS t) x, "
      "LATERAL (SELECT extract(doy FROM t) - 1 AS d) y");
  ASSERT_EQ(InEast("ALTER ROLE app SET timezone = '" + zone + "'"), "");
  Service service = New();
  ASSERT_EQ(service.east.Run("SELECT now() - (now() - interval '1 day')"),
            "23:00:00");
  ASSERT_EQ(New().Move(), absl::OkStatus());
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  EXPECT_EQ(InEast("SELECT count(parts) FROM trivet_decision"), "1");
}

TEST_F(DatabaseRecoveryTest, RecoveryDoesNotConflictWithASerializableJob) {
  InEast(
      "ALTER DATABASE postgres SET default_transaction_isolation = "
      "serializable; CREATE TABLE rate AS SELECT 1 AS x; GRANT ALL ON rate TO "
      "app");
  Once(kDecision, kBefore, [&](PGconn*) {
    InEast("UPDATE rate SET x = 2");
    Service other(east.port(), west.port(), kPatience,
                  {absl::InfiniteDuration(), absl::Hours(1)});
    EXPECT_EQ(other.all.Recover(), absl::OkStatus());
  });
  EXPECT_EQ(New().Move("TABLE rate"), absl::OkStatus());
}

TEST_F(DatabaseRecoveryTest, ABranchNeedsNoRightsOnAnotherServicesTable) {
  for (const char* const change :
       {"CREATE TABLE trivet_decision (txn text PRIMARY KEY, parts text, "
        "finished timestamptz)",
        "GRANT SELECT ON trivet_decision TO app; INSERT INTO trivet_decision "
        "VALUES ('other#1/0.1', '1')",
        "REVOKE ALL ON SCHEMA public FROM PUBLIC"}) {
    CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
    ASSERT_EQ(Session(west).Run(change), "");
    EXPECT_EQ(New().all.Recover(), absl::OkStatus()) << change;
  }
  ExpectMoved(3);
}

TEST_F(DatabaseRecoveryTest, TheLogNamesEachDatabaseThatGoesDown) {
  RecordedLog events;
  DatabasesOptions options = {absl::InfiniteDuration(), {}};
  options.event_log = &events;
  Service logged(east.port(), west.port(), kPatience, options);
  for (PostgresServer* const server : {&east, &west}) {
    server->Kill();
    EXPECT_FALSE(logged.all.Recover().ok());
    EXPECT_THAT(events.Text(),
                ::testing::HasSubstr(std::to_string(server->port())));
    server->Start();
  }
}

TEST_F(DatabaseRecoveryTest, HealthIsNotOkBeforeADatabaseHasAnswered) {
  TcpProxy proxy(west.port());
  proxy.Hold(/*to_server=*/true, /*to_client=*/true);
  const auto silent =
      PostgresDatabase::OpenLazily({UrlOf(proxy.port()), "public", kPatience})
          .value();
  const Databases all({silent.get()});
  EXPECT_THAT(all.Health().ToString(), HasSubstr("has not answered yet"));
  proxy.Hold(/*to_server=*/false, /*to_client=*/false);
  Eventually([&] { return all.Health().ok(); });
}

TEST_F(DatabaseRecoveryTest, ASilentDatabaseDelaysNoOthers) {
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  TcpProxy proxy(standby.port());
  proxy.Hold(/*to_server=*/true, /*to_client=*/true);
  const auto third = PostgresDatabase::OpenLazily(
                         {ConnectionTo(proxy.port()), "public", kPatience})
                         .value();
  const Service service = New();
  const Databases all(
      {third.get(), service.east_db.get(), service.west_db.get()},
      {absl::Seconds(5), absl::ZeroDuration()});
  Eventually([&] { return all.Counters().recovered == 1; });
  ExpectMoved(1);
  proxy.Hold(/*to_server=*/false, /*to_client=*/false);
  Eventually([&] { return all.Health().ok(); });
}

// One time-out for each thread would exceed the patience of Eventually.
TEST_F(DatabaseRecoveryTest, ThreadsShareTheTimeOutOfASilentServer) {
  constexpr int kThreads = 100;
  TcpProxy proxy(east.port());
  const auto silent = PostgresDatabase::Open({ConnectionTo(proxy.port()),
                                              "public", absl::Seconds(2)})
                          .value();
  const TxnId id = {silent->decision_table_id() + "#process", {0, 1}};
  proxy.Hold(/*to_server=*/true, /*to_client=*/true);
  std::atomic<int> failed{0};
  std::vector<std::thread> threads(kThreads);
  for (std::thread& thread : threads)
    thread = std::thread([&] { failed += silent->Settle(id).ok() ? 0 : 1; });
  Eventually([&] { return failed == kThreads; });
  proxy.Hold(/*to_server=*/false, /*to_client=*/false);
  for (std::thread& thread : threads) thread.join();
  Eventually([&] { return silent->Settle(id).ok(); });
}

TEST_F(DatabaseRecoveryTest, LockedDecisionsShareOneWait) {
  const Service service = New();
  Session decider(east);
  ASSERT_EQ(decider.Run("BEGIN"), "");
  std::vector<TxnId> ids;
  for (uint64_t n = 1; n <= 9; ++n) {
    ids.push_back({service.east_db->decision_table_id() + "#process", {0, n}});
    if (n % 3 != 0) continue;
    ASSERT_EQ(decider.Run("INSERT INTO trivet_decision VALUES ('" +
                          ids.back().ToString() + "', '1')"),
              "");
  }
  int waits = 0;
  SetStatementHook([&](PGconn*, const std::string& sql, int phase) {
    if (phase == kBefore && absl::StrContains(sql, "ON CONFLICT") &&
        !absl::StrContains(sql, "lock_timeout = '10ms'"))
      ++waits;
  });
  const auto rows = service.east_db->SettleDecisionBatch(ids);
  EXPECT_EQ(waits, 1);
  ASSERT_THAT(rows, SizeIs(ids.size()));
  for (size_t i = 0; i < ids.size(); ++i)
    EXPECT_EQ(rows[i].ok() && rows[i]->id == ids[i], i % 3 != 2) << i;
}

TEST_F(DatabaseRecoveryTest, ManyOrphansShareTheirRoundTrips) {
  const PostgresServer roomy({"max_prepared_transactions=100"});
  ASSERT_EQ(Session(roomy).Run(
                "CREATE ROLE app LOGIN SUPERUSER; CREATE TABLE entry (n int)"),
            "");
  Service service(east.port(), roomy.port());
  const std::string span = service.east_db->decision_table_id() + "#1.0a1b-1";
  std::string rows = "('" + span + "-begin/0.1', NULL, now())";
  for (int n = 1; n <= 100; ++n) {
    const std::string xid =
        service.west.Run(absl::StrCat("BEGIN; INSERT INTO entry VALUES (", n,
                                      ") RETURNING pg_current_xact_id()"));
    ASSERT_EQ(service.west.Run(absl::StrCat(
                  "PREPARE TRANSACTION 'trivet:5:", span, "/0.", n, "'")),
              "");
    if (n % 2 == 0)
      absl::StrAppend(&rows, ",('", span, "/0.", n, "', '1 ",
                      service.west_db->id(), "=", xid, "', NULL)");
  }
  ASSERT_EQ(InEast("INSERT INTO trivet_decision VALUES " + rows), "");
  int queries = 0;
  SetStatementHook([&](PGconn*, const std::string& sql, int phase) {
    // Another process has just finished two of them.
    if (phase == kBefore && absl::StrContains(sql, "ON CONFLICT")) {
      service.west.Run("ROLLBACK PREPARED 'trivet:5:" + span + "/0.3'");
      service.west.Run("COMMIT PREPARED 'trivet:5:" + span + "/0.4'");
    }
    if (phase == kBefore) ++queries;
  });
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  SetStatementHook(nullptr);
  EXPECT_LT(queries, 32);
  EXPECT_THAT(service.all.Status().unfinished, IsEmpty());
  EXPECT_EQ(PreparedIn(roomy), 0);
  EXPECT_EQ(service.west.Run("SELECT sum(n) FROM entry"), "2550");
}

}  // namespace

}  // namespace database_recovery_test
}  // namespace trivet

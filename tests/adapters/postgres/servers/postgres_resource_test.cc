// SPDX-License-Identifier: Apache-2.0
//
// The rules of PostgresResource, on a real server.

#include "trivet/adapters/postgres/postgres_resource.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "src/txn/participant/branch_trace.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/pgbouncer.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace postgres_resource_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

constexpr char kPay[] = "UPDATE account SET cents = cents - 1 RETURNING cents";
constexpr char kPrepared[] = "SELECT count(*) FROM pg_prepared_xacts";

struct PostgresResourceTest : ::testing::Test {
  PostgresResourceTest() {
    EXPECT_EQ(Query("CREATE TABLE account (cents int CHECK (cents >= 0)); "
                    "INSERT INTO account VALUES (100);"
                    "CREATE TABLE kinds (i bigint, r float8, t text, b bytea);"
                    "CREATE ROLE app LOGIN; GRANT ALL ON account, kinds TO "
                    "app; GRANT CREATE ON SCHEMA public TO app"),
              "");
    where.connection += " user=app";
  }

  std::unique_ptr<PostgresResource> Open(Epoch epoch = 1,
                                         const SqlWork& work = RunAsSql) const {
    auto resource = PostgresResource::Open(where, work, options).value();
    EXPECT_EQ(resource->Fence("east", epoch), absl::OkStatus());
    return resource;
  }
  std::string Query(const std::string& sql) const {
    return Session(server).Run(sql);
  }
  void CheckAtPrepare(const std::string& body) const {
    EXPECT_EQ(
        Query("CREATE FUNCTION checks() RETURNS trigger LANGUAGE plpgsql AS $$ "
              "BEGIN " +
              body +
              "; RETURN NULL; END $$; CREATE CONSTRAINT TRIGGER checks AFTER "
              "UPDATE ON account "
              "INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION checks()"),
        "");
  }

  PostgresServer server{{"max_prepared_transactions=4",
                         "default_transaction_isolation=serializable"}};
  PostgresOptions where = At(server);
  PostgresResourceOptions options;
};

TEST_F(PostgresResourceTest, ValuesStayValues) {
  const auto east = Open(1, [](SqlSession& sql, const std::string& /*work*/) {
    ExpectValuesStayValues(sql);
    const auto rows =
        sql.Run("SELECT true, sum(5::bigint), 1.50, date '2030-01-02'");
    const SqlSession::Row& row = rows.at(0);
    return absl::StrCat(row[0].number().value(), " ", row[1].number().value(),
                        " ", row[2].text, " ", row[3].text);
  });
  EXPECT_EQ(Shown(VoteOf(*east, 1, "")), "yes: 1 5 1.50 2030-01-02");
}

TEST_F(PostgresResourceTest, ADecimalOrANullIsNeverReadAsZero) {
  const auto east =
      Open(1,
           [](SqlSession& sql,
              const std::string& value) -> absl::StatusOr<std::string> {
             const SqlValue cell = sql.Run("SELECT " + value).at(0).at(0);
             if (!cell.real().ok()) return cell.real().status();
             return absl::StrCat(cell.real().value(), "; ",
                                 cell.number().status().message());
           });
  EXPECT_THAT(Shown(VoteOf(*east, 1, "100.50")),
              StartsWith("yes: 100.5; \"100.50\" is not a 64-bit integer"));
  EXPECT_THAT(Shown(VoteOf(*east, 2, "sum(cents) FROM account WHERE false")),
              StartsWith("refusal: NULL is not a number"));
}

TEST_F(PostgresResourceTest, ASerializableDatabaseLosesNoUpdate) {
  bool has_rival = true;
  const auto east = Open(1, [&](SqlSession& sql, const std::string& /*work*/) {
    const auto old = sql.Run("TABLE account");
    if (std::exchange(has_rival, false)) Query(kPay);
    sql.Run("UPDATE account SET cents = $1::int - 1", old.at(0));
    return "";
  });
  const Vote conflict = VoteOf(*east, 1, "", "key");
  EXPECT_THAT(Shown(conflict), StartsWith("retry: could not serialize"));
  EXPECT_EQ(conflict.obstacle, Vote::kConflict);
  EXPECT_EQ(Shown(VoteOf(*east, 2, "", "key")), "yes: ");
  EXPECT_EQ(Finish(*east, 2), absl::OkStatus());
  EXPECT_EQ(Query("TABLE account"), "98");
}

TEST_F(PostgresResourceTest, SerializableBranchesDoNotConflictOverTheirKeys) {
  const auto east = Open();
  for (uint64_t txn = 1; txn <= 4; ++txn) {
    EXPECT_EQ(Shown(VoteOf(*east, txn, "SHOW transaction_isolation",
                           absl::StrCat("key ", txn))),
              "yes: serializable");
  }
  EXPECT_EQ(VoteOf(*east, 5, kPay, "key 1").cause, Vote::kKeyInProgress);
  EXPECT_EQ(Query("SELECT count(*) FROM pg_locks WHERE mode = 'SIReadLock' AND "
                  "relation = 'trivet_request'::regclass"),
            "0");
}

TEST_F(PostgresResourceTest, FollowsTheUsersLevelButRefusesRepeatableRead) {
  const std::string set = "ALTER ROLE app SET default_transaction_isolation = ";
  ASSERT_EQ(Query(set + "'repeatable read'"), "");
  const absl::Status refused = PostgresResource::Open(where, RunAsSql).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(refused.ToString(), HasSubstr("ALTER ROLE"));

  ASSERT_EQ(Query(set + "'read committed'"), "");
  EXPECT_EQ(Shown(VoteOf(*Open(), 1, "SHOW transaction_isolation")),
            "yes: read committed");
}

// [for_update]
absl::StatusOr<std::string> PayInterest(SqlSession& sql,
                                        const std::string& /*work*/) {
  const auto row = sql.RunForOneRow("SELECT cents FROM account FOR UPDATE");
  if (!row.ok()) return row.status();
  const absl::StatusOr<int64_t> cents = row->front().number();
  if (!cents.ok()) return cents.status();  // It is NULL, or has decimals.
  sql.Run("UPDATE account SET cents = $1", {*cents + *cents / 50});
  return "paid";
}
// [/for_update]

TEST_F(PostgresResourceTest, TheGuidesReadWaitsForAnEarlierBranch) {
  ASSERT_EQ(Query("ALTER ROLE app SET default_transaction_isolation = 'read "
                  "committed'"),
            "");
  options.lock_timeout = options.statement_timeout = kPatience;
  const auto east = Open(1, PayInterest);
  ASSERT_EQ(Shown(VoteOf(*east, 1, "")), "yes: paid");
  Awaiter<Vote> second;
  east->Prepare(Txn(2), "", second.Done());
  Eventually([&] {
    return Query("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1";
  });
  EXPECT_EQ(Finish(*east, 1), absl::OkStatus());
  EXPECT_EQ(Shown(second.Wait()), "yes: paid");
  EXPECT_EQ(Finish(*east, 2), absl::OkStatus());
  EXPECT_EQ(Query("TABLE account"), "104");
}

TEST_F(PostgresResourceTest, TheFunctionReadsItsRequest) {
  const auto east = Open(1, [](SqlSession& sql, const std::string& /*work*/) {
    const TxnContext& request = sql.context();
    return absl::StrCat(request.id.ToString(), " ", request.key, " ",
                        request.trace);
  });
  const TxnId id = Txn(1);
  const std::string trace = "trace";
  const internal::BranchTrace traced(&id, &trace);
  EXPECT_EQ(Shown(VoteOf(*east, 1, "", "key")), "yes: bank#1/1.1 key trace");
}

TEST_F(PostgresResourceTest, OnlyTheDataOrTheFunctionRefuses) {
  options.statement_timeout = absl::Milliseconds(500);
  const auto east = Open();
  const auto vote = [&](const std::string& work) {
    return Shown(VoteOf(*east, 1, work));
  };
  EXPECT_EQ(vote("SELECT 1 WHERE false"), "refusal: no rows");
  EXPECT_THAT(vote("UPDATE account SET cents = -1"),
              StartsWith("refusal: new row"));
  EXPECT_THAT(vote("SELECT 'x'::int"), StartsWith("refusal: invalid input"));
  // The function says "no rows" for these too.
  EXPECT_EQ(vote("TABLE typo"),
            "retry: relation \"typo\" does not exist (SQLSTATE 42P01)");
  EXPECT_THAT(vote("TABLE pg_authid"), StartsWith("retry: permission denied"));
  EXPECT_THAT(vote("SELECT $1::int"), StartsWith("retry: bind message"));
  EXPECT_THAT(vote("SELECT pg_sleep(60)"), StartsWith("retry: canceling"));
  EXPECT_THAT(vote("SELECT pg_terminate_backend(pg_backend_pid())"),
              StartsWith("retry: "));
  CheckAtPrepare("RAISE 'closed on Sundays'");
  EXPECT_THAT(vote(kPay),
              ::testing::MatchesRegex("refusal: .*closed on Sundays"));
  EXPECT_EQ(Query(kPrepared), "0");
}

TEST_F(PostgresResourceTest, AFunctionCannotEndTheTransaction) {
  const auto east = Open(1, [](SqlSession& sql, const std::string& work) {
    sql.Run("SAVEPOINT mine");
    sql.Run(kPay);
    sql.Run(work);
    return "";
  });
  for (const char* const end :
       {"COMMIT", " /* a /* b */ c */ -- d\n commit and chain", ";END",
        "rollback", "ABORT", "PREPARE TRANSACTION 'x'",
        "COPY account TO STDOUT", ""}) {
    EXPECT_THAT(Shown(VoteOf(*east, 1, end)), HasSubstr("would begin or end"))
        << end;
  }
  EXPECT_THAT(Shown(VoteOf(*east, 1, "SELECT 1; COMMIT")),
              StartsWith("retry: "));
  EXPECT_THAT(Shown(VoteOf(*east, 1, "DO $$ BEGIN COMMIT; END $$")),
              StartsWith("retry: "));
  EXPECT_EQ(Shown(VoteOf(*east, 1, "ROLLBACK TO mine")), "yes: ");
  EXPECT_TRUE(Finish(*east, 1).ok());
  EXPECT_EQ(Query("TABLE account"), "100");
}

TEST_F(PostgresResourceTest, ABranchKeepsItsRowsLockedUntilTheDecision) {
  options.lock_timeout = absl::Milliseconds(100);
  const auto east = Open();
  ASSERT_EQ(Shown(VoteOf(*east, 1, kPay)), "yes: 99");
  EXPECT_EQ(Query("SELECT * FROM account FOR SHARE NOWAIT"), "55P03");
  EXPECT_THAT(Shown(VoteOf(*east, 2, kPay)),
              StartsWith("retry: canceling statement due to lock"));
  EXPECT_TRUE(Finish(*east, 1).ok());
  EXPECT_EQ(Query("SELECT * FROM account FOR SHARE NOWAIT"), "99");
}

TEST_F(PostgresResourceTest, AFenceEndsTheSessionsOfAPausedProcess) {
  const auto old = Open();
  ASSERT_TRUE(Finish(*old, 9, Decision::kAbort).ok());  // These two connect.
  ASSERT_EQ(Shown(VoteOf(*old, 8, "SELECT 1 WHERE false")), "refusal: no rows");
  const auto successor = Open(2);
  ASSERT_EQ(Shown(VoteOf(*successor, 1, kPay)), "yes: 99");
  for (int i = 0; i < 4; ++i)
    EXPECT_TRUE(absl::IsAborted(Finish(*old, 1, Decision::kAbort)));
  EXPECT_THAT(Shown(VoteOf(*old, 2, "SELECT 1")),
              StartsWith("retry: the resource is fenced"));
  EXPECT_THAT(PreparedOf(*successor).value(), ElementsAre(Txn(1)));
}

TEST_F(PostgresResourceTest, AQueuedCallKeepsItsEpochAndNeedsNoConnection) {
  Event running;
  Event release;
  const auto east = Open(1, [&](SqlSession& sql, const std::string& work) {
    running.Notify();
    release.Wait();
    return RunAsSql(sql, work);
  });
  Awaiter<Vote> first;
  Awaiter<Vote> queued;
  east->Prepare(Txn(1), kPay, first.Done());
  east->Prepare(Txn(2), kPay, queued.Done());
  running.Wait();
  ASSERT_TRUE(east->Fence("east", 2).ok());
  Query("ALTER ROLE app CONNECTION LIMIT 0");
  release.Notify();
  EXPECT_THAT(Shown(first.Wait()), StartsWith("retry: "));
  EXPECT_THAT(Shown(queued.Wait()),
              StartsWith("retry: the resource is fenced"));
  Query("ALTER ROLE app CONNECTION LIMIT -1");
  EXPECT_EQ(Shown(VoteOf(*east, 3, kPay)), "yes: 99");
}

TEST_F(PostgresResourceTest, AThreadWithoutAConnectionLeavesTheWorkToOthers) {
  options.connections = 2;
  Event has_refused;
  Event all_have_voted;
  std::atomic<int> refused{0};
  std::atomic<int> votes{0};
  const auto east = Open(1, [&](SqlSession& sql, const std::string& work) {
    if (work == "wait") has_refused.Wait();
    return RunAsSql(sql, "SELECT 1 WHERE false");
  });
  ASSERT_EQ(Shown(VoteOf(*east, 1, "connect")), "refusal: no rows");
  Query("ALTER ROLE app CONNECTION LIMIT 0");
  const absl::Time began = absl::Now();
  for (uint64_t i = 0; i < 200; ++i) {
    east->Prepare(Txn(2 + i), "wait", [&](const Vote& vote) {
      if (absl::StrContains(vote.reason, "too many connections")) {
        ++refused;
        has_refused.Notify();
      }
      if (++votes == 200) all_have_voted.Notify();
    });
  }
  ASSERT_TRUE(all_have_voted.Wait());
  // The first refusal may come before the other thread counts as connected.
  EXPECT_GE(refused, 1);
  EXPECT_LE(refused, 2 + (absl::Now() - began) / absl::Seconds(2));
}

TEST_F(PostgresResourceTest, APrepareWithoutAnAnswerCannotLandLater) {
  CheckAtPrepare("PERFORM pg_sleep(3)");
  where.answer_timeout = absl::Seconds(1);
  const auto east = Open();
  EXPECT_THAT(Shown(VoteOf(*east, 1, kPay)), HasSubstr("no answer for 1s"));
  Eventually([&] {
    return Query(
               "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app' "
               "AND state = 'active'") == "0";
  });
  EXPECT_EQ(Query(kPrepared), "0");
}

TEST_F(PostgresResourceTest, SurvivesARestartAndForgottenConnections) {
  TcpProxy proxy(server.port());
  where.connection += absl::StrCat(" port=", proxy.port());
  where.answer_timeout = absl::Seconds(2);
  const auto east = Open();
  ASSERT_EQ(Shown(VoteOf(*east, 1, kPay, "a")), "yes: 99");
  server.Kill();
  EXPECT_TRUE(absl::IsUnavailable(Finish(*east, 1)));
  server.Start();
  EXPECT_THAT(Shown(VoteOf(*east, 2, kPay, "a")), HasSubstr("in progress"));
  EXPECT_TRUE(Finish(*east, 1).ok());
  proxy.Forget(/*idle_only=*/false);
  EXPECT_EQ(Shown(VoteOf(*east, 3, kPay, "a")), "repeat: 99");
}

TEST_F(PostgresResourceTest, AnotherDatabaseAtTheAddressIsNoticed) {
  const auto east = Open();
  Query("UPDATE trivet_participant SET id = 'another'");
  EXPECT_TRUE(absl::IsAborted(Finish(*east, 1)));
}

TEST_F(PostgresResourceTest, ASecondServiceWithTheSameNameIsLeftAlone) {
  const auto ours = Open();
  ASSERT_EQ(Shown(VoteOf(*ours, 1, kPay, "k")), "yes: 99");
  Query("CREATE SCHEMA other AUTHORIZATION app");
  where.schema = "other";
  const auto theirs = Open(5);
  EXPECT_THAT(PreparedOf(*theirs).value(), IsEmpty());
  EXPECT_EQ(Shown(VoteOf(*theirs, 2, "SELECT 1", "k")), "yes: 1");
  EXPECT_THAT(PreparedOf(*ours).value(), ElementsAre(Txn(1)));
}

TEST_F(PostgresResourceTest, ACancelledWaitForTheStandbyIsNoSuccess) {
  const auto east = Open();
  ASSERT_EQ(Shown(VoteOf(*east, 1, kPay)), "yes: 99");
  Query("ALTER SYSTEM SET synchronous_standby_names = '*'");
  server.Kill();
  server.Start();
  std::atomic<bool> is_over{false};
  std::thread administrator([&] {
    Eventually([&] {
      Query(
          "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE "
          "wait_event = 'SyncRep'");
      return is_over.load();
    });
  });
  // The first try commits locally, and the second finds no branch.
  for (int i = 0; i < 2; ++i)
    EXPECT_THAT(Finish(*east, 1).ToString(),
                HasSubstr("standby was cancelled"));
  EXPECT_THAT(Shown(VoteOf(*east, 2, kPay)), StartsWith("retry: "));
  is_over = true;
  administrator.join();
  EXPECT_EQ(Query(kPrepared), "0");
}

TEST_F(PostgresResourceTest, ScansDeleteExpiredKeysOnly) {
  const auto east = Open();
  ASSERT_EQ(Shown(VoteOf(*east, 1, kPay, "young")), "yes: 99");
  ASSERT_TRUE(Finish(*east, 1).ok());
  ASSERT_EQ(
      Query("UPDATE trivet_request SET committed = now() - interval '23 h';"
            "INSERT INTO trivet_request SELECT CASE i WHEN 1 THEN 'west' ELSE "
            "'east' END, int4send(i), '', '', "
            "now() - interval '25 h' FROM generate_series(1, 2500) AS i"),
      "");
  options.key_retention = absl::InfiniteDuration();
  EXPECT_THAT(PreparedOf(*Open(2)).value(), IsEmpty());
  EXPECT_EQ(Query("SELECT count(*) FROM trivet_request"), "2501");
  ASSERT_TRUE(east->Fence("east", 3).ok());
  EXPECT_THAT(PreparedOf(*east).value(), IsEmpty());
  Eventually(
      [&] { return Query("SELECT count(*) FROM trivet_request") == "2"; });
  EXPECT_EQ(Shown(VoteOf(*east, 2, kPay, "young")), "repeat: 99");
}

TEST_F(PostgresResourceTest, RefusesWhatItCannotWorkWith) {
  const auto error = [&](const PostgresOptions& at) {
    return PostgresResource::Open(at, RunAsSql, options).status().ToString();
  };
  const PgBouncer pooler(server.port(), "app");
  EXPECT_THAT(error({ConnectionTo(pooler.port())}),
              HasSubstr("needs a direct connection"));
  EXPECT_THAT(error(At(PostgresServer())),
              HasSubstr("max_prepared_transactions is 0"));
  Awaiter<Vote> vote;
  const auto east = Open();
  east->Prepare({std::string(200, 'c'), {1, 1}}, kPay, vote.Done());
  EXPECT_THAT(vote.Wait().reason, HasSubstr("shorten the names"));
  EXPECT_TRUE(
      InChild([&] { return absl::IsFailedPrecondition(Finish(*east, 1)); }));
  options.connections = 0;
  EXPECT_THAT(error(where), HasSubstr("connections is 0; it must be 1 to 256"));
}

TEST_F(PostgresResourceTest, RefusesAnEpochThatNeedsMoreThan31Bits) {
  constexpr Epoch kLargest = (Epoch{1} << 31) - 1;
  const auto east = Open(kLargest);
  const absl::Status error = absl::InvalidArgumentError(
      "the epoch is 2147483648, and PostgresResource allows 2147483647; use a "
      "log that counts its epochs from 1");
  EXPECT_EQ(east->Fence("east", kLargest + 1), error);
  EXPECT_EQ(internal::ResourceAccess::FenceWithMarkers(east.get(), "east",
                                                       kLargest + 1, {}),
            error);
  EXPECT_EQ(east->Identify("east").value().epoch, kLargest);
  EXPECT_EQ(Shown(VoteOf(*east, 1, kPay)), "yes: 99");
}

TEST_F(PostgresResourceTest, OpensTheGoldenTables) {
  ASSERT_EQ(
      Session(where.connection).Run(GoldenSql("postgres_resource_v1.sql")), "");
  const auto resource = PostgresResource::Open(where, RunAsSql).value();
  const auto identity = resource->Identify("east").value();
  EXPECT_EQ(identity.id, "00112233445566778899aabbccddeeff");
  EXPECT_EQ(identity.epoch, 7U);
  ASSERT_TRUE(resource->Fence("east", 8).ok());
  EXPECT_THAT(PreparedOf(*resource).value(), ElementsAre(Txn(2)));
  EXPECT_EQ(Shown(VoteOf(*resource, 3, "work 1", "order-1")),
            "repeat: result 1");
  EXPECT_THAT(Shown(VoteOf(*resource, 4, "work 2", "order-2")),
              HasSubstr("in progress"));
  EXPECT_TRUE(Finish(*resource, 2).ok());
  EXPECT_EQ(Shown(VoteOf(*resource, 5, "work 2", "order-2")),
            "repeat: result 2");
}

}  // namespace
}  // namespace postgres_resource_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// PostgresResource stores a refusal with its key, on a real server.

#include <atomic>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "tests/support/refusal_calls.h"
#include "tests/support/resource_calls.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace postgres_refusal_test {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::MatchesRegex;
using ::testing::StartsWith;

// This work violates a constraint until kDeposit has run.
constexpr char kPay[] = "UPDATE account SET cents = cents - 1 RETURNING cents";
constexpr char kDeposit[] = "UPDATE account SET cents = 100";
constexpr char kNoRows[] = "SELECT 1 WHERE false";
constexpr char kRefusals[] = "SELECT count(*) FROM trivet_refusal";

struct PostgresRefusalTest : ::testing::Test {
  PostgresRefusalTest() {
    EXPECT_EQ(Query("CREATE TABLE account (cents int CHECK (cents >= 0));"
                    "INSERT INTO account VALUES (0);"
                    "CREATE TABLE seat (n int UNIQUE INITIALLY DEFERRED);"
                    "CREATE ROLE app LOGIN; GRANT ALL ON account, seat TO app;"
                    "GRANT CREATE ON SCHEMA public TO app"),
              "");
    where.connection += " user=app";
    options.connections = 4;
    options.lock_timeout = options.statement_timeout = kPatience;
  }

  void Start(const SqlWork& work = RunAsSql) {
    east = nullptr;
    east = PostgresResource::Open(where, work, options).value();
    EXPECT_EQ(internal::ResourceAccess::FenceWithMarkers(east.get(), "east",
                                                         ++epoch, {}),
              absl::OkStatus());
  }
  std::string Query(const std::string& sql) const {
    return Session(server).Run(sql);
  }
  std::string Try(const std::string& work, const std::string& key) {
    return ShownWithCause(VoteOf(*east, ++txns, work, key));
  }
  void BeforeInsert(const std::string& table, const std::string& body) const {
    EXPECT_EQ(Query(absl::StrCat(
                  "CREATE FUNCTION on_", table,
                  "() RETURNS trigger LANGUAGE plpgsql AS $$ "
                  "BEGIN ",
                  body,
                  "; RETURN NEW; END $$; CREATE TRIGGER t BEFORE "
                  "INSERT ON ",
                  table, " FOR EACH ROW EXECUTE FUNCTION on_", table, "()")),
              "");
  }

  // The tables of release 0.13, as an administrator has created and granted
  // them.
  void CreateEarlierTables() const {
    EXPECT_EQ(Query(GoldenSql("postgres_resource_v1.sql")), "");
    EXPECT_EQ(Query("GRANT SELECT, INSERT, UPDATE, DELETE ON trivet_request, "
                    "trivet_participant TO app"),
              "");
  }

  PostgresServer server{{"max_prepared_transactions=4"}};
  PostgresOptions where = At(server);
  PostgresResourceOptions options;
  Event is_paused;
  Event resume;
  std::atomic<bool> pauses{true};
  uint64_t epoch = 0;
  uint64_t txns = 100;
  std::unique_ptr<PostgresResource> east;
};

// The parameter is the database's isolation level.
struct PostgresRefusalAtLevelTest : PostgresRefusalTest,
                                    ::testing::WithParamInterface<const char*> {
  PostgresRefusalAtLevelTest() {
    EXPECT_EQ(Query(absl::StrCat(
                  "ALTER ROLE app SET default_transaction_isolation = '",
                  GetParam(), "'")),
              "");
  }

  // Starts kPay with the key "k", and returns once its function has been
  // refused. Its failed statement has then released the key's lock, but the
  // refusal is not stored until `resume`.
  void PauseBeforeTheRefusal(Awaiter<Vote>* vote) {
    Start([this](SqlSession& sql, const std::string& work) {
      absl::StatusOr<std::string> result = RunAsSql(sql, work);
      if (pauses.exchange(false)) {
        is_paused.Notify();
        resume.Wait();
      }
      return result;
    });
    east->PrepareOnce(Txn(1), {"k", kPay}, vote->Done());
    is_paused.Wait();
    AwaitUnlockedKey();
  }

  // The server reports a statement's error before it releases the locks.
  void AwaitUnlockedKey() const {
    Eventually([this] {
      return Query(
                 "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' "
                 "AND objsubid = 1") == "0";
    });
  }
};

INSTANTIATE_TEST_SUITE_P(Levels, PostgresRefusalAtLevelTest,
                         ::testing::Values("read committed", "serializable"),
                         [](const auto& level) {
                           return level.index == 0 ? "ReadCommitted"
                                                   : "Serializable";
                         });

TEST_P(PostgresRefusalAtLevelTest, ARefusedKeyCannotCommitOnTheServer) {
  Start();
  EXPECT_THAT(Try(kPay, "k"), StartsWith("stored: new row"));
  ASSERT_EQ(Query(kDeposit), "");
  Start();
  EXPECT_THAT(Try(kPay, "k"), StartsWith("repeated: new row"));
  EXPECT_EQ(VoteWithoutStoring(*east, 1, kPay, "k").cause,
            Vote::kRepeatedRefusal);
  EXPECT_EQ(Try("SELECT 1", "k"), "other work");
  EXPECT_EQ(ResultOfKey(*east, "k").value(), std::nullopt);
  EXPECT_EQ(Query("SELECT count(*) FROM trivet_request"), "0");
  EXPECT_EQ(Try(kPay, "new"), "yes: 99");
}

TEST_P(PostgresRefusalAtLevelTest, EveryKindOfRefusalIsStored) {
  Start();
  for (const char* const work :
       {kNoRows, kPay, "SELECT 'x'::int", "DO $$ BEGIN RAISE 'closed'; END $$",
        "INSERT INTO seat VALUES (1), (1) RETURNING n"}) {
    EXPECT_THAT(Try(work, work), StartsWith("stored: ")) << work;
    EXPECT_THAT(Try(work, work), StartsWith("repeated: ")) << work;
  }
  EXPECT_THAT(PreparedOf(*east).value(), IsEmpty());
}

TEST_P(PostgresRefusalAtLevelTest,
       ACopyThatCommitsInBetweenPreventsTheRefusal) {
  Awaiter<Vote> late;
  PauseBeforeTheRefusal(&late);
  ASSERT_EQ(Query(kDeposit), "");
  EXPECT_EQ(Try(kPay, "k"), "yes: 99");
  EXPECT_EQ(Finish(*east, txns), absl::OkStatus());
  resume.Notify();
  EXPECT_EQ(ShownWithCause(late.Wait()), "repeat: 99");
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_P(PostgresRefusalAtLevelTest, APreparedCopyPreventsTheRefusal) {
  Awaiter<Vote> late;
  PauseBeforeTheRefusal(&late);
  ASSERT_EQ(Query(kDeposit), "");
  EXPECT_EQ(Try(kPay, "k"), "yes: 99");
  resume.Notify();
  EXPECT_EQ(ShownWithCause(late.Wait()), "in progress");
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_P(PostgresRefusalAtLevelTest, TheFirstOfTwoRefusalsIsKept) {
  Awaiter<Vote> late;
  PauseBeforeTheRefusal(&late);
  ASSERT_EQ(Query("DELETE FROM account"), "");
  EXPECT_EQ(Try(kPay, "k"), "stored: no rows");
  resume.Notify();
  EXPECT_EQ(ShownWithCause(late.Wait()), "repeated: no rows");
}

TEST_P(PostgresRefusalAtLevelTest, NoCopyRunsWhileTheRefusalIsBeingStored) {
  Start();
  BeforeInsert("trivet_refusal", "PERFORM pg_advisory_xact_lock(1)");
  Session gate(server);
  gate.Run("SELECT pg_advisory_lock(1)");
  Awaiter<Vote> first;
  east->PrepareOnce(Txn(1), {"k", kPay}, first.Done());
  Eventually([&] {
    return Query("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1";
  });
  ASSERT_EQ(Query(kDeposit), "");
  EXPECT_EQ(Try(kPay, "k"), "in progress");
  gate.Run("SELECT pg_advisory_unlock(1)");
  EXPECT_EQ(first.Wait().cause, Vote::kStoredRefusal);
  EXPECT_THAT(Try(kPay, "k"), StartsWith("repeated: "));
}

// In a serializable database, the accepted copy has by then moved to its second
// transaction, and has taken that transaction's snapshot.
TEST_P(PostgresRefusalAtLevelTest, NoRefusalIsStoredWhileACopyRuns) {
  Event copy_runs;
  Event late_has_voted;
  Start([&](SqlSession& sql, const std::string& work) {
    absl::StatusOr<std::string> result = RunAsSql(sql, work);
    (result.ok() ? copy_runs : is_paused).Notify();
    (result.ok() ? late_has_voted : copy_runs).Wait();
    return result;
  });
  Awaiter<Vote> late;
  east->PrepareOnce(Txn(1), {"k", kPay}, late.Done());
  is_paused.Wait();
  AwaitUnlockedKey();
  ASSERT_EQ(Query(kDeposit), "");
  Awaiter<Vote> copy;
  east->PrepareOnce(Txn(2), {"k", kPay}, copy.Done());
  EXPECT_EQ(ShownWithCause(late.Wait()), "in progress");
  late_has_voted.Notify();
  EXPECT_EQ(ShownWithCause(copy.Wait()), "yes: 99");
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_P(PostgresRefusalAtLevelTest, AFenceInBetweenPreventsTheRefusal) {
  Awaiter<Vote> late;
  PauseBeforeTheRefusal(&late);
  EXPECT_EQ(PostgresResource::Open(where, RunAsSql).value()->Fence("east", 2),
            absl::OkStatus());
  resume.Notify();
  EXPECT_THAT(Shown(late.Wait()), StartsWith("retry: "));
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_P(PostgresRefusalAtLevelTest, NoRefusedRequestCommits) {
  Start();
  RaceCopiesOfRequests(*east, "SELECT 1 / floor(random() * 2)::int");
}

TEST_F(PostgresRefusalTest, KeepsTheCodeAndTheReasonButNoChange) {
  Start([](SqlSession& sql,
           const std::string& /*work*/) -> absl::StatusOr<std::string> {
    sql.Run(kDeposit);
    return absl::OutOfRangeError(LongestReason());
  });
  for (const auto cause : {Vote::kStoredRefusal, Vote::kRepeatedRefusal}) {
    const Vote vote = VoteOf(*east, ++txns, "", std::string("\0\xff", 2));
    EXPECT_EQ(vote.cause, cause);
    EXPECT_EQ(vote.refusal_code, absl::StatusCode::kOutOfRange);
    EXPECT_EQ(vote.reason, LongestReason());
  }
  EXPECT_EQ(Query("TABLE account"), "0");
}

TEST_F(PostgresRefusalTest, NothingElseIsStored) {
  Start([](SqlSession& sql, const std::string& work) {
    if (work == "throw") throw std::runtime_error("bug");
    return RunAsSql(sql, work);
  });
  EXPECT_EQ(ShownWithCause(VoteWithoutStoring(*east, 1, kNoRows, "k")),
            "refusal: no rows");
  EXPECT_EQ(Try(kNoRows, /*key=*/""), "refusal: no rows");
  for (const char* const work : {"throw", "SELECT missing()", "COMMIT",
                                 "DO $$ BEGIN RAISE deadlock_detected; END $$",
                                 "DO $$ BEGIN RAISE lock_not_available; END $$",
                                 "DO $$ BEGIN RAISE query_canceled; END $$"}) {
    EXPECT_THAT(Try(work, work), StartsWith("retry: ")) << work;
  }
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_F(PostgresRefusalTest, AFailureOfTrivetsOwnStatementIsRetried) {
  Start();
  BeforeInsert("trivet_request", "RAISE 'no commits'");
  EXPECT_THAT(Try("SELECT 1", "k"), MatchesRegex("retry: .*no commits"));
  BeforeInsert("trivet_refusal", "RAISE 'no refusals'");
  EXPECT_THAT(Try(kNoRows, "k"), MatchesRegex("retry: .*no refusals"));
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_F(PostgresRefusalTest, StoresRefusalsWithoutPreparedStatementsToo) {
  Start();
  EXPECT_THAT(Try("DEALLOCATE ALL", "k"), StartsWith("retry: "));
  EXPECT_EQ(Try("DEALLOCATE ALL", "k"), "stored: no rows");
  EXPECT_EQ(Try("DEALLOCATE ALL", "k"), "repeated: no rows");
}

TEST_F(PostgresRefusalTest, ARefusalThatTheStandbyLacksIsNotReported) {
  Start();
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
  // The first try stores the refusal locally, and the second finds it.
  for (int i = 0; i < 2; ++i)
    EXPECT_THAT(Try(kNoRows, "k"), MatchesRegex("retry: .*standby.*"));
  is_over = true;
  administrator.join();
  EXPECT_EQ(Query(kRefusals), "1");
}

TEST_F(PostgresRefusalTest, ScansDeleteExpiredRefusalsOnly) {
  Start();
  ASSERT_EQ(Try(kNoRows, "young"), "stored: no rows");
  ASSERT_EQ(
      Query("UPDATE trivet_refusal SET refused = now() - interval '23 h';"
            "INSERT INTO trivet_refusal SELECT CASE i WHEN 1 THEN 'west' ELSE "
            "'east' END, int4send(i), '', 9, '', now() - interval '25 h' "
            "FROM generate_series(1, 2500) AS i"),
      "");
  EXPECT_THAT(PreparedOf(*east).value(), IsEmpty());
  Eventually([&] { return Query(kRefusals) == "2"; });
  EXPECT_EQ(Try(kNoRows, "young"), "repeated: no rows");
}

TEST_F(PostgresRefusalTest, ARefusalIsNoOlderThanTheExpiryClock) {
  Start();
  ASSERT_EQ(Query("UPDATE trivet_term SET clock = 4102444800"), "");
  ASSERT_EQ(Try(kNoRows, "k"), "stored: no rows");
  EXPECT_EQ(
      Query("SELECT extract(epoch FROM refused)::bigint FROM trivet_refusal"),
      "4102444800");
}

TEST_F(PostgresRefusalTest, AddsItsTableBesideAPreparedBranch) {
  CreateEarlierTables();
  east = PostgresResource::Open(where, RunAsSql).value();
  ASSERT_EQ(east->Fence("east", 8), absl::OkStatus());
  EXPECT_EQ(Try(kNoRows, "k"), "stored: no rows");
}

TEST_F(PostgresRefusalTest, ARoleWithoutRightsGetsTheStatementsToRun) {
  CreateEarlierTables();
  ASSERT_EQ(Query("REVOKE CREATE ON SCHEMA public FROM app, PUBLIC"), "");
  const auto follow_the_error = [&](const char* first_statement) {
    const absl::Status error = PostgresResource::Open(where, RunAsSql).status();
    EXPECT_TRUE(absl::IsFailedPrecondition(error)) << error;
    const std::string message(error.message());
    const std::string sql = message.substr(message.find("run: ") + 5);
    EXPECT_THAT(sql, StartsWith(first_statement));
    EXPECT_THAT(sql, EndsWith(" TO app;"));
    EXPECT_EQ(Query(sql), "");
    east = PostgresResource::Open(where, RunAsSql).value();
  };
  follow_the_error("CREATE TABLE");
  ASSERT_EQ(Query("REVOKE DELETE ON trivet_refusal FROM app"), "");
  follow_the_error("GRANT");
  ASSERT_EQ(east->Fence("east", 8), absl::OkStatus());
  EXPECT_EQ(Try(kNoRows, "k"), "stored: no rows");
  EXPECT_THAT(PreparedOf(*east).value(), ::testing::SizeIs(1));
  EXPECT_THAT(east->SafetyWarnings(), IsEmpty());
}

TEST_F(PostgresRefusalTest, AResourceDatabaseNeedsNoTableOfRefusals) {
  Start();
  east = nullptr;
  ASSERT_EQ(
      Query("UPDATE trivet_participant SET name = 'the ResourceDatabase w';"
            "DROP TABLE trivet_refusal;"
            "REVOKE CREATE ON SCHEMA public FROM app, PUBLIC"),
      "");
  east = PostgresResource::Open(where, RunAsSql).value();
  EXPECT_THAT(east->Fence("west", 1).ToString(), HasSubstr("CREATE TABLE"));
  ASSERT_EQ(east->JoinDatabases("w"), absl::OkStatus());
  EXPECT_EQ(Try(kNoRows, /*key=*/""), "refusal: no rows");
  EXPECT_EQ(Try("SELECT 1", /*key=*/""), "yes: 1");
  EXPECT_EQ(Finish(*east, txns), absl::OkStatus());
  EXPECT_THAT(PreparedOf(*east).value(), IsEmpty());
  EXPECT_THAT(east->SafetyWarnings(), IsEmpty());
}

TEST_F(PostgresRefusalTest, TheGuidesTablesAndRightsAreEnough) {
  std::ifstream guide("src/manual/stores/postgres_resource_tables.sql");
  ASSERT_EQ(Query({std::istreambuf_iterator<char>(guide), {}}), "");
  ASSERT_EQ(
      Query("REVOKE CREATE ON SCHEMA public FROM app, PUBLIC;"
            "GRANT SELECT, INSERT, DELETE ON trivet_request, trivet_refusal, "
            "trivet_marker TO app; GRANT SELECT, INSERT, UPDATE ON "
            "trivet_participant, trivet_tally, trivet_term TO app"),
      "");
  Start();
  EXPECT_EQ(Try(kNoRows, "k"), "stored: no rows");
  EXPECT_THAT(PreparedOf(*east).value(), IsEmpty());
  EXPECT_THAT(east->SafetyWarnings(), IsEmpty());
}

TEST_F(PostgresRefusalTest, ReadsTheGoldenTable) {
  for (const char* const file :
       {"postgres_resource_v1.sql", "postgres_refusal_v1.sql"})
    ASSERT_EQ(Session(where.connection).Run(GoldenSql(file)), "");
  east = PostgresResource::Open(where, RunAsSql).value();
  ASSERT_EQ(east->Fence("east", 8), absl::OkStatus());
  const Vote vote = VoteOf(*east, 3, "work 3", "order-3");
  EXPECT_EQ(ShownWithCause(vote), "repeated: no such seat");
  EXPECT_EQ(vote.refusal_code, absl::StatusCode::kNotFound);

  // Release 0.13 ignores refusals, so it can prepare and commit a refused key.
  ASSERT_EQ(Query("UPDATE trivet_refusal SET key = 'order-2'"), "");
  EXPECT_EQ(Try("work 2", "order-2"), "in progress");
  EXPECT_EQ(Finish(*east, 2), absl::OkStatus());
  EXPECT_EQ(Try("work 2", "order-2"), "repeat: result 2");
}

}  // namespace
}  // namespace postgres_refusal_test
}  // namespace trivet

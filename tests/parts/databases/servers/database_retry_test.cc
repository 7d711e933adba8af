// SPDX-License-Identifier: Apache-2.0
//
// When RunTransaction repeats its function on PostgreSQL, and which connections
// it discards.

#include <libpq-fe.h>

#include <functional>
#include <stdexcept>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/servers/session_pool.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/pgbouncer.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/run_transaction.h"

namespace trivet::database_retry_test {
namespace {

using ::testing::HasSubstr;

constexpr char kConflict[] = "DO $$BEGIN RAISE USING ERRCODE = '40001'; END$$";
constexpr char kPrepareRead[] = "PREPARE read AS SELECT * FROM account";

struct DatabaseRetryTest : TwoServers {
  using Step = std::function<absl::Status(PGconn* in_east, PGconn* in_west)>;

  // Each try moves 1 from east to west, and then ends with `then`.
  absl::Status Move(const Step& then, const SessionPool* other_to = nullptr) {
    tries = 0;
    const auto work = [&](PGconn* in_east, PGconn* in_west) {
      ++tries;
      absl::Status status =
          RunStatement(in_east, "UPDATE account SET money = money - 1");
      status.Update(
          RunStatement(in_west, "UPDATE account SET money = money + 1"));
      return status.ok() ? then(in_east, in_west) : status;
    };
    const SessionPool& credit = other_to == nullptr ? to : *other_to;
    return RunTransaction(&service.all, std::tie(from.source, credit.source),
                          kPatience, work);
  }

  // Runs `sql` in west. The first try then meets a conflict there.
  Step ConflictAfter(const std::string& sql) {
    return [this, sql](PGconn*, PGconn* in_west) {
      RunStatement(in_west, sql).IgnoreError();
      return tries == 1 ? RunStatement(in_west, kConflict) : absl::OkStatus();
    };
  }

  void ExpectNotRepeated(const absl::Status& status) const {
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr("by itself"));
    EXPECT_EQ(tries, 1);
  }

  // Fills west's pool with connections whose prepared statement is stale.
  void Migrate(int connections) {
    to.first_statement = kPrepareRead;
    to.Fill(connections);
    ASSERT_EQ(Session(west).Run("ALTER TABLE account ADD note text"), "");
  }

  Service service = New();
  SessionPool from{service.east_db.get(), UrlOf(east.port())};
  SessionPool to{service.west_db.get(), UrlOf(west.port())};
  int tries = 0;
};

TEST_F(DatabaseRetryTest, AFunctionThatHasCommittedIsNotRepeated) {
  const PgBouncer pooler(west.port(), "app");
  SessionPool pooled(service.west_db.get(), UrlOf(pooler.port()));
  int commits = 0;
  for (const SessionPool* const pool : {&to, &pooled}) {
    for (const char* const sql :
         {"COMMIT", "END", "COMMIT; BEGIN", "COMMIT AND CHAIN",
          "ROLLBACK; UPDATE account SET money = money + 1"}) {
      SCOPED_TRACE(sql);
      const absl::Status status = Move(ConflictAfter(sql), pool);
      ExpectNotRepeated(status);
      EXPECT_THAT(status.ToString(), HasSubstr("40001"));
      EXPECT_EQ(MoneyIn(west), ++commits);
    }
  }
  EXPECT_EQ(MoneyIn(east), 0);
  EXPECT_EQ(to.discards + pooled.discards, 0);
}

// The commit point is checked last, so the conflict would be the only error.
TEST_F(DatabaseRetryTest, AConflictInThePrepareDoesNotHideTheFunctionsCommit) {
  ASSERT_EQ(Session(west).Run(R"sql(
CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS
  $$BEGIN RAISE USING ERRCODE = '40001'; END$$;
CREATE CONSTRAINT TRIGGER fail AFTER UPDATE ON account INITIALLY DEFERRED
  FOR EACH ROW EXECUTE FUNCTION fail())sql"),
            "");
  ExpectNotRepeated(Move([this](PGconn* in_east, PGconn*) {
    return tries == 1 ? RunStatement(in_east, "COMMIT")
                      : absl::InternalError("a second try");
  }));
  EXPECT_EQ(MoneyIn(east), -1);
  EXPECT_EQ(MoneyIn(west), 0);
}

TEST_F(DatabaseRetryTest, ARollbackIsNotTakenForACommit) {
  EXPECT_EQ(Move(ConflictAfter("SAVEPOINT a; ROLLBACK TO a; SELECT 1")),
            absl::OkStatus());
  EXPECT_EQ(tries, 2);

  // A helper that ends the transaction after an error has committed nothing.
  for (const char* const end : {"ROLLBACK", "COMMIT"}) {
    const auto then = [&](PGconn*, PGconn* in_west) {
      if (tries > 1) return absl::OkStatus();
      absl::Status conflict = RunStatement(in_west, kConflict);
      EXPECT_EQ(RunStatement(in_west, end), absl::OkStatus());
      return conflict;
    };
    EXPECT_EQ(Move(then), absl::OkStatus()) << end;
  }
  ExpectMoved(3);
}

TEST_F(DatabaseRetryTest, AnIgnoredErrorCommitsNothing) {
  // libpq rejects this call by itself, so the server's transaction goes on.
  absl::Status status = Move([](PGconn*, PGconn* in_west) {
    PGresult* const result =
        PQexecParams(in_west, "SELECT", /*nParams=*/-1, {}, {}, {}, {}, 0);
    PostgresDatabase::StatusOfStatement(in_west, result).IgnoreError();
    PQclear(result);
    return RunStatement(in_west, "SELECT");
  });
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("number of parameters"));

  status = Move([](PGconn*, PGconn* in_west) {
    PQclear(PQexecParams(in_west, "SELECT", /*nParams=*/-1, {}, {}, {}, {}, 0));
    return absl::OkStatus();
  });
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("number of parameters"));

  status = Move([](PGconn* in_east, PGconn*) {
    PQclear(PQexec(in_east, "SELECT 1 / 0"));
    PQclear(PQexec(in_east, "SELECT"));
    return absl::OkStatus();
  });
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("division by zero"));
  ExpectMoved(0);
}

TEST_F(DatabaseRetryTest, AStatementAfterAReconnectDoesNotCommitAlone) {
  const absl::Status status = Move([this](PGconn*, PGconn* in_west) {
    if (tries > 1) return absl::OkStatus();
    PQclear(PQexec(in_west, "SELECT pg_terminate_backend(pg_backend_pid())"));
    PQreset(in_west);
    return RunStatement(in_west, "UPDATE account SET money = money + 100");
  });
  EXPECT_EQ(status, absl::OkStatus());
  EXPECT_EQ(tries, 2);
  ExpectMoved(1);
}

TEST_F(DatabaseRetryTest, AnIgnoredConflictIsRetriedUnlessASavepointUndoesIt) {
  const auto then = [this](PGconn*, PGconn* in_west) {
    PQclear(PQexec(in_west, "SAVEPOINT a; SELECT 1 / 0"));
    PQclear(PQexec(in_west, "ROLLBACK TO a"));
    if (tries == 1) PQclear(PQexec(in_west, kConflict));
    return absl::OkStatus();
  };
  EXPECT_EQ(Move(then), absl::OkStatus());
  EXPECT_EQ(tries, 2);
  ExpectMoved(1);
}

TEST_F(DatabaseRetryTest, AConnectionWithAStalePlanIsReplaced) {
  Migrate(/*connections=*/20);
  const auto read = [](PGconn*, PGconn* in_west) {
    PGresult* const rows = PQexecPrepared(in_west, "read", 0, {}, {}, {}, 0);
    absl::Status status = PostgresDatabase::StatusOfStatement(in_west, rows);
    PQclear(rows);
    return status;
  };
  EXPECT_EQ(Move(read), absl::OkStatus());
  EXPECT_EQ(to.discards, 20);
  EXPECT_EQ(from.discards, 0);
  ExpectMoved(1);
}

TEST_F(DatabaseRetryTest, AStalePlanIsDiscardedEvenAfterAnException) {
  Migrate(/*connections=*/1);
  const auto read = [](PGconn*, PGconn* in_west) {
    if (RunStatement(in_west, "EXECUTE read").ok()) return absl::OkStatus();
    throw std::runtime_error("a library's error");
  };
  EXPECT_THROW(Move(read).IgnoreError(), std::runtime_error);
  EXPECT_EQ(Move(read), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseRetryTest, AStalePlanDoesNotHideTheFunctionsCommit) {
  Migrate(/*connections=*/1);
  ExpectNotRepeated(Move([](PGconn* in_east, PGconn* in_west) {
    RunStatement(in_east, "COMMIT").IgnoreError();
    return RunStatement(in_west, "EXECUTE read");
  }));
  EXPECT_EQ(to.discards, 1);
}

TEST_F(DatabaseRetryTest, AnUnsupportedFeatureIsNoStalePlan) {
  const absl::Status status = Move([](PGconn*, PGconn* in_west) {
    return RunStatement(in_west, "SELECT count(*) FROM account FOR UPDATE");
  });
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("0A000"));
  EXPECT_EQ(tries, 1);
  EXPECT_EQ(to.discards, 0);
}

// The guide's advice for a former primary that has fallen silent.
TEST_F(DatabaseRetryTest, APoolThatEmptiesItselfWaitsForOneSilentConnection) {
  TcpProxy proxy(east.port());
  Service app = New(absl::Seconds(2));
  SessionPool pool(app.east_db.get(), UrlOf(proxy.port()));
  pool.empties_after_a_discard = true;
  pool.Fill(40);  // Their timeouts together would exceed that of the call.
  proxy.Forget(/*idle_only=*/false);
  const auto work = [](PGconn* in_east) {
    return RunStatement(in_east, "UPDATE account SET money = 1");
  };
  EXPECT_EQ(RunTransaction(&app.all, std::tie(pool.source), kPatience, work),
            absl::OkStatus());
  EXPECT_GE(pool.discards, 1);
  EXPECT_EQ(MoneyIn(east), 1);
}

}  // namespace
}  // namespace trivet::database_retry_test

// SPDX-License-Identifier: Apache-2.0
//
// DatabaseTransaction through changes of roles, tables, poolers and standbys.

#include <libpq-fe.h>

#include <atomic>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/pgbouncer.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace database_operations_test {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using Unfinished = DatabasesStatus::UnfinishedBranch;

struct DatabaseOperationsTest : TwoServers {
  static constexpr DatabasesOptions kOnRequest = {absl::InfiniteDuration(), {}};

  void InBoth(const std::string& sql) const {
    EXPECT_EQ(Session(east).Run(sql), "");
    EXPECT_EQ(Session(west).Run(sql), "");
  }
  void CrashMoveBefore(const char* words) const {
    CrashBefore(words, [&] { New().Move().IgnoreError(); });
  }
  static void LoseStandby(PostgresServer* server) {
    RequireStandby(*server);
    server->Kill();
    server->Start();
  }

  // Moves while an administrator cancels each wait for a standby of `server`.
  static absl::Status MoveWithCancels(Service* service,
                                      const PostgresServer& server) {
    std::atomic<bool> done{false};
    std::thread administrator([&] {
      Session session(server);
      Eventually([&] {
        session.Run(
            "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE "
            "wait_event = 'SyncRep'");
        return done.load();
      });
    });
    absl::Status status = service->Move();
    done = true;
    administrator.join();
    return status;
  }

  // Runs `body` in a deferred trigger for each change of an account.
  static void CheckAtCommit(const PostgresServer& server,
                            const std::string& body) {
    EXPECT_EQ(
        Session(server).Run(absl::StrCat(
            "DROP FUNCTION IF EXISTS checks CASCADE; CREATE FUNCTION "
            "checks() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ",
            body,
            "; RETURN NULL; END $$; CREATE CONSTRAINT TRIGGER checks AFTER "
            "UPDATE ON account INITIALLY DEFERRED FOR EACH ROW EXECUTE "
            "FUNCTION checks()")),
        "");
  }
};

// --- Standbys ----------------------------------------------------------------

TEST_F(DatabaseOperationsTest, ACancelledWaitForTheDecisionIsUnknown) {
  LoseStandby(&east);
  Service service = New();
  const absl::Status unknown = MoveWithCancels(&service, east);
  EXPECT_TRUE(absl::IsUnknown(unknown)) << unknown;
  EXPECT_THAT(unknown.ToString(), HasSubstr("standby was cancelled"));
  EXPECT_EQ(PreparedIn(west), 1);
  Session(east).Run("ALTER SYSTEM RESET synchronous_standby_names");
  Session(east).Run("SELECT pg_reload_conf()");
  EXPECT_EQ(service.all.OutcomeOf(service.last_id).value(), Decision::kCommit);
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseOperationsTest, ACancelIsNoticedWhereWarningsDoNotArrive) {
  LoseStandby(&east);
  Service quiet = New();
  quiet.east.Run("SET client_min_messages = error");
  EXPECT_TRUE(absl::IsUnknown(MoveWithCancels(&quiet, east)));
  Session admin(west);  // Frees the row for the second transaction.
  admin.Run(admin.Run(
      "SELECT format('COMMIT PREPARED %L', gid) FROM pg_prepared_xacts"));

  Service wrapped = New();
  int notices = 0;
  PQsetNoticeReceiver(
      wrapped.east.get(),
      [](void* count, const PGresult*) { ++*static_cast<int*>(count); },
      &notices);
  EXPECT_TRUE(absl::IsUnknown(MoveWithCancels(&wrapped, east)));
  EXPECT_EQ(notices, 1);
}

TEST_F(DatabaseOperationsTest, ACancelledWaitForAPrepareAborts) {
  LoseStandby(&west);
  for (const char* const level : {"warning", "error"}) {
    Service service = New();
    service.west.Run(absl::StrCat("SET client_min_messages = ", level));
    EXPECT_THAT(MoveWithCancels(&service, west), HasRolledBack());
    EXPECT_EQ(service.last_cause, internal::RetryCause::kUnavailable);
  }
  ExpectMoved(0);
}

TEST_F(DatabaseOperationsTest, RetriesWithoutAStandbyDoNotUseUpTheConnections) {
  CrashMoveBefore("COMMIT PREPARED");
  Session(west).Run(
      "CREATE TABLE notes (x int); CREATE TABLE trivet_decision (txn text "
      "PRIMARY KEY, parts text, finished timestamptz); GRANT ALL ON notes, "
      "trivet_decision TO app");
  LoseStandby(&west);
  for (int i = 0; i < 8; ++i) {
    Service service = New(absl::Milliseconds(500));
    service.all.Recover().IgnoreError();
    EXPECT_FALSE(service.all.Recover().ok());
    // One database, or max_prepared_transactions would limit the waiters.
    DatabaseTransaction txn(&service.all);
    if (service.west_db->Begin(service.west.get(), &txn).ok())
      service.west.Run("INSERT INTO notes VALUES (1)");
    txn.CommitOrError().IgnoreError();
  }
  EXPECT_LE(std::stoi(Session(west).Run("SELECT count(*) FROM pg_stat_activity "
                                        "WHERE wait_event = 'SyncRep'")),
            4);
}

// --- Roles and poolers -------------------------------------------------------

TEST_F(DatabaseOperationsTest, SetLocalRoleLeavesNothingPrepared) {
  InBoth(
      "CREATE ROLE tenant; GRANT tenant TO app; GRANT ALL ON account TO "
      "tenant");
  Service service = New();
  EXPECT_THAT(service.Move("", "SET LOCAL ROLE tenant").ToString(),
              HasSubstr("RESET ROLE"));
  ExpectMoved(0);
  EXPECT_EQ(
      service.Move("", "SET LOCAL ROLE tenant; TABLE account; RESET ROLE"),
      absl::OkStatus());
}

TEST_F(DatabaseOperationsTest,
       AnotherRolesBranchIsStuckUntilThatRoleIsGranted) {
  InBoth("CREATE ROLE next LOGIN");
  Session(east).Run("GRANT ALL ON trivet_decision TO next");
  CrashMoveBefore("COMMIT PREPARED");
  Service next(east.port(), west.port(), kPatience, kOnRequest, "public",
               "next");
  EXPECT_THAT(next.all.Recover().ToString(), HasSubstr("role \"app\""));
  EXPECT_THAT(next.all.Stuck(), SizeIs(1));
  const Unfinished branch = next.all.Status().unfinished.at(0);
  EXPECT_EQ(branch.state, Unfinished::kUnapplied);
  EXPECT_EQ(
      branch.database,
      absl::StrCat("postgres (PostgreSQL at 127.0.0.1:", west.port(), ")"));
  EXPECT_GT(branch.age, absl::ZeroDuration());
  EXPECT_EQ(branch.last_error, next.all.Health());
  Session(west).Run("GRANT app TO next");
  EXPECT_EQ(next.all.Recover(), absl::OkStatus());
  EXPECT_THAT(next.all.Status().unfinished, IsEmpty());
  ExpectMoved(1);
}

TEST_F(DatabaseOperationsTest, AFullPoolIsNamedAndADirectConnectionFreesIt) {
  const PgBouncer pool(west.port(), "app");
  Service pooled(east.port(), pool.port(), absl::Seconds(1));
  CrashMoveBefore("COMMIT PREPARED");
  std::vector<std::thread> writers(3);
  for (std::thread& writer : writers) {
    writer = std::thread([&] {
      Session(UrlOf(pool.port())).Run("UPDATE account SET money = money");
    });
  }
  Eventually([&] {
    return Session(west).Run(
               "SELECT count(*) FROM pg_stat_activity WHERE "
               "wait_event_type = 'Lock'") == "3";
  });
  for (int i = 0; i < 2; ++i)
    EXPECT_THAT(pooled.all.Recover().ToString(), HasSubstr("pool of its own"));
  EXPECT_EQ(New().all.Recover(), absl::OkStatus());
  for (std::thread& writer : writers) writer.join();
  ExpectMoved(1);
}

TEST_F(DatabaseOperationsTest, RetriesDoNotStarveRecoveryOfSqlitesLock) {
  const TempDir folder(WhereSyncsAreCheap());
  SqliteFile(folder.Sub("db")).Run("PRAGMA journal_mode = WAL");
  // Retries at once, and holds the file's lock while it waits for the row.
  const auto serve = [&](const DatabasesOptions& options, int attempts) {
    const SqliteFile file(folder.Sub("db"));
    file.Run("PRAGMA busy_timeout = 5000");
    const auto sqlite = SqliteDatabase::Open(folder.Sub("db")).value();
    const auto server = PostgresDatabase::Open({UrlOf(west.port())}).value();
    Session session(UrlOf(west.port()));
    Databases all({sqlite.get(), server.get()}, options);
    for (; attempts > 0; --attempts) {
      DatabaseTransaction txn(&all);
      if (!sqlite->Begin(file.get(), &txn).ok()) continue;
      server->Begin(session.get(), &txn).IgnoreError();
      const std::string error = session.Run(
          "SET LOCAL lock_timeout = 2500; UPDATE account SET money = money + "
          "1");
      if (error.empty() && txn.CommitOrError().ok()) return true;
    }
    return false;
  };
  // Even without priority, recovery sometimes gets the lock between two
  // attempts, so a single success proves little.
  for (int round = 1; round <= 4; ++round) {
    CrashBefore("COMMIT PREPARED", [&] { serve(kOnRequest, 1); });
    ASSERT_TRUE(serve({absl::Milliseconds(200), absl::Seconds(1)}, 8));
    EXPECT_EQ(MoneyIn(west), 2 * round);
  }
}

// --- The decision table ------------------------------------------------------

TEST_F(DatabaseOperationsTest, AnUnfitTableFailsTheFirstCommitWithTheCause) {
  const auto error_with = [&](const std::string& change) {
    EXPECT_EQ(
        Session(east).Run(
            "DROP TABLE trivet_decision; CREATE TABLE trivet_decision (txn "
            "text PRIMARY KEY, parts text, finished timestamptz); GRANT "
            "ALL ON trivet_decision TO app; " +
            change),
        "");
    Service service = New();
    EXPECT_FALSE(service.all.Recover().ok()) << change;
    const absl::Status error = service.Move();
    EXPECT_TRUE(absl::IsFailedPrecondition(error)) << change;
    return error.ToString();
  };
  const std::string alter = "ALTER TABLE trivet_decision ";
  for (const char* const right : {"SELECT", "INSERT", "UPDATE", "DELETE"}) {
    EXPECT_THAT(error_with(absl::StrCat("REVOKE ", right,
                                        " ON trivet_decision FROM app")),
                HasSubstr("permission denied"));
  }
  const std::string no_key = alter + "DROP CONSTRAINT trivet_decision_pkey";
  EXPECT_THAT(error_with(no_key), HasSubstr("no unique"));
  EXPECT_THAT(
      error_with(no_key + ", ALTER txn DROP NOT NULL, ADD UNIQUE (txn)"),
      HasSubstr("primary key"));
  EXPECT_THAT(error_with(alter + "SET UNLOGGED"), HasSubstr("unlogged"));
  EXPECT_THAT(error_with(alter + "DROP finished"), HasSubstr("\"finished\""));
  EXPECT_THAT(error_with(alter + "ALTER parts SET NOT NULL"),
              HasSubstr("\"parts\""));
  EXPECT_THAT(error_with(alter + "ALTER finished SET DEFAULT now()"),
              HasSubstr("a default"));
  EXPECT_THAT(error_with(alter + "ALTER parts SET DEFAULT ''"),
              HasSubstr("a default"));
  EXPECT_THAT(error_with(alter + "ALTER txn TYPE varchar(40)"),
              HasSubstr("too long"));
  EXPECT_THAT(error_with(alter + "ENABLE ROW LEVEL SECURITY"),
              HasSubstr("row-level"));
  EXPECT_THAT(error_with("REVOKE SELECT ON pg_stat_activity FROM PUBLIC"),
              HasSubstr("pg_stat_activity"));
  ExpectMoved(0);
}

TEST_F(DatabaseOperationsTest, TheFirstBranchWithATableDecides) {
  Service reversed(west.port(), east.port());  // Only east has the table.
  for (int i = 0; i < 2; ++i) EXPECT_EQ(reversed.Move(), absl::OkStatus());
  ExpectMoved(-2);
}

TEST_F(DatabaseOperationsTest, TheFirstBranchMayBeReadOnly) {
  Service service = New();
  const auto commit_after = [&](const char* in_east) {
    DatabaseTransaction txn(&service.all);
    EXPECT_TRUE(service.east_db->Begin(service.east.get(), &txn).ok());
    EXPECT_TRUE(service.west_db->Begin(service.west.get(), &txn).ok());
    service.east.Run(in_east);
    service.west.Run("UPDATE account SET money = money + 1");
    return txn.CommitOrError();
  };
  const char* const read = "SET TRANSACTION READ ONLY; TABLE account";
  EXPECT_EQ(commit_after(read), absl::OkStatus());
  EXPECT_EQ(Session(east).Run("SELECT count(parts) FROM trivet_decision"), "1");
  EXPECT_THAT(
      commit_after("DELETE FROM account; SET TRANSACTION READ ONLY").ToString(),
      HasSubstr("after it had written"));
  EXPECT_THAT(commit_after("COMMIT; BEGIN READ ONLY").ToString(),
              HasSubstr("ended before"));
  Once(kDecision, kBefore,
       [&](PGconn*) { EXPECT_TRUE(New().all.Recover().ok()); });
  EXPECT_THAT(commit_after(read).ToString(), HasSubstr("recovery aborted it"));
  EXPECT_EQ(MoneyIn(east), 0);
  EXPECT_EQ(MoneyIn(west), 1);
}

TEST_F(DatabaseOperationsTest, TheOwnerOfACopyCanGiveItANewId) {
  InBoth(
      "ALTER DATABASE postgres SET trivet.name = 'same'; ALTER DATABASE "
      "postgres OWNER TO app");
  EXPECT_THAT(New().all.Health().ToString(), HasSubstr("COMMENT ON DATABASE"));
  const std::string id = New().east_db->id();
  Session(UrlOf(east.port())).Run("COMMENT ON DATABASE postgres IS 'Orders'");
  Session(UrlOf(west.port()))
      .Run("COMMENT ON DATABASE postgres IS 'Orders, trivet.name=west'");
  EXPECT_EQ(New().east_db->id(), id);
  EXPECT_EQ(New().Move(), absl::OkStatus());
}

// --- Callers -----------------------------------------------------------------

TEST_F(DatabaseOperationsTest, StartsWhileADatabaseIsDown) {
  CrashMoveBefore("COMMIT PREPARED");
  east.Kill();
  const auto east_db =
      PostgresDatabase::OpenLazily({UrlOf(east.port())}).value();
  const auto west_db =
      PostgresDatabase::OpenLazily({UrlOf(west.port())}).value();
  Databases all({east_db.get(), west_db.get()}, kOnRequest);
  EXPECT_THAT(all.Recover().ToString(),
              HasSubstr(absl::StrCat(":", east.port())));
  const Unfinished branch = all.Status().unfinished.at(0);
  EXPECT_EQ(branch.state, Unfinished::kInDoubt);
  EXPECT_EQ(all.OutcomeOf(branch.id).value(), std::nullopt);
  const Session to(UrlOf(west.port()));
  {
    DatabaseTransaction txn(&all);
    EXPECT_EQ(west_db->Begin(to.get(), &txn), absl::OkStatus());
    EXPECT_TRUE(absl::IsUnavailable(east_db->Begin(nullptr, &txn)));
  }
  east.Start();
  const Session from(UrlOf(east.port()));
  DatabaseTransaction txn(&all);
  EXPECT_EQ(east_db->Begin(from.get(), &txn), absl::OkStatus());
  EXPECT_EQ(west_db->Begin(to.get(), &txn), absl::OkStatus());
  EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  EXPECT_EQ(all.Recover(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseOperationsTest, ASerializationFailureHasARetryCause) {
  Service service = New();
  Session(west).Run("CREATE TABLE notes (x int); GRANT ALL ON notes TO app");
  Once("PREPARE TRANSACTION", kBefore, [&](PGconn*) {
    Session(west).Run(
        "BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO notes TABLE account; "
        "COMMIT");
  });
  const char* const skew =
      "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; TABLE notes";
  EXPECT_TRUE(absl::IsAborted(service.Move("", skew)));
  EXPECT_EQ(service.last_cause, internal::RetryCause::kSerializationFailure);
  EXPECT_EQ(service.Move("", skew), absl::OkStatus());
  EXPECT_EQ(service.last_cause, internal::RetryCause::kNone);
}

TEST_F(DatabaseOperationsTest, OnlyConflictsInDeferredChecksHaveARetryCause) {
  Service service = New();
  for (const PostgresServer* const server : {&east, &west}) {
    const auto cause_of = [&](const char* check) {
      CheckAtCommit(*server, check);
      EXPECT_THAT(service.Move(), HasRolledBack());
      return service.last_cause;
    };
    Session holder(*server);
    holder.Run("SELECT pg_advisory_lock(1)");
    EXPECT_EQ(
        cause_of("SET LOCAL lock_timeout = 1; PERFORM pg_advisory_lock(1)"),
        internal::RetryCause::kLockTimeout);
    EXPECT_EQ(cause_of("RAISE deadlock_detected"),
              internal::RetryCause::kDeadlock);
    EXPECT_EQ(cause_of("RAISE unique_violation"), internal::RetryCause::kNone);
    CheckAtCommit(*server, "RAISE WARNING 'not about a standby'");
  }
  EXPECT_EQ(service.Move(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseOperationsTest, SlowDeferredChecksCanRunBeforeCommit) {
  CheckAtCommit(west, "PERFORM pg_sleep(1.5)");
  EXPECT_EQ(New(absl::Seconds(1)).Move("", "SET CONSTRAINTS ALL IMMEDIATE"),
            absl::OkStatus());
  EXPECT_THAT(New(absl::Seconds(1)).Move().ToString(),
              HasSubstr("SET CONSTRAINTS"));
}

TEST_F(DatabaseOperationsTest, AdoptKeepsAnIsolationLevelThatWasSetFirst) {
  Service service = New();
  for (int use = 0; use < 2; ++use) {
    service.east.Run("BEGIN ISOLATION LEVEL SERIALIZABLE");
    DatabaseTransaction txn(&service.all);
    EXPECT_EQ(service.east_db->Adopt(service.east.get(), &txn),
              absl::OkStatus());
    EXPECT_EQ(service.east.Run("SHOW transaction_isolation"), "serializable");
    EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  }
  EXPECT_THAT(service.Move("", "RESET ALL").ToString(), HasSubstr("RESET ALL"));
}

}  // namespace
}  // namespace database_operations_test
}  // namespace trivet

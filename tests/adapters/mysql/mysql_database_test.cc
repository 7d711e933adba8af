// SPDX-License-Identifier: Apache-2.0
//
// The rules of MysqlDatabase, beside PostgreSQL and SQLite.

#include "trivet/adapters/mysql/mysql_database.h"

#include <mysql.h>
#include <sys/socket.h>

#include <cstdint>
#include <future>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "tests/adapters/mysql/mysql_and_postgres.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace mysql_database_test {
namespace {

using ::testing::HasSubstr;
using Code = absl::StatusCode;

constexpr MysqlRole kBranch = MysqlRole::kBranch;
constexpr MysqlRole kCommitPoint = MysqlRole::kCommitPoint;

struct MysqlDatabaseTest : ::testing::TestWithParam<MysqlServer::Product>,
                           MysqlAndPostgres {
  MysqlDatabaseTest() : MysqlAndPostgres(GetParam()) {}

  // Makes MySQL keep a prepared branch with its connection, as MariaDB does.
  void KeepBranchesAttached() const {
    if (!mysql.is_mariadb())
      MysqlSession(mysql).Must("SET GLOBAL xa_detach_on_prepare = 0");
  }
  std::string XidOfTheBranch(const Bank& bank) const {
    return absl::StrCat(
        "'",
        Root("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SELECT xid "
             "FROM trivet_branch ORDER BY prepared DESC LIMIT 1"),
        "', '", bank.my_db->id(), "'");
  }
};
INSTANTIATE_TEST_SUITE_P(On, MysqlDatabaseTest, BothProducts(), NameOfProduct);

TEST_P(MysqlDatabaseTest, CommitsInBothRolesWhateverTheServersDefaults) {
  EXPECT_EQ(Root("SET GLOBAL autocommit = 0, GLOBAL sql_mode = 'ANSI_QUOTES'"),
            "");
  CrashBefore("XA COMMIT");
  {
    Bank bank(*this);
    EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
    bank.my.Must("SET innodb_lock_wait_timeout = 77; DO LAST_INSERT_ID(5)");
    for (const MysqlRole role : {kBranch, kCommitPoint}) {
      const absl::Status status = bank.MoveAndFinish(role, [&] {
        EXPECT_LE(std::stoi(bank.my.Run("SELECT @@innodb_lock_wait_timeout")),
                  6);
      });
      EXPECT_EQ(status, absl::OkStatus());
      EXPECT_EQ(
          bank.my.Run("SELECT @@innodb_lock_wait_timeout + LAST_INSERT_ID()"),
          "82");
    }
  }
  ExpectMoved(3);
  EXPECT_EQ(Root("SELECT txn FROM trivet_decision WHERE finished IS NULL"), "");
}

TEST_P(MysqlDatabaseTest, CommitsBesideSqliteAndRollsBackWithoutCommit) {
  const TempDir folder;
  const SqliteFile file(folder.Sub("db"));
  file.Run("CREATE TABLE moves (x)");
  const auto sqlite = SqliteDatabase::Open(folder.Sub("db")).value();
  const auto database = MysqlDatabase::OpenLazily(OptionsFor(mysql)).value();
  Databases all({sqlite.get(), database.get()});
  const MysqlSession my(mysql, "app");
  for (const bool commits : {false, true}) {
    DatabaseTransaction txn(&all);
    ASSERT_TRUE(database->Begin(my.get(), &txn).ok());
    ASSERT_TRUE(sqlite->Begin(file.get(), &txn).ok());
    my.Must("UPDATE account SET money = money + 1");
    file.Run("INSERT INTO moves VALUES (1)");
    if (!commits) continue;
    EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  }
  EXPECT_EQ(Root("SELECT money FROM account"), "1");
  EXPECT_EQ(file.Run("SELECT count(*) FROM moves"), "1");
}

// Plays MariaDB's fault: the reply is OK, the branch stays prepared, and XA
// RECOVER no longer lists it.
TEST_P(MysqlDatabaseTest, TheRowDecidesAndNotTheReply) {
  int moved = 0;
  for (const Decision decision : {Decision::kCommit, Decision::kAbort}) {
    CrashBefore("XA COMMIT");
    if (decision == Decision::kAbort) {  // As if PostgreSQL had not committed.
      Session(postgres).Run(
          "DELETE FROM trivet_decision WHERE parts IS NOT NULL; UPDATE account "
          "SET money = money + 1");
    }
    bool has_answered = false;
    SetMysqlHook([&](MYSQL*, std::string* sql, int phase) {
      const bool finishes = absl::StrContains(*sql, "XA COMMIT") ||
                            absl::StrContains(*sql, "XA ROLLBACK");
      has_answered = has_answered || finishes;
      if (phase == 0 && has_answered && absl::StrContains(*sql, "XA "))
        *sql = "DO 0";
    });
    for (int process = 0; process < 2; ++process) {
      Bank bank(*this);
      bank.all.Recover().IgnoreError();  // Health has it.
      EXPECT_TRUE(
          Says(bank.all.Health(), Code::kUnavailable, {"restart the server"}));
      EXPECT_EQ(bank.all.Stuck().size(), 1U);
    }
    SetMysqlHook(nullptr);
    EXPECT_EQ(Bank(*this).all.Recover(), absl::OkStatus());
    ExpectMoved(moved += decision == Decision::kCommit ? 1 : 0);
    EXPECT_EQ(Root("SELECT xid FROM trivet_branch WHERE xid LIKE '!%'"), "");
  }
}

TEST_P(MysqlDatabaseTest, AnUnknownXidIsNotFinishedWhileItsConnectionLives) {
  KeepBranchesAttached();
  Bank paused(*this);
  Bank other(*this);
  BeforeMysql("XA COMMIT", [&](auto...) {
    EXPECT_TRUE(Says(other.all.Recover(), Code::kUnavailable, {"KILL"}));
    EXPECT_EQ(
        Session(postgres).Run(
            "SELECT count(*) FROM trivet_decision WHERE finished IS NULL"),
        "1");
  });
  EXPECT_EQ(paused.MoveAndFinish(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_P(MysqlDatabaseTest, TheManualsKillFreesAPausedClientsBranch) {
  KeepBranchesAttached();
  Bank paused(*this);
  Bank other(*this);
  BeforeMysql("XA COMMIT", [&](auto...) {
    const std::string id = Root(
        "SELECT trx_mysql_thread_id FROM information_schema.innodb_trx "
        "WHERE trx_mysql_thread_id > 0 ORDER BY trx_started");
    EXPECT_EQ(id, absl::StrCat(mysql_thread_id(paused.my.get())));
    EXPECT_EQ(Root("KILL " + id), "");
    Eventually([&] {
      return Root("SELECT id FROM information_schema.processlist WHERE id = " +
                  id)
          .empty();
    });
    EXPECT_EQ(other.all.Recover(), absl::OkStatus());
    ExpectMoved(1);
  });
  EXPECT_EQ(paused.Move(), absl::OkStatus());
  ExpectMoved(1);
}

// The decision is deleted next, and kill -9 cannot tell a write from a sync.
TEST(MariaDbTest, ABranchsCommitIsSyncedBeforeItsReply) {
  const MysqlAndPostgres servers(MysqlServer::Product::kMariaDb);
  const auto position = [&](const std::string& name) {
    return std::stoull(servers.Root(
        absl::StrCat("SELECT variable_value FROM information_schema.",
                     "global_status WHERE variable_name = '", name, "'")));
  };
  uint64_t before = 0;
  Bank bank(servers);
  BeforeMysql("XA COMMIT",
              [&](auto...) { before = position("Innodb_lsn_current"); });
  EXPECT_EQ(bank.MoveAndFinish(), absl::OkStatus());
  EXPECT_GT(position("Innodb_lsn_flushed"), before);
}

TEST_P(MysqlDatabaseTest, AConnectionThatCannotFinishItsBranchIsClosed) {
  KeepBranchesAttached();
  Bank bank(*this);
  BeforeMysql("XA COMMIT", [](MYSQL*, std::string* sql) { *sql = "nonsense"; });
  EXPECT_EQ(bank.Move(), absl::OkStatus());
  EXPECT_NE(mysql_ping(bank.my.get()), 0);
  Eventually([&] { return bank.all.Recover().ok(); });
  ExpectMoved(1);
}

TEST_P(MysqlDatabaseTest, NoStatementCanCommitTheCommitPointAlone) {
  Bank bank(*this);
  const absl::Status status = bank.Move(kCommitPoint, [&] {
    EXPECT_EQ(bank.my.Run("COMMIT"), "error 1399");
    EXPECT_EQ(bank.my.Run("CREATE TABLE more (x INT)"), "error 1399");
    bank.pg.Run("SELECT 1 / 0");
  });
  EXPECT_THAT(status, HasRolledBack());
  ExpectMoved(0);
}

TEST_P(MysqlDatabaseTest, ADeadlocksVictimAbortsAndMayRetry) {
  EXPECT_EQ(Root("INSERT INTO account VALUES (2, 0), (3, 0), (4, 0), (5, 0)"),
            "");
  Bank bank(*this);
  for (const MysqlRole role : {kBranch, kCommitPoint}) {
    const MysqlSession heavier(mysql);
    heavier.Must("BEGIN; UPDATE account SET money = 9 WHERE id > 1");
    const absl::Status status = bank.Move(role, [&] {
      auto waits = std::async(std::launch::async, [&] {
        heavier.Must("UPDATE account SET money = 9 WHERE id = 1; ROLLBACK");
      });
      EXPECT_EQ(bank.my.Run("UPDATE account SET money = 8 WHERE id = 2"),
                "error 1213");
      waits.get();
      bank.my.Run("UPDATE account SET money = 100 WHERE id = 1");
    });
    EXPECT_THAT(status, HasRolledBack());
    EXPECT_EQ(bank.last_cause, internal::RetryCause::kDeadlock) << status;
    ExpectMoved(0);
  }
  EXPECT_EQ(bank.Move(), absl::OkStatus());
}

TEST_P(MysqlDatabaseTest, RecoverysAbortStopsTheCommitPoint) {
  Bank slow(*this);
  Bank other(*this);
  BeforeMysql("trivet_decision (txn, parts)", [&](auto...) {
    EXPECT_EQ(other.all.Recover(), absl::OkStatus());
  });
  const absl::Status status = slow.Move(kCommitPoint);
  EXPECT_THAT(status.ToString(), HasSubstr("recovery aborted it"));
  ExpectMoved(0);
}

TEST_P(MysqlDatabaseTest, ALostReplyToTheCommitIsSettledByTheRow) {
  Bank bank(*this);
  SetMysqlHook([&](MYSQL* connection, std::string* sql, int phase) {
    if (phase != 2 || !absl::StrContains(*sql, "ONE PHASE")) return;
    Eventually([&] { return Root("SELECT money FROM account") == "1"; });
    char discarded[4096];
    recv(mysql_get_socket(connection), discarded, sizeof discarded,
         MSG_DONTWAIT);
    shutdown(mysql_get_socket(connection), SHUT_RDWR);
  });
  EXPECT_EQ(bank.Move(kCommitPoint), absl::OkStatus());
  ExpectMoved(1);
}

TEST_P(MysqlDatabaseTest, ABranchWithoutItsRowIsRolledBack) {
  Bank bank(*this);
  BeforeMysql("trivet_branch SELECT",
              [](MYSQL*, std::string* sql) { *sql = "nonsense"; });
  EXPECT_THAT(bank.Move(), HasRolledBack());
  ExpectMoved(0);

  const std::string xid =
      absl::StrCat("'", std::string(32, 'a'), "', '", bank.my_db->id(), "'");
  EXPECT_EQ(Root(absl::StrCat("XA START ", xid,
                              "; UPDATE account SET money = 5; XA END ", xid,
                              "; XA PREPARE ", xid)),
            "");
  mysql.Stop();
  mysql.Start();
  // Recovery makes only this call while another database is down.
  EXPECT_EQ(bank.my_db->ListPrepared().status(), absl::OkStatus());
  EXPECT_EQ(Root("XA RECOVER"), "");
  EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
  ExpectMoved(0);
}

TEST_P(MysqlDatabaseTest, AFailedStatementFailsTheCommit) {
  Bank bank(*this);
  const auto fail = [&] {
    EXPECT_EQ(bank.my.Run("INSERT INTO account VALUES (1, 0)"), "error 1062");
  };
  const auto fail_and_go_on = [&] {
    fail();
    EXPECT_EQ(bank.my.Run("SELECT money FROM account"), "1");
  };
  for (const MysqlRole role : {kBranch, kCommitPoint}) {
    for (const absl::Status& status :
         {bank.Move(role, fail), bank.Move(role, fail_and_go_on)}) {
      EXPECT_TRUE(absl::IsFailedPrecondition(status));
      EXPECT_THAT(status.ToString(), HasSubstr("plicate entry"));
      EXPECT_THAT(status.ToString(), HasSubstr("INSERT IGNORE"));
    }
  }
  ExpectMoved(0);

  // Neither a warning nor an error from before Begin counts.
  fail();
  const auto warn = [&] { bank.my.Must("INSERT IGNORE account VALUE (1, 0)"); };
  EXPECT_EQ(bank.Move(kBranch, warn), absl::OkStatus());
  ExpectMoved(1);
}

TEST_P(MysqlDatabaseTest, AnIgnoredLockTimeoutIsNoRefusal) {
  Bank bank(*this);
  const auto time_out_and_go_on = [&] {
    bank.my.Run(
        "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205, MESSAGE_TEXT = 'Lock "
        "wait timeout exceeded; try restarting transaction'");
    EXPECT_EQ(bank.my.Run("SELECT 1"), "1");
  };
  const absl::Status status = bank.Move(kBranch, time_out_and_go_on);
  EXPECT_THAT(status, HasRolledBack());
  EXPECT_TRUE(absl::IsAborted(status)) << status;
}

TEST_P(MysqlDatabaseTest, AStatementThatWasNeverSentFailsTheCommit) {
  Bank bank(*this);
  const std::string sql = "UPDATE account SET money = ?";
  MYSQL_STMT* const update = mysql_stmt_init(bank.my.get());
  ASSERT_EQ(mysql_stmt_prepare(update, sql.data(), sql.size()), 0);
  const auto unbound = [&] { EXPECT_NE(mysql_stmt_execute(update), 0); };
  EXPECT_THAT(bank.Move(kBranch, unbound).ToString(),
              HasSubstr("No data supplied"));
  ExpectMoved(0);
  EXPECT_EQ(bank.Move(), absl::OkStatus());
  mysql_stmt_close(update);
}

TEST_P(MysqlDatabaseTest, ABranchWithoutChangesSurvivesACrash) {
  Bank bank(*this);
  DatabaseTransaction txn(&bank.all);
  ASSERT_TRUE(bank.pg_db->Begin(bank.pg.get(), &txn).ok());
  ASSERT_TRUE(bank.my_db->Begin(bank.my.get(), &txn).ok());
  BeforeMysql("XA COMMIT", [&](auto...) {
    mysql.Kill();
    mysql.Start();
  });
  EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  EXPECT_EQ(internal::TransactionRunner::ReasonOf(txn), "");
  EXPECT_EQ(Root("SELECT COUNT(*) FROM trivet_branch WHERE xid > ''"), "1");
}

TEST_P(MysqlDatabaseTest, AnUnfitConnectionIsRefused) {
  Bank bank(*this);
  bank.my.Must("BEGIN");
  EXPECT_TRUE(
      Says(bank.Move(), Code::kFailedPrecondition, {"open transaction"}));
  bank.my.Must("ROLLBACK");
  for (const MysqlRole role : {kBranch, kCommitPoint}) {
    const auto reset = [&] { mysql_reset_connection(bank.my.get()); };
    EXPECT_THAT(bank.Move(role, reset).ToString(), HasSubstr("was reset"));
    const auto age = [&] {
      bank.my.Must("SET @trivet_began = @trivet_began - 43200000000");
    };
    EXPECT_THAT(bank.Move(role, age).ToString(), HasSubstr("12 hours"));
  }
  EXPECT_EQ(Root("SELECT txn FROM trivet_decision WHERE finished IS NULL"), "");
  const my_bool on = 1;
  mysql_options(bank.my.get(), MYSQL_OPT_RECONNECT, &on);
  EXPECT_TRUE(
      Says(bank.Move(), Code::kFailedPrecondition, {"MYSQL_OPT_RECONNECT"}));

  const MysqlServer other(GetParam());
  EXPECT_THAT(Bank(*this, OptionsFor(other)).Move().ToString(),
              HasSubstr("another server"));
  Bank durable(*this);
  EXPECT_EQ(Root("SET GLOBAL innodb_flush_log_at_trx_commit = 0"), "");
  EXPECT_THAT(durable.Move().ToString(),
              HasSubstr("innodb_flush_log_at_trx_commit"));
  ExpectMoved(0);
}

TEST_P(MysqlDatabaseTest, ACopyBesideTheOriginalLeavesItsBranchesAlone) {
  CrashBefore("XA COMMIT");
  EXPECT_EQ(
      Root("CREATE DATABASE copy; GRANT ALL ON copy.* TO app; CREATE TABLE "
           "copy.trivet_decision LIKE trivet_decision; CREATE TABLE "
           "copy.trivet_branch LIKE trivet_branch; CREATE TABLE "
           "copy.trivet_identity LIKE trivet_identity; INSERT INTO "
           "copy.trivet_identity SELECT * FROM trivet_identity; XA START "
           "'other'; "
           "INSERT INTO account VALUES (2, 0); XA END 'other'; XA PREPARE "
           "'other'"),
      "");
  MysqlOptions options = OptionsFor(mysql);
  options.database = "copy";
  const auto copy = MysqlDatabase::Open(options).value();
  EXPECT_EQ(Databases({copy.get()}, {absl::InfiniteDuration(), {}}).Recover(),
            absl::OkStatus());
  EXPECT_EQ(Root("XA RECOVER"), "1,1");
  EXPECT_EQ(Bank(*this).all.Recover(), absl::OkStatus());
  EXPECT_EQ(Root("XA ROLLBACK 'other'"), "");
  ExpectMoved(1);
}

TEST_P(MysqlDatabaseTest, OpenNamesWhatRecoveryWouldLack) {
  const auto error = [&] {
    return MysqlDatabase::Open(OptionsFor(mysql)).status();
  };
  EXPECT_EQ(Root("REVOKE DELETE ON shop.* FROM app"), "");
  EXPECT_TRUE(
      Says(error(), Code::kPermissionDenied, {"DELETE command denied"}));
  EXPECT_EQ(Root("ALTER TABLE trivet_sync ENGINE = MyISAM"), "");
  EXPECT_TRUE(Says(error(), Code::kUnimplemented, {"trivet_sync", "MyISAM"}));
  if (mysql.is_mariadb()) return;  // It has no such right.
  EXPECT_EQ(Root("REVOKE XA_RECOVER_ADMIN ON *.* FROM app"), "");
  EXPECT_TRUE(Says(error(), Code::kPermissionDenied, {"XA_RECOVER_ADMIN"}));
}

TEST_P(MysqlDatabaseTest, AnEmptyDiskDecidesNothing) {
  CrashBefore("XA COMMIT", kCommitPoint);
  Bank before(*this);
  mysql.Kill();
  mysql.LoseData();
  mysql.Start();
  EXPECT_TRUE(Says(before.all.Recover(), Code::kNotFound, {"trivet_identity"}));
  Bank after(*this);
  after.all.Recover().IgnoreError();
  EXPECT_TRUE(Says(after.all.Status().unfinished.at(0).last_error,
                   Code::kNotFound, {"trivet txn resolve"}));
  Eventually([&] { return absl::IsFailedPrecondition(before.all.Recover()); });
  EXPECT_EQ(Session(postgres).Run("SELECT count(*) FROM pg_prepared_xacts"),
            "1");
}

TEST_P(MysqlDatabaseTest, ChangesThatCannotRollBackAreReported) {
  EXPECT_EQ(Root("CREATE TABLE log (x INT) ENGINE = MyISAM"), "");
  Bank bank(*this);
  for (const MysqlRole role : {kBranch, kCommitPoint}) {
    const absl::Status status = bank.Move(role, [&] {
      bank.my.Must("INSERT INTO log VALUES (1)");
      // This fails only when the commit has begun.
      bank.pg.Run(
          "CREATE TABLE seat (n int UNIQUE INITIALLY DEFERRED); "
          "INSERT INTO seat VALUES (1), (1)");
    });
    EXPECT_THAT(status.ToString(), HasSubstr("1196"));
  }
  ExpectMoved(0);
}

TEST_P(MysqlDatabaseTest, ExpiryTakesMoreTimeWhileItIsBehind) {
  const Bank bank(*this);
  ASSERT_EQ(Root("INSERT INTO trivet_branch VALUES ('0', '0', 1e12)"), "");
  for (int i = 0; i < 13; ++i) {
    ASSERT_EQ(Root(absl::StrCat(
                  "INSERT INTO trivet_branch SELECT CONCAT(xid, '.', ", i,
                  "), CONCAT(txn, '.', ", i, "), 1 FROM trivet_branch")),
              "");
  }
  // Each batch takes all the time that a first call has.
  int batches = 0;
  SetMysqlHook([&](MYSQL*, std::string* sql, int phase) {
    if (phase != 0 || !absl::StrContains(*sql, "DELETE FROM trivet_branch"))
      return;
    ++batches;
    LetTimePass(absl::Milliseconds(250));
  });
  for (int call = 0; call < 12 && batches < 2; ++call) {
    batches = 0;
    EXPECT_EQ(bank.my_db->Expire(), absl::OkStatus());
  }
  SetMysqlHook(nullptr);
  EXPECT_GE(batches, 2);
}

TEST_P(MysqlDatabaseTest, OldRowsExpireWhileABranchIsPrepared) {
  Bank bank(*this);
  // Rows expire only once a branch of a later day has committed.
  for (int i = 0; i < 12; ++i) {
    EXPECT_EQ(
        Root(i == 0 ? "INSERT INTO trivet_branch VALUES ('0', '0', "
                      "UNIX_TIMESTAMP() * 1e6)"
                    : absl::StrCat(
                          "INSERT INTO trivet_branch SELECT CONCAT(xid, '.", i,
                          "'), CONCAT(txn, '.", i, "'), 1 FROM trivet_branch")),
        "");
  }
  EXPECT_EQ(
      Root("INSERT INTO trivet_decision (txn, finished) VALUES ('old', 1)"),
      "");
  BeforeMysql("XA COMMIT", [&](auto...) {
    // A call deletes at least 500 of the 2,047 rows, and more if it has time.
    for (int batch = 0; batch < 5; ++batch)
      EXPECT_EQ(bank.my_db->Expire(), absl::OkStatus());
  });
  ASSERT_EQ(bank.Move(), absl::OkStatus());
  const TxnId id = bank.last_id;
  EXPECT_EQ(Root("SELECT COUNT(*) FROM trivet_branch"), "2");
  EXPECT_EQ(Root("SELECT txn FROM trivet_decision WHERE finished IS NULL"), "");
  EXPECT_EQ(
      bank.my_db->Finish(id, Decision::kCommit, std::string(32, 'a') + ".1"),
      absl::OkStatus());
}

TEST_P(MysqlDatabaseTest, AManualRollbackIsReportedAsLost) {
  CrashBefore("XA COMMIT");
  Bank bank(*this);
  EXPECT_EQ(Root("XA ROLLBACK " + XidOfTheBranch(bank)), "");
  bank.all.Recover().IgnoreError();  // A new row gets one more round.
  EXPECT_TRUE(absl::IsDataLoss(bank.all.Recover()));
  EXPECT_EQ(bank.all.Lost().size(), 1U);
}

TEST_P(MysqlDatabaseTest, APlannedFailOverDuringACommitLosesNothing) {
  for (const char* const step : {"XA PREPARE", "XA COMMIT", "ONE PHASE"}) {
    SCOPED_TRACE(step);
    const MysqlAndPostgres servers(GetParam());
    const MysqlServer replica(GetParam(), WithBinaryLog());
    Follow(replica, servers.mysql);
    MysqlOptions both = OptionsFor(servers.mysql);
    both.endpoints.push_back(OptionsFor(replica).endpoints[0]);
    Bank bank(servers, both);
    const bool decides = absl::StrContains(step, "ONE");
    BeforeMysql(step, [&](auto...) {
      // trivet checks the server and inserts the branch's row just before XA
      // PREPARE, without waiting for the replies. Wait for that row, so that
      // the failover happens after those statements.
      Eventually([&] {
        return decides ||
               servers.Root(
                   "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; "
                   "SELECT count(*) FROM trivet_branch") == "1";
      });
      MysqlSession(servers.mysql).Must("SET GLOBAL read_only = 1");
      AwaitReplica(replica, servers.mysql);
      Promote(replica);
    });
    const bool commits = bank.Move(decides ? kCommitPoint : kBranch).ok();
    Eventually([&] { return bank.all.Recover().ok(); });
    EXPECT_EQ(MysqlSession(replica).Run("SELECT money FROM account"),
              commits ? "1" : "0");
    EXPECT_EQ(Session(servers.postgres).Run("TABLE account"),
              commits ? "-1" : "0");
    EXPECT_EQ(MysqlSession(replica).Run("XA RECOVER"), "");
  }
}

TEST_P(MysqlDatabaseTest, APromotedReplicaFinishesItsBranchOrReportsItLost) {
  for (const bool lags : {false, true}) {
    MysqlAndPostgres servers(GetParam());
    const MysqlServer replica(GetParam(), WithBinaryLog());
    Follow(replica, servers.mysql);
    MysqlOptions both = OptionsFor(servers.mysql);
    both.endpoints.push_back(OptionsFor(replica).endpoints[0]);
    ASSERT_TRUE(MysqlDatabase::Open(both).ok());
    AwaitReplica(replica, servers.mysql);
    if (lags) MysqlSession(replica).Must("STOP REPLICA");
    servers.CrashBefore("XA COMMIT");
    if (!lags) AwaitReplica(replica, servers.mysql);
    const auto database = MysqlDatabase::Open(both).value();
    servers.mysql.Kill();
    Promote(replica);

    const auto pg = PostgresDatabase::Open(At(servers.postgres)).value();
    Databases all({database.get(), pg.get()}, {absl::InfiniteDuration(), {}});
    all.Recover().IgnoreError();  // A new row gets one more round.
    EXPECT_EQ(all.Recover().code(), lags ? Code::kDataLoss : Code::kOk);
    EXPECT_EQ(all.Lost().size(), lags ? 1U : 0U);
    EXPECT_EQ(MysqlSession(replica).Run("SELECT money FROM account"),
              lags ? "0" : "1");
  }
}

}  // namespace
}  // namespace mysql_database_test
}  // namespace trivet

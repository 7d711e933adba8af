// SPDX-License-Identifier: Apache-2.0
//
// The application's connections, settings and rights, on MySQL.

#include <libpq-fe.h>
#include <mysql.h>
#include <sqlite3.h>

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "tests/adapters/mysql/mysql_and_postgres.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/servers/mysql_server.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace mysql_application_test {
namespace {

using ::testing::HasSubstr;

constexpr char kWaits[] =
    "SELECT CONCAT_WS(' ', @@innodb_lock_wait_timeout, @@lock_wait_timeout, "
    "@@wait_timeout)";

struct MysqlApplicationTest : ::testing::TestWithParam<MysqlServer::Product>,
                              MysqlAndPostgres {
  MysqlApplicationTest() : MysqlAndPostgres(GetParam()) {}
};
INSTANTIATE_TEST_SUITE_P(On, MysqlApplicationTest, BothProducts(),
                         NameOfProduct);

TEST_P(MysqlApplicationTest, BeginAllBeginsThreeProductsOrNone) {
  const TempDir folder;
  const SqliteFile file(folder.Sub("db"));
  file.Run("CREATE TABLE moves (x)");
  const auto sqlite = SqliteDatabase::Open(folder.Sub("db")).value();
  Bank bank(*this);
  Databases all({bank.my_db.get(), bank.pg_db.get(), sqlite.get()},
                {absl::InfiniteDuration(), {}});
  const auto begin = [&](DatabaseTransaction& txn) {
    return txn.BeginAll({bank.my_db->On(bank.my.get()),
                         bank.pg_db->On(bank.pg.get()),
                         sqlite->On(file.get())});
  };
  const std::string waits = bank.my.Run(kWaits);
  const auto fail_in = [&](auto& session) {
    session.Run("BEGIN");
    DatabaseTransaction txn(&all);
    EXPECT_TRUE(absl::IsFailedPrecondition(begin(txn)));
    session.Run("ROLLBACK");
    EXPECT_EQ(bank.my.Run("COMMIT"), "");  // It would fail inside XA.
    EXPECT_EQ(bank.my.Run(kWaits), waits);
    EXPECT_EQ(PQtransactionStatus(bank.pg.get()), PQTRANS_IDLE);
    EXPECT_NE(sqlite3_get_autocommit(file.get()), 0);
  };
  fail_in(bank.my);
  fail_in(bank.pg);
  fail_in(file);
  DatabaseTransaction txn(&all);
  ASSERT_EQ(begin(txn), absl::OkStatus());
  bank.my.Must("UPDATE account SET money = 1");
  bank.pg.Run("UPDATE account SET money = -1");
  file.Run("INSERT INTO moves VALUES (1)");
  EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  EXPECT_EQ(file.Run("SELECT count(*) FROM moves"), "1");
  ExpectMoved(1);
}

TEST_P(MysqlApplicationTest, SerializableAndShorterWaitsStay) {
  ASSERT_EQ(Root("SET GLOBAL TRANSACTION ISOLATION LEVEL SERIALIZABLE; SET "
                 "GLOBAL autocommit = 0"),
            "");
  CrashBefore("XA COMMIT");
  Bank bank(*this);
  EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
  bank.my.Must(
      "SET innodb_lock_wait_timeout = 2, lock_wait_timeout = 3, wait_timeout = "
      "55");
  for (const MysqlRole role : {MysqlRole::kBranch, MysqlRole::kCommitPoint}) {
    // Recovery reads trivet's tables while the transaction has a row in one.
    BeforeMysql("XA END", [&](auto...) {
      EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
    });
    const auto look = [&] { EXPECT_EQ(bank.my.Run(kWaits), "2 3 55"); };
    EXPECT_EQ(bank.MoveAndFinish(role, look), absl::OkStatus());
  }
  ExpectMoved(3);
}

TEST_P(MysqlApplicationTest, AUserWithoutTheDecisionsIsABranchOrCommitsAlone) {
  ASSERT_EQ(Bank(*this).MoveAndFinish(MysqlRole::kCommitPoint),
            absl::OkStatus());
  MysqlSession(mysql).Must(
      "REVOKE ALL ON shop.* FROM app; GRANT ALL ON account TO app; " +
      SqlAfter("src/manual/stores/mysql.md", "needs fewer rights"));
  CrashBefore("XA COMMIT");
  Bank bank(*this);
  EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
  EXPECT_EQ(bank.MoveAndFinish(MysqlRole::kCommitPoint), absl::OkStatus());
  ExpectMoved(3);
  for (const bool is_reset : {true, false}) {
    DatabaseTransaction txn(&bank.all);
    ASSERT_TRUE(bank.my_db->Begin(bank.my.get(), &txn).ok());
    bank.my.Must("UPDATE account SET money = money + 1");
    if (is_reset) mysql_reset_connection(bank.my.get());
    const absl::Status status = txn.CommitOrError();
    EXPECT_TRUE(is_reset ? IsRollback(status) : status.ok()) << status;
  }
  EXPECT_EQ(Root("SELECT money FROM account"), "4");
  EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
}

TEST_P(MysqlApplicationTest, AConnectionWithUnreadRowsLooksBrokenAfterwards) {
  for (const bool streams : {false, true}) {
    Bank bank(*this);
    MYSQL_RES* rows = nullptr;
    {
      DatabaseTransaction txn(&bank.all);
      ASSERT_TRUE(bank.my_db->Begin(bank.my.get(), &txn).ok());
      ASSERT_EQ(mysql_query(bank.my.get(), "SELECT '' UNION SELECT NULL"), 0);
      if (streams) rows = mysql_use_result(bank.my.get());
    }
    EXPECT_LT(mysql_get_socket(bank.my.get()), 0);
    mysql_free_result(rows);
    EXPECT_TRUE(absl::IsUnavailable(bank.Move()));
    EXPECT_NE(mysql_ping(bank.my.get()), 0);
  }
}

TEST_P(MysqlApplicationTest, AnAbortBeforeThePrepareLeavesNoRow) {
  TxnId id;
  {
    Bank bank(*this);
    const auto reset = [&] { mysql_reset_connection(bank.my.get()); };
    EXPECT_THAT(bank.Move(MysqlRole::kBranch, reset), HasRolledBack());
    id = bank.last_id;
  }
  EXPECT_EQ(
      Session(postgres).Run("SELECT 1 FROM trivet_decision WHERE txn = '" +
                            id.ToString() + "'"),
      "");
}

TEST_P(MysqlApplicationTest, TheApplicationsOwnIdleTimeoutIsNoRefusal) {
  for (const MysqlRole role : {MysqlRole::kBranch, MysqlRole::kCommitPoint}) {
    Bank bank(*this);
    const auto pause = [&] {
      const std::string find =
          "SELECT 1 FROM information_schema.processlist WHERE id = " +
          std::to_string(mysql_thread_id(bank.my.get()));
      bank.my.Must("SET wait_timeout = 1");
      Eventually([&] { return Root(find).empty(); });
    };
    const absl::Status error = bank.Move(role, pause);
    EXPECT_EQ(bank.last_cause, internal::RetryCause::kUnavailable) << error;
  }
}

TEST_P(MysqlApplicationTest, AnIdleBranchsErrorNamesTheLimitOfBegin) {
  Bank bank(*this);
  const auto work_elsewhere = [&] {
    bank.pg.Run("SELECT pg_sleep(60)");
    const std::string find =
        "SELECT 1 FROM information_schema.processlist WHERE id = " +
        std::to_string(mysql_thread_id(bank.my.get()));
    Eventually([&] { return Root(find).empty(); });
  };
  const absl::Status error = bank.Move(MysqlRole::kBranch, work_elsewhere);
  EXPECT_THAT(error.ToString(), HasSubstr("Begin limits wait_timeout"));
  EXPECT_EQ(bank.last_cause, internal::RetryCause::kUnavailable);
}

}  // namespace
}  // namespace mysql_application_test
}  // namespace trivet

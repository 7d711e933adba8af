// SPDX-License-Identifier: Apache-2.0
//
// The transfer in "On MySQL" of src/manual/transactions/across-databases.md.

#include <mysql.h>

#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"

namespace trivet {
namespace mysql_guide_test {
namespace {

// [transfer]
absl::Status Exec(MYSQL* connection, const char* sql) {
  mysql_query(connection, sql);
  return trivet::MysqlDatabase::StatusOfStatement(connection);
}

absl::Status Transfer(MYSQL* east, MYSQL* west) {
  absl::Status s = Exec(east, "UPDATE account SET money = money - 30");
  if (s.ok()) s = Exec(west, "UPDATE account SET money = money + 30");
  return s;
}
// [/transfer]

TEST(MysqlGuideTest, TransfersFromMariaDbToMysql) {
  const MysqlServer mariadb(MysqlServer::Product::kMariaDb);
  const MysqlServer mysql(MysqlServer::Product::kMysql);
  const auto east_db = MysqlDatabase::Open(OptionsFor(mariadb)).value();
  const auto west_db = MysqlDatabase::Open(OptionsFor(mysql)).value();
  Databases all({east_db.get(), west_db.get()});
  const MysqlSession east(mariadb, "app");
  const MysqlSession west(mysql, "app");
  std::vector<MYSQL*> discarded;
  const auto give_back = [&](MYSQL* used, bool is_reusable) {
    if (!is_reusable) discarded.push_back(used);
  };
  const ConnectionSource<MYSQL> from(
      east_db.get(), [&] { return east.get(); }, give_back);
  const ConnectionSource<MYSQL> to(
      west_db.get(), [&] { return west.get(); }, give_back);
  const auto run = [&](auto work) {
    return RunTransaction(&all, std::tie(from, to), absl::ZeroDuration(), work);
  };
  const auto transfer = [&] { return run(Transfer); };
  east.Must("CREATE TABLE account AS SELECT 100 AS money");
  EXPECT_TRUE(absl::IsFailedPrecondition(transfer()));
  west.Must("CREATE TABLE account AS SELECT 100 AS money");
  const MysqlSession rival(mysql);
  rival.Must("BEGIN; UPDATE account SET money = 0");
  west.Must("SET innodb_lock_wait_timeout = 1");
  EXPECT_TRUE(absl::IsDeadlineExceeded(transfer()));
  rival.Must("ROLLBACK");
  EXPECT_EQ(transfer(), absl::OkStatus());
  EXPECT_EQ(east.Run("SELECT money FROM account"), "70");
  EXPECT_EQ(west.Run("SELECT money FROM account"), "130");
  EXPECT_TRUE(discarded.empty());

  // A retry would repeat a write that the rollback has not undone.
  east.Must("CREATE TABLE notes (x int) ENGINE = MyISAM");
  EXPECT_TRUE(absl::IsFailedPrecondition(run([](MYSQL* first, MYSQL*) {
    EXPECT_TRUE(Exec(first, "INSERT INTO notes VALUES (1)").ok());
    return absl::AbortedError("a conflict");
  })));

  // trivet closes a connection with unread results. Its statement must end too.
  MysqlSession(mariadb).Must(
      "CREATE PROCEDURE price() SELECT 1; GRANT EXECUTE ON PROCEDURE price TO "
      "app");
  MYSQL_STMT* const call = mysql_stmt_init(east.get());
  EXPECT_FALSE(run([call](MYSQL*, MYSQL*) {
                 EXPECT_EQ(mysql_stmt_prepare(call, "CALL price()", 12), 0);
                 EXPECT_EQ(mysql_stmt_execute(call), 0);
                 return absl::NotFoundError("an early return");
               }).ok());
  mysql_stmt_close(call);
  EXPECT_EQ(discarded, std::vector{east.get()});
}

}  // namespace
}  // namespace mysql_guide_test
}  // namespace trivet

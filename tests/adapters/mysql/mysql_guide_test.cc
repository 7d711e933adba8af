// SPDX-License-Identifier: Apache-2.0
//
// The transfer in "On MySQL" of src/manual/transactions/across-databases.md.

#include <mysql.h>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/adapters/mysql/mysql_database.h"

namespace trivet {
namespace mysql_guide_test {
namespace {

// [transfer]
absl::Status Exec(MYSQL* connection, const char* sql) {
  if (mysql_query(connection, sql) == 0) return absl::OkStatus();
  switch (mysql_errno(connection)) {
    case 1020:  // The row has changed since it was read.
    case 1205:  // A lock wait has timed out.
    case 1213:  // A deadlock.
    case 1290:  // The server is read-only, as in a failover.
    case 1053:  // From here on, the connection has ended.
    case 1927:
    case 2006:
    case 2013:
    case 4031:
      return absl::AbortedError(mysql_error(connection));  // Run it again.
    default:
      return absl::FailedPreconditionError(mysql_error(connection));
  }
}

absl::Status Transfer(trivet::Databases& all, trivet::MysqlDatabase& east_db,
                      MYSQL* east, trivet::MysqlDatabase& west_db,
                      MYSQL* west) {
  trivet::DatabaseTransaction txn(&all);
  absl::Status s = txn.BeginAll({east_db.On(east), west_db.On(west)});
  if (s.ok()) s = Exec(east, "UPDATE account SET money = money - 30");
  if (s.ok()) s = Exec(west, "UPDATE account SET money = money + 30");
  if (!s.ok()) return s;  // Rolls back both.
  return txn.CommitOrError();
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
  const auto transfer = [&] {
    return Transfer(all, *east_db, east.get(), *west_db, west.get());
  };
  east.Must("CREATE TABLE account AS SELECT 100 AS money");
  EXPECT_TRUE(absl::IsFailedPrecondition(transfer()));
  west.Must("CREATE TABLE account AS SELECT 100 AS money");
  const MysqlSession rival(mysql);
  rival.Must("BEGIN; UPDATE account SET money = 0");
  west.Must("SET innodb_lock_wait_timeout = 1");
  EXPECT_TRUE(absl::IsAborted(transfer()));
  rival.Must("ROLLBACK");
  EXPECT_EQ(transfer(), absl::OkStatus());
  EXPECT_EQ(east.Run("SELECT money FROM account"), "70");
  EXPECT_EQ(west.Run("SELECT money FROM account"), "130");
}

}  // namespace
}  // namespace mysql_guide_test
}  // namespace trivet

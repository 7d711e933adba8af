// SPDX-License-Identifier: Apache-2.0
//
// Every public call that takes a user's connection, with connections that do
// not work. It is here because this program has all three SQL databases.

#include <libpq-fe.h>
#include <mysql.h>
#include <sqlite3.h>
#include <sys/socket.h>

#include <fstream>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_fence.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/postgres/postgres_fence.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/adapters/sqlite/sqlite_fence.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/parts/databases/databases.h"

namespace trivet {
namespace unusable_connection_test {
namespace {

enum Fault {
  kNull,
  kNeverConnected,
  kConnectFailed,
  kBrokenUnnoticed,
  kBroken,  // A statement has failed since.
  kReconnectFailed,
  kFaults,
};

struct UnusableConnectionTest : ::testing::Test {
  // `sql` runs before the connection breaks.
  std::shared_ptr<MYSQL> My(Fault fault, const char* sql = "DO 0") const {
    if (fault == kNull) return nullptr;
    MYSQL* const handle = mysql_init(nullptr);
    const auto connect = [&](const std::string& path) {
      return mysql_real_connect(handle, "localhost", "root", "", "shop", 0,
                                path.c_str(), 0) != nullptr;
    };
    if (fault >= kBrokenUnnoticed) {
      EXPECT_TRUE(connect(mysql.socket())) << mysql_error(handle);
      EXPECT_EQ(mysql_query(handle, sql), 0);
      shutdown(mysql_get_socket(handle), SHUT_RDWR);
    }
    if (fault >= kBroken) mysql_ping(handle);
    if (fault == kConnectFailed || fault == kReconnectFailed) connect(missing);
    return {handle, &mysql_close};
  }

  // libpq has no handle before an attempt. A bad option fails before any I/O.
  std::shared_ptr<PGconn> Pg(Fault fault, const char* sql = "") const {
    if (fault == kNull) return nullptr;
    std::string text = PgOptions().connection;
    if (fault == kNeverConnected) text = "no_such_option=1";
    if (fault == kConnectFailed) text = "host=" + missing;
    PGconn* const handle = PQconnectdb(text.c_str());
    EXPECT_EQ(PQstatus(handle) == CONNECTION_OK, fault >= kBrokenUnnoticed);
    if (fault >= kBrokenUnnoticed) {
      PQclear(PQexec(handle, sql));
      shutdown(PQsocket(handle), SHUT_RDWR);
    }
    if (fault >= kBroken) PQclear(PQexec(handle, ""));
    if (fault == kReconnectFailed) PQresetStart(handle);  // And gives up.
    return {handle, &PQfinish};
  }

  // SQLite's counterparts are a failed open, and a file that is no database.
  std::shared_ptr<sqlite3> Lite(Fault fault) const {
    if (fault == kNull) return nullptr;
    const std::string junk = folder.Sub("junk");
    std::ofstream(junk) << std::string(4096, 'x');
    sqlite3* handle = nullptr;
    sqlite3_open_v2((fault >= kBrokenUnnoticed ? junk : missing).c_str(),
                    &handle, SQLITE_OPEN_READWRITE, nullptr);
    if (fault >= kBrokenUnnoticed)
      sqlite3_exec(handle, "BEGIN", nullptr, nullptr, nullptr);
    return {handle, &sqlite3_close};
  }

  PostgresOptions PgOptions() const {
    PostgresOptions options;
    options.connection =
        "host=127.0.0.1 user=postgres port=" + std::to_string(postgres.port());
    options.answer_timeout = absl::Seconds(30);
    return options;
  }

  const TempDir folder;
  const std::string missing = folder.Sub("missing");
  const MysqlServer mysql;
  const PostgresServer postgres;
};

TEST_F(UnusableConnectionTest, EveryCallReturnsAStatus) {
  std::ofstream(folder.Sub("db")).close();
  const auto my = MysqlDatabase::Open(OptionsFor(mysql)).value();
  const auto pg = PostgresDatabase::Open(PgOptions()).value();
  const auto lite = SqliteDatabase::Open(folder.Sub("db")).value();
  Databases all({my.get(), pg.get(), lite.get()});
  const FencingToken token = {0, 1};
  using Txn = DatabaseTransaction*;
  constexpr auto kDown = absl::StatusCode::kUnavailable;
  constexpr auto kUnfit = absl::StatusCode::kFailedPrecondition;
  constexpr auto kLoss = absl::StatusCode::kDataLoss;
  const struct {
    const char* name;
    std::function<absl::Status(Fault, Txn)> call;
    absl::StatusCode expected[kFaults];
  } rows[] = {
      {"MysqlDatabase::Begin",
       [&](Fault f, Txn txn) { return my->Begin(My(f).get(), txn); },
       {kDown, kDown, kDown, kDown, kDown, kDown}},
      {"AdmitInMysql",
       [&](Fault f, Txn) {
         return AdmitInMysql(My(f, "BEGIN").get(), "r", token);
       },
       {kDown, kDown, kDown, kDown, kDown, kDown}},
      {"PostgresDatabase::Begin",
       [&](Fault f, Txn txn) { return pg->Begin(Pg(f).get(), txn); },
       {kDown, kDown, kDown, kDown, kDown, kDown}},
      {"PostgresDatabase::Adopt",
       [&](Fault f, Txn txn) { return pg->Adopt(Pg(f, "BEGIN").get(), txn); },
       {kDown, kDown, kDown, kDown, kDown, kDown}},
      {"AdmitInPostgres",
       [&](Fault f, Txn) {
         return AdmitInPostgres(Pg(f, "BEGIN").get(), "r", token);
       },
       {kUnfit, kUnfit, kUnfit, kDown, kUnfit, kUnfit}},
      {"SqliteDatabase::Begin",
       [&](Fault f, Txn txn) { return lite->Begin(Lite(f).get(), txn); },
       {kUnfit, kUnfit, kUnfit, kUnfit, kUnfit, kUnfit}},
      {"AdmitInSqlite",
       [&](Fault f, Txn) { return AdmitInSqlite(Lite(f).get(), "r", token); },
       {kUnfit, kUnfit, kUnfit, kLoss, kLoss, kLoss}},
  };
  for (const auto& row : rows) {
    for (int fault = kNull; fault < kFaults; ++fault) {
      DatabaseTransaction txn(&all);
      const absl::Status status = row.call(static_cast<Fault>(fault), &txn);
      EXPECT_EQ(status.code(), row.expected[fault])
          << row.name << " with fault " << fault << ": " << status;
    }
  }
}

TEST_F(UnusableConnectionTest, AFailedReconnectAfterBeginAbortsTheCommit) {
  const auto my = MysqlDatabase::Open(OptionsFor(mysql)).value();
  Databases all({my.get()});
  const MysqlSession session(mysql, "app");
  DatabaseTransaction txn(&all);
  ASSERT_EQ(my->Begin(session.get(), &txn), absl::OkStatus());
  shutdown(mysql_get_socket(session.get()), SHUT_RDWR);
  mysql_ping(session.get());
  mysql_real_connect(session.get(), "localhost", "root", "", "shop", 0,
                     missing.c_str(), 0);
  EXPECT_EQ(txn.CommitOrError().code(), absl::StatusCode::kAborted);
}

}  // namespace
}  // namespace unusable_connection_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// A lock on MariaDB and MySQL, beside the same statements through libmariadb.

#include <mysql.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "bench/locks/stores.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_lease_sql.h"
#include "src/adapters/mysql/mysql_server_record.h"
#include "tests/servers/mysql_server.h"
#include "trivet/adapters/mysql/mysql_lock_backend.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace bench {
namespace {

struct MysqlSides {
  explicit MysqlSides(MysqlServer::Product product) : server(product) {
    MysqlOptions options;
    options.endpoints = {absl::StrCat("127.0.0.1:", server.port())};
    options.database = "shop";
    options.username = "root";
    backend = MysqlLockBackend::Open(options).value();
    AcquireAndRelease(backend.get())(1, 1);  // It adds the table and the row.
    if (mysql_real_connect(bare.get(), "127.0.0.1", "root", "", "shop",
                           static_cast<unsigned>(server.port()), nullptr,
                           CLIENT_MULTI_STATEMENTS) == nullptr)
      Fail(absl::UnavailableError(mysql_error(bare.get())));
  }

  void Run(const std::string& sql) const {
    int error = mysql_real_query(bare.get(), sql.data(), sql.size());
    while (error == 0 && mysql_more_results(bare.get()) != 0)
      error = mysql_next_result(bare.get());
    if (error != 0 || mysql_affected_rows(bare.get()) != 1)
      Fail(absl::UnknownError(mysql_error(bare.get())));
  }

  MysqlServer server;
  std::unique_ptr<LockBackend> backend;
  const std::unique_ptr<MYSQL, void (*)(MYSQL*)> bare{mysql_init(nullptr),
                                                      &mysql_close};
};

Contest MysqlContest(const char* name, MysqlServer::Product product) {
  const auto sides = std::make_shared<MysqlSides>(product);
  const LeaseKey key = {LockName(0), "me", "bench"};
  const std::string acquire = internal::IfWritable(
      absl::StrCat(internal::MysqlReadGraceSql(), "; ",
                   internal::MysqlAcquireSql(key, absl::Minutes(1),
                                             /*grace=*/absl::Minutes(1))));
  const std::string release =
      internal::IfWritable(internal::MysqlReleaseSql(key));
  const Contest::Side theirs = [=](int, int times) {
    return TimeOf([&] {
      for (int i = 0; i < times; ++i) {
        sides->Run(acquire);
        sides->Run(release);
      }
    });
  };
  return {name, "libmariadb, the same statements",
          AcquireAndRelease(sides->backend.get()), theirs};
}

}  // namespace

std::vector<Contest> MysqlContests() {
  return {MysqlContest("MariaDB", MysqlServer::Product::kMariaDb),
          MysqlContest("MySQL", MysqlServer::Product::kMysql)};
}

}  // namespace bench
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// MysqlSession: a connection of a test's own, as a user of trivet has one.

#ifndef TRIVET_TESTS_ADAPTERS_MYSQL_MYSQL_SESSION_H_
#define TRIVET_TESTS_ADAPTERS_MYSQL_MYSQL_SESSION_H_

#include <mysql.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/servers/mysql_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/mysql/mysql_options.h"

namespace trivet {

class MysqlSession {
 public:
  explicit MysqlSession(const MysqlServer& server,
                        const std::string& user = "root") {
    const bool is_connected =
        mysql_real_connect(get(), "127.0.0.1", user.c_str(),
                           user == "root" ? "" : "secret", "shop",
                           static_cast<unsigned>(server.port()), nullptr,
                           CLIENT_MULTI_STATEMENTS) != nullptr;
    EXPECT_TRUE(is_connected) << mysql_error(get());
  }

  MYSQL* get() const { return connection_.get(); }

  // Returns the first column of the last rows, with ',' between the values; or
  // "error N".
  std::string Run(const std::string& sql) const {
    std::string values;
    int failed = mysql_send_query(get(), sql.data(), sql.size());
    if (failed == 0) failed = mysql_read_query_result(get()) != 0 ? 1 : 0;
    for (; failed == 0; failed = mysql_next_result(get())) {
      MYSQL_RES* const result = mysql_store_result(get());
      if (result == nullptr) continue;
      values.clear();
      while (MYSQL_ROW row = mysql_fetch_row(result))
        absl::StrAppend(&values, values.empty() ? "" : ",",
                        row[0] == nullptr ? "NULL" : row[0]);
      mysql_free_result(result);
    }
    const unsigned error = mysql_errno(get());
    return error == 0 ? values : absl::StrCat("error ", error);
  }

  void Must(const std::string& sql) const {
    Run(sql);
    EXPECT_EQ(mysql_errno(get()), 0U) << sql << ": " << mysql_error(get());
  }

 private:
  const std::unique_ptr<MYSQL, void (*)(MYSQL*)> connection_{
      mysql_init(nullptr), &mysql_close};
};

inline MysqlOptions OptionsFor(const MysqlServer& server) {
  MysqlOptions options;
  options.endpoints = {absl::StrCat("127.0.0.1:", server.port())};
  options.database = "shop";
  options.username = "app";
  options.password = "secret";
  options.answer_timeout = absl::Seconds(30);
  return options;
}

// The arguments of a server that has a replica, or is one.
inline std::vector<std::string> WithBinaryLog() {
  return {"--log-bin=log", "--sync-binlog=1", "--relay-log=relay"};
}

inline void Follow(const MysqlServer& replica, const MysqlServer& primary) {
  const bool old = replica.is_mariadb();
  MysqlSession(replica).Must(
      absl::StrCat("SET GLOBAL read_only = 1; ",
                   old ? "CHANGE MASTER TO MASTER_HOST = '127.0.0.1', "
                         "MASTER_USER = 'root', MASTER_PORT = "
                       : "CHANGE REPLICATION SOURCE TO SOURCE_HOST = "
                         "'127.0.0.1', SOURCE_USER = 'root', SOURCE_PORT = ",
                   primary.port(), "; START REPLICA"));
}

inline void AwaitReplica(const MysqlServer& replica,
                         const MysqlServer& primary) {
  const std::string name = "sign_" + internal::UniqueId();
  MysqlSession(primary).Must("CREATE DATABASE " + name);
  const MysqlSession session(replica);
  Eventually([&] {
    return session.Run("SHOW DATABASES LIKE '" + name + "'") == name;
  });
}

inline void Promote(const MysqlServer& replica) {
  MysqlSession(replica).Must("STOP REPLICA; SET GLOBAL read_only = 0");
}

// Turns on MariaDB's semi-synchronous replication, so that each durable write
// waits until a replica has acknowledged it.
inline void WaitForReplicas(const MysqlSession& admin, const char* wait_point) {
  admin.Must(
      absl::StrCat("SET GLOBAL rpl_semi_sync_master_wait_point = ", wait_point,
                   ", GLOBAL rpl_semi_sync_master_timeout = 100000000, GLOBAL "
                   "rpl_semi_sync_master_enabled = 1"));
}

inline std::string NameOfProduct(
    const ::testing::TestParamInfo<MysqlServer::Product>& product) {
  return product.param == MysqlServer::Product::kMysql ? "Mysql" : "MariaDb";
}

inline auto BothProducts() {
  return ::testing::Values(MysqlServer::Product::kMariaDb,
                           MysqlServer::Product::kMysql);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_MYSQL_MYSQL_SESSION_H_

// SPDX-License-Identifier: Apache-2.0
//
// RunTransaction with an application's pool of MySQL connections.

#include <mysql.h>

#include <memory>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"

namespace trivet::mysql_retry_test {
namespace {

using ::testing::HasSubstr;

// A connection with a prepared statement, if its login has succeeded.
struct Link {
  Link(const MysqlServer& server, const std::string& password) {
    if (mysql_real_connect(raw, "127.0.0.1", "app", password.c_str(), "shop",
                           static_cast<unsigned>(server.port()), nullptr,
                           0) == nullptr)
      return;
    const std::string sql = "SELECT * FROM account";
    read = mysql_stmt_init(raw);
    EXPECT_EQ(mysql_stmt_prepare(read, sql.data(), sql.size()), 0);
  }
  ~Link() {
    if (read != nullptr) mysql_stmt_close(read);
    mysql_close(raw);
  }

  absl::Status Run(const char* sql) const {
    mysql_query(raw, sql);
    return MysqlDatabase::StatusOfStatement(raw);
  }

  absl::Status Read() const {
    if (mysql_stmt_execute(read) == 0) mysql_stmt_store_result(read);
    return MysqlDatabase::StatusOfErrorNumber(mysql_stmt_errno(read),
                                              mysql_stmt_error(read));
  }

  MYSQL* raw = mysql_init(nullptr);
  MYSQL_STMT* read = nullptr;
};

struct MysqlRetryTest : ::testing::TestWithParam<MysqlServer::Product> {
  MysqlRetryTest() { root.Must("CREATE TABLE account AS SELECT 0 AS money"); }

  Link* Take() {
    if (link == nullptr) link = std::make_unique<Link>(server, password);
    return link.get();
  }

  // Each try adds 1, and then ends with `then`.
  template <typename Step>
  absl::Status Add(Step then, absl::Duration timeout = kPatience) {
    const auto work = [&](Link* taken) {
      const absl::Status status =
          taken->Run("UPDATE account SET money = money + 1");
      return status.ok() ? then(taken) : status;
    };
    return RunTransaction(&all, std::tie(source), timeout, work);
  }

  MysqlServer server{GetParam()};
  MysqlSession root{server};
  std::unique_ptr<MysqlDatabase> database =
      MysqlDatabase::Open(OptionsFor(server)).value();
  Databases all{{database.get()}, {absl::InfiniteDuration()}};
  std::string password = "secret";
  std::unique_ptr<Link> link;  // The pool.
  ConnectionSource<Link> source{database.get(), [this] { return Take(); },
                                [this](Link*, bool is_reusable) {
                                  if (!is_reusable) link.reset();
                                },
                                &Link::raw};
};
INSTANTIATE_TEST_SUITE_P(On, MysqlRetryTest, BothProducts(), NameOfProduct);

TEST_P(MysqlRetryTest, AFailedLoginIsNamedInTheError) {
  password = "wrong";
  const absl::Status status =
      Add([](Link*) { return absl::OkStatus(); }, absl::ZeroDuration());
  EXPECT_TRUE(absl::IsDeadlineExceeded(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("Access denied for user 'app'"));
}

TEST_P(MysqlRetryTest, AStalePreparedStatementDoesNotFailTheCall) {
  const auto read = [](Link* taken) { return taken->Read(); };
  ASSERT_EQ(Add(read), absl::OkStatus());
  root.Must("ALTER TABLE account ADD note int");
  EXPECT_EQ(Add(read), absl::OkStatus());
  EXPECT_EQ(root.Run("SELECT money FROM account"), "2");
}

// A server gives this error if its tables are flushed again and again.
TEST_P(MysqlRetryTest, AStatementThatMustBePreparedAgainIsRetried) {
  int tries = 0;
  const auto fail_once = [&](Link* taken) {
    if (++tries > 1) return absl::OkStatus();
    return taken->Run("SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1615");
  };
  EXPECT_EQ(Add(fail_once), absl::OkStatus());
  EXPECT_EQ(tries, 2);
  EXPECT_EQ(root.Run("SELECT money FROM account"), "1");
}

TEST_P(MysqlRetryTest, AnIgnoredLockTimeoutIsRetried) {
  int tries = 0;
  const auto fail_once = [&](Link* taken) {
    if (++tries == 1)
      taken->Run("SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205")
          .IgnoreError();
    return taken->Read();
  };
  EXPECT_EQ(Add(fail_once), absl::OkStatus());
  EXPECT_EQ(tries, 2);
  EXPECT_EQ(root.Run("SELECT money FROM account"), "1");
}

// The second statement fails only when its rows are read.
TEST_P(MysqlRetryTest, APreparedStatementsUncheckedErrorCommitsNothing) {
  for (const std::string sql :
       {"SELECT * FROM typo",
        "SELECT (SELECT 1 UNION SELECT money + 1) FROM account"}) {
    const absl::Status status = Add([&](Link* taken) {
      MYSQL_STMT* const statement = mysql_stmt_init(taken->raw);
      EXPECT_TRUE(mysql_stmt_prepare(statement, sql.data(), sql.size()) != 0 ||
                  mysql_stmt_execute(statement) != 0 ||
                  mysql_stmt_store_result(statement) != 0);
      mysql_stmt_close(statement);
      return taken->Read();
    });
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << sql << ": " << status;
  }
  EXPECT_EQ(root.Run("SELECT money FROM account"), "0");
}

TEST_P(MysqlRetryTest, AUsersResourceLimitIsAnOutage) {
  root.Must(
      "CREATE USER limited IDENTIFIED BY 'secret' WITH MAX_UPDATES_PER_HOUR 1; "
      "GRANT ALL ON shop.* TO limited");
  const MysqlSession limited(server, "limited");
  DatabaseTransaction txn(&all);
  ASSERT_EQ(database->Begin(limited.get(), &txn), absl::OkStatus());
  limited.Must("UPDATE account SET money = 1");
  ASSERT_EQ(limited.Run("UPDATE account SET money = 2"), "error 1226");
  EXPECT_TRUE(
      absl::IsUnavailable(MysqlDatabase::StatusOfStatement(limited.get())));
  EXPECT_THAT(txn.CommitOrError().ToString(), HasSubstr("error 1226"));
  EXPECT_EQ(internal::TransactionRunner::CauseOf(txn),
            internal::RetryCause::kUnavailable);
}

TEST_P(MysqlRetryTest, TheServerRejectsTheFunctionsCommit) {
  EXPECT_TRUE(absl::IsFailedPrecondition(
      Add([](Link* taken) { return taken->Run("COMMIT"); })));
  EXPECT_EQ(root.Run("SELECT money FROM account"), "0");
}

}  // namespace
}  // namespace trivet::mysql_retry_test

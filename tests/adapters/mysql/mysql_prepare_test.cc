// SPDX-License-Identifier: Apache-2.0
//
// The statements that trivet sends on the caller's connection. A branch sends
// XA PREPARE before it has the results of its checks.

#include <mysql.h>

#include <csignal>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_and_postgres.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/servers/mysql_server.h"
#include "tests/support/fork.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"

namespace trivet::mysql_prepare_test {
namespace {

using ::testing::HasSubstr;

// Returns the last column of the first row, or "" if there is no row.
std::string LastColumn(MYSQL* connection, const std::string& sql) {
  EXPECT_EQ(mysql_query(connection, sql.c_str()), 0) << sql;
  const std::unique_ptr<MYSQL_RES, void (*)(MYSQL_RES*)> result(
      mysql_store_result(connection), &mysql_free_result);
  MYSQL_ROW row = result == nullptr ? nullptr : mysql_fetch_row(result.get());
  return row == nullptr ? "" : row[mysql_num_fields(result.get()) - 1];
}

std::string CounterOf(const MysqlServer& server, const std::string& name) {
  return LastColumn(MysqlSession(server).get(),
                    "SHOW GLOBAL STATUS LIKE '" + name + "'");
}

// Several databases on one server, with a connection for each.
class Shards {
 public:
  Shards(const MysqlServer& server, int count) {
    std::vector<Database*> list;
    for (int i = 0; i < count; ++i) {
      MysqlOptions options = OptionsFor(server);
      options.database = absl::StrCat("shard_", i, "_of_", count);
      MysqlSession(server).Must(absl::StrReplaceAll(
          "CREATE DATABASE NAME; GRANT ALL ON NAME.* TO app",
          {{"NAME", options.database}}));
      databases_.push_back(MysqlDatabase::Open(options).value());
      list.push_back(databases_.back().get());
      sessions_.push_back(std::make_unique<MysqlSession>(server, "app"));
    }
    all_ = std::make_unique<Databases>(
        list, DatabasesOptions{absl::InfiniteDuration(), {}});
  }

  // Commits a transaction. Returns how many round trips Commit has taken.
  int Commit() {
    DatabaseTransaction txn(all_.get());
    for (size_t i = 0; i < databases_.size(); ++i)
      EXPECT_TRUE(databases_[i]->Begin(sessions_[i]->get(), &txn).ok());
    const int before = MysqlRoundTrips();
    EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
    return MysqlRoundTrips() - before;
  }

 private:
  std::vector<std::unique_ptr<MysqlDatabase>> databases_;
  std::vector<std::unique_ptr<MysqlSession>> sessions_;
  std::unique_ptr<Databases> all_;
};

// A change after Begin that makes the branch fail a check.
struct Fault {
  const char* as_root;
  const char* in_the_branch;
  const char* reason;
};
constexpr Fault kFaults[] = {
    {"SET GLOBAL sync_binlog = 0", "DO 0", "sync_binlog"},
    {"SET GLOBAL read_only = 1", "DO 0", "read-only"},
    {"DO 0", "SET @trivet_began = 0", "12 hours"}};

struct MysqlPrepareTest : ::testing::TestWithParam<MysqlServer::Product>,
                          MysqlAndPostgres {
  MysqlPrepareTest() : MysqlAndPostgres(GetParam()) {}

  absl::Status MoveWith(const Fault& fault, Bank& bank) const {
    const auto strike = [&] {
      MysqlSession(mysql).Must(fault.as_root);
      bank.my.Must(fault.in_the_branch);
    };
    return bank.Move(MysqlRole::kBranch, strike);
  }

  // Expects a commit, and a shorter timeout only during the transaction.
  static void ExpectLimitedMove(Bank& bank) {
    const auto wait = [&] {
      return std::stoi(bank.my.Run("SELECT @@lock_wait_timeout"));
    };
    bank.my.Must("SET lock_wait_timeout = 77");
    const auto look = [&] { EXPECT_LE(wait(), 6); };
    EXPECT_EQ(bank.MoveAndFinish(MysqlRole::kBranch, look), absl::OkStatus());
    EXPECT_EQ(wait(), 77);
  }

  void EndFaults() const {
    MysqlSession(mysql).Must(
        "SET GLOBAL sync_binlog = 1, GLOBAL read_only = 0");
  }

  // Runs `move` in a process that is killed before it rolls its branch back.
  void CrashBeforeRollBack(absl::FunctionRef<void()> move) const {
    EXPECT_FALSE(InChild([&] {
      BeforeMysql("XA ROLLBACK", [](auto...) { raise(SIGKILL); });
      move();
      return true;
    }));
    AwaitSessionsEnded();
  }
};
INSTANTIATE_TEST_SUITE_P(On, MysqlPrepareTest, BothProducts(), NameOfProduct);

TEST_P(MysqlPrepareTest, CommitTakesFourRoundTripsOnTwoAndOnFourDatabases) {
  for (const int count : {2, 4}) {
    SCOPED_TRACE(count);
    Shards shards(mysql, count);
    shards.Commit();  // The first commit also writes the begin row of a span.
    EXPECT_EQ(shards.Commit(), 4);
  }
}

TEST_P(MysqlPrepareTest, ABranchThatFailsACheckIsRolledBack) {
  int moved = 0;
  for (const Fault& fault : kFaults) {
    SCOPED_TRACE(fault.reason);
    Bank bank(*this);
    // The checks must see a change after they were prepared and have run.
    ASSERT_EQ(bank.MoveAndFinish(), absl::OkStatus());
    EXPECT_THAT(MoveWith(fault, bank).ToString(), HasSubstr(fault.reason));
    ExpectMoved(++moved);
    EndFaults();
  }
}

TEST_P(MysqlPrepareTest, RecoveryRollsBackABranchThatHasFailedACheck) {
  for (const Fault& fault : kFaults) {
    SCOPED_TRACE(fault.reason);
    CrashBeforeRollBack([&] {
      Bank bank(*this);
      MoveWith(fault, bank).IgnoreError();
    });
    const bool is_prepared =
        !mysql.is_mariadb() || Root("SELECT @@read_only") == "0";
    EXPECT_EQ(Root("XA RECOVER"), is_prepared ? "1" : "");
    EndFaults();
    EXPECT_EQ(Bank(*this).all.Recover(), absl::OkStatus());
    ExpectMoved(0);
  }
}

// After a crash, nothing would roll these branches back.
TEST_P(MysqlPrepareTest, NothingIsPreparedOnAnotherServerOrOnAReplica) {
  const MysqlServer intended(GetParam());
  Bank bank(*this);
  EXPECT_THAT(Bank(*this, OptionsFor(intended)).Move().ToString(),
              HasSubstr("another server"));

  MysqlSession(mysql).Must("SET GLOBAL read_only = 1");
  DatabaseTransaction txn(&bank.all);
  ASSERT_TRUE(bank.pg_db->Begin(bank.pg.get(), &txn).ok());
  ASSERT_TRUE(bank.my_db->Begin(bank.my.get(), &txn).ok());
  EXPECT_THAT(txn.CommitOrError().ToString(), HasSubstr("read-only"));
  EXPECT_EQ(CounterOf(mysql, "Com_xa_prepare"), "0");
  ExpectMoved(0);
}

TEST_P(MysqlPrepareTest, AConnectionPreparesItsStatementsOnce) {
  Bank bank(*this);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(bank.MoveAndFinish(), absl::OkStatus());
  EXPECT_EQ(CounterOf(mysql, "Com_prepare_sql"), "4");
  EXPECT_EQ(CounterOf(mysql, "Com_execute_sql"), "15");
}

// Pools reset a connection when they take it back.
TEST_P(MysqlPrepareTest, AResetBetweenTransactionsChangesNothing) {
  Bank bank(*this);
  for (int i = 0; i < 3; ++i) {
    ExpectLimitedMove(bank);
    ASSERT_EQ(mysql_reset_connection(bank.my.get()), 0);
  }
  ExpectMoved(3);
  // The first transaction ran five, and two failed in the second one's Begin.
  EXPECT_EQ(CounterOf(mysql, "Com_execute_sql"), "7");
}

TEST_P(MysqlPrepareTest, AServerMayRefuseThePreparedStatements) {
  for (const char* const count_max : {"0", "2"}) {
    MysqlSession(mysql).Must(
        absl::StrCat("SET GLOBAL max_prepared_stmt_count = ", count_max));
    Bank bank(*this);
    ExpectLimitedMove(bank);
    ExpectLimitedMove(bank);
  }
  ExpectMoved(4);
  EXPECT_EQ(CounterOf(mysql, "Com_prepare_sql"), "8");
}

// MariaDB's XA END is inside a compound statement.
TEST(MariaDbPrepareTest, ABranchWorksInOracleModeWithoutADefaultDatabase) {
  const MysqlAndPostgres servers(MysqlServer::Product::kMariaDb);
  Bank bank(servers);
  const MysqlSession session(servers.mysql);
  session.Must(
      "CREATE DATABASE gone; USE gone; DROP DATABASE gone; "
      "SET sql_mode = ORACLE");
  DatabaseTransaction txn(&bank.all);
  ASSERT_TRUE(bank.pg_db->Begin(bank.pg.get(), &txn).ok());
  ASSERT_TRUE(bank.my_db->Begin(session.get(), &txn).ok());
  EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
}

// Each prepare that waits for the replica would keep one of the server's
// connections.
TEST(MariaDbPrepareTest, NoPrepareStartsBehindOneThatWaitsForAReplica) {
  const MysqlAndPostgres servers(MysqlServer::Product::kMariaDb);
  MysqlOptions options = OptionsFor(servers.mysql);
  options.answer_timeout = absl::Seconds(2);
  Bank bank(servers, options);
  const MysqlSession admin(servers.mysql);
  WaitForReplicas(admin, "AFTER_SYNC");
  EXPECT_THAT(bank.Move(), HasRolledBack());

  const MysqlSession second(servers.mysql, "app");
  DatabaseTransaction txn(&bank.all);
  ASSERT_TRUE(bank.pg_db->Begin(bank.pg.get(), &txn).ok());
  ASSERT_TRUE(bank.my_db->Begin(second.get(), &txn).ok());
  EXPECT_THAT(txn.CommitOrError(), HasRolledBack());
  EXPECT_EQ(CounterOf(servers.mysql, "Com_xa_prepare"), "1");
  admin.Must("SET GLOBAL rpl_semi_sync_master_enabled = 0");
}

TEST(MariaDbPrepareTest, NoIdleTimeoutOverridesTheLimitOfAMinute) {
  constexpr char kTimeouts[] =
      "SELECT CONCAT_WS(' ', @@idle_transaction_timeout, "
      "@@idle_readonly_transaction_timeout, @@idle_write_transaction_timeout)";
  const MysqlAndPostgres servers(MysqlServer::Product::kMariaDb);
  MysqlSession(servers.mysql)
      .Must(
          "SET GLOBAL idle_transaction_timeout = 700, GLOBAL "
          "idle_readonly_transaction_timeout = 800, GLOBAL "
          "idle_write_transaction_timeout = 900");
  std::string of_trivets_connection;
  BeforeMysql("XA RECOVER", [&](MYSQL* own, std::string*) {
    of_trivets_connection = LastColumn(own, kTimeouts);
  });
  Bank bank(servers);
  EXPECT_EQ(of_trivets_connection, "0 0 0");

  const auto expect_move = [&](const char* during, const char* after) {
    const auto look = [&] { EXPECT_EQ(bank.my.Run(kTimeouts), during); };
    EXPECT_EQ(bank.MoveAndFinish(MysqlRole::kBranch, look), absl::OkStatus());
    EXPECT_EQ(bank.my.Run(kTimeouts), after);
  };
  expect_move("60 60 60", "700 800 900");
  bank.my.Must(
      "SET idle_transaction_timeout = 0, idle_write_transaction_timeout = 55");
  expect_move("0 60 55", "0 800 55");
}

}  // namespace
}  // namespace trivet::mysql_prepare_test

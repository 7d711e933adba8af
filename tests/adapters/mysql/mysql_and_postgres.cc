// SPDX-License-Identifier: Apache-2.0

#include "tests/adapters/mysql/mysql_and_postgres.h"

#include <dlfcn.h>
#include <mysql.h>
#include <sys/poll.h>

#include <atomic>
#include <csignal>
#include <functional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/mysql_server.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"

namespace trivet {
namespace {

// The tests set it while no other thread sends a statement.
MysqlHook mysql_hook;
std::atomic<bool> in_mysql_hook{false};
std::atomic<int> mysql_round_trips{0};
thread_local bool has_sent_to_mysql = false;

}  // namespace

int MysqlRoundTrips() { return mysql_round_trips; }

void SetMysqlHook(MysqlHook hook) { mysql_hook = std::move(hook); }

void BeforeMysql(const char* words,
                 std::function<void(MYSQL*, std::string*)> act) {
  SetMysqlHook([words, act = std::move(act)](
                   MYSQL* connection, std::string* sql, int phase) mutable {
    if (act && phase == 0 && absl::StrContains(*sql, words))
      std::exchange(act, nullptr)(connection, sql);
  });
}

MysqlAndPostgres::MysqlAndPostgres(MysqlServer::Product product)
    : mysql(product, WithBinaryLog()) {
  EXPECT_EQ(Root("CREATE TABLE account (id INT PRIMARY KEY, money INT); "
                 "INSERT INTO account VALUES (1, 0)"),
            "");
  EXPECT_EQ(
      Session(postgres).Run(
          "CREATE TABLE account (money int); INSERT INTO account VALUES (0); "
          "CREATE TABLE trivet_decision (txn text PRIMARY KEY, parts text, "
          "finished timestamptz)"),
      "");
}

void MysqlAndPostgres::ExpectMoved(int amount) const {
  EXPECT_EQ(Root("SELECT money FROM account WHERE id = 1"),
            absl::StrCat(amount));
  EXPECT_EQ(Session(postgres).Run("TABLE account"), absl::StrCat(-amount));
  EXPECT_EQ(Root("XA RECOVER"), "");
  EXPECT_EQ(Session(postgres).Run("TABLE pg_prepared_xacts"), "");
}

// A dead client's last statement may still be running.
void MysqlAndPostgres::AwaitSessionsEnded() const {
  Eventually([&] {
    return Root(
               "SELECT id FROM information_schema.processlist WHERE user = "
               "'app'")
               .empty() &&
           Session(postgres).Run(
               "SELECT count(*) FROM pg_stat_activity WHERE "
               "backend_type = 'client backend'") == "1";
  });
}

void MysqlAndPostgres::CrashBefore(const char* words, MysqlRole role) const {
  EXPECT_FALSE(InChild([&] {
    Bank bank(*this);
    BeforeMysql(words, [](auto...) { raise(SIGKILL); });
    bank.Move(role).IgnoreError();
    return true;
  })) << "it did not reach "
      << words;
  AwaitSessionsEnded();
}

Bank::Bank(const MysqlAndPostgres& servers, const MysqlOptions& options)
    : my(servers.mysql, "app"),
      pg(servers.postgres),
      my_db(MysqlDatabase::Open(options).value()),
      pg_db(PostgresDatabase::Open(At(servers.postgres)).value()),
      all({my_db.get(), pg_db.get()}, {absl::InfiniteDuration(), {}}) {}

absl::Status Bank::Move(MysqlRole role, absl::FunctionRef<void()> more) {
  DatabaseTransaction txn(&all);
  absl::Status status;
  if (role == MysqlRole::kBranch) status = pg_db->Begin(pg.get(), &txn);
  status.Update(my_db->Begin(my.get(), &txn));
  if (role == MysqlRole::kCommitPoint)
    status.Update(pg_db->Begin(pg.get(), &txn));
  if (!status.ok()) return status;
  if (!my.Run("UPDATE account SET money = money + 1 WHERE id = 1").empty() ||
      !pg.Run("UPDATE account SET money = money - 1").empty())
    return absl::AbortedError("a statement failed");
  more();
  absl::Status committed = txn.CommitOrError();
  last_id = txn.id();
  last_cause = internal::TransactionRunner::CauseOf(txn);
  last_reason = internal::TransactionRunner::ReasonOf(txn);
  return committed;
}

}  // namespace trivet

// These replace libmariadb's functions in this program.
my_bool mysql_read_query_result(MYSQL* mysql) {
  static const auto real = reinterpret_cast<decltype(&mysql_read_query_result)>(
      dlsym(RTLD_NEXT, "mysql_read_query_result"));
  if (std::exchange(trivet::has_sent_to_mysql, false))
    ++trivet::mysql_round_trips;
  return real(mysql);
}

int mysql_send_query(MYSQL* mysql, const char* q, unsigned long length) {
  static const auto real = reinterpret_cast<decltype(&mysql_send_query)>(
      dlsym(RTLD_NEXT, "mysql_send_query"));
  trivet::has_sent_to_mysql = true;
  if (trivet::mysql_hook == nullptr || trivet::in_mysql_hook.exchange(true))
    return real(mysql, q, length);
  std::string sql(q, length);
  trivet::mysql_hook(mysql, &sql, 0);
  const int failed = real(mysql, sql.data(), sql.size());
  trivet::mysql_hook(mysql, &sql, 1);
  pollfd reply{mysql_get_socket(mysql), POLLIN, 0};
  if (failed == 0) poll(&reply, 1, 2000);
  trivet::mysql_hook(mysql, &sql, 2);
  trivet::in_mysql_hook = false;
  return failed;
}

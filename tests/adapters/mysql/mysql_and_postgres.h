// SPDX-License-Identifier: Apache-2.0
//
// A MySQL and a PostgreSQL server with an account each, and a hook at every
// statement to MySQL.

#ifndef TRIVET_TESTS_ADAPTERS_MYSQL_MYSQL_AND_POSTGRES_H_
#define TRIVET_TESTS_ADAPTERS_MYSQL_MYSQL_AND_POSTGRES_H_

#include <mysql.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/postgres_server.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// Runs for each mysql_send_query of any thread, except for those inside the
// hook. `phase` counts: before, sent, answered. Before, it may change `sql`.
using MysqlHook = std::function<void(MYSQL*, std::string* sql, int phase)>;
void SetMysqlHook(MysqlHook hook);

// Calls `act` before the next statement that contains `words`.
void BeforeMysql(const char* words,
                 std::function<void(MYSQL*, std::string*)> act);

// How often any thread has sent statements and then read a reply.
int MysqlRoundTrips();

enum class MysqlRole { kBranch, kCommitPoint };

struct MysqlAndPostgres {
  explicit MysqlAndPostgres(MysqlServer::Product product);
  ~MysqlAndPostgres() { SetMysqlHook(nullptr); }

  std::string Root(const std::string& sql) const {
    return MysqlSession(mysql).Run(sql);
  }

  // Expects that much in MySQL's account, and no prepared branch.
  void ExpectMoved(int amount) const;
  void AwaitSessionsEnded() const;

  // Moves money in a process that is killed before the statement with `words`.
  void CrashBefore(const char* words,
                   MysqlRole role = MysqlRole::kBranch) const;

  MysqlServer mysql;
  PostgresServer postgres{{"max_prepared_transactions=4"}};
};

// One process of a service. It recovers only on request, and at once.
struct Bank {
  explicit Bank(const MysqlAndPostgres& servers)
      : Bank(servers, OptionsFor(servers.mysql)) {}
  Bank(const MysqlAndPostgres& servers, const MysqlOptions& options);

  // Moves 1 from PostgreSQL to MySQL, and then calls `more`.
  absl::Status Move(
      MysqlRole role = MysqlRole::kBranch,
      absl::FunctionRef<void()> more = [] {});

  // Like Move, but also fails if the commit has left a branch to recovery.
  absl::Status MoveAndFinish(
      MysqlRole role = MysqlRole::kBranch,
      absl::FunctionRef<void()> more = [] {}) {
    absl::Status status = Move(role, more);
    if (!last_reason.empty()) status.Update(absl::UnknownError(last_reason));
    return status;
  }

  MysqlSession my;
  Session pg;
  std::unique_ptr<MysqlDatabase> my_db;
  std::unique_ptr<PostgresDatabase> pg_db;
  Databases all;
  // The id of the last Move, and the temporary problem that has aborted it.
  TxnId last_id;
  internal::RetryCause last_cause = internal::RetryCause::kNone;
  // Its first error, which it can have even if it has committed.
  std::string last_reason;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_MYSQL_MYSQL_AND_POSTGRES_H_

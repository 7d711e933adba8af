// SPDX-License-Identifier: Apache-2.0
//
// Two PostgreSQL servers with an account each, and a hook at every statement.

#ifndef TRIVET_TESTS_PARTS_DATABASES_SERVERS_TWO_SERVERS_H_
#define TRIVET_TESTS_PARTS_DATABASES_SERVERS_TWO_SERVERS_H_

#include <libpq-fe.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// Runs for each PQsendQuery and PQexecParams of the thread that sets it, except
// for those inside the hook. `phase` counts: before, sent, answered.
using StatementHook =
    std::function<void(PGconn*, const std::string& sql, int phase)>;
void SetStatementHook(StatementHook hook);

inline constexpr char kDecision[] =
    "(txn, parts) VALUES (CASE";  // In the commit point's SQL.
inline constexpr int kBefore = 0;
inline constexpr int kAnswered = 2;

struct Service;

struct TwoServers : ::testing::Test {
  TwoServers();
  ~TwoServers() override { SetStatementHook(nullptr); }

  // As a user with no more rights than the guide names.
  static std::string UrlOf(int port) {
    return ConnectionTo(port) + " user=app";
  }

  static int MoneyIn(const PostgresServer& server) {
    return std::stoi(Session(server).Run("TABLE account"));
  }
  static int PreparedIn(const PostgresServer& server) {
    return std::stoi(
        Session(server).Run("SELECT count(*) FROM pg_prepared_xacts"));
  }

  // Calls `act` at the next statement that contains `words`.
  static void Once(const char* words, int when,
                   std::function<void(PGconn*)> act);
  static void LoseReply(PGconn* connection);
  static void RequireStandby(const PostgresServer& server);

  Service New(absl::Duration timeout = kPatience) const;
  void ExpectMoved(int amount) const;

  // Runs `program` in a process that is killed before the statement with
  // `words`: kDecision or "COMMIT PREPARED".
  static void CrashBefore(const char* words, absl::FunctionRef<void()> program);

  PostgresServer east{{"max_prepared_transactions=4"}};  // The commit point.
  PostgresServer west{{"max_prepared_transactions=4"}};
};

// One process of a service. By default it recovers only on request, and at
// once.
struct Service {
  Service(int east_port, int west_port, absl::Duration timeout = kPatience,
          DatabasesOptions options = {absl::InfiniteDuration(), {}},
          const std::string& schema = "public",
          const std::string& user = "app");

  // Moves 1 from east to west, after the extra statements.
  absl::Status Move(const std::string& in_east = "",
                    const std::string& in_west = "");

  Session east;
  Session west;
  std::unique_ptr<PostgresDatabase> east_db;
  std::unique_ptr<PostgresDatabase> west_db;
  Databases all;
  // The id of the last Move, and the temporary problem that has aborted it.
  TxnId last_id;
  internal::RetryCause last_cause = internal::RetryCause::kNone;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_DATABASES_SERVERS_TWO_SERVERS_H_

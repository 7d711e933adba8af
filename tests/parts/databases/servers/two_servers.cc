// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/databases/servers/two_servers.h"

#include <dlfcn.h>
#include <libpq-fe.h>
#include <postgres_ext.h>
#include <signal.h>
#include <sys/poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <functional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/fork.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"

namespace trivet {
namespace {

thread_local StatementHook statement_hook;
thread_local bool in_hook = false;

template <typename Send>
int Hooked(PGconn* connection, const char* sql, Send send) {
  if (statement_hook == nullptr || std::exchange(in_hook, true)) return send();
  statement_hook(connection, sql, 0);
  const int sent = send();
  statement_hook(connection, sql, 1);
  pollfd reply{PQsocket(connection), POLLIN, 0};
  if (sent != 0 && reply.fd >= 0) poll(&reply, 1, 2000);
  statement_hook(connection, sql, 2);
  in_hook = false;
  return sent;
}

}  // namespace

void SetStatementHook(StatementHook hook) { statement_hook = std::move(hook); }

TwoServers::TwoServers() {
  for (const PostgresServer* const server : {&east, &west}) {
    // Both servers are copies of one cluster.
    EXPECT_EQ(
        Session(*server).Run(absl::StrCat(
            "ALTER DATABASE postgres SET trivet.name = '", server->port(),
            "'; CREATE ROLE app LOGIN; CREATE TABLE account (money int); "
            "INSERT INTO account VALUES (0); GRANT ALL ON account TO app")),
        "");
  }
  EXPECT_EQ(
      Session(east).Run("CREATE TABLE trivet_decision (txn text PRIMARY KEY, "
                        "parts text, finished timestamptz); GRANT SELECT, "
                        "INSERT, UPDATE, DELETE ON trivet_decision TO app"),
      "");
  // No rule may depend on the minute for which a forgotten decision stays.
  EXPECT_EQ(Session(east).Run(R"sql(
CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql AS
  'BEGIN DELETE FROM trivet_decision WHERE txn = NEW.txn; RETURN NULL; END';
CREATE TRIGGER forget AFTER UPDATE ON trivet_decision FOR EACH ROW
  WHEN (NEW.finished < now() - interval '23 h')
  EXECUTE FUNCTION forget())sql"),
            "");
}

void TwoServers::Once(const char* words, int when,
                      std::function<void(PGconn*)> act) {
  SetStatementHook([words, when, act = std::move(act)](PGconn* connection,
                                                       const std::string& sql,
                                                       int phase) mutable {
    if (act && phase == when && absl::StrContains(sql, words))
      std::exchange(act, nullptr)(connection);
  });
}

void TwoServers::LoseReply(PGconn* connection) {
  char discarded[4096];
  recv(PQsocket(connection), discarded, sizeof discarded, MSG_DONTWAIT);
  shutdown(PQsocket(connection), SHUT_RDWR);
}

void TwoServers::RequireStandby(const PostgresServer& server) {
  Session(server).Run("ALTER SYSTEM SET synchronous_standby_names = '*'");
}

Service TwoServers::New(absl::Duration timeout) const {
  return {east.port(), west.port(), timeout};
}

void TwoServers::ExpectMoved(int amount) const {
  EXPECT_EQ(MoneyIn(east), -amount);
  EXPECT_EQ(MoneyIn(west), amount);
  EXPECT_EQ(PreparedIn(west), 0);
}

void TwoServers::CrashBefore(const char* words,
                             absl::FunctionRef<void()> program) {
  const pid_t child = fork();
  if (child == 0) {
    Once(words, kBefore, [](PGconn*) { raise(SIGKILL); });
    program();
    ExitChild(0);
  }
  int status = 0;
  waitpid(child, &status, 0);
  EXPECT_TRUE(WIFSIGNALED(status)) << "it did not reach " << words;
}

Service::Service(int east_port, int west_port, absl::Duration timeout,
                 DatabasesOptions options, const std::string& schema,
                 const std::string& user)
    : east(ConnectionTo(east_port) + " user=" + user),
      west(ConnectionTo(west_port) + " user=" + user),
      east_db(PostgresDatabase::Open(
                  {ConnectionTo(east_port) + " user=" + user, schema, timeout})
                  .value()),
      west_db(PostgresDatabase::Open(
                  {ConnectionTo(west_port) + " user=" + user, schema, timeout})
                  .value()),
      all({east_db.get(), west_db.get()}, options) {}

absl::Status Service::Move(const std::string& in_east,
                           const std::string& in_west) {
  DatabaseTransaction txn(&all);
  if (east_db->Begin(east.get(), &txn).ok() &&
      west_db->Begin(west.get(), &txn).ok()) {
    east.Run(in_east + "; UPDATE account SET money = money - 1");
    west.Run(in_west + "; UPDATE account SET money = money + 1");
  }
  absl::Status committed = txn.CommitOrError();
  last_id = txn.id();
  last_cause = internal::TransactionRunner::CauseOf(txn);
  return committed;
}

}  // namespace trivet

// These replace libpq's functions in this program.
int PQsendQuery(PGconn* connection, const char* sql) {
  static const auto real =
      reinterpret_cast<decltype(&PQsendQuery)>(dlsym(RTLD_NEXT, "PQsendQuery"));
  return trivet::Hooked(connection, sql, [&] { return real(connection, sql); });
}

PGresult* PQexecParams(PGconn* connection, const char* sql, int count,
                       const Oid* types, const char* const* values,
                       const int* sizes, const int* formats, int format) {
  trivet::Hooked(connection, sql, [&] {
    return PQsendQueryParams(connection, sql, count, types, values, sizes,
                             formats, format);
  });
  PGresult* const result = PQgetResult(connection);
  while (PGresult* const more = PQgetResult(connection)) PQclear(more);
  return result;
}

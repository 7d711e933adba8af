// SPDX-License-Identifier: Apache-2.0
//
// DatabaseTransaction beside bare libpq two-phase commit, on two servers that
// sync. The bare form stores no decision, so it cannot recover from a crash.
// With N clients, latency is N times the printed time per transaction.
//
//   database_cost [postgres|mysql]

#include <libpq-fe.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "bench/locks/client_threads.h"
#include "bench/locks/contest.h"
#include "tests/servers/postgres_server.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace bench {
namespace {

using Connection = std::unique_ptr<PGconn, void (*)(PGconn*)>;

std::string UrlOf(const PostgresServer& server) {
  return absl::StrCat("host=127.0.0.1 user=postgres sslmode=disable port=",
                      server.port());
}

// Runs `sql` on all connections in parallel.
void Run(const std::vector<PGconn*>& connections, const std::string& sql) {
  for (PGconn* const connection : connections) {
    if (PQsendQuery(connection, sql.c_str()) == 0)
      Fail(absl::UnavailableError(PQerrorMessage(connection)));
  }
  for (PGconn* const connection : connections) {
    while (PGresult* const result = PQgetResult(connection)) {
      if (PQresultStatus(result) != PGRES_COMMAND_OK)
        Fail(absl::UnavailableError(PQerrorMessage(connection)));
      PQclear(result);
    }
  }
}

struct Client {
  void Update() const {
    for (const Connection* const at : {&east, &west})
      Run({at->get()},
          absl::StrCat("UPDATE account SET money = money + 1 WHERE id = ", id));
  }
  int id;
  Connection east;
  Connection west;
};

void Compare() {
  std::vector<std::string> settings = {"max_prepared_transactions=32",
                                       "max_connections=40", "fsync=on"};
  const PostgresServer east(settings);
  settings.emplace_back("trivet.name=west");  // Both copy one template.
  const PostgresServer west(settings);
  std::vector<Client> clients;
  while (clients.size() < 16) {
    clients.push_back({static_cast<int>(clients.size()),
                       {PQconnectdb(UrlOf(east).c_str()), PQfinish},
                       {PQconnectdb(UrlOf(west).c_str()), PQfinish}});
  }
  Run({clients[0].east.get(), clients[0].west.get()},
      "CREATE TABLE account (id int PRIMARY KEY, money int); INSERT INTO "
      "account SELECT generate_series(0, 15), 0;"
      "CREATE TABLE trivet_decision (txn text PRIMARY KEY, parts text, "
      "finished timestamptz)");
  const auto east_db = PostgresDatabase::Open({UrlOf(east)}).value();
  const auto west_db = PostgresDatabase::Open({UrlOf(west)}).value();
  Databases all({east_db.get(), west_db.get()});

  const Contest::Side bare = Threads(&clients, [](const Client& client) {
    const std::vector<PGconn*> both = {client.east.get(), client.west.get()};
    for (PGconn* const connection : both) Run({connection}, "BEGIN");
    client.Update();
    Run(both, absl::StrCat("PREPARE TRANSACTION '", client.id, "'"));
    Run(both, absl::StrCat("COMMIT PREPARED '", client.id, "'"));
  });
  const Contest::Side ours = Threads(&clients, [&](const Client& client) {
    DatabaseTransaction txn(&all);
    absl::Status begun = east_db->Begin(client.east.get(), &txn);
    begun.Update(west_db->Begin(client.west.get(), &txn));
    if (!begun.ok()) Fail(begun);
    client.Update();
    const Outcome outcome = txn.Commit().value();
    if (outcome.decision != Decision::kCommit)
      Fail(absl::AbortedError(outcome.reason));
  });
  // Rounds must be long enough for 16 clients to get out of step, and for the
  // decision rows to be deleted within them.
  Hold({{"DatabaseTransaction", "bare libpq", ours, bare, 1, 200},
        {"DatabaseTransaction", "bare libpq", ours, bare, 16, 640}});
}

}  // namespace
}  // namespace bench
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an exception ends the run.
int main(int argc, char** argv) {
  const std::string only = argc > 1 ? argv[1] : "";
  if (only != "mysql") trivet::bench::Compare();
#ifdef TRIVET_BENCH_MYSQL
  if (only != "postgres") trivet::bench::CompareOnMysql();
#endif
}

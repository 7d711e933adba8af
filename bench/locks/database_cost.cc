// SPDX-License-Identifier: Apache-2.0
//
// RunTransaction and DatabaseTransaction beside hand-written two-phase commit
// that stores its decision, on two servers that sync. With N clients, latency
// is N times the printed time per transaction.
//
//   database_cost [postgres|mysql]

#include <libpq-fe.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "bench/locks/client_threads.h"
#include "bench/locks/contest.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/tcp_proxy.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"

namespace trivet {
namespace bench {
namespace {

using Connection = std::unique_ptr<PGconn, void (*)(PGconn*)>;

std::string UrlOf(int port) {
  return absl::StrCat("host=127.0.0.1 user=postgres sslmode=disable port=",
                      port);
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

  // The baseline: two-phase commit with the fewest syncs that still allow crash
  // recovery. West prepares, and east commits the decision with its own update.
  void CommitByHand() const {
    static std::atomic<int> decisions{0};
    const std::string txn = absl::StrCat("'", ++decisions, "'");
    Run({west.get()}, "PREPARE TRANSACTION " + txn);
    Run({east.get()}, "INSERT INTO decision VALUES (" + txn + "); COMMIT");
    Run({west.get()}, "COMMIT PREPARED " + txn);
  }

  int id;
  Connection east;
  Connection west;
};

void Compare(bool is_distant) {
  std::vector<std::string> settings = {"max_prepared_transactions=32",
                                       "max_connections=40", "fsync=on"};
  const PostgresServer east_server(settings);
  settings.emplace_back("trivet.name=west");  // Both copy one template.
  const PostgresServer west_server(settings);
  const TcpProxy far_east(east_server.port(), std::chrono::milliseconds(5));
  const TcpProxy far_west(west_server.port(), std::chrono::milliseconds(5));
  const int east = is_distant ? far_east.port() : east_server.port();
  const int west = is_distant ? far_west.port() : west_server.port();
  std::vector<Client> clients;
  while (clients.size() < 16) {
    clients.push_back({static_cast<int>(clients.size()),
                       {PQconnectdb(UrlOf(east).c_str()), PQfinish},
                       {PQconnectdb(UrlOf(west).c_str()), PQfinish}});
  }
  Run({clients[0].east.get(), clients[0].west.get()},
      "CREATE TABLE account (id int PRIMARY KEY, money int); INSERT INTO "
      "account SELECT generate_series(0, 15), 0;"
      "CREATE TABLE decision (txn text PRIMARY KEY);"
      "CREATE TABLE trivet_decision (txn text PRIMARY KEY, parts text, "
      "finished timestamptz); CREATE INDEX ON trivet_decision (finished)");
  const auto east_db = PostgresDatabase::Open({UrlOf(east)}).value();
  const auto west_db = PostgresDatabase::Open({UrlOf(west)}).value();
  Databases all({east_db.get(), west_db.get()});

  const auto by_hand = [&](bool at_once) {
    return Threads(&clients, [at_once](const Client& client) {
      if (at_once) {
        Run({client.east.get(), client.west.get()}, "BEGIN");
      } else {
        Run({client.east.get()}, "BEGIN");
        Run({client.west.get()}, "BEGIN");
      }
      client.Update();
      client.CommitByHand();
    });
  };
  const auto ours = [&](bool at_once) {
    return Threads(&clients, [&, at_once](const Client& client) {
      DatabaseTransaction txn(&all);
      absl::Status status;
      if (at_once) {
        status = txn.BeginAll(
            {east_db->On(client.east.get()), west_db->On(client.west.get())});
      } else {
        status = east_db->Begin(client.east.get(), &txn);
        status.Update(west_db->Begin(client.west.get(), &txn));
      }
      if (!status.ok()) Fail(status);
      client.Update();
      status = txn.CommitOrError();
      if (!status.ok()) Fail(status);
    });
  };
  const Contest::Side run = Threads(&clients, [&](const Client& client) {
    const ConnectionSource<PGconn> to_east(
        east_db.get(), [&] { return client.east.get(); }, [](PGconn*, bool) {});
    const ConnectionSource<PGconn> to_west(
        west_db.get(), [&] { return client.west.get(); }, [](PGconn*, bool) {});
    const absl::Status status =
        RunTransaction(&all, std::tie(to_east, to_west), absl::Minutes(1),
                       [&](PGconn*, PGconn*) {
                         client.Update();
                         return absl::OkStatus();
                       });
    if (!status.ok()) Fail(status);
  });
  if (is_distant) {
    return Hold({{"PostgreSQL at 10 ms, RunTransaction", "by hand", run,
                  by_hand(/*at_once=*/true), 1, 3}});
  }
  // Rounds must be long enough for 16 clients to get out of step, and for the
  // decision rows to be marked within them.
  std::vector<Contest> contests;
  for (const auto& [count, times] : {std::pair(1, 200), {16, 640}}) {
    contests.push_back({"PostgreSQL, RunTransaction", "by hand", run,
                        by_hand(/*at_once=*/true), count, times});
    for (const bool at_once : {false, true}) {
      contests.push_back({at_once ? "PostgreSQL, BeginAll" : "PostgreSQL",
                          "by hand", ours(at_once), by_hand(at_once), count,
                          times});
    }
  }
  Hold(contests);
}

}  // namespace
}  // namespace bench
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an exception ends the run.
int main(int argc, char** argv) {
  const std::string only = argc > 1 ? argv[1] : "";
  if (only != "mysql") {
    trivet::bench::Compare(/*is_distant=*/false);
    trivet::bench::Compare(/*is_distant=*/true);
  }
#ifdef TRIVET_BENCH_MYSQL
  if (only != "postgres") trivet::bench::CompareOnMysql();
#endif
}

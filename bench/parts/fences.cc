// SPDX-License-Identifier: Apache-2.0
//
// A transaction that checks a fencing token, beside the same without the check.

#include <libpq-fe.h>
#include <sqlite3.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "bench/locks/contest.h"
#include "bench/parts/parts.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/postgres/postgres_fence.h"
#include "trivet/adapters/sqlite/sqlite_fence.h"
#include "trivet/lock/fencing_token.h"

namespace trivet::bench {
namespace {

struct Database {
  std::string name;
  std::function<void(const std::string& sql)> run;
  std::function<absl::Status(FencingToken token)> admit;
};

// Each transaction has a new token, as if the lock had a new holder.
Contest::Side Updates(const Database& database, int rows, bool is_fenced) {
  return Repeated([&database, rows, is_fenced] {
    static uint64_t tokens = 0;
    database.run("BEGIN");
    if (is_fenced) Must(database.admit({1, ++tokens}));
    database.run(
        absl::StrCat("UPDATE stock SET count = count + 1 WHERE id <= ", rows));
    database.run("COMMIT");
  });
}

}  // namespace

void ShowFences() {
  const PostgresServer server({"fsync=on"});
  const std::string url =
      absl::StrCat("postgres://postgres@127.0.0.1:", server.port());
  const std::unique_ptr<PGconn, void (*)(PGconn*)> postgres(
      PQconnectdb(url.c_str()), PQfinish);
  const TempDir folder;
  sqlite3* sqlite = nullptr;
  sqlite3_open(folder.Sub("stock.db").c_str(), &sqlite);
  const std::unique_ptr<sqlite3, int (*)(sqlite3*)> closer(sqlite,
                                                           sqlite3_close);
  const Database databases[] = {
      {"PostgreSQL",
       [&](const std::string& sql) {
         PGresult* const result = PQexec(postgres.get(), sql.c_str());
         if (PQresultStatus(result) != PGRES_COMMAND_OK)
           Fail(absl::InternalError(PQerrorMessage(postgres.get())));
         PQclear(result);
       },
       [&](FencingToken token) {
         return AdmitInPostgres(postgres.get(), "stock", token);
       }},
      {"SQLite",
       [&](const std::string& sql) {
         if (sqlite3_exec(sqlite, sql.c_str(), nullptr, nullptr, nullptr) != 0)
           Fail(absl::InternalError(sqlite3_errmsg(sqlite)));
       },
       [&](FencingToken token) {
         return AdmitInSqlite(sqlite, "stock", token);
       }}};
  databases[0].run(
      "CREATE TABLE trivet_fence (resource bytea PRIMARY KEY, "
      "generation bigint NOT NULL, token bigint NOT NULL)");
  databases[1].run("PRAGMA journal_mode = WAL");
  std::vector<Contest> contests;
  for (const Database& database : databases) {
    database.run("CREATE TABLE stock (id int PRIMARY KEY, count int)");
    for (int id = 1; id <= 100; ++id)
      database.run(absl::StrCat("INSERT INTO stock VALUES (", id, ", 0)"));
    for (const int rows : {1, 100}) {
      contests.push_back(
          {absl::StrCat(database.name, ", fenced update of ", rows),
           "without a fence", Updates(database, rows, /*is_fenced=*/true),
           Updates(database, rows, /*is_fenced=*/false)});
    }
  }
  Hold(contests);
}

}  // namespace trivet::bench

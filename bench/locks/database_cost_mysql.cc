// SPDX-License-Identifier: Apache-2.0
//
// DatabaseTransaction beside hand-written XA, on two servers with binary logs.

#include <mysql.h>

#include <deque>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "bench/locks/client_threads.h"
#include "bench/locks/contest.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/adapters/mysql/mysql_database.h"

namespace trivet {
namespace bench {
namespace {

struct MysqlClient {
  // Runs `sql` on both servers in parallel.
  void OnBoth(const std::string& sql) const {
    for (MYSQL* const at : {east, west}) {
      if (mysql_send_query(at, sql.data(), sql.size()) != 0)
        Fail(absl::UnavailableError(mysql_error(at)));
    }
    for (MYSQL* const at : {east, west}) {
      if (mysql_read_query_result(at) != 0)
        Fail(absl::UnavailableError(mysql_error(at)));
    }
  }
  void OnEach(const std::string& sql) const {
    for (MYSQL* const at : {east, west}) {
      if (mysql_query(at, sql.c_str()) != 0)
        Fail(absl::UnavailableError(mysql_error(at)));
    }
  }
  void Update() const {
    OnEach(
        absl::StrCat("UPDATE account SET money = money + 1 WHERE id = ", id));
  }

  int id;
  MYSQL* east;
  MYSQL* west;
};

void CompareOn(MysqlServer::Product product, const char* name) {
  const MysqlServer east(product, WithBinaryLog());
  const MysqlServer west(product, WithBinaryLog());
  std::deque<MysqlSession> sessions;
  std::vector<MysqlClient> clients;
  for (int id = 0; id < 16; ++id) {
    const MysqlClient client = {id, sessions.emplace_back(east, "app").get(),
                                sessions.emplace_back(west, "app").get()};
    if (id == 0)
      client.OnBoth("CREATE TABLE account (id INT PRIMARY KEY, money INT)");
    client.OnBoth(absl::StrCat("INSERT INTO account VALUES (", id, ", 0)"));
    clients.push_back(client);
  }
  const auto east_db = MysqlDatabase::Open(OptionsFor(east)).value();
  const auto west_db = MysqlDatabase::Open(OptionsFor(west)).value();
  Databases all({east_db.get(), west_db.get()});

  const Contest::Side bare = Threads(&clients, [](const MysqlClient& client) {
    const std::string xid = absl::StrCat(" '", client.id, "'");
    client.OnEach("XA START" + xid);
    client.Update();
    for (const char* const step : {"XA END", "XA PREPARE", "XA COMMIT"})
      client.OnBoth(step + xid);
  });
  const Contest::Side ours = Threads(&clients, [&](const MysqlClient& client) {
    DatabaseTransaction txn(&all);
    absl::Status status = east_db->Begin(client.east, &txn);
    status.Update(west_db->Begin(client.west, &txn));
    if (!status.ok()) Fail(status);
    client.Update();
    status = txn.CommitOrError();
    if (!status.ok()) Fail(status);
  });
  bench::Hold({{name, "hand-written XA", ours, bare, 1, 100},
               {name, "hand-written XA", ours, bare, 16, 320}});
}

}  // namespace

void CompareOnMysql() {
  CompareOn(MysqlServer::Product::kMariaDb, "MariaDB");
  CompareOn(MysqlServer::Product::kMysql, "MySQL");
}

}  // namespace bench
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// RunTransaction and DatabaseTransaction beside hand-written XA, on two servers
// with binary logs.

#include <mysql.h>

#include <atomic>
#include <chrono>
#include <cstdio>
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
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/tcp_proxy.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"

namespace trivet {
namespace bench {
namespace {

constexpr int kClients = 16;

void RunOn(const std::vector<MYSQL*>& connections, const std::string& sql) {
  for (MYSQL* const at : connections) {
    if (mysql_send_query(at, sql.data(), sql.size()) != 0)
      Fail(absl::UnavailableError(mysql_error(at)));
  }
  for (MYSQL* const at : connections) {
    if (mysql_read_query_result(at) != 0)
      Fail(absl::UnavailableError(mysql_error(at)));
  }
}

struct MysqlClient {
  void OnEach(const std::string& sql) const {
    for (MYSQL* const at : {east, west}) RunOn({at}, sql);
  }
  void Update() const {
    OnEach(
        absl::StrCat("UPDATE account SET money = money + 1 WHERE id = ", id));
  }

  // The cheapest commit that can recover from a crash. Only west prepares, and
  // east stores the decision in its own transaction.
  void WithDecision(int number) const {
    const std::string xid = absl::StrCat(" '", id, "'");
    RunOn({east}, "BEGIN");
    RunOn({west}, "XA START" + xid);
    Update();
    for (const char* const step : {"XA END", "XA PREPARE"})
      RunOn({west}, step + xid);
    RunOn({east}, absl::StrCat("INSERT INTO decision VALUES (", number, ")"));
    RunOn({east}, "COMMIT");
    RunOn({west}, "XA COMMIT" + xid);
  }

  int id;
  MYSQL* east;
  MYSQL* west;
};

// The sides of the contests, on servers at these ports.
class MysqlSides {
 public:
  MysqlSides(const MysqlServer& east, int east_port, const MysqlServer& west,
             int west_port)
      : east_(MysqlDatabase::Open(OptionsFor(east)).value()),
        west_(MysqlDatabase::Open(OptionsFor(west)).value()) {
    for (int id = 0; id < kClients; ++id)
      clients_.push_back({id, Connect(east_port), Connect(west_port)});
  }

  const Contest::Side deciding =
      Threads(&clients_, [](const MysqlClient& client) {
        static std::atomic<int> decisions{0};
        client.WithDecision(++decisions);
      });
  const Contest::Side ours =
      Threads(&clients_, [this](const MysqlClient& client) {
        DatabaseTransaction txn(&all_);
        absl::Status status = east_->Begin(client.east, &txn);
        status.Update(west_->Begin(client.west, &txn));
        if (!status.ok()) Fail(status);
        client.Update();
        status = txn.CommitOrError();
        if (!status.ok()) Fail(status);
      });
  const Contest::Side at_once =
      Threads(&clients_, [this](const MysqlClient& client) {
        DatabaseTransaction txn(&all_);
        absl::Status status =
            txn.BeginAll({east_->On(client.east), west_->On(client.west)});
        if (!status.ok()) Fail(status);
        client.Update();
        status = txn.CommitOrError();
        if (!status.ok()) Fail(status);
      });
  const Contest::Side run =
      Threads(&clients_, [this](const MysqlClient& client) {
        const ConnectionSource<MYSQL> east(
            east_.get(), [&] { return client.east; }, [](MYSQL*, bool) {});
        const ConnectionSource<MYSQL> west(
            west_.get(), [&] { return client.west; }, [](MYSQL*, bool) {});
        const absl::Status status = RunTransaction(
            &all_, std::tie(east, west), absl::Minutes(1), [&](MYSQL*, MYSQL*) {
              client.Update();
              return absl::OkStatus();
            });
        if (!status.ok()) Fail(status);
      });

 private:
  MYSQL* Connect(int port) {
    MYSQL* const mysql =
        connections_.emplace_back(mysql_init(nullptr), &mysql_close).get();
    if (mysql_real_connect(mysql, "127.0.0.1", "app", "secret", "shop",
                           static_cast<unsigned>(port), nullptr, 0) == nullptr)
      Fail(absl::UnavailableError(mysql_error(mysql)));
    return mysql;
  }

  std::vector<std::unique_ptr<MYSQL, void (*)(MYSQL*)>> connections_;
  std::vector<MysqlClient> clients_;
  const std::unique_ptr<MysqlDatabase> east_;
  const std::unique_ptr<MysqlDatabase> west_;
  Databases all_{{east_.get(), west_.get()}};
};

void CompareOn(MysqlServer::Product product, const char* name) {
  const MysqlServer east(product, WithBinaryLog());
  const MysqlServer west(product, WithBinaryLog());
  for (const MysqlServer* const server : {&east, &west}) {
    const MysqlSession session(*server);
    session.Must(
        "CREATE TABLE account (id INT PRIMARY KEY, money INT);"
        "CREATE TABLE decision (txn INT PRIMARY KEY)");
    for (int id = 0; id < kClients; ++id)
      session.Must(absl::StrCat("INSERT INTO account VALUES (", id, ", 0)"));
  }
  const MysqlSides near(east, east.port(), west, west.port());
  std::vector<Contest> contests;
  for (const auto& [clients, times] : {std::pair(1, 100), {kClients, 320}}) {
    contests.push_back({absl::StrCat(name, ", RunTransaction"), "by hand",
                        near.run, near.deciding, clients, times});
    contests.push_back(
        {name, "by hand", near.ours, near.deciding, clients, times});
  }
  const TcpProxy distant_east(east.port(), std::chrono::milliseconds(5));
  const TcpProxy distant_west(west.port(), std::chrono::milliseconds(5));
  const MysqlSides distant(east, distant_east.port(), west,
                           distant_west.port());
  contests.push_back({absl::StrCat(name, " at 10 ms, RunTransaction"),
                      "by hand", distant.run, distant.deciding, 1, 3});
  Hold(contests);

  // The round trips in a row show in the time that a delay of each adds.
  constexpr absl::Duration kAdded = absl::Milliseconds(40);
  constexpr int kTimes = 5;
  const TcpProxy to_east(east.port(), absl::ToChronoMicroseconds(kAdded / 2));
  const TcpProxy to_west(west.port(), absl::ToChronoMicroseconds(kAdded / 2));
  const MysqlSides far(east, to_east.port(), west, to_west.port());
  const auto round_trips = [&](const Contest::Side MysqlSides::*side) {
    return absl::FDivDuration((far.*side)(1, kTimes) - (near.*side)(1, kTimes),
                              kAdded * kTimes);
  };
  std::printf(
      "\nRound trips: %.1f by hand, %.1f by trivet, %.1f with BeginAll.\n\n",
      round_trips(&MysqlSides::deciding), round_trips(&MysqlSides::ours),
      round_trips(&MysqlSides::at_once));
}

}  // namespace

void CompareOnMysql() {
  CompareOn(MysqlServer::Product::kMariaDb, "MariaDB");
  CompareOn(MysqlServer::Product::kMysql, "MySQL");
}

}  // namespace bench
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// A payment through Commit beside the same one by hand with libpq, on three
// servers that sync: east, west, and one for the logs or the decision. The
// roles share this process. With N clients, latency is N times the printed
// time. A payment returns at its decision, unless its row names `await_apply`.

#include <libpq-fe.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdio>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/tcp_proxy.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace bench {
namespace {

constexpr int kClients = 16;  // Also the number of each resource's connections.
constexpr int kManyClients = 32;  // Only for trivet's own sides.
constexpr int kAccounts = 960;
constexpr absl::Duration kAdded = absl::Milliseconds(10);
constexpr char kUpdate[] =
    "UPDATE account SET cents = cents + 1 WHERE id = $1 RETURNING cents";
constexpr char kTables[] = R"sql(
CREATE TABLE account (id int PRIMARY KEY, cents int);
INSERT INTO account SELECT generate_series(0, 999), 0;
CREATE TABLE record (txn text PRIMARY KEY);
CREATE TABLE request (key text PRIMARY KEY, work text, result text, committed timestamptz DEFAULT now());
CREATE INDEX ON request (committed))sql";

enum class Ending {
  kDecided,
  kApplied,
  kRefused,  // West stores a refusal, and east rolls its branch back.
};

using Connection = std::unique_ptr<PGconn, void (*)(PGconn*)>;

// Runs `sql` on all connections in parallel.
void Run(const std::vector<PGconn*>& connections, const std::string& sql,
         const char* parameter = nullptr) {
  for (PGconn* const connection : connections) {
    const int sent =
        parameter == nullptr
            ? PQsendQuery(connection, sql.c_str())
            : PQsendQueryParams(connection, sql.c_str(), 1, nullptr, &parameter,
                                nullptr, nullptr, 0);
    if (sent == 0) Fail(absl::UnavailableError(PQerrorMessage(connection)));
  }
  for (PGconn* const connection : connections) {
    while (PGresult* const result = PQgetResult(connection)) {
      if (PQresultStatus(result) == PGRES_FATAL_ERROR)
        Fail(absl::UnavailableError(PQerrorMessage(connection)));
      PQclear(result);
    }
  }
}

struct Client {
  // `same_writes`: also a key, a marker and a logged vote for each branch.
  void Pay(const std::string& key, const std::string& account,
           bool same_writes) const {
    const std::vector<PGconn*> both = {east.get(), west.get()};
    const std::string quoted = "'" + key + "'";
    const std::string record = "INSERT INTO record VALUES (" + quoted;
    Run(both, same_writes ? "BEGIN; SELECT * FROM request WHERE key = " + quoted
                          : "BEGIN");
    Run(both, kUpdate, account.c_str());
    Run(both,
        absl::StrCat(same_writes
                         ? absl::StrCat("INSERT INTO request VALUES (", quoted,
                                        ", '1', '1');", record, ");")
                         : "",
                     "PREPARE TRANSACTION ", quoted));
    if (same_writes)
      Run({log.get(), second_log.get()}, record + " || pg_backend_pid())");
    Run({log.get()}, record + ")");
    Run(both, "COMMIT PREPARED " + quoted);
  }

  Connection east;
  Connection west;
  Connection log;
  Connection second_log;
};

class DistantTransport : public InProcessTransport {
 public:
  DistantTransport(Executor* executor, absl::Duration delay)
      : InProcessTransport(executor), delay_(delay) {}

  void Send(Envelope envelope) override {
    AfterDelay([this, late = std::move(envelope)]() mutable {
      InProcessTransport::Send(std::move(late));
    });
  }

  void AfterDelay(Executor::Task task) {
    if (delay_ == absl::ZeroDuration()) return std::move(task)();
    wire_->PostAt(wire_->Now() + delay_, std::move(task));
  }

 private:
  const absl::Duration delay_;
  const std::unique_ptr<ThreadExecutor> wire_ =
      ThreadExecutor::Create({1}).value();
};

class Rig {
 public:
  Rig(absl::Duration round_trip, absl::Duration sync)
      : urls_(StartServers(round_trip, sync)),
        transport_(threads_.get(), round_trip / 2) {
    const auto connect = [this](size_t server) {
      return Connection(PQconnectdb(urls_[server].c_str()), PQfinish);
    };
    for (int i = 0; i < kClients; ++i)
      clients_.push_back({connect(0), connect(1), connect(2), connect(2)});
    Run({clients_[0].east.get(), clients_[0].west.get(), clients_[0].log.get()},
        kTables);
    const RoleNetwork net(threads_.get(), &transport_);
    ElectedOptions where = {urls_[2], /*create=*/true};
    where.callers = {"web"};
    const auto update =
        [](SqlSession& sql,
           const std::string& account) -> absl::StatusOr<std::string> {
      const auto rows = sql.Run(kUpdate, {account});
      if (rows.empty()) return absl::FailedPreconditionError("no such account");
      return rows[0][0].text;
    };
    for (const char* const name : {"east", "west"}) {
      data_.push_back(
          PostgresResource::Open({urls_[data_.size()]}, update, {kClients})
              .value());
      roles_.push_back(
          ElectedParticipant::Start(net, name, data_.back().get(), where)
              .value());
    }
    bank_ = ElectedCoordinator::Start(net, "bank", where).value();
    const auto carry = [this](const std::string& /*address*/, std::string call,
                              absl::Duration /*timeout*/,
                              CoordinatorClient::ReplyDone done) {
      transport_.AfterDelay(
          [this, bytes = std::move(call), tell = std::move(done)]() mutable {
            bank_->ServeCall(
                "web", bytes,
                [this, back = std::move(tell)](std::string reply) mutable {
                  transport_.AfterDelay([to = std::move(back),
                                         answer = std::move(reply)]() mutable {
                    std::move(to)(std::move(answer));
                  });
                });
          });
    };
    client_ = CoordinatorClient::Create("bank", {"bank"}, carry).value();
  }

  Contest::Side Ours(Ending ending) { return Through(bank_.get(), ending); }
  Contest::Side FromAFrontEnd() {
    return Through(client_.get(), Ending::kDecided);
  }
  template <typename Coordinator>
  Contest::Side Through(Coordinator* bank, Ending ending) {
    return Threads([bank, ending](size_t /*client*/, const std::string& key,
                                  const std::string& account) {
      const bool is_refused = ending == Ending::kRefused;
      CommitOptions options;
      options.await_apply = ending != Ending::kDecided;
      const absl::Status status =
          bank->Commit(
                  key,
                  {{"east", account}, {"west", is_refused ? "-1" : account}},
                  absl::Seconds(30), options)
              .status();
      if (is_refused ? RefusalOf(status).ok() : !status.ok()) Fail(status);
    });
  }
  Contest::Side ByHand(bool same_writes) {
    return Threads([this, same_writes](size_t client, const std::string& key,
                                       const std::string& account) {
      clients_.at(client).Pay(key, account, same_writes);
    });
  }

 private:
  using Pay = std::function<void(size_t client, const std::string& key,
                                 const std::string& account)>;

  std::vector<std::string> StartServers(absl::Duration round_trip,
                                        absl::Duration sync) {
    std::vector<std::string> urls;
    for (const char* const name : {"east", "west", "logs"}) {
      int port = servers_
                     .emplace_back(std::vector<std::string>{
                         "max_prepared_transactions=64", "max_connections=70",
                         "fsync=on", "commit_siblings=0",
                         absl::StrCat("commit_delay=",
                                      absl::ToInt64Microseconds(sync)),
                         absl::StrCat("trivet.name=", name)})
                     .port();
      if (round_trip != absl::ZeroDuration())
        port =
            proxies_
                .emplace_back(port, absl::ToChronoMicroseconds(round_trip / 2))
                .port();
      urls.push_back(absl::StrCat("postgres://postgres@127.0.0.1:", port,
                                  "/postgres?sslmode=disable"));
    }
    return urls;
  }

  // No two clients share an account.
  Contest::Side Threads(Pay pay) {
    return [this, one = std::move(pay)](int in_flight, int times) {
      return TimeOf([&] {
        std::vector<std::thread> threads;
        threads.reserve(kManyClients);
        const int stride = std::max(in_flight, kClients);
        for (int i = 0; i < in_flight; ++i) {
          threads.emplace_back([&, i] {
            for (int n = 0; n < times / in_flight; ++n)
              one(static_cast<size_t>(i), absl::StrCat("key-", ++keys_),
                  absl::StrCat(i + stride * n % kAccounts));
          });
        }
        for (std::thread& thread : threads) thread.join();
      });
    };
  }

  std::deque<PostgresServer> servers_;
  std::deque<TcpProxy> proxies_;
  const std::vector<std::string> urls_;
  std::vector<Client> clients_;
  std::atomic<int> keys_{0};
  const std::unique_ptr<ThreadExecutor> threads_ =
      ThreadExecutor::Create().value();
  DistantTransport transport_;
  std::vector<std::unique_ptr<PostgresResource>> data_;
  std::vector<std::unique_ptr<ElectedParticipant>> roles_;
  std::unique_ptr<ElectedCoordinator> bank_;
  std::unique_ptr<CoordinatorClient> client_;
};

// Returns a lone client's latencies: by hand, with the same writes, ours, ours
// through a CoordinatorClient, ours with `await_apply`, and that of a refusal.
// Without a `name`, it prints no table.
std::vector<absl::Duration> Measure(const std::string& name,
                                    absl::Duration round_trip,
                                    absl::Duration sync) {
  Rig rig(round_trip, sync);
  const int each = std::max(round_trip, sync) == absl::ZeroDuration() ? 50 : 8;
  const std::vector<Contest::Side> sides = {
      rig.ByHand(false),          rig.ByHand(true),
      rig.Ours(Ending::kDecided), rig.FromAFrontEnd(),
      rig.Ours(Ending::kApplied), rig.Ours(Ending::kRefused)};
  sides[2](kClients, 4 * kClients);  // Opens the connections.
  std::vector<Contest> contests;
  for (const int clients : {1, kClients}) {
    contests.push_back(
        {name, "by hand", sides[2], sides[0], clients, each * clients});
    contests.push_back(
        {name, "same writes", sides[2], sides[1], clients, each * clients});
    contests.push_back({name + ", from a front end", "same writes", sides[3],
                        sides[1], clients, each * clients});
  }
  for (const int clients : {1, kManyClients}) {
    contests.push_back({name + ", `await_apply`", "without it", sides[4],
                        sides[2], clients, each * clients});
    contests.push_back({name + ", refusals", "commits without `await_apply`",
                        sides[5], sides[2], clients, each * clients});
  }
  if (!name.empty()) Hold(contests);
  constexpr int kPayments = 40;
  std::vector<absl::Duration> latencies;
  latencies.reserve(sides.size());
  for (const Contest::Side& side : sides)
    latencies.push_back(side(1, kPayments) / kPayments);
  return latencies;
}

// What a payment awaits in a row shows in how much a delay of each adds.
void Compare() {
  const absl::Duration none = absl::ZeroDuration();
  const auto near = Measure("loopback", none, none);
  const auto far = Measure("10 ms a round trip", kAdded, none);
  const auto slow_disk = Measure("", none, kAdded);
  std::printf(
      "\n| in a row | by hand | same writes | trivet | from a front end "
      "| `await_apply` | refusal |\n|---|---|---|---|---|---|---|\n");
  for (const auto* const delayed : {&far, &slow_disk}) {
    std::printf("| %s |", delayed == &far ? "round trips" : "syncs");
    for (size_t i = 0; i < near.size(); ++i)
      std::printf(" %.1f |",
                  absl::FDivDuration((*delayed)[i] - near[i], kAdded));
    std::printf("\n");
  }
}

}  // namespace
}  // namespace bench
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an exception ends the run.
int main() { trivet::bench::Compare(); }

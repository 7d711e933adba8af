// SPDX-License-Identifier: Apache-2.0
//
//   postgres_branches libpq|libpq-keyed|plain|keyed CLIENTS BRANCHES URL
//
// Prints branches a second. Each updates its client's own row, is prepared, and
// is then committed: through bare libpq, or through a PostgresResource without
// or with a request key. A keyed branch also commits a marker, and libpq-keyed
// makes the same writes.

#include <libpq-fe.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "src/txn/audit/markers.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace {

constexpr char kUpdate[] =
    "UPDATE bench SET n = n + 1 WHERE id = $1 RETURNING n";

void Require(bool condition, const std::string& otherwise) {
  if (condition) return;
  std::cerr << "postgres_branches: " << otherwise << "\n";
  std::_Exit(1);
}

class Libpq {
 public:
  explicit Libpq(const std::string& url)
      : connection_(PQconnectdb(url.c_str()), PQfinish) {}

  void Run(const std::string& sql, const char* parameter = nullptr) const {
    PGresult* const result =
        parameter == nullptr
            ? PQexec(connection_.get(), sql.c_str())
            : PQexecParams(connection_.get(), sql.c_str(), 1, nullptr,
                           &parameter, nullptr, nullptr, 0);
    const ExecStatusType status = PQresultStatus(result);
    PQclear(result);
    Require(status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK,
            PQerrorMessage(connection_.get()));
  }

  void RunBranch(const TxnId& id, const std::string& row, bool is_keyed) const {
    const std::string key = "'" + id.ToString() + "'";
    Run(is_keyed ? "BEGIN; SELECT * FROM trivet_request WHERE participant = "
                   "'bench' AND key = " +
                       key
                 : "BEGIN");
    Run(kUpdate, row.c_str());
    const std::string writes = absl::StrCat(
        "INSERT INTO trivet_request VALUES ('bench', ", key,
        ", '1', '1'); INSERT INTO trivet_marker VALUES ('bench', 'bench#1', ",
        id.number.epoch, ", ", id.number.sequence, "); ");
    Run((is_keyed ? writes : "") + "PREPARE TRANSACTION " + key);
    Run("COMMIT PREPARED '" + id.ToString() + "'");
  }

 private:
  std::unique_ptr<PGconn, void (*)(PGconn*)> connection_;
};

// As in a participant, the callback of the vote goes on.
void RunBranch(PostgresResource* resource, const TxnId& id,
               const std::string& key, const std::string& row) {
  std::promise<absl::Status> applied;
  auto result = applied.get_future();
  auto commit = [&, promise = std::move(applied)](const Vote& vote) mutable {
    Require(vote.kind == Vote::kYes, vote.reason);
    resource->Apply(
        id, Decision::kCommit, "",
        [done = std::move(promise)](const absl::Status& status) mutable {
          done.set_value(status);
        });
  };
  if (key.empty()) {
    resource->Prepare(id, row, std::move(commit));
  } else {
    resource->PrepareOnce(id, {key, row}, std::move(commit));
  }
  const absl::Status status = result.get();
  Require(status.ok(), status.ToString());
}

void Measure(const std::string& mode, size_t clients, uint64_t branches,
             const std::string& url) {
  Libpq(url).Run(
      absl::StrCat("SET client_min_messages = warning; DROP TABLE IF EXISTS "
                   "bench, trivet_participant, trivet_request, trivet_marker, "
                   "trivet_refusal, trivet_tally, trivet_term;"
                   "CREATE TABLE bench (id int PRIMARY KEY, n int);"
                   "INSERT INTO bench SELECT generate_series(0, ",
                   clients, "), 0"));
  const auto update = [](SqlSession& sql, const std::string& row) {
    const auto rows = sql.Run(kUpdate, {row});
    return rows.empty() ? "" : rows[0][0].text;
  };
  const auto resource =
      PostgresResource::Open({url}, update, {static_cast<int>(clients)})
          .value();
  const bool is_keyed = absl::EndsWith(mode, "keyed");
  const bool is_bare = absl::StartsWith(mode, "libpq");
  Require((is_keyed ? internal::ResourceAccess::FenceWithMarkers(resource.get(),
                                                                 "bench", 1, {})
                    : resource->Fence("bench", 1))
              .ok(),
          "cannot fence");
  std::vector<Libpq> connections;
  while (is_bare && connections.size() < clients) connections.emplace_back(url);

  const auto run = [&](uint64_t from, uint64_t to) {
    std::vector<std::thread> threads;
    threads.reserve(clients);
    for (size_t client = 0; client < clients; ++client) {
      threads.emplace_back([&, client] {
        for (uint64_t i = from; i < to; ++i) {
          const TxnId id = {"bench#1", {client, i}};
          const std::string row = std::to_string(client);
          if (is_bare) {
            connections[client].RunBranch(id, row, is_keyed);
          } else {
            RunBranch(resource.get(), id, is_keyed ? id.ToString() : "", row);
          }
        }
      });
    }
    for (std::thread& thread : threads) thread.join();
  };
  constexpr uint64_t kWarmUp = 20;  // Opens the connections.
  const uint64_t each = branches / clients;
  run(0, kWarmUp);
  const absl::Time begin = absl::Now();
  run(kWarmUp, kWarmUp + each);
  const double seconds = absl::ToDoubleSeconds(absl::Now() - begin);
  std::cout << static_cast<int>(static_cast<double>(each * clients) / seconds)
            << " 0\n";
}

}  // namespace
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an error ends the measurement.
int main(int argc, char** argv) {
  size_t clients = 0;
  uint64_t branches = 0;
  trivet::Require(
      argc == 5 && absl::SimpleAtoi(argv[2], &clients) && clients > 0 &&
          absl::SimpleAtoi(argv[3], &branches),
      "expected: libpq|libpq-keyed|plain|keyed CLIENTS BRANCHES URL");
  trivet::Measure(argv[1], clients, branches, argv[4]);
  return 0;
}

// SPDX-License-Identifier: Apache-2.0

#include <libpq-fe.h>
#include <sys/poll.h>

#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "bench/locks/stores.h"
#include "src/adapters/postgres/locks/postgres_sql.h"
#include "tests/servers/postgres_server.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_options.h"

namespace trivet {
namespace bench {
namespace {

using internal::PostgresSql;

constexpr char kChannel[] = "77";  // Of those that a release is told on.

// Runs our statements, prepared; all of those in flight in one transaction.
class Libpq {
 public:
  explicit Libpq(const std::string& to)
      : connection_(PQconnectdb(to.c_str()), PQfinish) {
    const PostgresSql sql("raw");
    Must(PQexec(connection_.get(), sql.make_leases.c_str()));
    // Without the server record, the statement would grant nothing.
    Must(PQexec(connection_.get(), sql.record_server.c_str()));
    for (const auto& [name, text] :
         {std::pair("anchor", &sql.anchor), std::pair("acquire", &sql.acquire),
          std::pair("release", &sql.release)}) {
      Must(PQprepare(connection_.get(), name, text->c_str(), 0, nullptr));
    }
  }

  void Listen() { Must(PQexec(connection_.get(), "LISTEN trivet_77")); }

  void Acquire(int locks) {
    Send(
        [&](const std::string& lock) {
          Ask("anchor", {lock});
          Ask("acquire", {lock, "me", "bench", "60000000", "60000000"});
        },
        locks);
    Hear();
  }
  void AskRelease(int locks) {
    Send(
        [&](const std::string& lock) {
          Ask("release", {lock, "me", kChannel});
        },
        locks);
  }
  void Hear() {
    // Of a pipeline each statement has its result and an end, and so has all.
    while (true) {
      PGresult* const result = PQgetResult(connection_.get());
      if (result == nullptr) continue;
      const bool over = PQresultStatus(result) == PGRES_PIPELINE_SYNC;
      Must(result);
      if (over) break;
    }
    PQexitPipelineMode(connection_.get());
  }

  void AwaitNotification() {
    while (true) {
      PGnotify* const heard = PQnotifies(connection_.get());
      if (heard != nullptr) return PQfreemem(heard);
      pollfd wait = {PQsocket(connection_.get()), POLLIN, 0};
      poll(&wait, 1, -1);
      PQconsumeInput(connection_.get());
    }
  }

 private:
  template <typename Each>
  void Send(const Each& each, int locks) {
    PQenterPipelineMode(connection_.get());
    for (int i = 0; i < locks; ++i) each(LockName(i));
    PQpipelineSync(connection_.get());
  }

  void Ask(const char* statement, const std::vector<std::string>& values) {
    std::vector<const char*> texts;
    for (const std::string& value : values) texts.push_back(value.c_str());
    if (PQsendQueryPrepared(connection_.get(), statement,
                            static_cast<int>(texts.size()), texts.data(),
                            nullptr, nullptr, 0) == 0) {
      Must(nullptr);
    }
  }

  void Must(PGresult* result) const {
    const ExecStatusType status = PQresultStatus(result);
    PQclear(result);
    if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK ||
        status == PGRES_PIPELINE_SYNC) {
      return;
    }
    std::cerr << "cannot measure: " << PQerrorMessage(connection_.get());
    std::exit(1);
  }

  const std::unique_ptr<PGconn, void (*)(PGconn*)> connection_;
};

struct Postgres {
  PostgresServer server{{"fsync=on"}};  // As its users have it.
  const std::string to = "host=127.0.0.1 user=postgres dbname=postgres port=" +
                         std::to_string(server.port());
  std::unique_ptr<LockBackend> backend;
  std::unique_ptr<LockBackend> other;
  Libpq raw{to};
  Libpq raw_other{to};
};

}  // namespace

std::vector<Contest> PostgresContests() {
  const auto postgres = std::make_shared<Postgres>();
  PostgresOptions options;
  options.connection = postgres->to;
  postgres->backend = *PostgresLockBackend::Open(options);
  postgres->other = *PostgresLockBackend::Open(options);
  postgres->raw_other.Listen();
  const Contest::Side ours = AcquireAndRelease(postgres->backend.get());
  const Contest::Side theirs = [postgres](int in_flight, int times) {
    return TimeOf([&] {
      for (int done = 0; done < times; done += in_flight) {
        postgres->raw.Acquire(in_flight);
        postgres->raw.AskRelease(in_flight);
        postgres->raw.Hear();
      }
    });
  };
  const Contest::Side hand_over = [postgres](int, int times) {
    absl::Duration taken;
    for (int i = 0; i < times; ++i) {
      postgres->raw.Acquire(1);
      Settle();
      taken += TimeOf([&] {
        postgres->raw.AskRelease(1);
        postgres->raw_other.AwaitNotification();
        postgres->raw_other.Acquire(1);
      });
      postgres->raw.Hear();
      postgres->raw_other.AskRelease(1);
      postgres->raw_other.Hear();
      postgres->raw_other.AwaitNotification();
    }
    return taken;
  };
  const char* const rival = "libpq, the same statements, prepared";
  return {
      {"PostgreSQL", rival, ours, theirs, 1},
      {"PostgreSQL", rival, ours, theirs, 32},
      {"PostgreSQL, hand-over", rival,
       HandOver(postgres->backend.get(), postgres->other.get()), hand_over, 1}};
}

}  // namespace bench
}  // namespace trivet

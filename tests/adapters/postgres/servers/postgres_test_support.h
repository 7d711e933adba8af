// SPDX-License-Identifier: Apache-2.0
//
// What the tests of the PostgreSQL adapter share.

#ifndef TRIVET_TESTS_ADAPTERS_POSTGRES_SERVERS_POSTGRES_TEST_SUPPORT_H_
#define TRIVET_TESTS_ADAPTERS_POSTGRES_SERVERS_POSTGRES_TEST_SUPPORT_H_

#include <libpq-fe.h>

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/lease_calls.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {

inline std::string ConnectionTo(int port) {
  return "host=127.0.0.1 user=postgres dbname=postgres port=" +
         std::to_string(port);
}

// Another client, which waits for its answers.
class Session {
 public:
  explicit Session(const std::string& connection)
      : connection_(PQconnectdb(connection.c_str()), PQfinish) {
    EXPECT_EQ(PQstatus(get()), CONNECTION_OK) << PQerrorMessage(get());
    PQsetNoticeProcessor(
        get(), [](void*, const char*) {}, nullptr);
  }
  explicit Session(const PostgresServer& server)
      : Session(ConnectionTo(server.port())) {}

  PGconn* get() const { return connection_.get(); }

  // The first value that it answers; "": none, "NULL"; or the SQLSTATE of an
  // error.
  std::string Run(const std::string& sql) {
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(
        PQexec(get(), sql.c_str()), PQclear);
    const char* const state =
        PQresultErrorField(result.get(), PG_DIAG_SQLSTATE);
    if (state != nullptr) return state;
    if (PQstatus(get()) != CONNECTION_OK) return "gone";
    if (PQntuples(result.get()) == 0 || PQnfields(result.get()) == 0) return "";
    if (PQgetisnull(result.get(), 0, 0) != 0) return "NULL";
    return PQgetvalue(result.get(), 0, 0);
  }

 private:
  const std::unique_ptr<PGconn, void (*)(PGconn*)> connection_;
};

inline std::unique_ptr<PostgresLockBackend> Open(
    const PostgresOptions& options) {
  auto backend = PostgresLockBackend::Open(options);
  EXPECT_TRUE(backend.ok()) << backend.status();
  return *std::move(backend);
}

// Many clients, each of which has the lock many times.
inline void ContendFor(const std::string& lock,
                       const PostgresOptions& options) {
  constexpr absl::Duration kLong = absl::Minutes(10);
  std::vector<std::thread> clients;
  SharedState state;
  uint64_t last = 0;
  for (int i = 0; i < 6; ++i) {
    clients.emplace_back([&, i] {
      const auto backend = Open(options);
      const LeaseKey key = {lock, "lease " + std::to_string(i), "host"};
      for (int n = 0; n < 20; ++n) {
        uint64_t token = 0;
        while (token == 0) {
          token = TokenOf(AcquireWhenUp(backend.get(), key, kLong));
        }
        state.Update([&] {
          EXPECT_GT(token, last);
          last = token;
        });
        EXPECT_EQ(TokenOf(RenewWhenUp(backend.get(), key, kLong)), token);
        EXPECT_TRUE(*WhenUp([&] { return Release(backend.get(), key); }));
      }
    });
  }
  for (std::thread& client : clients) client.join();
}

inline PostgresOptions At(const PostgresServer& server) {
  PostgresOptions options;
  options.connection = ConnectionTo(server.port());
  return options;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_POSTGRES_SERVERS_POSTGRES_TEST_SUPPORT_H_

// SPDX-License-Identifier: Apache-2.0
//
// SessionPool: an application's pool of connections to one PostgreSQL database.
//
// Thread safety: thread-safe. Read the counts only while no call is running.

#ifndef TRIVET_TESTS_PARTS_DATABASES_SERVERS_SESSION_POOL_H_
#define TRIVET_TESTS_PARTS_DATABASES_SERVERS_SESSION_POOL_H_

#include <libpq-fe.h>

#include <deque>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/run_transaction.h"

namespace trivet {

inline absl::Status RunStatement(PGconn* connection, const std::string& sql) {
  PGresult* const result = PQexec(connection, sql.c_str());
  absl::Status status = PostgresDatabase::StatusOfStatement(connection, result);
  PQclear(result);
  return status;
}

class SessionPool {
 public:
  SessionPool(PostgresDatabase* database, std::string url)
      : source(
            database, [this] { return Take(); },
            [this](PGconn* used, bool is_reusable) {
              GiveBack(used, is_reusable);
            }),
        url_(std::move(url)) {}
  ~SessionPool() { CloseIdle(); }

  // Opens `count` more idle connections.
  void Fill(int count) {
    for (int i = 0; i < count; ++i) idle_.push_back(Connect());
  }

  const ConnectionSource<PGconn> source;
  std::string first_statement;  // It runs on each new connection.
  bool empties_after_a_discard = false;
  int takes = 0;
  int discards = 0;

 private:
  PGconn* Connect() const {
    PGconn* const connection = PQconnectdb(url_.c_str());
    PQsetNoticeProcessor(
        connection, [](void*, const char*) {}, nullptr);
    RunStatement(connection, first_statement).IgnoreError();
    return connection;
  }

  PGconn* Take() {
    const std::scoped_lock lock(mu_);
    ++takes;
    if (idle_.empty()) return Connect();
    PGconn* const oldest = idle_.front();
    idle_.pop_front();
    return oldest;
  }

  void GiveBack(PGconn* used, bool is_reusable) {
    const std::scoped_lock lock(mu_);
    if (is_reusable) return idle_.push_back(used);
    ++discards;
    PQfinish(used);
    if (empties_after_a_discard) CloseIdle();
  }

  void CloseIdle() {
    for (PGconn* const connection : idle_) PQfinish(connection);
    idle_.clear();
  }

  const std::string url_;
  std::mutex mu_;
  std::deque<PGconn*> idle_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_DATABASES_SERVERS_SESSION_POOL_H_

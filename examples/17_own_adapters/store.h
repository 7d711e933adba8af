// SPDX-License-Identifier: Apache-2.0
//
// Store: one connection to an SQLite file, whose calls block. Replace this
// class with your store's client, and keep these rules:
//
//   * A transaction is synced before it is reported as successful.
//   * Every error of the store becomes kUnavailable. To trivet, kAborted
//     promises that nothing was written, which a failed commit cannot promise.
//   * Each call has a timeout, because a stop waits for the running call.
//   * A connection that has broken is opened again by the next transaction.
//     SQLite's connections do not break.
//   * A database server ends an idle transaction well within the lock's ttl, as
//     with MariaDB's idle_transaction_timeout. Otherwise one paused process,
//     even a standby, keeps its rows locked and stops all others.
//   * With a distant server, a transaction needs few round trips, because each
//     adapter runs one transaction at a time. Send its statements together, and
//     insert a log's records with one statement.
//
// Only one thread at a time may use a Store.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_STORE_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_STORE_H_

#include <sqlite3.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"

// Values are always passed as parameters, and never pasted into the SQL. Use
// Bytes for trivet's ids, keys and records, which may contain any byte values.
struct Text {
  std::string_view value;
};
struct Bytes {
  std::string_view value;
};
using Parameter = std::variant<int64_t, Text, Bytes>;

// One value of a result, as a number and as a string.
struct Cell {
  int64_t number = 0;
  std::string string;
};
using Row = std::vector<Cell>;

class Store {
 public:
  // Creates the file `path`, and runs the statements of `schema` in it.
  static absl::Status Create(const std::string& path, const char* schema) {
    Store store(path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
    store.RunScript(schema);
    store.RunScript("PRAGMA journal_mode = WAL");
    return store.error_;
  }

  // Opens a file that Create has made. Never creates one, because a new log
  // would forget its decisions, and new leases would issue old tokens again.
  static absl::StatusOr<Store> Open(const std::string& path) {
    if (access(path.c_str(), F_OK) != 0 && errno == ENOENT) {
      return absl::NotFoundError(
          path + " is missing; if it was lost, put it back, and create none");
    }
    Store store(path, SQLITE_OPEN_READWRITE);
    const Cell tables = store.Get("SELECT count(*) FROM sqlite_schema");
    if (!store.error_.ok()) return store.error_;
    if (tables.number == 0) return absl::DataLossError(path + " is empty");
    return store;
  }

  // Runs `body`, which returns a Status or StatusOr, in one transaction. If
  // `body` returns an error, the transaction is rolled back.
  //
  // If a statement or the commit fails, Transact returns that error in place of
  // the result of `body`. The transaction may then have committed or not. So
  // `body` must have no effect outside of the store, such as a reply.
  template <typename Body>
  auto Transact(Body body) -> decltype(body()) {
    error_ = absl::OkStatus();
    // IMMEDIATE keeps other writers out, so what `body` reads stays true until
    // the commit. On a server, lock the table's `head` row for the same effect.
    Run("BEGIN IMMEDIATE");
    auto result = body();
    if (result.ok()) Run("COMMIT");
    if (sqlite3_get_autocommit(db_.get()) == 0) RunScript("ROLLBACK");
    if (!error_.ok()) return error_;
    return result;
  }

  // Runs one statement inside Transact. After an error, this statement and all
  // later ones of the transaction do nothing and return no rows.
  std::vector<Row> Run(const char* sql,
                       const std::vector<Parameter>& parameters = {}) {
    if (!error_.ok()) return {};
    sqlite3_stmt* statement = nullptr;
    int code = sqlite3_prepare_v2(db_.get(), sql, -1, &statement, nullptr);
    int position = 0;
    for (const Parameter& parameter : parameters) {
      if (code == SQLITE_OK) code = Bind(statement, ++position, parameter);
    }
    if (code == SQLITE_OK) code = sqlite3_step(statement);
    std::vector<Row> rows;
    while (code == SQLITE_ROW) {
      rows.push_back(ReadRow(statement));
      code = sqlite3_step(statement);
    }
    if (code != SQLITE_DONE) {
      NoteError();
      rows.clear();
    }
    sqlite3_finalize(statement);
    return rows;
  }

  // Like Run, but returns only the first value, or 0 and "" if there is none.
  Cell Get(const char* sql, const std::vector<Parameter>& parameters = {}) {
    const std::vector<Row> rows = Run(sql, parameters);
    return rows.empty() ? Cell() : rows[0][0];
  }

 private:
  struct Closer {
    void operator()(sqlite3* db) const { sqlite3_close(db); }
  };

  Store(std::string path, int flags) : path_(std::move(path)) {
    sqlite3* db = nullptr;
    const int code = sqlite3_open_v2(path_.c_str(), &db, flags, nullptr);
    db_.reset(db);
    if (code != SQLITE_OK) {
      NoteError();
      return;
    }
    sqlite3_busy_timeout(db, /*ms=*/5000);
    RunScript("PRAGMA synchronous = FULL");
  }

  void RunScript(const char* sql) {
    if (sqlite3_exec(db_.get(), sql, nullptr, nullptr, nullptr) != SQLITE_OK)
      NoteError();
  }

  // Keeps the first error, which is the cause of any later ones.
  void NoteError() {
    error_.Update(absl::UnavailableError(
        absl::StrCat(path_, ": ", sqlite3_errmsg(db_.get()))));
  }

  static int Bind(sqlite3_stmt* statement, int position,
                  const Parameter& parameter) {
    if (const auto* text = std::get_if<Text>(&parameter)) {
      return sqlite3_bind_text64(statement, position, Data(text->value),
                                 text->value.size(), nullptr, SQLITE_UTF8);
    }
    if (const auto* bytes = std::get_if<Bytes>(&parameter)) {
      return sqlite3_bind_blob64(statement, position, Data(bytes->value),
                                 bytes->value.size(), nullptr);
    }
    return sqlite3_bind_int64(statement, position,
                              *std::get_if<int64_t>(&parameter));
  }

  // SQLite would store a null pointer as NULL, and not as an empty value.
  static const char* Data(std::string_view value) {
    return value.empty() ? "" : value.data();
  }

  static Row ReadRow(sqlite3_stmt* statement) {
    Row row;
    for (int column = 0; column < sqlite3_column_count(statement); ++column) {
      Cell& cell = row.emplace_back();
      cell.number = sqlite3_column_int64(statement, column);
      const void* data = sqlite3_column_blob(statement, column);
      const int size = sqlite3_column_bytes(statement, column);
      if (data == nullptr) continue;
      cell.string.assign(static_cast<const char*>(data),
                         static_cast<size_t>(size));
    }
    return row;
  }

  std::string path_;
  std::unique_ptr<sqlite3, Closer> db_;
  absl::Status error_;
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_STORE_H_

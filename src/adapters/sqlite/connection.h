// SPDX-License-Identifier: Apache-2.0
//
// SqliteConnection: an RAII wrapper for a SQLite connection. Every error names
// the file.
//
//   absl::StatusOr<SqlRow> row =
//       database->Run("SELECT token FROM lease WHERE lock = ?1", {name});
//   if (row.ok() && row->found()) return row->Int(0);
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_CONNECTION_H_

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/sqlite/connection_count.h"
#include "src/adapters/sqlite/locking_vfs.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Converts a SQLite result code to a Status with the message "what:
// explanation".
absl::Status SqliteError(std::string_view what, int code,
                         const char* explanation);

// A statement's argument, which is bound as NULL, INTEGER or BLOB.
using SqlArgument = std::variant<std::monostate, int64_t, std::string_view>;

// The first row of a statement's result. Reading a column of the wrong type,
// such as a text in place of a blob, sets damaged(), so check that after
// reading all columns.
class SqlRow {
 public:
  bool found() const { return !columns_.empty(); }

  // REQUIRES: found().
  int64_t Int(size_t column);
  std::string Bytes(size_t column);
  bool damaged() const { return damaged_; }

 private:
  friend class SqlStatement;
  std::vector<std::variant<std::monostate, int64_t, std::string>> columns_;
  bool damaged_ = false;
};

// A prepared statement. Does not own its connection.
class SqlStatement {
 public:
  static absl::StatusOr<SqlStatement> Prepare(sqlite3* connection,
                                              std::string_view sql);

  // Runs the statement to completion and returns its first row.
  absl::StatusOr<SqlRow> Run(std::initializer_list<SqlArgument> values);

 private:
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const {
      sqlite3_finalize(statement);
    }
  };
  explicit SqlStatement(sqlite3_stmt* statement) : statement_(statement) {}
  int Bind(std::initializer_list<SqlArgument> values);
  SqlRow ReadRow();

  std::unique_ptr<sqlite3_stmt, Finalize> statement_;
};

class TRIVET_EXPORT SqliteConnection {
 public:
  // Called while another connection holds the write lock. `times` counts the
  // earlier calls for this wait. Returns false to give up.
  using BusyHandler = std::function<bool(int times)>;

  // Opens the file in WAL mode, creating it if it is missing.
  static absl::StatusOr<std::unique_ptr<SqliteConnection>> Open(
      const std::string& path, BusyHandler busy_handler);
  ~SqliteConnection();
  SqliteConnection(const SqliteConnection&) = delete;
  SqliteConnection& operator=(const SqliteConnection&) = delete;

  // Runs `sql` and caches the prepared statement.
  absl::StatusOr<SqlRow> Run(std::string_view sql,
                             std::initializer_list<SqlArgument> values = {});

  // Like Run, for a statement whose rows do not matter.
  absl::Status Execute(std::string_view sql,
                       std::initializer_list<SqlArgument> values = {}) {
    return Run(sql, values).status();
  }

  // Begins a write transaction. If `durable` is set, Commit waits for the disk.
  // Returns kDataLoss if the file was moved, replaced or deleted.
  absl::Status Begin(bool durable);
  // Begins a transaction without taking the write lock. A later write fails if
  // another connection is writing.
  absl::Status BeginWithoutLock();
  absl::Status Commit();
  void Rollback();

  // The absolute path, with symbolic links resolved.
  std::string real_path() const {
    return sqlite3_db_filename(connection_, "main");
  }

  sqlite3* handle() const { return connection_; }

  // The first error from running a statement since Begin.
  const absl::Status& error() const { return error_; }

 private:
  SqliteConnection(std::string path, BusyHandler busy_handler);
  absl::Status Named(const absl::Status& status) const;
  absl::Status BeginWith(std::string_view sql);
  absl::Status UseWal();
  absl::Status CheckNotMoved();

  const std::string path_;
  std::string absolute_path_;
  std::string identity_;  // The FileIdentity of the file that is open.
  const BusyHandler busy_handler_;
  ConnectionCount guard_;
  std::unique_ptr<LockingVfs> vfs_;
  sqlite3* connection_ = nullptr;
  std::optional<bool> durable_;  // The current PRAGMA synchronous, if known.
  absl::Status error_;
  std::map<std::string, SqlStatement, std::less<>> statements_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_CONNECTION_H_

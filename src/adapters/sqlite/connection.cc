// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/connection.h"

#include <sqlite3.h>

#include <climits>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/sqlite/file_checks.h"
#include "src/adapters/sqlite/locking_vfs.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::StatusCode CodeOf(int code) {
  switch (code & 0xff) {
    case SQLITE_FULL:
      return absl::StatusCode::kResourceExhausted;
    case SQLITE_PERM:
    case SQLITE_READONLY:
    case SQLITE_AUTH:
      return absl::StatusCode::kPermissionDenied;
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
    case SQLITE_IOERR:
    case SQLITE_PROTOCOL:
    case SQLITE_NOMEM:
    case SQLITE_INTERRUPT:
    case SQLITE_CANTOPEN:
      return absl::StatusCode::kUnavailable;
    default:  // Corruption, or an unexpected table definition.
      return absl::StatusCode::kDataLoss;
  }
}

// SQLite's own message does not say why a file cannot be opened, and its errno
// may be that of a second, read-only attempt. So this checks the file's
// permissions itself.
absl::Status ErrorOf(sqlite3* connection, std::string_view what,
                     const char* path = nullptr) {
  const int code = sqlite3_errcode(connection) & 0xff;
  if (path == nullptr) path = sqlite3_db_filename(connection, "main");
  const bool has_errno = code == SQLITE_CANTOPEN || code == SQLITE_IOERR;
  if (path != nullptr && *path != '\0' &&
      (has_errno || code == SQLITE_READONLY)) {
    absl::Status cause = CheckDatabaseAccess(path);
    if (!cause.ok()) return cause;
    cause = FileError(path, sqlite3_system_errno(connection));
    if (has_errno && absl::IsResourceExhausted(cause)) return cause;
  }
  return SqliteError(what, code, sqlite3_errmsg(connection));
}

}  // namespace

absl::Status SqliteError(std::string_view what, int code,
                         const char* explanation) {
  return absl::Status(CodeOf(code), absl::StrCat(Sv(what), ": ", explanation));
}

// --- SqlRow ------------------------------------------------------------------

int64_t SqlRow::Int(size_t column) {
  const auto* const number = std::get_if<int64_t>(&columns_[column]);
  damaged_ = damaged_ || number == nullptr;
  return number != nullptr ? *number : 0;
}

std::string SqlRow::Bytes(size_t column) {
  auto* const bytes = std::get_if<std::string>(&columns_[column]);
  damaged_ = damaged_ || bytes == nullptr;
  return bytes != nullptr ? std::move(*bytes) : std::string();
}

// --- SqlStatement ------------------------------------------------------------

absl::StatusOr<SqlStatement> SqlStatement::Prepare(sqlite3* connection,
                                                   std::string_view sql) {
  sqlite3_stmt* statement = nullptr;
  const int code =
      sqlite3_prepare_v3(connection, sql.data(), static_cast<int>(sql.size()),
                         SQLITE_PREPARE_PERSISTENT, &statement, nullptr);
  if (code != SQLITE_OK) return ErrorOf(connection, "cannot prepare");
  return SqlStatement(statement);
}

// Blobs are not copied. Run clears the bindings before it returns.
int SqlStatement::Bind(std::initializer_list<SqlArgument> values) {
  int index = 0;
  for (const SqlArgument& value : values) {
    ++index;
    int code = SQLITE_OK;
    if (const auto* const number = std::get_if<int64_t>(&value)) {
      code = sqlite3_bind_int64(statement_.get(), index, *number);
    } else if (const auto* const bytes =
                   std::get_if<std::string_view>(&value)) {
      // An empty view may have a null pointer, which would bind NULL.
      code = sqlite3_bind_blob64(statement_.get(), index,
                                 bytes->empty() ? "" : bytes->data(),
                                 bytes->size(), SQLITE_STATIC);
    } else {
      code = sqlite3_bind_null(statement_.get(), index);
    }
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

SqlRow SqlStatement::ReadRow() {
  SqlRow row;
  const int columns = sqlite3_column_count(statement_.get());
  row.columns_.reserve(static_cast<size_t>(columns));
  for (int i = 0; i < columns; ++i) {
    auto& column = row.columns_.emplace_back();
    switch (sqlite3_column_type(statement_.get(), i)) {
      case SQLITE_INTEGER:
        column = int64_t{sqlite3_column_int64(statement_.get(), i)};
        break;
      case SQLITE_BLOB: {
        // SQLite requires the value to be fetched before its size, because
        // fetching can change the size.
        const void* const bytes = sqlite3_column_blob(statement_.get(), i);
        const int size = sqlite3_column_bytes(statement_.get(), i);
        column = size == 0 ? std::string()
                           : std::string(static_cast<const char*>(bytes),
                                         static_cast<size_t>(size));
        break;
      }
      default:
        break;
    }
  }
  return row;
}

absl::StatusOr<SqlRow> SqlStatement::Run(
    std::initializer_list<SqlArgument> values) {
  SqlRow first;
  int code = Bind(values);
  while (code == SQLITE_OK || code == SQLITE_ROW) {
    code = sqlite3_step(statement_.get());
    if (code == SQLITE_ROW && !first.found()) first = ReadRow();
  }
  absl::Status status;
  if (code != SQLITE_DONE) {
    sqlite3* const connection = sqlite3_db_handle(statement_.get());
    status = ErrorOf(connection, "cannot run a statement");
  }
  sqlite3_reset(statement_.get());
  sqlite3_clear_bindings(statement_.get());
  if (!status.ok()) return status;
  return first;
}

// --- SqliteConnection
// ----------------------------------------------------------------

SqliteConnection::SqliteConnection(std::string path, BusyHandler busy_handler)
    : path_(std::move(path)), busy_handler_(std::move(busy_handler)) {}

absl::StatusOr<std::unique_ptr<SqliteConnection>> SqliteConnection::Open(
    const std::string& path, BusyHandler busy_handler) {
  std::unique_ptr<SqliteConnection> database(
      new SqliteConnection(path, std::move(busy_handler)));
  const absl::Status entered = database->guard_.Enter();
  if (!entered.ok()) return database->Named(entered);
  database->vfs_ = std::make_unique<LockingVfs>();
  const int code = sqlite3_open_v2(
      path.c_str(), &database->connection_,
      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX |
          SQLITE_OPEN_PRIVATECACHE | SQLITE_OPEN_EXRESCODE,
      database->vfs_->name());
  if (code == SQLITE_NOLFS) {
    return database->Named(absl::UnimplementedError(
        "this system lacks F_OFD_SETLK; use Linux 3.15 or newer"));
  }
  if (code != SQLITE_OK) {
    const absl::Status cause =
        ErrorOf(database->connection_, "cannot open it", path.c_str());
    sqlite3_close(std::exchange(database->connection_, nullptr));
    return database->Named(cause);
  }
  sqlite3_busy_handler(
      database->connection_,
      [](void* self, int times) {
        return static_cast<SqliteConnection*>(self)->busy_handler_(times) ? 1
                                                                          : 0;
      },
      database.get());
  const absl::Status wal = database->UseWal();
  if (!wal.ok()) return database->Named(wal);
  std::error_code unknown;  // Then only SQLite's own check applies.
  database->absolute_path_ = std::filesystem::absolute(path, unknown);
  database->identity_ = FileIdentity(path).value_or("");
  return database;
}

// If another process is creating the file, SQLite returns SQLITE_BUSY without
// calling the busy handler, so retry here.
absl::Status SqliteConnection::UseWal() {
  std::string mode;
  const auto read = [](void* to, int, char** values, char**) {
    *static_cast<std::string*>(to) = values[0];
    return 0;
  };
  int code = SQLITE_OK;
  int times = 0;
  do {
    code = sqlite3_exec(connection_, "PRAGMA journal_mode = WAL", read, &mode,
                        nullptr);
  } while ((code & 0xff) == SQLITE_BUSY && busy_handler_(times++));
  if (code != SQLITE_OK) return ErrorOf(connection_, "cannot use WAL mode");
  if (mode == "wal") return absl::OkStatus();
  return absl::InvalidArgumentError(
      "cannot use WAL mode; the database must be a file on a local disk");
}

SqliteConnection::~SqliteConnection() {
  if (connection_ == nullptr) return;
  statements_.clear();
  // The write-ahead log is emptied, and SQLite is kept from deleting it. A
  // process that has lost its POSIX locks may still be using the log, and
  // SQLite would not notice that.
  sqlite3_busy_handler(connection_, nullptr, nullptr);
  if (CheckNotMoved().ok()) {
    sqlite3_wal_checkpoint_v2(connection_, nullptr, SQLITE_CHECKPOINT_TRUNCATE,
                              nullptr, nullptr);
  }
  sqlite3_db_config(connection_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  sqlite3_close(connection_);
}

absl::Status SqliteConnection::Named(const absl::Status& status) const {
  return WithContext("database " + Quoted(path_, PATH_MAX), status);
}

absl::StatusOr<SqlRow> SqliteConnection::Run(
    std::string_view sql, std::initializer_list<SqlArgument> values) {
  const auto fail = [this](const absl::Status& cause) {
    absl::Status status = Named(cause);
    error_.Update(status);
    return status;
  };
  auto found = statements_.find(sql);
  if (found == statements_.end()) {
    absl::StatusOr<SqlStatement> statement =
        SqlStatement::Prepare(connection_, sql);
    if (!statement.ok()) return fail(statement.status());
    found = statements_.emplace(sql, *std::move(statement)).first;
  }
  absl::StatusOr<SqlRow> row = found->second.Run(values);
  if (row.ok()) return row;
  return fail(row.status());
}

// In WAL mode, a commit with synchronous = NORMAL is visible to all processes
// at once and survives their crashes. With FULL, it and all earlier commits
// also survive a power loss.
absl::Status SqliteConnection::Begin(bool durable) {
  Rollback();  // In case the previous rollback failed.
  if (durable_ != durable) {
    durable_.reset();
    // This pragma takes effect when it is prepared, so it must bypass Run's
    // statement cache.
    const int code = sqlite3_exec(
        connection_,
        durable ? "PRAGMA synchronous = FULL" : "PRAGMA synchronous = NORMAL",
        nullptr, nullptr, nullptr);
    if (code != SQLITE_OK) {
      return Named(ErrorOf(connection_, "cannot set PRAGMA synchronous"));
    }
    durable_ = durable;
  }
  return BeginWith("BEGIN IMMEDIATE");
}

absl::Status SqliteConnection::BeginWithoutLock() {
  Rollback();
  return BeginWith("BEGIN");
}

absl::Status SqliteConnection::BeginWith(std::string_view sql) {
  error_ = absl::OkStatus();
  absl::Status status = Execute(sql);
  if (!status.ok()) return status;
  status = CheckNotMoved();
  if (!status.ok()) Rollback();
  return status;
}

absl::Status SqliteConnection::Commit() { return Execute("COMMIT"); }

void SqliteConnection::Rollback() {
  if (sqlite3_get_autocommit(connection_) != 0) return;  // No open transaction.
  Run("ROLLBACK").IgnoreError();
}

absl::Status SqliteConnection::CheckNotMoved() {
  int moved = 0;
  const int code = sqlite3_file_control(connection_, nullptr,
                                        SQLITE_FCNTL_HAS_MOVED, &moved);
  if (code != SQLITE_OK) {
    return Named(SqliteError("cannot check whether the file was moved", code,
                             sqlite3_errstr(code)));
  }
  // SQLite checks the path that it got after resolving symbolic links, so it
  // does not notice that a link now leads to another file.
  if (moved == 0 &&
      FileIdentity(absolute_path_).value_or(identity_) == identity_)
    return absl::OkStatus();
  return Named(absl::DataLossError(
      "the file was moved or deleted while it was open, or a mount or a link "
      "has replaced it; restart this process"));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

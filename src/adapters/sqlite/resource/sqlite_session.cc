// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/resource/sqlite_session.h"

#include <sqlite3.h>

#include <cstddef>
#include <functional>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "trivet/parts/databases/sql_session.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Bounds the cache if a program builds its SQL anew for every call.
constexpr size_t kCachedStatementsMax = 256;

int BindValue(sqlite3_stmt* statement, int index, const SqlValue& value) {
  const std::string& bytes = value.text;
  switch (value.type) {
    case SqlValue::kInteger:
      if (const auto number = value.number(); number.ok())
        return sqlite3_bind_int64(statement, index, *number);
      [[fallthrough]];
    case SqlValue::kReal:
      if (const auto real = value.real(); real.ok())
        return sqlite3_bind_double(statement, index, *real);
      [[fallthrough]];
    case SqlValue::kText:
      return sqlite3_bind_text64(statement, index, bytes.data(), bytes.size(),
                                 SQLITE_STATIC, SQLITE_UTF8);
    case SqlValue::kBlob:
      return sqlite3_bind_blob64(statement, index, bytes.data(), bytes.size(),
                                 SQLITE_STATIC);
    case SqlValue::kNull:
      break;
  }
  return sqlite3_bind_null(statement, index);
}

SqlValue ColumnOf(sqlite3_stmt* statement, int column) {
  const int type = sqlite3_column_type(statement, column);
  if (type == SQLITE_NULL) return {};
  if (type == SQLITE_INTEGER) return sqlite3_column_int64(statement, column);
  if (type == SQLITE_FLOAT) return sqlite3_column_double(statement, column);
  const void* const data = type == SQLITE_BLOB
                               ? sqlite3_column_blob(statement, column)
                               : sqlite3_column_text(statement, column);
  const auto* const begin = static_cast<const char*>(data);
  std::string bytes(begin, begin + sqlite3_column_bytes(statement, column));
  if (type == SQLITE_BLOB) return SqlValue::Blob(std::move(bytes));
  return bytes;
}

}  // namespace

SqliteStatements::SqliteStatements(sqlite3* connection,
                                   std::function<void(bool)> on_foreign_keys)
    : connection_(connection), on_foreign_keys_(std::move(on_foreign_keys)) {
  sqlite3_set_authorizer(connection_, Authorize, this);
}

int SqliteStatements::Authorize(void* self, int action, const char* first,
                                const char* second, const char* /*database*/,
                                const char* /*trigger*/) {
  const auto& statements = *static_cast<const SqliteStatements*>(self);
  if (!statements.is_guarded_) return SQLITE_OK;
  if (action == SQLITE_PRAGMA && second != nullptr &&
      absl::EqualsIgnoreCase(first, "foreign_keys")) {
    bool is_on = false;
    statements.on_foreign_keys_(absl::SimpleAtob(second, &is_on)
                                    ? is_on
                                    : absl::EqualsIgnoreCase(second, "on"));
  }
  const bool ends_ours = action == SQLITE_TRANSACTION ||
                         (action == SQLITE_SAVEPOINT &&
                          absl::EqualsIgnoreCase(second, kSavepointName));
  return ends_ours ? SQLITE_DENY : SQLITE_OK;
}

SqliteStatements::~SqliteStatements() {
  sqlite3_set_authorizer(connection_, nullptr, nullptr);
}

absl::StatusOr<SqliteStatements::Rows> SqliteStatements::Run(
    const std::string& sql, const SqlSession::Row& parameters) {
  const absl::StatusOr<sqlite3_stmt*> prepared = Prepare(sql);
  if (!prepared.ok()) return prepared.status();
  sqlite3_stmt* const statement = *prepared;
  const absl::Cleanup reset = [statement] {
    sqlite3_reset(statement);
    sqlite3_clear_bindings(statement);
  };
  if (absl::Status bound = Bind(statement, parameters); !bound.ok())
    return bound;
  Rows rows;
  int code = SQLITE_OK;
  while ((code = sqlite3_step(statement)) == SQLITE_ROW) {
    SqlSession::Row& row = rows.emplace_back();
    const int columns = sqlite3_column_count(statement);
    row.reserve(static_cast<size_t>(columns));
    for (int i = 0; i < columns; ++i) row.push_back(ColumnOf(statement, i));
  }
  if (code != SQLITE_DONE) return LastError();
  return rows;
}

absl::Status SqliteStatements::RunScript(const std::string& sql) {
  is_guarded_ = true;
  const int code =
      sqlite3_exec(connection_, sql.c_str(), nullptr, nullptr, nullptr);
  is_guarded_ = false;
  if (code == SQLITE_AUTH)
    return absl::InternalError(
        "it already runs in a transaction; remove BEGIN and COMMIT");
  return code == SQLITE_OK ? absl::OkStatus() : LastError();
}

absl::StatusOr<sqlite3_stmt*> SqliteStatements::Prepare(
    const std::string& sql) {
  if (const auto cached = cache_.find(sql); cached != cache_.end())
    return cached->second.get();
  is_guarded_ = true;
  const absl::Cleanup unguard = [this] { is_guarded_ = false; };
  sqlite3_stmt* first = nullptr;
  const char* rest = nullptr;
  if (sqlite3_prepare_v2(connection_, sql.c_str(), -1, &first, &rest) !=
      SQLITE_OK)
    return LastError();
  Statement statement(first, sqlite3_finalize);
  sqlite3_stmt* second = nullptr;  // Stays null for blanks and comments.
  const int code = sqlite3_prepare_v2(connection_, rest, -1, &second, nullptr);
  const Statement surplus(second, sqlite3_finalize);
  if (first == nullptr || second != nullptr || code != SQLITE_OK)
    return absl::InternalError("Run takes one statement, not " + Quoted(sql));
  if (cache_.size() == kCachedStatementsMax) cache_.clear();
  cache_.emplace(sql, std::move(statement));
  return first;
}

// SQLite numbers named parameters in the order of their first use, so "$2" may
// have the index 1. The value is therefore chosen by the parameter's name.
absl::Status SqliteStatements::Bind(sqlite3_stmt* statement,
                                    const SqlSession::Row& parameters) const {
  for (int i = 1; i <= sqlite3_bind_parameter_count(statement); ++i) {
    const char* const name = sqlite3_bind_parameter_name(statement, i);
    auto number = static_cast<size_t>(i);
    if (name != nullptr && !absl::SimpleAtoi(name + 1, &number)) number = 0;
    if (number < 1 || number > parameters.size()) {
      return absl::InternalError(absl::StrCat(
          Quoted(sqlite3_sql(statement)), " needs ",
          name == nullptr ? "?" : name,
          "; name parameters $1, $2 and so on, and pass a value for each"));
    }
    if (BindValue(statement, i, parameters[number - 1]) != SQLITE_OK)
      return LastError();
  }
  return absl::OkStatus();
}

absl::Status SqliteStatements::LastError() const {
  const std::string message = sqlite3_errmsg(connection_);
  switch (sqlite3_errcode(connection_) & 0xff) {
    case SQLITE_CONSTRAINT:
    case SQLITE_MISMATCH:
    case SQLITE_TOOBIG:
      return absl::FailedPreconditionError(message);
    case SQLITE_AUTH:
      return absl::InternalError(
          "a statement may not begin or end the transaction; return an error "
          "to "
          "undo the work");
    case SQLITE_ERROR:
      return absl::InternalError(message);
    default:
      return absl::UnavailableError(absl::StrCat(
          sqlite3_db_filename(connection_, "main"), ": ", message));
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

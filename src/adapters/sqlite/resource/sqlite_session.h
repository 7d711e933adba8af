// SPDX-License-Identifier: Apache-2.0
//
// SqliteSession: runs a user's statements inside a transaction of the worker.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_SESSION_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_SESSION_H_

#include <sqlite3.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/hash_tables.h"
#include "trivet/config.h"
#include "trivet/parts/databases/sql_session.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The name of the savepoint around each call. A user's statement may not refer
// to it.
inline constexpr char kSavepointName[] = "trivet";

// Caches the statements of all sessions of a connection, and keeps them from
// ending its transaction. A user's COMMIT would store the changes of `reserve`
// without their row in trivet_branch, so they would never be cancelled.
class SqliteStatements {
 public:
  using Rows = std::vector<SqlSession::Row>;

  // Does not own `connection`, which must outlive this object. Calls
  // `on_foreign_keys` with the value of each PRAGMA foreign_keys, because that
  // pragma has no effect inside a transaction.
  SqliteStatements(sqlite3* connection,
                   std::function<void(bool)> on_foreign_keys);
  ~SqliteStatements();
  SqliteStatements(const SqliteStatements&) = delete;
  SqliteStatements& operator=(const SqliteStatements&) = delete;

  absl::StatusOr<Rows> Run(const std::string& sql,
                           const SqlSession::Row& parameters);
  absl::Status RunScript(const std::string& sql);

 private:
  using Statement = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

  static int Authorize(void* self, int action, const char* first,
                       const char* second, const char* database,
                       const char* trigger);
  absl::StatusOr<sqlite3_stmt*> Prepare(const std::string& sql);
  absl::Status Bind(sqlite3_stmt* statement,
                    const SqlSession::Row& parameters) const;
  absl::Status LastError() const;

  sqlite3* const connection_;
  const std::function<void(bool)> on_foreign_keys_;
  bool is_guarded_ = false;
  HashMap<std::string, Statement> cache_;
};

class SqliteSession final : public SqlSession {
 public:
  explicit SqliteSession(SqliteStatements* statements)
      : statements_(statements) {}

  using SqlSession::set_context;

 private:
  absl::StatusOr<std::vector<Row>> Execute(const std::string& sql,
                                           const Row& parameters) override {
    return statements_->Run(sql, parameters);
  }

  SqliteStatements* const statements_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_SESSION_H_

// SPDX-License-Identifier: Apache-2.0
//
// SqliteDatabase: lets a SQLite file take part in a DatabaseTransaction. See
// trivet/adapters/databases/databases.h.
//
// SQLite cannot prepare, so it is always the commit point, and a transaction
// can have one such file. Changes to attached files are not covered. Give your
// connections a busy timeout, because recovery writes to the file too.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_SQLITE_SQLITE_DATABASE_H_
#define TRIVET_ADAPTERS_SQLITE_SQLITE_DATABASE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/config.h"

struct sqlite3;

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT SqliteDatabase : public Database {
 public:
  // Opens a connection for recovery, and adds the tables trivet_decision and
  // trivet_identity if they are missing.
  //   kNotFound            There is no such file.
  //   kFailedPrecondition  One of those tables was changed or dropped.
  static absl::StatusOr<std::unique_ptr<SqliteDatabase>> Open(
      const std::string& path);

  // Like Open, but adds nothing, and fails with kNotFound if the tables are
  // missing.
  static absl::StatusOr<std::unique_ptr<SqliteDatabase>> OpenUnchanged(
      const std::string& path);

  // Runs BEGIN IMMEDIATE on your `connection` and adds it to `txn`. Leaves the
  // connection at PRAGMA synchronous = EXTRA. Do not commit it yourself. While
  // recovery needs the write lock, it first waits for that, up to 12 s. Fails
  // like DatabaseTransaction::Join, and with:
  //   kFailedPrecondition  A transaction is open, the connection has another
  //                        file, or its journal_mode is OFF or MEMORY.
  //   kUnavailable         Another connection holds the write lock.
  virtual absl::Status Begin(sqlite3* connection, DatabaseTransaction* txn) = 0;

  // Begin, as an element for DatabaseTransaction::BeginAll.
  DatabaseTransaction::BranchStart On(sqlite3* connection) {
    return [this, connection](DatabaseTransaction* txn) {
      return Begin(connection, txn);
    };
  }
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_DATABASE_H_

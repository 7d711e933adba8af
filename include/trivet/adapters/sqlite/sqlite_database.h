// SPDX-License-Identifier: Apache-2.0
//
// SqliteDatabase: lets a SQLite file take part in a DatabaseTransaction. See
// trivet/parts/databases/databases.h.
//
// SQLite cannot prepare, so a SQLite file is always the commit point, and a
// transaction can include only one such file. Changes to attached files are not
// covered by the atomic commit.
//
// Recovery writes to the file through a connection of its own, so give your
// connections a busy timeout.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_SQLITE_SQLITE_DATABASE_H_
#define TRIVET_ADAPTERS_SQLITE_SQLITE_DATABASE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"

struct sqlite3;

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT SqliteDatabase : public Database {
 public:
  // Opens a connection for recovery, and adds the tables trivet_decision and
  // trivet_identity if they are missing. Errors:
  //   kNotFound            There is no such file.
  //   kInvalidArgument     The file is mounted without its folder, has a second
  //                        hard link, or is on a network file system.
  //   kFailedPrecondition  One of those tables was changed or dropped.
  static absl::StatusOr<std::unique_ptr<SqliteDatabase>> Open(
      const std::string& path);

  // Like Open, but creates no tables, and fails with kNotFound if those two
  // tables are missing.
  static absl::StatusOr<std::unique_ptr<SqliteDatabase>> OpenUnchanged(
      const std::string& path);

  // Advanced: the usual call is DatabaseTransaction::BeginAll, with On.
  //
  // Runs BEGIN IMMEDIATE on your `connection` and adds it to `txn`. Do not run
  // COMMIT on the connection yourself. Sets PRAGMA synchronous = EXTRA on the
  // connection, and does not reset the PRAGMA afterwards. If recovery needs the
  // file's write lock, Begin first waits up to 12 s, so that recovery can get
  // the lock. Fails like DatabaseTransaction::Join, and with:
  //   kFailedPrecondition  The connection already has an open transaction, is
  //                        connected to another file, or has the journal_mode
  //                        OFF or MEMORY.
  //   kUnavailable         Another connection holds the write lock.
  virtual absl::Status Begin(sqlite3* connection, DatabaseTransaction* txn) = 0;

  // Returns a function that calls Begin with `connection`. Pass it to
  // DatabaseTransaction::BeginAll.
  DatabaseTransaction::BranchStart On(sqlite3* connection) {
    return [this, connection](DatabaseTransaction* txn) {
      return Begin(connection, txn);
    };
  }

  // Turns the `code` that a function of SQLite has returned on `connection`
  // into the status that RunTransaction needs:
  //   kAborted             A conflict or a timeout. A retry may succeed.
  //   kUnavailable         An outage. A retry needs another connection.
  //   kFailedPrecondition  Any other error.
  // An error also fails the commit of the connection's transaction. Pass every
  // result to this function, because otherwise the commit sees only the result
  // of your last call on the connection.
  static absl::Status StatusOfStatement(sqlite3* connection, int code);

  // Whether `connection` is open and has no transaction. Does no I/O.
  static bool IsIdleConnection(sqlite3* connection);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_DATABASE_H_

// SPDX-License-Identifier: Apache-2.0
//
// SqliteDatabase: lets a SQLite file take part in a DatabaseTransaction. See
// trivet/adapters/databases/databases.h.
//
// SQLite cannot prepare a transaction, so the file is always the commit point,
// which stores the decision. A transaction can therefore include only one
// SQLite file. Changes to attached files are not covered by the atomic commit.
// Give your connections a busy timeout, because recovery writes to the file
// too.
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
  // trivet_identity if they are missing. Errors:
  //   kNotFound            There is no such file.
  //   kFailedPrecondition  One of those tables was changed or dropped.
  static absl::StatusOr<std::unique_ptr<SqliteDatabase>> Open(
      const std::string& path);

  // Like Open, but adds nothing, and fails with kNotFound if the tables are
  // missing.
  static absl::StatusOr<std::unique_ptr<SqliteDatabase>> OpenUnchanged(
      const std::string& path);

  // Runs BEGIN IMMEDIATE on your `connection` and adds it to `txn`. Do not
  // commit that transaction yourself. Sets PRAGMA synchronous = EXTRA on the
  // connection, and does not reset it afterwards. If recovery needs the file's
  // write lock, Begin first waits up to 12 s for recovery. Fails like
  // DatabaseTransaction::Join, and with:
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
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_DATABASE_H_

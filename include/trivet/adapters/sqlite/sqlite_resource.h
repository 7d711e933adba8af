// SPDX-License-Identifier: Apache-2.0
//
// SqliteResource: a Resource made of three functions that run SQL on a file.
//
// SQLite cannot keep a transaction prepared, so a branch commits a reservation
// before it votes. Each `reserve` that succeeds is followed by exactly one
// `confirm` or `cancel` that succeeds, also after a crash. The resource has a
// fence, an identity, markers and request keys. See
// src/manual/transactions/across-services.md.
//
// The functions and all callbacks run on one thread of the resource. Up to 256
// waiting calls share a transaction and its sync. A file serves one
// participant, and must be on a local disk.
//
// Thread safety: thread-safe. In a forked child, every call fails.

#ifndef TRIVET_ADAPTERS_SQLITE_SQLITE_RESOURCE_H_
#define TRIVET_ADAPTERS_SQLITE_SQLITE_RESOURCE_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/databases/sql_session.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/config.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The schema, the three functions and the settings of a SqliteResource.
struct SqliteResourceOptions {
  using Finish = std::function<void(SqlSession& sql, const std::string& work)>;

  // Creates a missing file. A participant notices if that replaces its data.
  bool create = false;

  // Statements that run at every Open, such as CREATE TABLE IF NOT EXISTS.
  // Run a migration that may not repeat, such as ADD COLUMN, with Transact.
  std::string schema;

  // Checks the work and sets aside everything that it needs.
  SqlWork reserve;

  // These use up or return the reservation, and cannot refuse. If a statement
  // fails, the function is undone and retried; Participant::Status shows why.
  Finish confirm;
  Finish cancel;

  // A request key is remembered for at least this long, by this machine's wall
  // clock. A step of that clock shortens it by a tenth, and by another tenth at
  // each restart. Scans delete older keys and markers. 1 s to infinite.
  absl::Duration key_retention = absl::Hours(24);

  SqliteOptions file = {};

  // Enforces foreign keys in the functions and in Transact, at the end of each.
  // `schema` runs without them, so that it can rebuild a table. The PRAGMA has
  // no effect here, and only adds one of the SafetyWarnings.
  bool foreign_keys = false;
};

class TRIVET_EXPORT SqliteResource : public Resource {
 public:
  // Opens the file in WAL mode, adds trivet's tables and runs the schema. Fails
  // like SqliteLockBackend::Open, or with:
  //   kNotFound         There is no such file, and `create` is not set.
  //   kInvalidArgument  An option is invalid, or the schema fails.
  // The destructor completes the queued calls, and must not run in a callback.
  static absl::StatusOr<std::unique_ptr<SqliteResource>> Open(
      const std::string& path, SqliteResourceOptions options);

  // Runs `function` in a local transaction, and waits until that is durable.
  // Returns the session's error, which undoes it. It may run more than once.
  // REQUIRES: not called by one of the resource's functions or callbacks.
  virtual absl::Status Transact(std::function<void(SqlSession&)> function) = 0;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_RESOURCE_H_

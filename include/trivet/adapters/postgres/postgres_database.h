// SPDX-License-Identifier: Apache-2.0
//
// PostgresDatabase: lets a PostgreSQL database, version 13 or newer, take part
// in a DatabaseTransaction. See trivet/adapters/databases/databases.h.
//
// A branch needs max_prepared_transactions above 0, unless it is the commit
// point. The commit point needs this table in PostgresOptions.schema, with the
// rights SELECT, INSERT, UPDATE and DELETE:
//
//   CREATE TABLE trivet_decision (
//     txn text PRIMARY KEY, parts text, finished timestamptz);
//
// If the server does not answer one of trivet's statements within
// answer_timeout, trivet shuts that connection down. Check PQstatus before you
// reuse it. Deferred checks count against that time; if they are slow, run SET
// CONSTRAINTS ALL IMMEDIATE before Commit.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_DATABASE_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_DATABASE_H_

#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"

struct pg_conn;  // libpq's own name for a PGconn.

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT PostgresDatabase : public Database {
 public:
  // Connects, and keeps that connection for recovery. Fails like the first
  // request of a PostgresLockBackend. Connect directly, or through a pool that
  // has no other clients: those could all be waiting for recovery.
  static absl::StatusOr<std::unique_ptr<PostgresDatabase>> Open(
      const PostgresOptions& options);

  // Like Open, but connects at the first use, so that a service can start while
  // this database is down. Begin and Databases::Health report the errors.
  static absl::StatusOr<std::unique_ptr<PostgresDatabase>> OpenLazily(
      const PostgresOptions& options);

  // Begins a transaction on your `connection` and adds it to `txn`. It has a
  // lock_timeout of about 5 s, which ends deadlocks across databases, and an
  // idle_in_transaction_session_timeout of 60 s. Shorter settings of the
  // connection stay, and SET LOCAL changes both. Do not commit it yourself.
  // Fails like DatabaseTransaction::Join, and with:
  //   kFailedPrecondition  A transaction is open, or the connection has another
  //                        database or user than Open's.
  //   kUnavailable         The connection is broken, or commits are waiting for
  //                        a synchronous standby.
  virtual absl::Status Begin(pg_conn* connection, DatabaseTransaction* txn) = 0;

  // Like Begin, but takes over the open transaction and sets no time-outs.
  // After an error, that transaction is still yours to roll back. It may run a
  // query, so set the isolation level before you call it.
  virtual absl::Status Adopt(pg_conn* connection, DatabaseTransaction* txn) = 0;

  // Begin, as an element for DatabaseTransaction::BeginAll.
  DatabaseTransaction::BranchStart On(pg_conn* connection) {
    return [this, connection](DatabaseTransaction* txn) {
      return Begin(connection, txn);
    };
  }
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_DATABASE_H_

// SPDX-License-Identifier: Apache-2.0
//
// PostgresDatabase: lets a PostgreSQL database, version 13 or newer, take part
// in a DatabaseTransaction. See trivet/parts/databases/databases.h.
//
// The server needs max_prepared_transactions above 0, unless this database is
// the commit point. A commit point needs the following table in
// PostgresOptions.schema, and its user needs SELECT, INSERT, UPDATE and DELETE
// on the table:
//
//   CREATE TABLE trivet_decision (
//     txn text PRIMARY KEY, parts text, finished timestamptz);
//   CREATE INDEX ON trivet_decision (finished);
//
// If the server does not answer one of trivet's statements within
// PostgresOptions.answer_timeout, trivet shuts that connection down. Deferred
// constraints are checked during the commit, within the same timeout. If those
// checks are slow, run SET CONSTRAINTS ALL IMMEDIATE before Commit.
//
// trivet keeps prepared statements named trivet_... in your sessions, except
// behind a pooler. If DISCARD ALL removes one, the server logs an error, the
// commit goes on, and trivet stops using them. trivet also registers a libpq
// event procedure on your connections, which changes none of your results.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_DATABASE_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_DATABASE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"

struct pg_conn;    // libpq's own name for a PGconn.
struct pg_result;  // And for a PGresult.

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT PostgresDatabase : public Database {
 public:
  // Connects, and keeps that connection for recovery. Fails like the first
  // request of a PostgresLockBackend. Connect directly, or through a pool that
  // only trivet uses. In a shared pool, other clients could take all
  // connections while they wait for rows that only recovery can unlock.
  // Recovery would then get no connection.
  static absl::StatusOr<std::unique_ptr<PostgresDatabase>> Open(
      const PostgresOptions& options);

  // Like Open, but connects at the first use, so that a service can start while
  // this database is down. With OpenLazily, Begin and Databases::Health report
  // the errors that Open would return.
  static absl::StatusOr<std::unique_ptr<PostgresDatabase>> OpenLazily(
      const PostgresOptions& options);

  // Advanced: the usual call is DatabaseTransaction::BeginAll, with On.
  //
  // Begins a transaction on your `connection` and adds it to `txn`. Do not
  // commit that transaction yourself.
  //
  // Begin sets a lock_timeout of about 5 s, which ends deadlocks across
  // databases, and an idle_in_transaction_session_timeout of 60 s. A shorter
  // timeout that is already set on the connection stays in effect. You can
  // change both timeouts with SET LOCAL.
  //
  // Fails like DatabaseTransaction::Join, and with:
  //   kFailedPrecondition  The connection already has an open transaction, or
  //                        its database or user differs from the one passed to
  //                        Open.
  //   kUnavailable         The connection is broken or leads to a former
  //                        primary, or commits are waiting for a synchronous
  //                        standby.
  virtual absl::Status Begin(pg_conn* connection, DatabaseTransaction* txn) = 0;

  // Advanced: the usual call is DatabaseTransaction::BeginAll, with On.
  //
  // Like Begin, but takes over the transaction that is already open on
  // `connection`, and sets no timeouts. If Adopt fails, you must roll that
  // transaction back yourself. Adopt may run a query, so set the isolation
  // level before you call it. Do not roll back to a savepoint from before
  // Adopt.
  virtual absl::Status Adopt(pg_conn* connection, DatabaseTransaction* txn) = 0;

  // Returns a function that calls Begin with `connection`. Pass it to
  // DatabaseTransaction::BeginAll.
  DatabaseTransaction::BranchStart On(pg_conn* connection) {
    return [this, connection](DatabaseTransaction* txn) {
      return Begin(connection, txn);
    };
  }

  // Returns OK if your statement with this `result` has succeeded, and
  // otherwise its error, with the code that RunTransaction needs:
  //   kAborted             A conflict or a timeout. A retry may succeed.
  //   kUnavailable         An outage. A retry needs another connection.
  //   kFailedPrecondition  Any other error.
  static absl::Status StatusOfStatement(const pg_conn* connection,
                                        const pg_result* result);

  // The same for a library that reports a SQLSTATE. Pass "" for a broken
  // connection.
  static absl::Status ErrorOfSqlState(const std::string& sqlstate,
                                      const std::string& message);

  // Whether `connection` is open and has no transaction. Does no I/O.
  static bool IsIdleConnection(const pg_conn* connection);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_DATABASE_H_

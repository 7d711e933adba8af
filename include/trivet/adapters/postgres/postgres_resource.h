// SPDX-License-Identifier: Apache-2.0
//
// PostgresResource: a Resource in PostgreSQL, for which you supply one function
// that runs ordinary SQL.
//
// For each branch, the resource runs your function in a transaction, and then
// prepares that transaction. The prepared transaction keeps its row locks until
// the coordinator's decision arrives.
//
// The transaction has the isolation level that default_transaction_isolation
// names at Open, and your function cannot change that level. At PostgreSQL's
// default, READ COMMITTED, read a row with FOR UPDATE if you will write it.
//
// The class implements fencing, identity, markers and idempotency keys; see
// Resource and src/manual/transactions/across-services.md.
//
// The server needs max_prepared_transactions > 0. The connection must be
// direct, not through a pooler, because fencing relies on an advisory lock that
// the database session holds. All processes of one participant must log in as
// the same database user.
//
// Your function must not release advisory locks that it has not taken, because
// the resource holds such locks too. A SET statement in your function lasts
// only for that branch. Inside a stored procedure, use SET LOCAL.
//
// Thread safety: thread-safe. Each connection has a thread, which also runs the
// callbacks. In a forked child, every call fails.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_RESOURCE_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_RESOURCE_H_

#include <memory>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The concurrency, timeouts and key retention of a PostgresResource.
struct PostgresResourceOptions {
  // How many branches run your function at once, 1 to 256. With 1, all
  // participants run their branches in the same order, which the coordinator
  // sets. The branches then lock rows in that order, which avoids deadlocks
  // between participants. A branch still begins before the previous branch has
  // committed, so the value 1 does not isolate them. Raise the value for a
  // distant server or slow SQL. The resource opens up to 2 * `connections` + 2
  // connections in total. The connections beyond `connections` commit or roll
  // back prepared branches, and monitor the branches' waits for locks.
  int connections = 1;

  // A wait for a locked row fails after a random time between half of
  // `lock_timeout` and all of it. This limit ends a deadlock between two
  // servers, which neither server can detect. A branch with an idempotency key
  // may stop waiting sooner; see "Under load" in
  // src/manual/transactions/across-services.md. 2 ms to 1 h.
  absl::Duration lock_timeout = absl::Seconds(1);

  // The timeout for each of your statements, and for a branch's wait for a
  // free connection. A branch with an idempotency key waits only half as long
  // for a connection. 1 ms to 1 h.
  absl::Duration statement_timeout = absl::Seconds(5);

  // An idempotency key, with its result or its refusal, is remembered for at
  // least this long after its branch ran, by the server's clock. If that clock
  // jumps forward, keys expire early by at most a tenth of `key_retention`.
  // After such a jump, each restart of the resource can make them expire
  // earlier by another tenth. The participant periodically deletes older keys
  // and markers. 1 s to infinite.
  absl::Duration key_retention = absl::Hours(24);
};

class TRIVET_EXPORT PostgresResource : public Resource {
 public:
  // Connects, and creates trivet's tables in `server.schema` if they are
  // missing. Blocks. Returns the error of connecting, or:
  //   kInvalidArgument     `work` is empty, or an option is invalid.
  //   kFailedPrecondition  The server cannot prepare transactions, is behind a
  //                        pooler, or has the default level REPEATABLE READ.
  //                        Or the database user may not create or use the table
  //                        trivet_refusal. The error has the statements to run.
  // The resource's destructor waits for running calls and drops the queued
  // ones. Do not destroy the resource in one of its callbacks.
  static absl::StatusOr<std::unique_ptr<PostgresResource>> Open(
      const PostgresOptions& server, SqlWork work,
      PostgresResourceOptions options = {});
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_RESOURCE_H_

// SPDX-License-Identifier: Apache-2.0
//
// AdmitInPostgres: checks fencing tokens for data stored in PostgreSQL. It
// admits a write unless an earlier write had a higher token, as FencingGate
// does. The highest token so far is stored in the same database as the data,
// and is updated in the same transaction.
//
//   BEGIN;                                         -- your connection
//   SET LOCAL idle_in_transaction_session_timeout = '15s';
//   SET LOCAL tcp_user_timeout = '15s';
//   AdmitInPostgres(connection, "report", token)   -- refused: ROLLBACK
//   SELECT ... FROM report;
//   UPDATE report SET ...;
//   COMMIT;
//
// Admit the token before you read. Otherwise a former holder can write between
// your read and your write. If the read and the write are separate
// transactions, admit the token in both, and commit both.
//
// The timeout ends the transaction of a paused holder, which would otherwise
// block its successor. Choose about the lock's ttl.
//
// Tokens from any lock backend work. Create this table once, next to your other
// tables. The table has one row for each *resource*, which is your name for the
// data that one lock protects. Writers need SELECT, INSERT and UPDATE on the
// table:
//
//   CREATE TABLE trivet_fence (resource bytea PRIMARY KEY,
//     generation bigint NOT NULL, token bigint NOT NULL);
//
// Programs in other languages can run the following statement in place of
// AdmitInPostgres. The token is admitted if the statement changes a row:
//
//   INSERT INTO trivet_fence AS f (resource, generation, token)
//     SELECT $1::bytea, $2::bigint, $3::bigint WHERE $3 > 0
//     ON CONFLICT (resource) DO UPDATE SET token = excluded.token
//     WHERE f.generation = excluded.generation AND f.token <= excluded.token;
//
// The statement locks the resource's row until the commit, so writes commit in
// token order. At isolation levels stricter than READ COMMITTED, a transaction
// that waited for the row may fail with a serialization error. Retry it as
// usual.
//
// You run the COMMIT yourself. If the COMMIT's wait for a synchronous standby
// is cancelled, PostgreSQL only sends a warning, and reports success. A
// failover may then lose both the token and the data.
//
// Thread safety: the same as for the connection.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_FENCE_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_FENCE_H_

#include <string_view>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"

struct pg_conn;  // libpq's own name for a PGconn.

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Checks `token` against the highest token that is stored for `resource`. If
// `token` is admitted, it becomes the stored token. `resource` is any name of
// at most 2,048 bytes. The stored token takes effect when the open transaction
// on `connection` commits. Blocks for one round trip, or two if the token is
// rejected.
//
// Returns the errors of CheckFence, errors from PostgreSQL, and:
//   kInvalidArgument     The name is too long, or the token exceeds 2^63 - 1.
//   kFailedPrecondition  No transaction is open, or the table is missing.
// Roll back after any error.
TRIVET_EXPORT absl::Status AdmitInPostgres(pg_conn* connection,
                                           std::string_view resource,
                                           FencingToken token);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_FENCE_H_

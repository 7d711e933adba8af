// SPDX-License-Identifier: Apache-2.0
//
// AdmitInSqlite: checks fencing tokens for data stored in SQLite. It admits a
// write unless an earlier write had a higher token, as FencingGate does. The
// highest token so far is stored in the same database as the data, and is
// updated in the same transaction.
//
//   BEGIN IMMEDIATE;                         -- your connection
//   AdmitInSqlite(db, "report", token)       -- refused: ROLLBACK
//   SELECT ... FROM report;
//   UPDATE report SET ...;
//   COMMIT;
//
// Admit the token before you read. Otherwise a former holder can write between
// your read and your write. If the read and the write are separate
// transactions, admit the token in both, and commit both.
//
// Tokens from any lock backend work. Programs in other languages can run the
// two statements below in place of AdmitInSqlite. The token is admitted if the
// INSERT changes a row. The CAST is needed because SQLite treats a text and a
// blob with the same bytes as different keys.
//
//   CREATE TABLE IF NOT EXISTS trivet_fence (resource BLOB PRIMARY KEY,
//     generation INTEGER NOT NULL, token INTEGER NOT NULL) WITHOUT ROWID;
//   INSERT INTO trivet_fence
//     SELECT CAST(:resource AS BLOB), :generation, :token WHERE :token > 0
//     ON CONFLICT (resource) DO UPDATE SET token = excluded.token
//     WHERE generation = excluded.generation AND token <= excluded.token;
//
// Thread safety: the same as for the connection.

#ifndef TRIVET_ADAPTERS_SQLITE_SQLITE_FENCE_H_
#define TRIVET_ADAPTERS_SQLITE_SQLITE_FENCE_H_

#include <string_view>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"

struct sqlite3;  // SQLite's own name for a connection.

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Checks `token` against the highest token that is stored for `resource`. If
// `token` is admitted, it becomes the stored token. `resource` is any name that
// you choose for the data that one lock protects. The stored token takes effect
// when the open transaction on `db` commits. Creates the table trivet_fence if
// it is missing.
//
// Returns the errors of CheckFence, errors from SQLite, and:
//   kInvalidArgument     The token exceeds 2^63 - 1.
//   kFailedPrecondition  No transaction is open.
// Roll back after any error.
TRIVET_EXPORT absl::Status AdmitInSqlite(sqlite3* db, std::string_view resource,
                                         FencingToken token);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_FENCE_H_

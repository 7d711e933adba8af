// SPDX-License-Identifier: Apache-2.0
//
// AdmitInMysql: checks fencing tokens for data stored in MySQL or MariaDB. It
// admits a write unless an earlier write had a higher token, as FencingGate
// does. The highest token so far is stored in the same database as the data,
// and is updated in the same transaction.
//
//   SET SESSION wait_timeout = 15, net_write_timeout = 15;
//   START TRANSACTION;
//   AdmitInMysql(connection, "report", token)    -- refused: ROLLBACK
//   SELECT ... FROM report;
//   UPDATE report SET ...;
//   COMMIT;
//   SET SESSION wait_timeout = DEFAULT, net_write_timeout = DEFAULT;
//
// Admit the token before you read. Otherwise a former holder can write between
// your read and your write. If the read and the write are separate
// transactions, admit the token in both, and commit both.
//
// The timeout ends the transaction of a paused holder, which would otherwise
// block its successor. Choose about the lock's ttl.
//
// Tokens from any lock backend work. Create this table once, in the
// connection's database. The table has one row for each *resource*, which is
// your name for the data that one lock protects. Writers need SELECT, INSERT
// and UPDATE on the table:
//
//   CREATE TABLE trivet_fence (resource VARBINARY(2048) PRIMARY KEY,
//     generation BIGINT UNSIGNED NOT NULL, token BIGINT UNSIGNED NOT NULL)
//     ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
//
// The resource's row stays locked until the commit, so writes commit in token
// order. A deadlock or a statement such as CREATE TABLE ends your transaction.
// The row is then unlocked, so call AdmitInMysql again before you write more
// data.
//
// Thread safety: the same as for the connection.

#ifndef TRIVET_ADAPTERS_MYSQL_MYSQL_FENCE_H_
#define TRIVET_ADAPTERS_MYSQL_MYSQL_FENCE_H_

#include <string_view>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"

// libmariadb's own name for a MYSQL.
struct st_mysql;  // NOLINT(readability-identifier-naming)

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Checks `token` against the highest token that is stored for `resource`. If
// `token` is admitted, it becomes the stored token. `resource` is any name of
// at most 2,048 bytes. The stored token takes effect when the open transaction
// on `connection` commits. The connection must come from libmariadb. Blocks for
// two round trips.
//
// Returns the errors of CheckFence, errors from the server, and:
//   kInvalidArgument     The name is too long.
//   kFailedPrecondition  No transaction is open, the table is missing, or the
//                        connection has MYSQL_OPT_RECONNECT.
// Roll back after any error.
TRIVET_EXPORT absl::Status AdmitInMysql(st_mysql* connection,
                                        std::string_view resource,
                                        FencingToken token);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MYSQL_MYSQL_FENCE_H_

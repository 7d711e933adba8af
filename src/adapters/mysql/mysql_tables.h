// SPDX-License-Identifier: Apache-2.0
//
// trivet's tables. They are stored formats; see
// tests/golden/mysql_tables_v*.sql. Times are microseconds since 1970 on the
// server's clock.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TABLES_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TABLES_H_

#include <cstddef>

#include "absl/status/status.h"
#include "src/adapters/mysql/mysql_query.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Each key is VARBINARY, because the collations of text equate "job" with "JOB"
// or "job ".
struct MysqlTable {
  const char* name;
  const char* key;
  size_t key_size;
  const char* other_columns;
};

// A free lock keeps its row, with an empty lease_id. The row with an empty name
// is the server record; see mysql_server_record.h.
inline constexpr MysqlTable kLeaseTable = {
    "trivet_lease", "name", 512,
    "token BIGINT NOT NULL, lease_id VARBINARY(512) NOT NULL, "
    "owner VARBINARY(512) NOT NULL, expires BIGINT NOT NULL"};

inline constexpr MysqlTable kRegisterTable = {
    "trivet_register", "name", 2048,
    "version BIGINT NOT NULL, value MEDIUMBLOB NOT NULL"};

// InnoDB shows a commit to readers before it is on disk or on a replica. A
// later write returns only when the earlier commits are there too. So
// kMysqlSync, a write to this table, waits until all visible commits are
// durable.
inline constexpr MysqlTable kSyncTable = {"trivet_sync", "name", 8,
                                          "writes BIGINT NOT NULL"};
inline constexpr char kMysqlSync[] =
    "INSERT INTO trivet_sync VALUES ('sync', 0) "
    "ON DUPLICATE KEY UPDATE writes = writes + 1";

// This table has one row, named "primary". See mysql_primary.h.
inline constexpr MysqlTable kPrimaryTable = {
    "trivet_primary", "name", 8,
    "generation BIGINT NOT NULL, server_id BIGINT NOT NULL"};

// This table has one row, named "id", with 32 random hexadecimal digits.
inline constexpr MysqlTable kIdentityTable = {"trivet_identity", "name", 8,
                                              "id VARBINARY(32) NOT NULL"};

// `parts` is NULL for an abort. Each Settle increments `settled`, so that it is
// a real write even if the row exists.
inline constexpr MysqlTable kDecisionTable = {
    "trivet_decision", "txn", 512,
    "parts MEDIUMBLOB, finished BIGINT, settled BIGINT NOT NULL DEFAULT 0, KEY "
    "(finished)"};

// Each branch inserts one row into this table. See mysql_prepared.h.
inline constexpr MysqlTable kBranchTable = {
    "trivet_branch", "xid", 64,
    "txn VARBINARY(512) NOT NULL UNIQUE, prepared BIGINT NOT NULL, "
    "INDEX (prepared)"};

// An SQL expression for the time of the newest branch. A row expires only if it
// is a day older than that branch. So even if the clock was ahead and has been
// set back, this time still shows which rows may have been deleted.
inline constexpr char kMysqlNewestBranch[] =
    "(SELECT IFNULL(MAX(prepared), 0) FROM trivet_branch WHERE prepared < "
    "9223372036854775807)";

// With this prefix, the next statement also reads the rows of open and prepared
// transactions, even after a crash.
inline constexpr char kMysqlReadUncommitted[] =
    "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; ";

// If the table is missing, this creates it if `create` is set, and otherwise
// returns kNotFound. Returns kUnimplemented if the table is not InnoDB, or has
// another primary key.
absl::Status EnsureMysqlTable(MysqlQuery& query, const MysqlTable& table,
                              bool create = true);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TABLES_H_

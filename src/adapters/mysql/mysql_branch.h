// SPDX-License-Identifier: Apache-2.0
//
// One MySQL branch of a DatabaseTransaction, on the caller's connection.
//
//   Begin          XA START
//   a branch       INSERT INTO trivet_branch; XA END; XA PREPARE; XA COMMIT
//   commit point   INSERT INTO trivet_decision; XA END; XA COMMIT ONE PHASE
//
// The commit point uses XA too. In a plain transaction, a DDL statement would
// commit implicitly, and each statement after a deadlock would commit alone.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_BRANCH_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_BRANCH_H_

#include <mysql.h>

#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/mysql/mysql_own_connection.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the kind of conflict that the server's error reports, or kNone.
RetryCause MysqlConflictOf(unsigned number, const absl::Status& error);

// Sends the first requests; AwaitBegin must follow.
// `own` must outlive the branch. REQUIRES: own.Identify() has succeeded.
absl::StatusOr<std::unique_ptr<DatabaseBranch>> BeginMysqlBranch(
    MYSQL* connection, MysqlOwnConnection& own);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_BRANCH_H_

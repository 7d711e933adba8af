// SPDX-License-Identifier: Apache-2.0
//
// The steps of a DatabaseTransaction that run on the caller's connection.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_BRANCH_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_BRANCH_H_

#include <libpq-fe.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/adapters/postgres/database/postgres_branch_limits.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "src/adapters/postgres/database/postgres_planned_checks.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns "trivet:OID:", which starts the gid (the name of a prepared
// transaction) of each branch. It includes the database's OID because a gid
// must be unique in the whole cluster.
std::string GidPrefix(const PostgresIdentity& database);

// Returns the statement COMMIT PREPARED or ROLLBACK PREPARED for the branch.
std::string FinishSql(const PostgresIdentity& database, const TxnId& id,
                      Decision decision);

// What all branches in one database share.
struct PostgresBranchSettings {
  PostgresOwnConnection* own;  // Its Identify has succeeded.
  std::string table;           // The decision table, qualified and quoted.
  PostgresBranchLimits* limits;
  PostgresPlannedChecks* checks;
};

// Starts a transaction, or marks the open one if `adopt` is set. `settings`
// must outlive the branch. AwaitBegin must follow.
absl::StatusOr<std::unique_ptr<DatabaseBranch>> BeginPostgresBranch(
    PGconn* connection, const PostgresBranchSettings& settings, bool adopt,
    bool is_pooled);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_BRANCH_H_

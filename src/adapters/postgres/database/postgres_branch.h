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
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// "trivet:OID:". A gid is unique in its cluster.
std::string GidPrefix(const PostgresIdentity& database);

// COMMIT PREPARED or ROLLBACK PREPARED.
std::string FinishSql(const PostgresIdentity& database, const TxnId& id,
                      Decision decision);

// What all branches in one database share.
struct PostgresBranchSettings {
  PostgresOwnConnection* own;  // Identified.
  std::string table;           // Qualified and quoted.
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

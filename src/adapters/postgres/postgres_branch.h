// SPDX-License-Identifier: Apache-2.0
//
// The steps of a DatabaseTransaction that run on the caller's connection.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_BRANCH_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_BRANCH_H_

#include <libpq-fe.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// What all branches in one database share.
struct PostgresBranchSettings {
  // COMMIT PREPARED or ROLLBACK PREPARED.
  std::string FinishSql(const TxnId& id, Decision decision) const;

  std::string gid_prefix;  // "trivet:OID:". A gid is unique in its cluster.
  std::string table;       // Qualified and quoted.
  std::string user;
  absl::Duration timeout;
};

// Starts a transaction, or marks the open one if `adopt` is set. `settings`
// must outlive the branch.
absl::StatusOr<std::unique_ptr<DatabaseBranch>> BeginPostgresBranch(
    PGconn* connection, const PostgresBranchSettings& settings, bool adopt);

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_BRANCH_H_

// SPDX-License-Identifier: Apache-2.0
//
// Finds and finishes the prepared branches of a MysqlDatabase.
//
// XA START needs an xid before the transaction has an id. So the xid is a
// random word and the database's id, and a row of trivet_branch inside the
// branch ties the word to the transaction. That row also shows what became of
// the branch:
//
//   uncommitted  it is open or prepared
//   committed    it has committed
//   absent       it was rolled back; or it committed, and the row has expired
//
// A receipt is "WORD.TIME", with the server's time before the row was written.
//
// Release 0.8 expires rows by the server's clock alone, which may have been
// ahead. So an absent row proves a loss only if an older row remains. For the
// first branches, that is the row without an xid. Each process inserts it at
// its start unless it exists, and only 0.8 and older delete it.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PREPARED_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PREPARED_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/mysql/mysql_own_connection.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns `command`, such as "XA END", and the xid.
std::string XaSql(const char* command, const std::string& word,
                  const MysqlIdentity& database);

inline const char* XaFinish(Decision decision) {
  return decision == Decision::kCommit ? "XA COMMIT" : "XA ROLLBACK";
}

// These have the contracts of the methods of Database.
// REQUIRES: own.Identify() has succeeded.
absl::StatusOr<std::vector<Database::PreparedBranch>> ListMysqlBranches(
    MysqlOwnConnection& own);
std::vector<absl::Status> FinishMysqlBranches(
    MysqlOwnConnection& own,
    const std::vector<Database::BranchToFinish>& branches);
absl::StatusOr<std::map<std::string, absl::Status>> FindLostMysqlReceipts(
    MysqlOwnConnection& own, const std::vector<std::string>& receipts);

// Returns the server's other databases in which trivet has prepared branches.
// One that this user cannot see has its id in place of its name.
absl::StatusOr<std::vector<std::string>> ListMysqlNeighbors(
    MysqlOwnConnection& own);

// Returns whether it has rolled back any branch that has no row.
bool RollBackRowlessMysqlBranches(MysqlOwnConnection& own);

// Deletes old rows, and rolls back the branches that have no row. Reports a
// branch that a copy has kept under the id of its original.
absl::Status ExpireMysqlBranches(MysqlOwnConnection& own);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PREPARED_H_

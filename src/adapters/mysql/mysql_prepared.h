// SPDX-License-Identifier: Apache-2.0
//
// Finds and finishes the prepared branches of a MysqlDatabase.
//
// XA START needs an xid before the transaction has an id. So the xid consists
// of a random string, the branch's *word*, and the database's id. The branch
// itself inserts a row into trivet_branch that links the word to the
// transaction. That row also shows what became of the branch:
//
//   the row is   the branch
//   uncommitted  is open or prepared
//   committed    has committed
//   absent       was rolled back; or it committed, and the row has expired
//
// A branch's *receipt* is stored with the decision, so that recovery can find
// the row. The receipt is "WORD.TIME", where TIME is the server's time just
// before the row was written. TIME shows whether an absent row can have
// expired.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PREPARED_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PREPARED_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/mysql/mysql_own_connection.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the statement that applies `command`, such as "XA END", to the branch
// with the xid of `word` and `database`.
std::string XaSql(const char* command, const std::string& word,
                  const MysqlIdentity& database);

inline const char* XaFinish(Decision decision) {
  return decision == Decision::kCommit ? "XA COMMIT" : "XA ROLLBACK";
}

// These have the same contracts as Database::ListPrepared, FinishBranchBatch
// and FindLostReceipts. REQUIRES: own.Identify() has succeeded.
absl::StatusOr<std::vector<Database::PreparedBranch>> ListMysqlBranches(
    MysqlOwnConnection& own);
std::vector<absl::Status> FinishMysqlBranches(
    MysqlOwnConnection& own,
    const std::vector<Database::BranchToFinish>& branches);
absl::StatusOr<std::map<std::string, absl::Status>> FindLostMysqlReceipts(
    MysqlOwnConnection& own, const std::vector<std::string>& receipts);

// Returns the server's other databases in which trivet has prepared branches. A
// database that this user cannot see is listed by its id instead of its name.
absl::StatusOr<std::vector<std::string>> ListMysqlNeighbors(
    MysqlOwnConnection& own);

// Rolls back the prepared branches that have no row in trivet_branch. Returns
// true if there were any, and no error occurred.
bool RollBackRowlessMysqlBranches(MysqlOwnConnection& own);

// Deletes old rows, and rolls back the branches that have no row. Returns an
// error if a branch is still prepared under an earlier id of this database, as
// can happen in a copy of a server.
absl::Status ExpireMysqlBranches(MysqlOwnConnection& own);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PREPARED_H_

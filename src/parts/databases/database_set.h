// SPDX-License-Identifier: Apache-2.0
//
// DatabaseSet: the databases of one Databases object. It finds them by the ids
// that appear in transaction ids and decision rows.
//
// Each transaction's id names its decision table; see decision_format.h. One
// database can have several decision tables, for example in different schemas.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_DATABASES_DATABASE_SET_H_
#define TRIVET_SRC_PARTS_DATABASES_DATABASE_SET_H_

#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "src/parts/databases/shared_call.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether the transaction id `id` names the decision table that `database`
// uses. Only in that table can a missing decision row mean that the transaction
// has aborted.
//
// An id in the oldest format, version 1, names a database instead of a table.
// The result is true if such an id names `database`. For such an id,
// Database::Settle reads and writes the decision in all decision tables of that
// database.
TRIVET_EXPORT bool Decides(const Database& database, const TxnId& id);

// Like Decides, but also true if `id` names another decision table in
// `database`, or a table in a copy of `database`.
TRIVET_EXPORT bool MayHoldDecision(const Database& database, const TxnId& id);

class DatabaseSet {
 public:
  explicit DatabaseSet(std::vector<Database*> all);

  const std::vector<Database*>& all() const { return all_; }

  // Reads and checks the id of `database`. Once this has succeeded for a
  // database, later calls for that database do not block. Returns
  // kInvalidArgument if `database` is not in this set, or if its id is invalid
  // or belongs to another database.
  absl::Status Admit(Database* database);

  bool IsAdmitted(const Database* database);

  // Calls Database::CheckDecisionTable. REQUIRES: `database` is in this set.
  absl::Status CheckDecisionTable(Database* database);

  // Find returns the database with `id`. FindCommitPoint returns a database for
  // which MayHoldDecision is true. Both search only the databases for which
  // Admit has succeeded, and return null if no database matches.
  Database* Find(const std::string& id);
  Database* FindCommitPoint(const TxnId& id);

 private:
  struct Checks {
    SharedCall id;
    SharedCall table;
  };

  const std::vector<Database*> all_;
  // For each database, the objects through which concurrent threads share one
  // call of Database::EnsureId or Database::CheckDecisionTable. This map needs
  // no lock, because its keys never change.
  std::map<const Database*, Checks> checks_;
  Mutex mu_;
  std::map<std::string, Database*> admitted_ ABSL_GUARDED_BY(mu_);  // By id.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_DATABASE_SET_H_

// SPDX-License-Identifier: Apache-2.0
//
// DatabaseSet: finds the databases of a process by the ids that are stored.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_DATABASES_DATABASE_SET_H_
#define TRIVET_SRC_DATABASES_DATABASE_SET_H_

#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "src/databases/shared_call.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether `id` names the table of `database`, so that a missing row is an
// abort. Ids of version 1 name only the database; Database::Settle deals with
// that.
TRIVET_EXPORT bool Decides(const Database& database, const TxnId& id);

// Also true if `id` names another table of `database` or of a copy of it.
TRIVET_EXPORT bool MayHoldDecision(const Database& database, const TxnId& id);

class DatabaseSet {
 public:
  explicit DatabaseSet(std::vector<Database*> all);

  const std::vector<Database*>& all() const { return all_; }

  // Learns and checks the id of `database`. Blocks only until that has
  // succeeded once. kInvalidArgument: it is no member, or its id is invalid or
  // taken.
  absl::Status Admit(Database* database);

  bool IsAdmitted(const Database* database);

  // Database::CheckDecisionTable. REQUIRES: it is a member.
  absl::Status CheckDecisionTable(Database* database);

  // These search the admitted databases, and return null if none fits.
  Database* Find(const std::string& id);
  Database* FindCommitPoint(const TxnId& id);

 private:
  struct Checks {
    SharedCall id;
    SharedCall table;
  };

  const std::vector<Database*> all_;
  std::map<const Database*, Checks> checks_;  // Its keys never change.
  absl::Mutex mu_;
  std::map<std::string, Database*> admitted_ ABSL_GUARDED_BY(mu_);  // By id.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_DATABASE_SET_H_

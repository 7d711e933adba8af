// SPDX-License-Identifier: Apache-2.0
//
// DatabaseRecovery: finishes what other processes, and failed steps of this
// one, have left behind. Any number of processes may run it at any time.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_DATABASES_RECOVERY_H_
#define TRIVET_SRC_ADAPTERS_DATABASES_RECOVERY_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/databases/decision_format.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

using DatabaseMap = std::map<std::string, Database*>;  // By id.

class DatabaseRecovery {
 public:
  struct Findings {
    absl::Status error;  // The first.
    std::vector<LostBranch> lost;
    std::vector<std::string> stuck;
    uint64_t recovered = 0;
  };

  // `databases` must outlive this.
  DatabaseRecovery(const DatabaseMap* databases, absl::Duration patience)
      : databases_(*databases), patience_(patience) {}

  // Leaves a transaction alone if `skip` returns true.
  Findings Run(absl::FunctionRef<bool(const TxnId&)> skip);

 private:
  // Each transaction that needs recovery, with the databases that list it.
  using Backlog = std::map<TxnId, Receipts>;

  Backlog Scan();
  absl::Status Recover(const TxnId& id, Receipts branches);
  absl::StatusOr<Database*> Find(const std::string& id) const;

  const DatabaseMap& databases_;
  const absl::Duration patience_;
  std::set<TxnId> commits_seen_;  // By the previous scan.

  // Of the current run.
  Findings findings_;
  std::map<std::string, absl::Status> unreachable_;
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_DATABASES_RECOVERY_H_

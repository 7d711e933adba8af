// SPDX-License-Identifier: Apache-2.0
//
// DatabaseRecovery: finishes what other processes, and failed steps of this
// one, have left behind. Any number of processes may run it at any time.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_DATABASES_RECOVERY_H_
#define TRIVET_SRC_DATABASES_RECOVERY_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/databases/branch_history.h"
#include "src/databases/database_set.h"
#include "src/databases/decision_format.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class DatabaseRecovery {
 public:
  using Clock = std::chrono::steady_clock;

  struct Findings {
    DatabasesStatus status;  // With the first error, and the ages at `time`.
    Clock::time_point time;
    std::vector<LostBranch> lost;
    std::vector<std::string> stuck;
    uint64_t recovered = 0;
  };

  // `databases` must outlive this.
  DatabaseRecovery(DatabaseSet* databases, absl::Duration patience)
      : databases_(*databases), patience_(patience) {}

  // Leaves a transaction alone if `skip` returns true.
  Findings Run(absl::FunctionRef<bool(const TxnId&)> skip);

  // Whether the database has answered in the last run.
  bool HasReached(const Database* database) const {
    return unreachable_.count(database) == 0;
  }

 private:
  using Unfinished = DatabasesStatus::UnfinishedBranch;

  struct Sighting {
    absl::Duration age;
    Receipts prepared;   // The databases that list it as old enough.
    std::string row_in;  // The database that has its unfinished commit.
    bool is_due = false;
    std::string returned_in;  // A database in which it had already ended.
    // By database. The evidence in the database may not last.
    std::map<std::string, absl::Status> lost;
  };

  void Scan();
  absl::Status ScanOne(Database* database);
  Sighting& See(const TxnId& id);
  absl::Status Recover(const TxnId& id, Sighting* sighting);
  absl::Status CheckHasDecision(Database* commit_point, const TxnId& id,
                                const Sighting& sighting) const;
  absl::Status Finish(const TxnId& id, Decision decision,
                      const Receipts& branches, Sighting* sighting);
  absl::Status CheckReachable(Database* database, const std::string& id) const;
  void Report(const TxnId& id, Unfinished::State state,
              const std::string& database, const absl::Status& error);

  DatabaseSet& databases_;
  const absl::Duration patience_;
  std::map<TxnId, Sighting> previous_;  // With ages as of the current run.

  std::map<const Database*, BranchHistory> histories_;
  Clock::time_point all_reached_at_ = Clock::now();

  // Of the current run.
  std::map<TxnId, Sighting> sightings_;
  Findings findings_;
  std::map<const Database*, absl::Status> unreachable_;
  std::set<std::string> open_spans_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_RECOVERY_H_

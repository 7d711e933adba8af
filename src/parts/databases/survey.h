// SPDX-License-Identifier: Apache-2.0
//
// Survey: lists the unfinished transactions in all databases, for recovery. It
// writes nothing.
//
// A *scan* reads each database's prepared branches and unfinished commit rows.
// A transaction is *due* once recovery should finish it. That is the case if
// one of its branches has been prepared for the duration `patience`, or if two
// scans have seen its unfinished commit row.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_DATABASES_SURVEY_H_
#define TRIVET_SRC_PARTS_DATABASES_SURVEY_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/parts/databases/branch_ages.h"
#include "src/parts/databases/database_set.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/recovery_clock.h"
#include "src/parts/databases/resource_waiter.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The databases that do not answer, each with its error.
using Outages = std::map<const Database*, absl::Status>;

// What the survey has seen of one transaction.
struct Sighting {
  absl::Duration age;
  // The ids of the databases in which the transaction has a prepared branch
  // that is at least `patience` old. The ids are the map's keys, and its values
  // are empty.
  Receipts prepared;
  // The id of the database that has the transaction's unfinished commit row.
  std::string row_in;
  // The list of the transaction's branches, as stored in its commit row; see
  // decision_format.h.
  std::string parts;
  bool is_due = false;
  // The databases that have lost their branch of this commit, as in a failover
  // to a lagging replica. Maps each database's id to the error that shows the
  // loss. The next scan keeps these entries, because the database may later be
  // unable to show the loss.
  std::map<std::string, absl::Status> lost;
  // The ids of the databases in `lost` whose loss is already recorded in a row
  // of the decision table; see LossRow. Recovery fills this set, not Survey.
  std::set<std::string> stored_losses;
};

// Who has asked for a run of recovery. In the user's own call, a branch that
// may be older than it seems is recovered without waiting for `patience`,
// because that call may be the only run of its process.
enum class RunBy { kBackground, kUser };

class Survey {
 public:
  // The arguments must outlive this object.
  Survey(DatabaseSet* databases, absl::Duration patience,
         const RecoverySources* sources, ResourceWaiter* waiter)
      : databases_(*databases),
        patience_(patience),
        sources_(*sources),
        waiter_(*waiter) {}

  absl::Duration patience() const { return patience_; }

  // Prepares this survey for DatabaseRecovery::FinishPrepared. Take then scans
  // only once, and shares the branches' ages with `main`.
  void Assist(const Survey& main) {
    ages_ = main.ages_;
    is_first_ = false;
  }

  // Surveys the databases again, and replaces the results of the accessors
  // below. It sends nothing to the databases in `outages`. Returns the first
  // error.
  absl::Status Take(RecoveryTime now, const Outages& outages, RunBy run_by);

  // Whether another process's transaction is not due yet, although it may have
  // crashed long before this process started. That is the case if its branch
  // has no known age, and was in its database's first list.
  bool HasPossibleLeftovers() const;

  std::map<TxnId, Sighting>& sightings() { return sightings_; }
  const std::map<TxnId, Sighting>& sightings() const { return sightings_; }
  // The databases that have answered.
  const std::vector<Database*>& reached() const { return reached_; }
  // The databases whose decision tables could be read.
  const std::vector<Database*>& tables() const { return tables_; }
  // The time until the next prepared branch is old enough to be recovered.
  absl::Duration next_due() const { return next_due_; }
  const Outages& unreachable() const { return unreachable_; }

  // Returns OK if the survey has reached the database with `id`, and otherwise
  // an error that says why not. Pass that database as `database`, or null if
  // this process has no database with that id.
  absl::Status CheckReached(const Database* database,
                            const std::string& id) const;

  // Whether the survey has listed the prepared branches of `database`, and `id`
  // was not among them.
  bool IsGone(const Database* database, const TxnId& id) const;

  // Whether `id` has prepared branches, and none of them is due for recovery.
  bool IsTooYoung(const TxnId& id) const;

 private:
  absl::Status Scan(RecoveryTime now, const Outages& outages);
  absl::Status ScanBranches(Database* database);
  bool IsOverdue(const Database& database, BranchAges::FirstSight* sight) const;
  absl::Status ScanRows(Database* database);
  void SpareYoungCommits();
  Sighting& See(const TxnId& id);
  bool HasNoBranchLeft(const TxnId& id, const Sighting& sighting);

  DatabaseSet& databases_;
  const absl::Duration patience_;
  const RecoverySources& sources_;
  ResourceWaiter& waiter_;
  std::shared_ptr<BranchAges> ages_ = std::make_shared<BranchAges>();
  RunBy run_by_ = RunBy::kBackground;
  bool is_first_ = true;
  RecoveryTime time_;
  // The sightings of earlier scans. Their ages are as of `time_`, which is the
  // time of the latest scan.
  std::map<TxnId, Sighting> previous_;
  std::set<const Database*> once_readable_;

  std::map<TxnId, Sighting> sightings_;
  std::vector<Database*> reached_;
  std::vector<Database*> tables_;
  Outages unreachable_;
  std::map<const Database*, std::set<TxnId>> listed_;
  // The transactions with a branch that has no known age and is not due yet.
  // The value tells whether that branch was in its database's first list.
  std::map<TxnId, bool> young_;
  absl::Duration next_due_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_SURVEY_H_

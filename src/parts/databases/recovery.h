// SPDX-License-Identifier: Apache-2.0
//
// DatabaseRecovery: finishes the transactions that other processes have left
// unfinished, and this process's own transactions in which a step has failed.
// Any number of processes may run recovery at any time.
//
// One *run* of recovery first takes a Survey, which lists the unfinished
// transactions. For each transaction that has waited long enough, the run reads
// the decision from the commit point. It then commits or rolls back the
// prepared branches. Finally, the ReceiptAudit looks for lost branches.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_DATABASES_RECOVERY_H_
#define TRIVET_SRC_PARTS_DATABASES_RECOVERY_H_

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/parts/databases/database_set.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/receipt_audit.h"
#include "src/parts/databases/recovery_clock.h"
#include "src/parts/databases/resource_waiter.h"
#include "src/parts/databases/survey.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether `error` should replace `health`. A loss outranks other errors,
// because an outage can last for days.
inline bool Outranks(const absl::Status& error, const absl::Status& health) {
  return health.ok() || (absl::IsDataLoss(error) && !absl::IsDataLoss(health));
}

// Adds the runbook for a branch that the database with `id` has lost.
absl::Status WithLossRunbook(const std::string& id, const absl::Status& loss);

class DatabaseRecovery {
 public:
  struct Findings {
    // What the run could not finish. `status.health` is the run's first loss,
    // or else its first error. The branches' ages in `status` are as of `time`,
    // when the run began.
    DatabasesStatus status;
    RecoveryTime time;
    std::vector<LostBranch> lost;
    std::vector<std::string> stuck;
    uint64_t recovered = 0;
  };
  using Skip = absl::FunctionRef<bool(const TxnId&)>;
  using Interlude = absl::FunctionRef<void(const Outages&)>;

  // `databases` and `sources` must outlive this object.
  DatabaseRecovery(DatabaseSet* databases, absl::Duration patience,
                   const RecoverySources* sources)
      : databases_(*databases),
        sources_(*sources),
        now_(sources->now),
        waiter_(sources),
        survey_(databases, patience, sources, &waiter_) {}

  // Runs recovery once. Leaves a transaction alone if `skip` returns true for
  // it, and sends nothing to the databases in `outages`. While the run waits
  // for a resource, it regularly calls `interlude`, which should pass its
  // argument to FinishPrepared. Resources get less time once `is_exiting`
  // returns true.
  Findings Run(const Outages& outages, RunBy run_by, Skip skip,
               Interlude interlude, std::function<bool()> is_exiting);

  // What the current run has found so far. An interlude may call this method.
  const Findings& findings() const { return findings_; }

  // Finishes only the transactions with prepared branches, because those
  // branches hold row locks. This method waits only briefly for a resource, and
  // reports no error. Returns the number of transactions that it has finished.
  uint64_t FinishPrepared(Outages outages, Skip skip);

  // survey() returns the survey of the last run.
  //
  // may_delete_rows() tells whether the last run allows decision rows to be
  // deleted. It is false while a database is down. A lagging replica may
  // replace that database, and recovery then needs the rows to finish the
  // replica's prepared branches. It is also false while the audit has rows left
  // to check. In both cases it becomes true after kExpiryPauseMax.
  const Survey& survey() const { return survey_; }
  bool may_delete_rows() const { return may_delete_rows_; }

 private:
  using Unfinished = DatabasesStatus::UnfinishedBranch;

  // The state of one transaction while Recover works on it.
  struct Job {
    TxnId id;
    Sighting* sighting;
    Database* commit_point = nullptr;
    Decision decision = Decision::kAbort;
    // The branches to finish. Set once the decision is known.
    Receipts branches = {};
    absl::Status status = {};
    bool is_mixed = false;
    bool is_postponed = false;  // The next run must check one of its branches.
  };

  void RecoverDue(Skip skip);
  void Recover(const std::vector<TxnId>& ids, Skip skip);
  void Decide(Database* commit_point, std::vector<Job>* jobs);
  void DropEndedBranches(const std::vector<Job*>& jobs);
  void Finish(const std::string& name, Skip skip, std::vector<Job>* jobs);
  void NoteResult(Job* job, const std::string& name,
                  const absl::Status& result);
  void Postpone(Job* job, const std::string& name, bool is_listed);
  void MarkFinished(Database* commit_point, std::vector<Job>* jobs);
  void RecallLosses(Database* commit_point, std::vector<Job>* jobs);
  void Audit();
  void StoreLosses();
  void FailDecision(Job* job, const absl::Status& error);
  void FailBranch(Job* job, const std::string& name, const absl::Status& error);
  void Report(const TxnId& id, Unfinished::State state,
              const std::string& database, const absl::Status& error);

  DatabaseSet& databases_;
  const RecoverySources& sources_;
  const RecoveryClock now_;
  ResourceWaiter waiter_;
  Survey survey_;
  ReceiptAudit audit_;
  RecoveryTime all_checked_at_ = now_();
  bool may_delete_rows_ = false;
  // The resources that FinishPrepared skips until the next run, because it has
  // already waited for them in vain.
  std::set<const Database*> silent_;
  bool has_backlog_ = false;  // Whether a run had no time for some branch.
  Findings findings_;         // The findings of the current run.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RECOVERY_H_

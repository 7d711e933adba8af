// SPDX-License-Identifier: Apache-2.0
//
// Databases::Impl: the state that a process's DatabaseTransactions share, and
// the thread that runs recovery.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_DATABASES_DATABASES_IMPL_H_
#define TRIVET_SRC_PARTS_DATABASES_DATABASES_IMPL_H_

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/io/background_thread.h"
#include "src/parts/databases/commit_spans.h"
#include "src/parts/databases/database_probes.h"
#include "src/parts/databases/database_set.h"
#include "src/parts/databases/recovery.h"
#include "src/parts/databases/recovery_clock.h"
#include "src/parts/databases/survey.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class Databases::Impl : public internal::ForkGuard {
 public:
  Impl(const std::vector<Database*>& databases, DatabasesOptions options);
  ~Impl();

  // OK unless the arguments were invalid or this is a forked child.
  absl::Status CheckUsable() const {
    return IsForked() ? CheckNotForked() : invalid_;
  }
  internal::DatabaseSet& databases() { return databases_; }

  // Calls Database::CheckDecisionTable. If the table is unusable, HasUnfitTable
  // returns true until the next run of recovery, so that transactions prefer
  // another database as their commit point.
  absl::Status CheckDecisionTable(Database* database);
  bool HasUnfitTable(const Database* database);

  // A transaction calls StartCommit to get its id before it prepares, and
  // EndCommit when its outcome is reported. Recovery skips the transaction
  // between the two calls. A transaction that stores no decision calls only
  // EndCommit, with a null `commit_point`.
  TxnId StartCommit(Database& commit_point);
  void EndCommit(Database* commit_point, const internal::Outcome& outcome,
                 internal::CommitEnding ending);
  bool HasReported(const TxnId& id);
  // Whether this object has reported the outcome of `id` as unknown, and so
  // recently that the row of a commit cannot have expired.
  bool IsRecent(const TxnId& id);
  // Whether the latest run of recovery has left a branch of `id` prepared,
  // because the branch is younger than `patience`.
  bool IsTooYoung(const TxnId& id);
  absl::Status Recover(internal::RunBy run_by = internal::RunBy::kUser,
                       const internal::Outages& outages = {});
  internal::DatabaseRecovery::Findings findings();
  DatabaseCounters counters();
  internal::RecoveryTime Now() const { return sources_.now(); }

 private:
  void Run(absl::Duration interval);
  internal::Outages AwaitProbes(internal::DatabaseProbes* probes);
  void FinishPrepared(const internal::Outages& outages)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(recovery_mu_);
  void ReportEarly() ABSL_EXCLUSIVE_LOCKS_REQUIRED(recovery_mu_);
  void LogProblems(internal::RecoveryTime time,
                   const std::vector<internal::Problem>& problems)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(recovery_mu_);
  bool UpdateStopping() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool MayStop() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return stopping_ && !has_possible_leftovers_;
  }
  void MarkCommits(const internal::Outages& outages)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(recovery_mu_);
  absl::Status CheckAllHaveAnswered();
  void ForgetFinished(const internal::Survey& survey)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const internal::RecoverySources sources_;
  internal::DatabaseSet databases_;
  internal::CommitSpans spans_{sources_.process};
  absl::Status invalid_;

  // Keeps MarkCommits from overlapping with a run of recovery. MarkCommits
  // marks the decision rows of this process's commits as finished. A run that
  // had already read those rows would still treat the commits as unfinished.
  // A run that calls MarkCommits itself skips those commits.
  internal::Mutex recovery_mu_;
  internal::DatabaseRecovery recovery_ ABSL_GUARDED_BY(recovery_mu_);
  internal::ProblemLog log_ ABSL_GUARDED_BY(recovery_mu_);
  // The problems of the last complete run.
  std::vector<internal::Problem> problems_ ABSL_GUARDED_BY(recovery_mu_);

  internal::Mutex mu_;
  std::set<const Database*> unfit_ ABSL_GUARDED_BY(mu_);
  // The commits with an unknown outcome, and the times at which they ended.
  std::map<TxnId, internal::RecoveryTime> unknown_ ABSL_GUARDED_BY(mu_);
  // This process's transactions that may still have prepared branches. Each
  // entry has the time at which the transaction's Commit ended, and the
  // databases of those branches.
  std::map<TxnId,
           std::pair<internal::RecoveryTime, std::vector<const Database*>>>
      left_open_ ABSL_GUARDED_BY(mu_);
  internal::DatabaseRecovery::Findings findings_ ABSL_GUARDED_BY(mu_);
  DatabaseCounters counters_ ABSL_GUARDED_BY(mu_);
  bool has_recovered_ ABSL_GUARDED_BY(mu_) = false;
  // The latest result of Survey::HasPossibleLeftovers. While it is true, the
  // destructor waits, or a short-lived process would never finish a resource's
  // branches after a crash.
  bool has_possible_leftovers_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  internal::BackgroundThread thread_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_DATABASES_IMPL_H_

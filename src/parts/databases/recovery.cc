// SPDX-License-Identifier: Apache-2.0
//
// A *job* is the work of one run of recovery on one transaction.

#include "src/parts/databases/recovery.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/runbooks.h"
#include "src/parts/databases/assumptions.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/decisions.h"
#include "src/parts/databases/receipt_audit.h"
#include "src/parts/databases/recovery_clock.h"
#include "src/parts/databases/resource_calls.h"
#include "src/parts/databases/resource_waiter.h"
#include "src/parts/databases/survey.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status WithLossRunbook(const std::string& id, const absl::Status& loss) {
  return WithRunbook(absl::StartsWith(id, kResourceIdPrefix)
                         ? runbook::kDatabaseBranchStuck
                         : runbook::kDatabaseFailOver,
                     loss);
}

DatabaseRecovery::Findings DatabaseRecovery::Run(
    const Outages& outages, RunBy run_by, Skip skip, Interlude interlude,
    std::function<bool()> is_exiting) {
  silent_.clear();
  const auto while_waiting = [&](const Database* awaited) {
    Outages avoided = survey_.unreachable();
    avoided.insert(outages.begin(), outages.end());
    avoided.emplace(awaited, absl::UnavailableError("no answer yet"));
    interlude(avoided);
  };
  waiter_.BeginRun(while_waiting, std::move(is_exiting));
  findings_ = {};
  findings_.time = now_();
  findings_.status.health = survey_.Take(findings_.time, outages, run_by);
  RecoverDue(skip);
  Audit();
  StoreLosses();
  const bool has_checked_all =
      survey_.reached().size() == databases_.all().size() &&
      !audit_.NeedsRows();
  if (has_checked_all) all_checked_at_ = findings_.time;
  may_delete_rows_ =
      has_checked_all || findings_.time >= all_checked_at_ + kExpiryPauseMax;
  if (!may_delete_rows_) return findings_;
  for (Database* const database : survey_.reached())
    findings_.status.health.Update(database->Expire());
  return findings_;
}

uint64_t DatabaseRecovery::FinishPrepared(Outages outages, Skip skip) {
  for (const Database* const resource : silent_)
    outages.emplace(resource, absl::UnavailableError("no answer yet"));
  DatabaseRecovery once(&databases_, survey_.patience(), &sources_);
  once.survey_.Assist(survey_);
  // The error is ignored, because Run reports it.
  once.survey_.Take(now_(), outages, RunBy::kBackground).IgnoreError();
  once.RecoverDue([&](const TxnId& id) {
    return once.survey_.sightings().at(id).prepared.empty() || skip(id);
  });
  once.StoreLosses();
  silent_.insert(once.waiter_.silent().begin(), once.waiter_.silent().end());
  return once.findings_.recovered;
}

// Recovers the transactions that have waited long enough. Transactions with
// prepared branches come first, because those branches keep rows locked. The
// other transactions only have a commit row that is not marked as finished.
// This method stops recovering them after kTimeForOthers, so that they do not
// delay the next run, which may find more prepared branches.
void DatabaseRecovery::RecoverDue(Skip skip) {
  constexpr std::chrono::seconds kTimeForOthers(5);
  constexpr ptrdiff_t kBatch = 160;
  std::vector<TxnId> prepared;
  std::vector<TxnId> others;
  for (auto& [id, sighting] : survey_.sightings()) {
    if (sighting.is_due)
      (sighting.prepared.empty() ? others : prepared).push_back(id);
  }
  // After a run has run out of time, the order is shuffled. In a fixed order,
  // branches that hang would use up the time of every run, and all processes
  // would work on the same branches.
  if (std::exchange(has_backlog_, false)) {
    std::mt19937_64 random(
        static_cast<uint64_t>(now_().time_since_epoch().count()));
    std::shuffle(prepared.begin(), prepared.end(), random);
  }
  ForEachBatch(
      prepared, [&](const auto& batch) { Recover(batch, skip); }, kBatch);
  const RecoveryTime end = now_() + kTimeForOthers;
  const absl::Status later = absl::UnavailableError(
      "recovery ran out of time before it had checked all decisions; its next "
      "run goes on");
  const auto recover_in_time = [&](const std::vector<TxnId>& batch) {
    if (now_() <= end) return Recover(batch, skip);
    for (const TxnId& id : batch) {
      const Sighting& sighting = survey_.sightings().at(id);
      for (const auto& [name, loss] : sighting.lost)
        Report(id, Unfinished::kMixed, name, loss);
      if (sighting.lost.empty() && !skip(id))
        Report(id, Unfinished::kUnapplied, sighting.row_in, later);
    }
  };
  ForEachBatch(others, recover_in_time, kBatch);
}

void DatabaseRecovery::Recover(const std::vector<TxnId>& ids, Skip skip) {
  std::vector<Job> jobs;
  for (const TxnId& id : ids) {
    if (skip(id)) continue;
    Job& job = jobs.emplace_back(
        Job{id, &survey_.sightings().at(id), databases_.FindCommitPoint(id)});
    // A transaction's id normally names its commit point. But a PostgreSQL
    // database that was restored from a dump has a new id, so the search above
    // finds no database. The restored database still has its decision rows, so
    // use the database in which the survey found the transaction's row.
    if (job.commit_point == nullptr)
      job.commit_point = databases_.Find(job.sighting->row_in);
    const absl::Status reached =
        survey_.CheckReached(job.commit_point, CommitPointOf(id));
    if (!reached.ok()) FailDecision(&job, reached);
  }
  for (Database* const database : survey_.reached()) {
    Decide(database, &jobs);
    RecallLosses(database, &jobs);
  }
  std::set<std::string> names;
  for (const Job& job : jobs) {
    for (const auto& [name, receipt] : job.branches) names.insert(name);
  }
  // Resources come last, so that the SQL databases release their row locks
  // before the slow calls to resources begin.
  for (const bool of_resources : {false, true}) {
    for (const std::string& name : names) {
      if (absl::StartsWith(name, kResourceIdPrefix) == of_resources)
        Finish(name, skip, &jobs);
    }
  }
  for (Database* const database : survey_.reached())
    MarkFinished(database, &jobs);
  for (const Job& job : jobs) {
    if (job.status.ok()) {
      if (job.is_postponed) continue;
      if (job.decision == Decision::kCommit || !job.branches.empty())
        ++findings_.recovered;
    } else if (!job.is_mixed) {
      findings_.stuck.push_back(job.id.ToString());
    }
  }
}

void DatabaseRecovery::Decide(Database* commit_point, std::vector<Job>* jobs) {
  std::vector<Job*> own;
  std::vector<TxnId> ids;
  for (Job& job : *jobs) {
    if (job.commit_point != commit_point) continue;
    own.push_back(&job);
    ids.push_back(job.id);
  }
  const auto rows = SettleAll(commit_point, ids, /*are_unfinished=*/true);
  std::vector<Job*> doubted;
  for (size_t i = 0; i < own.size(); ++i) {
    if (absl::IsFailedPrecondition(rows[i].status())) doubted.push_back(own[i]);
  }
  DropEndedBranches(doubted);
  for (size_t i = 0; i < own.size(); ++i) {
    Job& job = *own[i];
    const Receipts& prepared = job.sighting->prepared;
    if (!rows[i].ok()) {
      // kFailedPrecondition means that the decision row has expired since the
      // survey. kPermissionDenied means that the row belongs to another
      // service. These two errors matter only if the transaction has a prepared
      // branch.
      const bool is_out_of_reach =
          absl::IsFailedPrecondition(rows[i].status()) ||
          absl::IsPermissionDenied(rows[i].status());
      if (!prepared.empty() || !is_out_of_reach)
        FailDecision(&job, rows[i].status());
      continue;
    }
    const std::optional<std::string>& parts = rows[i]->parts;
    absl::StatusOr<Receipts> branches =
        parts ? DecodeParts(*parts) : Receipts();
    if (!branches.ok()) {
      FailDecision(&job, branches.status());
      continue;
    }
    job.decision = parts ? Decision::kCommit : Decision::kAbort;
    job.branches = *std::move(branches);
    job.branches.insert(prepared.begin(), prepared.end());
  }
}

// Lists the prepared branches again, and removes from `jobs` the branches that
// are no longer prepared. Decide calls this method for the jobs whose decision
// it could not determine. This process may have been paused since its survey.
// During the pause, such a transaction may have ended, and its decision row may
// have expired. Without the new list, recovery would wrongly report that the
// transaction's branches still wait for a decision.
void DatabaseRecovery::DropEndedBranches(const std::vector<Job*>& jobs) {
  if (jobs.empty()) return;
  for (Database* const database : survey_.reached()) {
    const auto list = waiter_.ListPrepared(database);
    findings_.status.health.Update(list.status());
    for (Job* const job : jobs) {
      if (!list.ok() ||
          std::none_of(list->begin(), list->end(), [job](const auto& branch) {
            return branch.id == job->id;
          }))
        job->sighting->prepared.erase(database->id());
    }
  }
}

// Records each lost branch in a row of the decision table, because the evidence
// of the loss on the branch's server may not survive that server's next
// restart.
void DatabaseRecovery::StoreLosses() {
  for (Database* const table : survey_.tables()) {
    std::vector<TxnId> rows;
    for (const auto& [id, sighting] : survey_.sightings()) {
      for (const auto& [name, loss] : sighting.lost) {
        if (sighting.row_in == table->id() &&
            sighting.stored_losses.count(name) == 0)
          rows.push_back(LossRow(id, name));
      }
    }
    // An error is ignored. The next run then finds no row for the loss, and
    // tries again.
    ForEachBatch(rows, [table](const auto& batch) {
      table->SettleDecisionBatch(batch);
    });
  }
}

void DatabaseRecovery::RecallLosses(Database* commit_point,
                                    std::vector<Job>* jobs) {
  std::map<TxnId, std::pair<Job*, std::string>> branches;
  std::vector<TxnId> wanted;
  for (Job& job : *jobs) {
    for (const auto& [name, receipt] : job.branches) {
      if (job.commit_point == commit_point &&
          job.sighting->prepared.count(name) == 0)
        branches[wanted.emplace_back(LossRow(job.id, name))] = {&job, name};
    }
  }
  ForEachBatch(wanted, [&](const std::vector<TxnId>& batch) {
    const auto rows = commit_point->ReadDecisionBatch(batch);
    for (const TxnId& key : batch) {
      const auto& [job, name] = branches[key];
      if (!rows.ok()) {
        FailBranch(job, commit_point->id(), rows.status());
      } else if (std::any_of(
                     rows->begin(), rows->end(),
                     [&key](const auto& row) { return row.id == key; })) {
        job->sighting->stored_losses.insert(name);
        job->sighting->lost.emplace(
            name,
            absl::DataLossError(name + ": the branch was lost in a failover "
                                       "or restore, or rolled back by hand"));
      }
    }
  });
}

void DatabaseRecovery::Finish(const std::string& name, Skip skip,
                              std::vector<Job>* jobs) {
  Database* const database = databases_.Find(name);
  const absl::Status reached = survey_.CheckReached(database, name);
  std::vector<Job*> asked;
  std::vector<Database::BranchToFinish> branches;
  for (Job& job : *jobs) {
    if (job.branches.count(name) == 0) continue;
    std::map<std::string, absl::Status>& lost = job.sighting->lost;
    // A branch that was lost gets another try if it is prepared again.
    const bool is_lost =
        lost.count(name) > 0 && job.sighting->prepared.count(name) == 0;
    if (is_lost || !reached.ok()) {
      FailBranch(&job, name, is_lost ? lost[name] : Loggable(reached));
      continue;
    }
    asked.push_back(&job);
    branches.push_back({job.id, job.decision, job.branches[name],
                        !survey_.IsGone(database, job.id)});
  }
  if (asked.empty()) return;
  // Each result is noted at once, so that an interlude can report it. But a
  // collision with an earlier call is noted last, because Health and the log
  // show the first error, and any other error says more about the cause.
  const absl::Status collision = EarlierCallIsRunning();
  std::vector<std::optional<absl::Status>> results(asked.size());
  waiter_.Finish(
      database, branches, [&](size_t i) { return skip(branches[i].id); },
      [&](size_t i, const absl::Status& result) {
        results[i] = result;
        if (result != collision) NoteResult(asked[i], name, result);
      });
  for (size_t i = 0; i < asked.size(); ++i) {
    if (results[i] == collision) NoteResult(asked[i], name, collision);
    if (!results[i].has_value())
      Postpone(asked[i], name, branches[i].is_listed);
  }
}

void DatabaseRecovery::NoteResult(Job* job, const std::string& name,
                                  const absl::Status& result) {
  job->sighting->lost.erase(name);
  if (absl::IsDataLoss(result)) job->sighting->lost[name] = result;
  if (!result.ok()) FailBranch(job, name, result);
}

// Leaves the job's branch in the resource `name` to the next run.
void DatabaseRecovery::Postpone(Job* job, const std::string& name,
                                bool is_listed) {
  has_backlog_ = true;
  if (job->sighting->lost.count(name) > 0) {
    FailBranch(job, name, job->sighting->lost[name]);
  } else if (is_listed) {
    const std::string why = absl::StrCat(
        "recovery ran out of time before it had finished all branches of ",
        name, "; its next run goes on");
    FailBranch(job, name, Loggable(absl::UnavailableError(why)));
  } else {
    // The resource no longer lists this branch, so the branch blocks nothing.
    // Postponing its check is therefore not reported as an error.
    job->is_postponed = true;
  }
}

// Marks the commit rows of the successful jobs as finished. The rows are kept
// for kLongRetention, for two reasons. First, the committing process may have
// crashed before it recorded that these transactions have ended (see
// commit_spans.h). Without that record, recovery takes a missing commit row for
// an abort. Second, a caller that has lost the reply to its commit may still
// ask for the outcome.
void DatabaseRecovery::MarkFinished(Database* commit_point,
                                    std::vector<Job>* jobs) {
  std::vector<Job*> own;
  std::vector<TxnId> ids;
  // The commits that were already marked as finished, but have a prepared
  // branch again, as after a restore. This run could not complete them, so
  // their rows are marked as unfinished and do not expire.
  std::vector<TxnId> returned;
  for (Job& job : *jobs) {
    if (job.commit_point != commit_point || job.decision != Decision::kCommit)
      continue;
    if (job.status.ok() && !job.is_postponed) {
      own.push_back(&job);
      ids.push_back(job.id);
    } else if (job.sighting->row_in.empty()) {
      returned.push_back(job.id);
    }
  }
  // An error is ignored: these jobs have already failed, and the next run tries
  // again.
  RetainAll(commit_point, returned, Database::RowRetention::kUnfinished)
      .IgnoreError();
  const absl::Status all =
      RetainAll(commit_point, ids, Database::RowRetention::kLong);
  for (Job* const job : own) {
    const absl::Status status =
        absl::IsUnimplemented(all) ? commit_point->MarkFinished(job->id) : all;
    if (!status.ok()) FailBranch(job, commit_point->id(), status);
  }
}

// Continues the search for lost branches of finished commits. If a branch is
// lost, the transaction's commit row is marked as unfinished again. The row
// then does not expire, and other processes and `trivet txn` report the loss
// too.
void DatabaseRecovery::Audit() {
  std::vector<ReceiptAudit::Loss> losses;
  const absl::Status status =
      audit_.Continue(survey_.reached(), survey_.tables(), now_, &losses);
  std::map<std::string, std::vector<TxnId>> by_table;
  for (const ReceiptAudit::Loss& loss : losses) {
    Sighting& sighting = survey_.sightings()[loss.id];
    if (!sighting.lost.emplace(loss.database, loss.error).second) continue;
    sighting.row_in = loss.commit_point->id();
    sighting.is_due = true;
    by_table[sighting.row_in].push_back(loss.id);
    Report(loss.id, Unfinished::kMixed, loss.database, loss.error);
  }
  findings_.status.health.Update(status);
  for (const auto& [name, ids] : by_table) {
    findings_.status.health.Update(RetainAll(
        databases_.Find(name), ids, Database::RowRetention::kUnfinished));
    // Repeat the audit, because the rows may not stay marked as unfinished.
    // RetainAll may have failed, or the process that ran a transaction may
    // still mark its row as finished.
    audit_.Repeat();
  }
}

// Reports an error in determining the job's decision. Such an error affects all
// branches of the job.
void DatabaseRecovery::FailDecision(Job* job, const absl::Status& error) {
  job->status = error;
  for (const auto& [name, receipt] : job->sighting->prepared)
    Report(job->id, Unfinished::kInDoubt, name, error);
  if (job->sighting->prepared.empty())
    Report(job->id, Unfinished::kUnapplied, job->sighting->row_in, error);
}

void DatabaseRecovery::FailBranch(Job* job, const std::string& name,
                                  const absl::Status& error) {
  const bool is_lost = job->sighting->lost.count(name) > 0;
  job->status.Update(error);
  job->is_mixed |= is_lost;
  Report(job->id, is_lost ? Unfinished::kMixed : Unfinished::kUnapplied, name,
         error);
}

void DatabaseRecovery::Report(const TxnId& id, Unfinished::State state,
                              const std::string& database,
                              const absl::Status& error) {
  const Database* const known = databases_.Find(database);
  // A commit of another service can involve a database that was not passed to
  // this process's Databases. An error about such a database does not count for
  // Databases::Health, unless this process has seen a prepared branch of the
  // transaction.
  const bool is_foreign =
      known == nullptr && survey_.sightings().at(id).prepared.empty();
  const absl::Status shown =
      state == Unfinished::kMixed ? WithLossRunbook(database, error) : error;
  absl::Status& health = findings_.status.health;
  if (!is_foreign && Outranks(shown, health)) health = shown;
  findings_.status.unfinished.push_back(
      {id, state, known == nullptr ? database : known->display_name(),
       survey_.sightings().at(id).age, shown});
  if (state == Unfinished::kMixed)
    findings_.lost.push_back({id, database, std::string(error.message())});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

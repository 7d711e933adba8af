// SPDX-License-Identifier: Apache-2.0
//
// Databases, and its thread that runs recovery.

#include "trivet/parts/databases/databases.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/default_log.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/parts/databases/assumptions.h"
#include "src/parts/databases/commit_spans.h"
#include "src/parts/databases/database_probes.h"
#include "src/parts/databases/database_set.h"
#include "src/parts/databases/databases_impl.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/decisions.h"
#include "src/parts/databases/recovery.h"
#include "src/parts/databases/recovery_clock.h"
#include "src/parts/databases/recovery_problems.h"
#include "src/parts/databases/resource_calls.h"
#include "src/parts/databases/survey.h"
#include "src/txn/outcome.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

const internal::RecoverySources*& internal::RecoverySourcesOfThisThread() {
  thread_local const RecoverySources* sources = nullptr;
  return sources;
}

Databases::Impl::Impl(const std::vector<Database*>& databases,
                      DatabasesOptions options)
    : sources_(internal::RecoverySourcesOfThisThread() != nullptr
                   ? *internal::RecoverySourcesOfThisThread()
                   : internal::RecoverySources()),
      databases_(databases),
      recovery_(&databases_, options.patience, &sources_),
      log_(internal::WithDefaultLog(options).event_log, "databases", "") {
  invalid_ = internal::CheckDuration(
      "DatabasesOptions.recovery_interval", options.recovery_interval,
      absl::Milliseconds(1), absl::InfiniteDuration());
  invalid_.Update(
      internal::CheckDuration("DatabasesOptions.patience", options.patience,
                              absl::ZeroDuration(), absl::Hours(1)));
  for (Database* const database : databases) {
    TRIVET_INVARIANT(database != nullptr, "REQUIRES: no database is null");
    if (std::count(databases.begin(), databases.end(), database) > 1) {
      invalid_.Update(absl::InvalidArgumentError(
          database->display_name() + " was passed to Databases twice"));
    }
    // Admit checks the database's id. If the id is not known yet, reading it
    // may block, so Admit is called at the database's first use instead.
    if (!database->id().empty()) invalid_.Update(databases_.Admit(database));
  }
  if (invalid_.ok() && sources_.simulate_wait != nullptr) {
    Run(options.recovery_interval);
  } else if (invalid_.ok() &&
             options.recovery_interval < absl::InfiniteDuration()) {
    invalid_ =
        thread_.Start([this, options] { Run(options.recovery_interval); });
  }
  if (!invalid_.ok())
    log_.Write(LogEvent::Level::kError, "stopped",
               "every transaction fails: " + internal::LogText(invalid_));
}

Databases::Impl::~Impl() {
  {
    const internal::MutexLock lock(&mu_);
    stopping_ = true;
  }
  thread_.Join();
  for (Database* const database : databases_.all()) spans_.Close(database);
  if (left_open_.empty()) return;
  bool locks_rows = false;
  for (const auto& [id, open] : left_open_) {
    for (const Database* const database : open.second)
      locks_rows |=
          !absl::StartsWith(database->id(), internal::kResourceIdPrefix);
  }
  log_.Write(
      LogEvent::Level::kWarning, "left_prepared",
      absl::StrCat("the transaction ", left_open_.begin()->first.ToString(),
                   left_open_.size() > 1
                       ? absl::StrCat(" and ", left_open_.size() - 1, " more")
                       : "",
                   locks_rows ? " may keep rows locked"
                              : " may stay unfinished in a resource",
                   " until a process with these databases runs recovery",
                   locks_rows ? "; `trivet txn list` shows them" : ""));
}

absl::Status Databases::Impl::CheckDecisionTable(Database* database) {
  absl::Status status = databases_.CheckDecisionTable(database);
  if (status.ok() || absl::IsUnavailable(status)) return status;
  const internal::MutexLock lock(&mu_);
  unfit_.insert(database);
  return status;
}

bool Databases::Impl::HasUnfitTable(const Database* database) {
  const internal::MutexLock lock(&mu_);
  return unfit_.count(database) > 0;
}

TxnId Databases::Impl::StartCommit(Database& commit_point) {
  return spans_.Enter(&commit_point, Now());
}

void Databases::Impl::EndCommit(Database* commit_point,
                                const internal::Outcome& outcome,
                                internal::CommitEnding ending) {
  std::vector<const Database*> unfinished;
  if (ending.kind == internal::CommitEnding::kOpen)
    unfinished = ending.prepared;
  if (commit_point != nullptr)
    spans_.Leave(commit_point, outcome.id, std::move(ending));
  const internal::MutexLock lock(&mu_);
  if (!unfinished.empty())
    left_open_[outcome.id] = {Now(), std::move(unfinished)};
  if (outcome.decision.has_value()) {
    ++(outcome.decision == Decision::kCommit ? counters_.commits
                                             : counters_.aborts);
  } else {
    ++counters_.unknown_outcomes;
    unknown_[outcome.id] = Now();
  }
}

bool Databases::Impl::HasReported(const TxnId& id) {
  const internal::MutexLock lock(&mu_);
  return internal::IsOfProcess(id, sources_.process) && unknown_.count(id) == 0;
}

bool Databases::Impl::IsRecent(const TxnId& id) {
  const internal::MutexLock lock(&mu_);
  const auto found = unknown_.find(id);
  return found != unknown_.end() &&
         Now() < found->second + internal::kDecisionRetention / 2;
}

bool Databases::Impl::IsTooYoung(const TxnId& id) {
  const internal::MutexLock lock(&recovery_mu_);
  return recovery_.survey().IsTooYoung(id);
}

void Databases::Impl::Run(absl::Duration interval) {
  constexpr absl::Duration kMarkEvery = absl::Milliseconds(250);
  // The shortest pause between two runs of recovery. Once all branches have
  // committed, the committing process marks the decision row as finished. If
  // two runs both see a row without that mark, recovery assumes that the
  // process has died, and finishes the commit itself. The pause gives a live
  // process time to set the mark.
  constexpr absl::Duration kPauseMin = absl::Seconds(1);
  const absl::Duration step = std::min(interval, kMarkEvery);
  internal::RecoveryTime ended = Now();
  absl::Duration pause;
  internal::DatabaseProbes probes(&databases_);
  internal::Outages outages;
  while (true) {
    if (const internal::RecoveryTime began = Now();
        absl::FromChrono(began - ended) >= pause) {
      outages = AwaitProbes(&probes);
      // The error is ignored, because Health reports it.
      Recover(internal::RunBy::kBackground, outages).IgnoreError();
      ended = Now();
      const internal::MutexLock lock(&recovery_mu_);
      pause = std::max(std::min(interval, kPauseMin),
                       std::min(interval, recovery_.survey().next_due()) -
                           absl::FromChrono(ended - began));
    } else {
      const internal::MutexLock lock(&recovery_mu_);
      MarkCommits(outages);
    }
    const internal::MutexLock lock(&mu_);
    UpdateStopping();
    sources_.Await(&mu_, internal::When(this, &Impl::MayStop), step);
    if (MayStop()) return;
    // A *possible leftover* is a resource's branch that may stem from a crash
    // before this process started; see Survey::HasPossibleLeftovers. It usually
    // belongs to a running transaction. So look again soon, to let the
    // destructor return once that transaction has ended.
    if (stopping_) pause = std::min(pause, kPauseMin);
  }
}

// Returns whether the destructor has begun. A simulation only pretends that.
bool Databases::Impl::UpdateStopping() {
  if (sources_.is_stopping != nullptr) stopping_ = sources_.is_stopping();
  return stopping_;
}

// Sends a request to all databases at once, and returns the databases that are
// down. While it waits for a slow database, this method finishes the prepared
// branches in the databases that have answered. It does not report the errors
// of that work. The work treats the slow database as down, so those errors
// could be false alarms.
internal::Outages Databases::Impl::AwaitProbes(
    internal::DatabaseProbes* probes) {
  constexpr absl::Duration kPromptAnswer = absl::Milliseconds(500);
  if (sources_.simulate_wait != nullptr) return {};  // Probes need threads.
  probes->Start();
  while (true) {
    auto answers = probes->Await(kPromptAnswer);
    if (answers.is_complete) return std::move(answers.outages);
    const internal::MutexLock running(&recovery_mu_);
    FinishPrepared(answers.outages);
  }
}

void Databases::Impl::FinishPrepared(const internal::Outages& outages) {
  const uint64_t recovered = recovery_.FinishPrepared(
      outages, [this](const TxnId& id) { return spans_.IsInProgress(id); });
  const internal::MutexLock lock(&mu_);
  counters_.recovered += recovered;
}

void Databases::Impl::MarkCommits(const internal::Outages& outages) {
  for (Database* const database : databases_.all()) {
    if (outages.count(database) == 0) spans_.MarkCommits(database);
  }
}

// Passes the errors of the current run to Health and the log. A run that waits
// for a silent resource may need several timeouts to end. The run has not seen
// everything yet, so the problems of the last run stay.
void Databases::Impl::ReportEarly() {
  const internal::DatabaseRecovery::Findings& so_far = recovery_.findings();
  if (so_far.status.health.ok()) return;
  std::vector<internal::Problem> problems = internal::ProblemsOf(
      so_far.status, databases_.all(), recovery_.survey().unreachable());
  problems.insert(problems.end(), problems_.begin(), problems_.end());
  {
    const internal::MutexLock lock(&mu_);
    absl::Status& health = findings_.status.health;
    if (internal::Outranks(so_far.status.health, health)) {
      health = so_far.status.health;
      health.ErasePayload(internal::kLoggablePayload);
      if (absl::IsDataLoss(health)) findings_.lost = so_far.lost;
    }
  }
  LogProblems(so_far.time, problems);
}

void Databases::Impl::LogProblems(
    internal::RecoveryTime time,
    const std::vector<internal::Problem>& problems) {
  log_.Update(MonotonicTime() + absl::FromChrono(time.time_since_epoch()),
              problems);
}

absl::Status Databases::Impl::Recover(internal::RunBy run_by,
                                      const internal::Outages& outages) {
  const internal::MutexLock running(&recovery_mu_);
  MarkCommits(outages);
  const internal::CommitSpans::Prepares prepares = spans_.prepares();
  bool is_cut_short = false;
  // This process's transactions that were in progress during an interlude (the
  // work that the run does while it waits for a resource). The run skips them,
  // because the interlude may have marked their rows as finished after the run
  // had read those rows.
  std::set<TxnId> own;
  const auto skip = [&](const TxnId& id) {
    if (own.count(id) > 0 || spans_.IsInProgress(id)) return true;
    const internal::MutexLock lock(&mu_);
    // Once the destructor need not wait, skip all remaining transactions, so
    // that this run ends soon. The first run is never cut short, because it may
    // be the only run of a short-lived process.
    is_cut_short = has_recovered_ && MayStop();
    return is_cut_short;
  };
  const auto interlude = [&](const internal::Outages& avoided) {
    recovery_mu_.AssertHeld();
    if (!is_cut_short) ReportEarly();
    own.merge(spans_.AllInProgress());
    MarkCommits(avoided);
    FinishPrepared(avoided);
  };
  auto findings = recovery_.Run(outages, run_by, skip, interlude, [this] {
    const internal::MutexLock lock(&mu_);
    return UpdateStopping();
  });
  const internal::Survey& survey = recovery_.survey();
  spans_.ConfirmRollbacks(prepares,
                          [&](const Database* database, const TxnId& id) {
                            return survey.IsGone(database, id);
                          });
  for (Database* const database : survey.reached())
    findings.status.health.Update(
        spans_.Tend(database, Now(), recovery_.may_delete_rows()));
  // Do not log the findings of an interrupted run. They are incomplete, so the
  // log would wrongly report that problems have ended.
  if (!is_cut_short) {
    problems_ = internal::ProblemsOf(findings.status, databases_.all(),
                                     survey.unreachable());
    LogProblems(findings.time, problems_);
  }
  findings.status.health.ErasePayload(internal::kLoggablePayload);
  for (auto& branch : findings.status.unfinished)
    branch.last_error.ErasePayload(internal::kLoggablePayload);
  const internal::MutexLock lock(&mu_);
  findings_ = std::move(findings);
  has_possible_leftovers_ = survey.HasPossibleLeftovers();
  counters_.recovered += findings_.recovered;
  has_recovered_ = true;
  unfit_.clear();
  if (!is_cut_short) ForgetFinished(survey);
  return findings_.status.health;
}

void Databases::Impl::ForgetFinished(const internal::Survey& survey) {
  for (auto next = left_open_.begin(); next != left_open_.end();) {
    const auto open = next++;
    const auto& [since, databases] = open->second;
    const auto seen = survey.sightings().find(open->first);
    const bool was_recovered = findings_.status.health.ok() &&
                               seen != survey.sightings().end() &&
                               seen->second.is_due;
    const bool is_gone = std::all_of(
        databases.begin(), databases.end(), [&](const Database* database) {
          return survey.IsGone(database, open->first);
        });
    if (since <= findings_.time && (was_recovered || is_gone))
      left_open_.erase(open);
  }
}

// Returns kUnavailable if a database has not answered yet. IsAdmitted shows
// this: a database is admitted once its id has been checked, and a database
// that was opened lazily has no id until its first answer.
absl::Status Databases::Impl::CheckAllHaveAnswered() {
  for (const Database* const database : databases_.all()) {
    if (!databases_.IsAdmitted(database))
      return absl::UnavailableError(database->display_name() +
                                    " has not answered yet");
  }
  return absl::OkStatus();
}

internal::DatabaseRecovery::Findings Databases::Impl::findings() {
  if (!CheckUsable().ok()) return {{CheckUsable(), {}}, {}, {}, {}};
  constexpr absl::Duration kFirstAnswer = absl::Seconds(2);
  const bool waits = thread_.joinable();
  {
    const internal::MutexLock lock(&mu_);
    if (waits)
      mu_.AwaitWithTimeout(internal::WhenSet(&has_recovered_), kFirstAnswer);
    if (has_recovered_ || !findings_.status.health.ok()) return findings_;
  }
  return {{CheckAllHaveAnswered(), {}}, {}, {}, {}};
}

DatabaseCounters Databases::Impl::counters() {
  if (IsForked()) return {};
  const internal::MutexLock lock(&mu_);
  return counters_;
}

Databases::Databases(const std::vector<Database*>& databases,
                     DatabasesOptions options)
    : impl_(internal::MakeForkSafe<Impl>(databases, options)) {}

Databases::~Databases() = default;

absl::StatusOr<std::optional<Decision>> Databases::OutcomeOf(const TxnId& id) {
  if (absl::Status usable = impl_->CheckUsable(); !usable.ok()) return usable;
  const std::string name = internal::Quoted(id.ToString(), 200);
  internal::DatabaseSet& databases = impl_->databases();
  absl::Status admitted;
  for (Database* const database : databases.all()) {
    if (databases.FindCommitPoint(id) == nullptr)
      admitted.Update(databases.Admit(database));
  }
  Database* const commit_point = databases.FindCommitPoint(id);
  if (commit_point == nullptr) {
    if (absl::IsUnavailable(admitted)) return std::nullopt;
    if (!admitted.ok()) return admitted;
    return absl::InvalidArgumentError("none of these databases decides " +
                                      name);
  }
  if (impl_->HasReported(id)) {
    return absl::NotFoundError("Commit has already reported the decision of " +
                               name);
  }
  auto outcome = internal::FindOutcome(commit_point, id, impl_->IsRecent(id));
  if (absl::IsFailedPrecondition(outcome.status())) {
    // The rows of the decision table do not show the outcome. Run recovery, and
    // try again. If recovery finds a prepared branch of the transaction, it may
    // be able to abort the transaction, and then stores that decision.
    impl_->Recover().IgnoreError();
    if (impl_->IsTooYoung(id)) return std::nullopt;
    outcome = internal::FindOutcome(commit_point, id, impl_->IsRecent(id));
  }
  if (absl::IsUnavailable(outcome.status())) return std::nullopt;
  if (!outcome.ok()) return outcome.status();
  return *outcome;
}

absl::Status Databases::Recover() {
  return impl_->CheckUsable().ok() ? impl_->Recover() : impl_->CheckUsable();
}

absl::Status Databases::Health() const {
  return impl_->findings().status.health;
}
std::vector<LostBranch> Databases::Lost() const {
  return impl_->findings().lost;
}
std::vector<std::string> Databases::Stuck() const {
  return impl_->findings().stuck;
}
DatabasesStatus Databases::Status() const {
  internal::DatabaseRecovery::Findings findings = impl_->findings();
  const absl::Duration elapsed = absl::FromChrono(impl_->Now() - findings.time);
  for (auto& branch : findings.status.unfinished) branch.age += elapsed;
  return std::move(findings.status);
}
DatabaseCounters Databases::Counters() const { return impl_->counters(); }

TRIVET_NAMESPACE_END
}  // namespace trivet

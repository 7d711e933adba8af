// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/databases/databases.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/databases/commit_spans.h"
#include "src/databases/database_set.h"
#include "src/databases/databases_impl.h"
#include "src/databases/decision_format.h"
#include "src/databases/recovery.h"
#include "src/databases/recovery_problems.h"
#include "src/internal/argument_checks.h"
#include "src/internal/default_log.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

Databases::Impl::Impl(const std::vector<Database*>& databases,
                      DatabasesOptions options)
    : databases_(databases),
      recovery_(&databases_, options.patience),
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
    // The others are admitted at their first use, because that may block.
    if (!database->id().empty()) invalid_.Update(databases_.Admit(database));
  }
  if (invalid_.ok() && options.recovery_interval < absl::InfiniteDuration()) {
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
  const internal::MutexLock lock(&recovery_mu_);
  DeleteRows();
  for (Database* const database : databases_.all()) spans_.Close(database);
}

absl::Status Databases::Impl::CheckDecisionTable(Database* database) {
  absl::Status status = database->CheckDecisionTable();
  if (status.ok()) return status;
  const internal::MutexLock lock(&mu_);
  unfit_.insert(database);
  return status;
}

bool Databases::Impl::HasUnfitTable(const Database* database) {
  const internal::MutexLock lock(&mu_);
  return unfit_.count(database) > 0;
}

TxnId Databases::Impl::StartCommit(Database& commit_point) {
  std::string coordinator =
      spans_.Enter(&commit_point, internal::CommitSpans::Clock::now());
  const internal::MutexLock lock(&mu_);
  return *committing_.insert({std::move(coordinator), {0, ++sequence_}}).first;
}

void Databases::Impl::EndCommit(Database* commit_point, const Outcome& outcome,
                                bool forget, bool is_open) {
  spans_.Leave(commit_point, outcome.id, is_open);
  const internal::MutexLock lock(&mu_);
  committing_.erase(outcome.id);
  if (forget) to_forget_.insert(outcome.id);
  if (outcome.decision.has_value()) {
    ++(outcome.decision == Decision::kCommit ? counters_.commits
                                             : counters_.aborts);
  } else {
    ++counters_.unknown_outcomes;
    unknown_.insert(outcome.id);
  }
}

bool Databases::Impl::HasReported(const TxnId& id) {
  const internal::MutexLock lock(&mu_);
  return internal::IsOfProcess(id, process_) && unknown_.count(id) == 0;
}

void Databases::Impl::Run(absl::Duration interval) {
  constexpr absl::Duration kDeleteEvery = absl::Milliseconds(250);
  const absl::Duration step = std::min(interval, kDeleteEvery);
  for (absl::Duration due;; due -= step) {
    if (due <= absl::ZeroDuration()) {
      Recover().IgnoreError();  // Health reports it.
      due = interval;
    } else {
      const internal::MutexLock lock(&recovery_mu_);
      DeleteRows();
    }
    const internal::MutexLock lock(&mu_);
    if (mu_.AwaitWithTimeout(absl::Condition(&stopping_), step)) return;
  }
}

// If a deletion fails, recovery finds the rows later.
void Databases::Impl::DeleteRows() {
  std::set<TxnId> all;
  {
    const internal::MutexLock lock(&mu_);
    all.swap(to_forget_);
  }
  std::map<std::string, std::vector<TxnId>> by_database;
  for (const TxnId& id : all)
    by_database[internal::CommitPointOf(id)].push_back(id);
  for (const auto& [name, ids] : by_database)
    databases_.FindCommitPoint(ids.front())->Forget(ids).IgnoreError();
}

absl::Status Databases::Impl::Recover() {
  const internal::MutexLock running(&recovery_mu_);
  DeleteRows();
  bool is_cut_short = false;
  auto findings = recovery_.Run([&](const TxnId& id) {
    const internal::MutexLock lock(&mu_);
    is_cut_short = stopping_;
    return stopping_ || committing_.count(id) > 0 || to_forget_.count(id) > 0;
  });
  for (Database* const database : databases_.all()) {
    if (recovery_.HasReached(database))
      findings.status.health.Update(
          spans_.Tend(database, internal::CommitSpans::Clock::now()));
  }
  // A run that the destructor cuts short would seem to end the problems.
  if (!is_cut_short) {
    log_.Update(
        MonotonicTime() + absl::FromChrono(findings.time.time_since_epoch()),
        internal::ProblemsOf(findings.status, databases_.all()));
  }
  const internal::MutexLock lock(&mu_);
  findings_ = std::move(findings);
  counters_.recovered += findings_.recovered;
  unfit_.clear();
  return findings_.status.health;
}

internal::DatabaseRecovery::Findings Databases::Impl::findings() {
  if (!CheckUsable().ok()) return {{CheckUsable(), {}}, {}, {}, {}};
  const internal::MutexLock lock(&mu_);
  return findings_;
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
  const absl::Status known = internal::CheckMaySettle(commit_point, id);
  const auto row = known.ok() ? internal::SettleIn(commit_point, id) : known;
  if (absl::IsUnavailable(row.status())) return std::nullopt;
  if (!row.ok()) return row.status();
  return row->parts.has_value() ? Decision::kCommit : Decision::kAbort;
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
  const absl::Duration elapsed = absl::FromChrono(
      internal::DatabaseRecovery::Clock::now() - findings.time);
  for (auto& branch : findings.status.unfinished) branch.age += elapsed;
  return std::move(findings.status);
}
DatabaseCounters Databases::Counters() const { return impl_->counters(); }

TRIVET_NAMESPACE_END
}  // namespace trivet

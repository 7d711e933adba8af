// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/databases/databases.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/adapters/databases/databases_impl.h"
#include "src/adapters/databases/decision_format.h"
#include "src/adapters/databases/recovery.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {

Databases::Impl::Impl(const std::vector<Database*>& databases,
                      DatabasesOptions options)
    : recovery_(&databases_, options.patience) {
  invalid_ = internal::CheckDuration(
      "DatabasesOptions.recovery_interval", options.recovery_interval,
      absl::Milliseconds(1), absl::InfiniteDuration());
  invalid_.Update(
      internal::CheckDuration("DatabasesOptions.patience", options.patience,
                              absl::ZeroDuration(), absl::Hours(1)));
  // NOLINTNEXTLINE(misc-const-correctness): the map needs a mutable pointer.
  for (Database* const database : databases) {
    TRIVET_INVARIANT(database != nullptr, "REQUIRES: no database is null");
    const std::string& id = database->id();
    if (!internal::IsDatabaseWord(id) || id.size() > 100) {
      invalid_.Update(absl::InvalidArgumentError(absl::StrCat(
          "the database id ", internal::Quoted(id),
          " is invalid; use up to 100 letters, digits, '.', '_' and '-'")));
    } else if (!databases_.emplace(id, database).second) {
      invalid_.Update(absl::InvalidArgumentError(
          absl::StrCat("two databases have the id ", id,
                       "; if one is a copy of a PostgreSQL server, run ALTER "
                       "DATABASE ... SET trivet.name = 'NAME' in it")));
    }
  }
  if (invalid_.ok() && options.recovery_interval < absl::InfiniteDuration()) {
    invalid_ =
        thread_.Start([this, options] { Run(options.recovery_interval); });
  }
}

Databases::Impl::~Impl() {
  {
    const internal::MutexLock lock(&mu_);
    stopping_ = true;
  }
  thread_.Join();
  const internal::MutexLock lock(&recovery_mu_);
  DeleteRows();
}

Database* Databases::Impl::Find(const std::string& id) const {
  const auto found = databases_.find(id);
  return found == databases_.end() ? nullptr : found->second;
}

TxnId Databases::Impl::StartCommit(const Database& commit_point) {
  const internal::MutexLock lock(&mu_);
  return *committing_.insert({commit_point.id() + process_, {0, ++sequence_}})
              .first;
}

void Databases::Impl::EndCommit(const Outcome& outcome, bool forget) {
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
  return absl::EndsWith(id.coordinator, process_) && unknown_.count(id) == 0;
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
    Find(name)->Forget(ids).IgnoreError();
}

absl::Status Databases::Impl::Recover() {
  const internal::MutexLock running(&recovery_mu_);
  DeleteRows();
  auto findings = recovery_.Run([this](const TxnId& id) {
    const internal::MutexLock lock(&mu_);
    return stopping_ || committing_.count(id) > 0 || to_forget_.count(id) > 0;
  });
  const internal::MutexLock lock(&mu_);
  findings_ = std::move(findings);
  counters_.recovered += findings_.recovered;
  return findings_.error;
}

internal::DatabaseRecovery::Findings Databases::Impl::findings() {
  if (!CheckUsable().ok()) return {CheckUsable(), {}, {}};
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
    : impl_(std::make_shared<Impl>(databases, options)) {}

Databases::~Databases() {
  if (impl_->IsForked()) internal::LeaveToParent(std::move(impl_));
}

absl::StatusOr<std::optional<Decision>> Databases::OutcomeOf(const TxnId& id) {
  if (absl::Status usable = impl_->CheckUsable(); !usable.ok()) return usable;
  const std::string name = internal::Quoted(id.ToString(), 200);
  Database* const commit_point = impl_->Find(internal::CommitPointOf(id));
  if (commit_point == nullptr) {
    return absl::InvalidArgumentError("none of these databases decides " +
                                      name);
  }
  if (impl_->HasReported(id)) {
    return absl::NotFoundError("Commit has already reported the decision of " +
                               name);
  }
  const absl::StatusOr<Database::DecisionRow> row = commit_point->Settle(id);
  if (absl::IsUnavailable(row.status())) return std::nullopt;
  if (!row.ok()) return row.status();
  return row->parts.has_value() ? Decision::kCommit : Decision::kAbort;
}

absl::Status Databases::Recover() {
  return impl_->CheckUsable().ok() ? impl_->Recover() : impl_->CheckUsable();
}

absl::Status Databases::Health() const { return impl_->findings().error; }
std::vector<LostBranch> Databases::Lost() const {
  return impl_->findings().lost;
}
std::vector<std::string> Databases::Stuck() const {
  return impl_->findings().stuck;
}
DatabaseCounters Databases::Counters() const { return impl_->counters(); }

}  // namespace v0_1
}  // namespace trivet

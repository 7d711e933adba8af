// SPDX-License-Identifier: Apache-2.0
//
// A *sighting* is what a scan has seen of one transaction.

#include "src/parts/databases/survey.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/parts/databases/branch_ages.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/recovery_clock.h"
#include "src/parts/databases/retry_cause.h"
#include "src/txn/outcome.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status Survey::Take(RecoveryTime now, const Outages& outages,
                          RunBy run_by) {
  run_by_ = run_by;
  absl::Status status = Scan(now, outages);
  if (!std::exchange(is_first_, false) || !status.ok() ||
      std::all_of(sightings_.begin(), sightings_.end(),
                  [](const auto& entry) { return entry.second.is_due; }))
    return status;
  // A transaction becomes due once two scans have seen its commit row.
  // Normally, each call of Take scans once. But a short-lived process calls
  // Take only once, so the first call scans twice.
  //
  // The second scan follows at once, so a live process may still be committing
  // the branches of a row that both scans see. Recovery must leave such a
  // commit alone. So the loop below lets a row make its transaction due only if
  // none of the row's branches is still prepared.
  status = Scan(now, outages);
  for (auto& [id, sighting] : sightings_) {
    if (sighting.prepared.empty() && !HasNoBranchLeft(id, sighting))
      sighting.is_due = false;
  }
  return status;
}

bool Survey::HasPossibleLeftovers() const {
  return std::any_of(young_.begin(), young_.end(), [this](const auto& entry) {
    const auto& [id, is_from_first_list] = entry;
    return is_from_first_list && !IsOfProcess(id, sources_.process);
  });
}

// Keeps a commit from becoming due while its branch in a resource is still
// young. A resource may need seconds to commit a branch, so two scans can see
// the row of a commit that a live process is still finishing. A second call for
// that branch could fail, and raise a false alarm.
void Survey::SpareYoungCommits() {
  for (const auto& [id, is_from_first_list] : young_) {
    const auto seen = sightings_.find(id);
    if (seen == sightings_.end()) continue;
    Sighting& sighting = seen->second;
    if (sighting.prepared.empty() && sighting.lost.empty())
      sighting.is_due = false;
  }
}

bool Survey::HasNoBranchLeft(const TxnId& id, const Sighting& sighting) {
  const absl::StatusOr<Receipts> parts = DecodeParts(sighting.parts);
  return parts.ok() &&
         std::all_of(parts->begin(), parts->end(), [&](const auto& part) {
           return IsGone(databases_.Find(part.first), id);
         });
}

absl::Status Survey::Scan(RecoveryTime now, const Outages& outages) {
  previous_.merge(std::exchange(sightings_, {}));
  for (auto& [id, sighting] : previous_)
    sighting.age += absl::FromChrono(now - time_);
  time_ = now;
  reached_.clear();
  tables_.clear();
  unreachable_.clear();
  listed_.clear();
  young_.clear();
  next_due_ = absl::InfiniteDuration();
  absl::Status status;
  for (Database* const database : databases_.all()) {
    const absl::Status listed = outages.count(database) > 0
                                    ? outages.at(database)
                                    : ScanBranches(database);
    // If listing the branches has only timed out on a lock, the database still
    // counts as reached. Recovery can still commit that database's branches,
    // because the commit rows name them too.
    if (listed.ok() || RetryCauseOf(listed) == RetryCause::kLockTimeout) {
      reached_.push_back(database);
      status.Update(ScanRows(database));
    } else {
      unreachable_[database] = listed;
    }
    status.Update(listed);
  }
  if (run_by_ == RunBy::kBackground) SpareYoungCommits();
  // After an error, a transaction that this scan has not seen may still be
  // unfinished. So keep its earlier sighting if it was due.
  for (auto at = previous_.begin(); at != previous_.end();) {
    const bool is_hidden = !status.ok() && sightings_.count(at->first) == 0;
    at = is_hidden && at->second.is_due ? std::next(at) : previous_.erase(at);
  }
  return status;
}

absl::Status Survey::ScanBranches(Database* database) {
  const absl::Status admitted = databases_.Admit(database);
  const auto prepared =
      admitted.ok() ? waiter_.ListPrepared(database) : admitted;
  if (!prepared.ok()) return prepared.status();
  const RecoveryTime now = sources_.now();
  BranchAges::FirstSights& sights = ages_->Update(database, *prepared, now);
  std::set<TxnId>& listed = listed_[database];
  for (const Database::PreparedBranch& branch : *prepared) {
    // Skip a branch that does not belong to a DatabaseTransaction.
    if (CommitPointOf(branch.id).empty()) continue;
    listed.insert(branch.id);
    const auto sight = sights.find(branch.id);
    const bool is_overdue =
        sight != sights.end() && IsOverdue(*database, &sight->second);
    const absl::Duration age = branch.age.has_value()
                                   ? *branch.age
                                   : absl::FromChrono(now - sight->second.time);
    // Skip a branch that was prepared less than `patience_` ago, because its
    // own process may still finish it. The age is negative if the server's
    // clock was set back. Use the age's absolute value, so that a large jump of
    // that clock does not delay the branch's recovery.
    if (!is_overdue && absl::AbsDuration(age) < patience_) {
      if (sight != sights.end())
        young_[branch.id] |= sight->second.is_from_first_list;
      next_due_ = std::min(next_due_, patience_ - age);
      continue;
    }
    Sighting& sighting = See(branch.id);
    sighting.age = std::max(sighting.age, age);
    sighting.prepared[database->id()] = "";
    sighting.is_due = true;
  }
  return absl::OkStatus();
}

// Returns whether a branch without a known age is due before `patience_` has
// passed. That happens only in a run that the user has asked for. It applies to
// the branches in a resource's first list, and to all branches of other
// databases. Such a branch then stays due, so that the next background run
// still reports an error in finishing it.
bool Survey::IsOverdue(const Database& database,
                       BranchAges::FirstSight* sight) const {
  const bool is_resource = absl::StartsWith(database.id(), kResourceIdPrefix);
  if (run_by_ == RunBy::kUser && (sight->is_from_first_list || !is_resource))
    sight->is_overdue = true;
  return sight->is_overdue;
}

absl::Status Survey::ScanRows(Database* database) {
  const auto rows = database->ReadDecisions(nullptr);
  // If this process has never had the right to read the decision table, the
  // table belongs to another service, and the denial is no error. If this
  // process later needs the table to commit or to recover a branch, that step
  // reports the error.
  if (absl::IsPermissionDenied(rows.status()) &&
      once_readable_.count(database) == 0)
    return absl::OkStatus();
  if (!rows.ok()) return rows.status();
  once_readable_.insert(database);
  tables_.push_back(database);
  for (const Database::DecisionRow& row : *rows) {
    Sighting& sighting = See(row.id);
    sighting.row_in = database->id();
    sighting.parts = row.parts.value_or("");
    // A live process soon marks its own rows as finished, so a row is due for
    // recovery only when a second scan sees it.
    const auto before = previous_.find(row.id);
    if (before != previous_.end() && !before->second.row_in.empty())
      sighting.is_due = true;
  }
  return absl::OkStatus();
}

Sighting& Survey::See(const TxnId& id) {
  const auto [at, is_new] = sightings_.try_emplace(id);
  if (const auto before = previous_.find(id);
      is_new && before != previous_.end()) {
    at->second.age = before->second.age;
    at->second.lost = before->second.lost;
  }
  return at->second;
}

absl::Status Survey::CheckReached(const Database* database,
                                  const std::string& id) const {
  if (const auto down = unreachable_.find(database); down != unreachable_.end())
    return down->second;
  if (database != nullptr) return absl::OkStatus();
  return absl::NotFoundError(WithRunbook(
      runbook::kDatabaseBranchStuck,
      absl::StrCat("an unfinished transaction involves the database ",
                   Quoted(id, 200),
                   ", which this process has not reached; start it or add it "
                   "to Databases, or, if it is lost or has a new id after a "
                   "dump or pg_upgrade, use trivet txn resolve")));
}

bool Survey::IsGone(const Database* database, const TxnId& id) const {
  const auto list = listed_.find(database);
  return list != listed_.end() && list->second.count(id) == 0;
}

bool Survey::IsTooYoung(const TxnId& id) const {
  return sightings_.count(id) == 0 &&
         std::any_of(listed_.begin(), listed_.end(), [&](const auto& list) {
           return list.second.count(id) > 0;
         });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

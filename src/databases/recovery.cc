// SPDX-License-Identifier: Apache-2.0

#include "src/databases/recovery.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/databases/assumptions.h"
#include "src/databases/branch_history.h"
#include "src/databases/commit_spans.h"
#include "src/databases/database_set.h"
#include "src/databases/decision_format.h"
#include "src/databases/retry_cause.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

DatabaseRecovery::Findings DatabaseRecovery::Run(
    absl::FunctionRef<bool(const TxnId&)> skip) {
  Scan();
  absl::Status& health = findings_.status.health;
  // Prepared branches keep rows locked, so they come first. The others get
  // limited time, because more may have become due meanwhile.
  constexpr std::chrono::seconds kTimeForOthers(5);
  std::vector<std::pair<const TxnId, Sighting>*> due;
  for (auto& entry : sightings_) {
    if (entry.second.is_due) due.push_back(&entry);
  }
  std::stable_partition(due.begin(), due.end(), [](const auto* entry) {
    return !entry->second.prepared.empty();
  });
  Clock::time_point end = Clock::time_point::max();
  for (auto* const entry : due) {
    auto& [id, sighting] = *entry;
    if (sighting.prepared.empty())
      end = std::min(end, Clock::now() + kTimeForOthers);
    if (skip(id)) continue;
    if (Clock::now() > end && sighting.lost.empty()) {
      const absl::Status later = absl::UnavailableError(
          "recovery ran out of time before it had checked all decisions; its "
          "next run goes on");
      Report(id, Unfinished::kUnapplied, sighting.row_in, later);
      health.Update(later);
      continue;
    }
    const size_t lost_before = findings_.lost.size();
    const absl::Status status = Recover(id, &sighting);
    health.Update(status);
    if (status.ok()) {
      ++findings_.recovered;
    } else if (findings_.lost.size() == lost_before) {
      findings_.stuck.push_back(id.ToString());
    }
  }
  // A database that is down may return as a replica that lags, and then needs
  // the latest decisions.
  if (unreachable_.empty()) all_reached_at_ = findings_.time;
  if (!unreachable_.empty() &&
      findings_.time < all_reached_at_ + kExpiryPauseMax)
    return findings_;
  for (Database* const database : databases_.all()) {
    if (HasReached(database)) health.Update(database->Expire());
  }
  return findings_;
}

void DatabaseRecovery::Scan() {
  const Clock::time_point now = Clock::now();
  previous_.merge(std::exchange(sightings_, {}));
  for (auto& [id, sighting] : previous_)
    sighting.age += absl::FromChrono(now - findings_.time);
  findings_ = {};
  findings_.time = now;
  unreachable_.clear();
  open_spans_.clear();
  for (Database* const database : databases_.all())
    findings_.status.health.Update(ScanOne(database));
  // After an error, a transaction that was not seen may still be unfinished.
  for (auto at = previous_.begin(); at != previous_.end();) {
    const bool is_hidden =
        !findings_.status.health.ok() && sightings_.count(at->first) == 0;
    at = is_hidden && at->second.is_due ? std::next(at) : previous_.erase(at);
  }
}

absl::Status DatabaseRecovery::ScanOne(Database* database) {
  const absl::Status admitted = databases_.Admit(database);
  const Clock::time_point asked = Clock::now();
  const auto prepared = admitted.ok() ? database->ListPrepared() : admitted;
  // The server measured the ages before this.
  const Clock::time_point answered = Clock::now();
  BranchHistory& history = histories_[database];
  if (prepared.ok()) {
    history.OnListed(asked, answered, database->generation(), *prepared);
  } else {
    history.OnGap();
  }
  // If only the list is locked, the receipts in the decisions still work.
  if (!prepared.ok() &&
      RetryCauseOf(prepared.status()) != RetryCause::kLockTimeout)
    return unreachable_[database] = prepared.status();
  for (const Database::PreparedBranch& branch :
       prepared.value_or(std::vector<Database::PreparedBranch>())) {
    if (CommitPointOf(branch.id).empty()) continue;  // Not of this protocol.
    // A negative age means that the server's clock was set back.
    if (absl::AbsDuration(branch.age.value_or(patience_)) < patience_) continue;
    Sighting& sighting = See(branch.id);
    sighting.age = std::max(sighting.age, branch.age.value_or(sighting.age));
    sighting.prepared[database->id()] = "";
    sighting.is_due = true;
    if (history.HasReturned(branch, answered))
      sighting.returned_in = database->display_name();
  }
  const auto rows = database->ReadDecisions(nullptr);
  if (!rows.ok()) return rows.status();
  for (const Database::DecisionRow& row : *rows) {
    Sighting& sighting = See(row.id);
    sighting.row_in = database->id();
    // A live process deletes its rows soon, so a new one gets one more round.
    const auto before = previous_.find(row.id);
    if (before != previous_.end() && !before->second.row_in.empty())
      sighting.is_due = true;
  }
  return prepared.status();
}

DatabaseRecovery::Sighting& DatabaseRecovery::See(const TxnId& id) {
  const auto [at, is_new] = sightings_.try_emplace(id);
  if (const auto before = previous_.find(id);
      is_new && before != previous_.end()) {
    at->second.age = before->second.age;
    at->second.lost = before->second.lost;
  }
  return at->second;
}

absl::Status DatabaseRecovery::Recover(const TxnId& id, Sighting* sighting) {
  // For an error that concerns the decision and not one branch.
  const auto fail = [&](const absl::Status& error) {
    for (const auto& [name, receipt] : sighting->prepared)
      Report(id, Unfinished::kInDoubt, name, error);
    if (sighting->prepared.empty())
      Report(id, Unfinished::kUnapplied, sighting->row_in, error);
    return error;
  };
  Database* commit_point = databases_.FindCommitPoint(id);
  // A dump gives a PostgreSQL database a new id, and takes its rows along.
  if (commit_point == nullptr) commit_point = databases_.Find(sighting->row_in);
  absl::Status status = CheckReachable(commit_point, CommitPointOf(id));
  if (status.ok()) status = CheckHasDecision(commit_point, id, *sighting);
  if (status.ok() && sighting->row_in.empty())
    status = CheckMaySettle(commit_point, id, &open_spans_);
  if (!status.ok()) return fail(status);
  const absl::StatusOr<Database::DecisionRow> row = SettleIn(commit_point, id);
  if (!row.ok()) return fail(row.status());
  const std::optional<std::string>& parts = row->parts;
  if (!parts.has_value())
    return Finish(id, Decision::kAbort, sighting->prepared, sighting);
  absl::StatusOr<Receipts> branches = DecodeParts(*parts);
  if (!branches.ok()) return fail(branches.status());
  branches->insert(sighting->prepared.begin(), sighting->prepared.end());
  status = Finish(id, Decision::kCommit, *branches, sighting);
  if (!status.ok()) return status;
  // The row stays, because a caller that lost its reply may still ask for it.
  status = commit_point->MarkFinished(id);
  if (!status.ok())
    Report(id, Unfinished::kUnapplied, commit_point->id(), status);
  return status;
}

absl::Status DatabaseRecovery::CheckHasDecision(
    Database* commit_point, const TxnId& id, const Sighting& sighting) const {
  if (sighting.returned_in.empty()) return absl::OkStatus();
  const auto rows = commit_point->ReadDecisions(&id);
  if (!rows.ok() || !rows->empty()) return rows.status();
  return absl::FailedPreconditionError(absl::StrCat(
      sighting.returned_in, ": the branch of ", Quoted(id.ToString(), 200),
      " had ended, and is prepared again after a restore or a fail-over. Its "
      "decision was deleted. If the server is replaying its log, wait. "
      "Otherwise commit the branch by hand if the other databases have the "
      "transaction's changes, and else roll it back"));
}

absl::Status DatabaseRecovery::Finish(const TxnId& id, Decision decision,
                                      const Receipts& branches,
                                      Sighting* sighting) {
  absl::Status result;
  for (const auto& [name, receipt] : branches) {
    if (sighting->prepared.count(name) > 0) sighting->lost.erase(name);
    Database* const database = databases_.Find(name);
    const auto known = sighting->lost.find(name);
    absl::Status status = known != sighting->lost.end()
                              ? known->second
                              : CheckReachable(database, name);
    if (status.ok()) {
      status = database->Finish(id, decision, receipt);
      if (absl::IsDataLoss(status)) sighting->lost[name] = status;
    }
    if (sighting->lost.count(name) > 0) {
      findings_.lost.push_back({id, name, std::string(status.message())});
      Report(id, Unfinished::kMixed, name, status);
    } else if (!status.ok()) {
      Report(id, Unfinished::kUnapplied, name, status);
    }
    result.Update(status);
  }
  return result;
}

absl::Status DatabaseRecovery::CheckReachable(Database* database,
                                              const std::string& id) const {
  if (const auto down = unreachable_.find(database); down != unreachable_.end())
    return down->second;
  if (database != nullptr) return absl::OkStatus();
  return absl::NotFoundError(absl::StrCat(
      "an unfinished transaction involves the database ", Quoted(id, 200),
      ", which this process has not reached; start it or add it to Databases, "
      "or, if it is lost or has a new id after a dump or pg_upgrade, use "
      "trivet txn resolve"));
}

void DatabaseRecovery::Report(const TxnId& id, Unfinished::State state,
                              const std::string& database,
                              const absl::Status& error) {
  const Database* const known = databases_.Find(database);
  findings_.status.unfinished.push_back(
      {id, state, known == nullptr ? database : known->display_name(),
       sightings_.at(id).age, error});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

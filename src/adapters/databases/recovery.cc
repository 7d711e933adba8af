// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/databases/recovery.h"

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/databases/decision_format.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

DatabaseRecovery::Findings DatabaseRecovery::Run(
    absl::FunctionRef<bool(const TxnId&)> skip) {
  findings_ = {};
  unreachable_.clear();
  for (auto& [id, branches] : Scan()) {
    if (skip(id)) continue;
    const size_t lost_before = findings_.lost.size();
    const absl::Status status = Recover(id, std::move(branches));
    findings_.error.Update(status);
    if (status.ok()) {
      ++findings_.recovered;
    } else if (findings_.lost.size() == lost_before) {
      findings_.stuck.push_back(id.ToString());
    }
  }
  for (const auto& [name, database] : databases_) {
    if (unreachable_.count(name) == 0)
      findings_.error.Update(database->Expire());
  }
  return findings_;
}

DatabaseRecovery::Backlog DatabaseRecovery::Scan() {
  Backlog backlog;
  std::set<TxnId> commits;
  for (const auto& [name, database] : databases_) {
    const auto prepared = database->ListPrepared();
    if (!prepared.ok()) {
      findings_.error.Update(unreachable_[name] = prepared.status());
      continue;
    }
    for (const Database::PreparedBranch& branch : *prepared) {
      if (CommitPointOf(branch.id).empty()) continue;  // Not of this protocol.
      // A negative age means that the server's clock was set back.
      if (absl::AbsDuration(branch.age.value_or(patience_)) >= patience_)
        backlog[branch.id][name] = "";
    }
    const auto rows = database->ReadDecisions(nullptr);
    findings_.error.Update(rows.status());
    if (!rows.ok()) continue;
    // A live process deletes its rows soon, so a new one gets one more round.
    for (const Database::DecisionRow& row : *rows) {
      commits.insert(row.id);
      if (commits_seen_.count(row.id) > 0) backlog.try_emplace(row.id);
    }
  }
  commits_seen_ = std::move(commits);
  return backlog;
}

absl::Status DatabaseRecovery::Recover(const TxnId& id, Receipts branches) {
  const absl::StatusOr<Database*> commit_point = Find(CommitPointOf(id));
  if (!commit_point.ok()) return commit_point.status();
  const absl::StatusOr<Database::DecisionRow> row = (*commit_point)->Settle(id);
  if (!row.ok()) return row.status();
  const std::optional<std::string>& parts = row->parts;
  const Decision decision =
      parts.has_value() ? Decision::kCommit : Decision::kAbort;
  if (parts.has_value()) {
    absl::StatusOr<Receipts> receipts = DecodeParts(*parts);
    if (!receipts.ok()) return receipts.status();
    receipts->merge(branches);
    branches = *std::move(receipts);
  }
  absl::Status result;
  for (const auto& [name, receipt] : branches) {
    const absl::StatusOr<Database*> database = Find(name);
    const absl::Status status = database.ok()
                                    ? (*database)->Finish(id, decision, receipt)
                                    : database.status();
    if (database.ok() && absl::IsDataLoss(status)) {
      findings_.lost.push_back({id, name, std::string(status.message())});
    }
    result.Update(status);
  }
  if (!result.ok() || decision == Decision::kAbort) return result;
  // The row stays, because a caller that lost its reply may still ask for it.
  return (*commit_point)->MarkFinished(id);
}

absl::StatusOr<Database*> DatabaseRecovery::Find(const std::string& id) const {
  if (const auto down = unreachable_.find(id); down != unreachable_.end())
    return down->second;
  if (const auto found = databases_.find(id); found != databases_.end())
    return found->second;
  return absl::NotFoundError(absl::StrCat(
      "an unfinished transaction involves the database ", Quoted(id, 100),
      "; add it to Databases, or use trivet txn resolve"));
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

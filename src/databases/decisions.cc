// SPDX-License-Identifier: Apache-2.0

#include "src/databases/decisions.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/databases/database_set.h"
#include "src/databases/decision_format.h"
#include "src/databases/decision_rule.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Returns the ids of the rows that can affect RuleOn's result for any of `ids`:
// the transactions' own rows, and the begin and end rows of their spans.
//
// The begin and end rows come first, so that they are read first. A process
// writes the abort rows of a span's transactions before the span's end row. So
// a reader that has seen the end row also sees those abort rows.
std::vector<TxnId> RowsToRead(const std::vector<TxnId>& ids,
                              const std::vector<Evidence>& evidence) {
  std::vector<TxnId> wanted;
  std::set<std::string> spans;
  for (const TxnId& id : ids) {
    if (!HasSpan(id) || !spans.insert(id.coordinator).second) continue;
    wanted.push_back(EndRow(id.coordinator));
    wanted.push_back(BeginRow(id.coordinator));
  }
  for (size_t i = 0; i < ids.size(); ++i) {
    if (HasSpan(ids[i]) || RuleOn(evidence[i]) != Ruling::kAbort)
      wanted.push_back(ids[i]);
  }
  return wanted;
}

absl::StatusOr<std::vector<Evidence>> ReadEvidence(
    Database* database, const std::vector<TxnId>& ids) {
  const bool needs_generation = std::any_of(
      ids.begin(), ids.end(),
      [](const TxnId& id) { return HasSpan(id) || GenerationOf(id) != 0; });
  const absl::StatusOr<uint64_t> generation =
      needs_generation ? database->ReadGeneration() : uint64_t{0};
  if (!generation.ok()) return generation.status();
  std::vector<Evidence> all(ids.size());
  for (size_t i = 0; i < ids.size(); ++i) {
    all[i].is_own_table = Decides(*database, ids[i]);
    all[i].generation_then = GenerationOf(ids[i]);
    all[i].generation_now = *generation;
  }
  const std::vector<TxnId> wanted = RowsToRead(ids, all);
  if (wanted.empty()) return all;
  const auto rows = database->ReadDecisionBatch(wanted);
  if (!rows.ok()) return rows.status();
  std::map<TxnId, Decision> found;
  for (const Database::DecisionRow& row : *rows)
    found[row.id] = row.parts ? Decision::kCommit : Decision::kAbort;
  for (size_t i = 0; i < ids.size(); ++i) {
    const TxnId& id = ids[i];
    if (found.count(id) > 0) all[i].row = found[id];
    if (!HasSpan(id)) continue;
    all[i].span = found.count(EndRow(id.coordinator)) > 0 ? Evidence::kEnded
                  : found.count(BeginRow(id.coordinator)) > 0
                      ? Evidence::kBegun
                      : Evidence::kNoRows;
  }
  return all;
}

// Converts a result of RuleOn to a status: OK for a commit or an abort, and
// otherwise an error that says why the decision is unknown.
absl::Status ErrorOfRuling(Ruling ruling, const Database& database,
                           const TxnId& id, bool is_unfinished) {
  if (ruling == Ruling::kCommit || ruling == Ruling::kAbort)
    return absl::OkStatus();
  if (ruling == Ruling::kFormerPrimary) {
    return absl::UnavailableError(
        database.display_name() +
        " is a former primary, and the transaction was decided on a later one; "
        "make that reachable and this one read-only, or, if it is lost, use "
        "trivet txn resolve");
  }
  if (ruling == Ruling::kOtherTable) {
    return absl::FailedPreconditionError(absl::StrCat(
        database.display_name(), " has the decision table ",
        database.decision_table_id(), ", but the transaction is decided in ",
        CommitPointOf(id),
        ": in another schema, or in the original of this copied or moved file; "
        "start the service that uses that one, or use trivet txn resolve"));
  }
  const std::string why = absl::StrCat(
      database.display_name(), " cannot tell the outcome of ",
      Quoted(id.ToString(), 200), ", because ",
      ruling == Ruling::kDecisionDeleted
          ? "it had ended, and its decision was deleted"
          : "trivet_decision has lost the rows of its time: the table was "
            "emptied or restored, or they have expired",
      ". Put the current data back, or wait if a server is replaying its log. "
      "Otherwise run `trivet txn resolve` without this database: commit if a "
      "database has the transaction's changes, and else abort");
  // Add the link to the operator's repair instructions only for an unfinished
  // transaction. If a caller merely asks about a transaction that ended long
  // ago, an operator has nothing to repair.
  return absl::FailedPreconditionError(
      is_unfinished ? WithRunbook(runbook::kCommitPointLost, why) : why);
}

}  // namespace

std::vector<absl::StatusOr<Database::DecisionRow>> SettleAll(
    Database* commit_point, const std::vector<TxnId>& ids,
    bool are_unfinished) {
  // One read can ask for at most 500 rows. Each id needs up to three rows: its
  // own row, and the begin and end rows of its span.
  constexpr ptrdiff_t kIdsPerRead = 160;
  std::vector<absl::StatusOr<Database::DecisionRow>> results;
  absl::StatusOr<std::vector<Evidence>> evidence = std::vector<Evidence>();
  const auto settle = [&](const std::vector<TxnId>& batch) {
    if (evidence.ok()) evidence = ReadEvidence(commit_point, batch);
    std::vector<TxnId> known;
    std::vector<size_t> places;
    for (size_t i = 0; i < batch.size(); ++i) {
      absl::Status error =
          evidence.ok() ? ErrorOfRuling(RuleOn((*evidence)[i]), *commit_point,
                                        batch[i], are_unfinished)
                        : evidence.status();
      if (!error.ok()) {
        results.emplace_back(std::move(error));
        continue;
      }
      known.push_back(batch[i]);
      places.push_back(results.size());
      results.emplace_back();
    }
    if (known.empty()) return;
    // Settle even the transactions whose rows were just read. A read can return
    // a row that is not durable yet, whereas SettleDecisionBatch returns only
    // durable rows.
    auto rows = commit_point->SettleDecisionBatch(known);
    for (size_t i = 0; i < known.size(); ++i)
      results[places[i]] = std::move(rows.at(i));
  };
  ForEachBatch(ids, settle, kIdsPerRead);
  return results;
}

std::vector<absl::StatusOr<Database::DecisionRow>> InOrderOf(
    const std::vector<TxnId>& ids,
    const absl::StatusOr<std::vector<Database::DecisionRow>>& rows,
    const absl::Status& missing) {
  std::vector<absl::StatusOr<Database::DecisionRow>> results(
      ids.size(), rows.ok() ? missing : rows.status());
  for (size_t i = 0; rows.ok() && i < ids.size(); ++i) {
    const auto found =
        std::find_if(rows->begin(), rows->end(),
                     [&](const auto& row) { return row.id == ids[i]; });
    if (found != rows->end()) results[i] = *found;
  }
  return results;
}

absl::Status RetainAll(Database* commit_point, const std::vector<TxnId>& ids,
                       Database::RowRetention retention) {
  absl::Status status;
  ForEachBatch(ids, [&](const std::vector<TxnId>& batch) {
    if (status.ok()) status = commit_point->SetRowRetention(batch, retention);
  });
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

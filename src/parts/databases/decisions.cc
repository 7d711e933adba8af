// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/decisions.h"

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
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/parts/databases/database_set.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/decision_rule.h"
#include "trivet/parts/databases/database.h"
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
            "emptied or restored, or they have expired");
  // If a caller merely asks about a transaction that ended long ago, an
  // operator has nothing to repair.
  if (!is_unfinished) {
    return absl::FailedPreconditionError(
        why + ". Look for the transaction's changes in your data");
  }
  return absl::FailedPreconditionError(WithRunbook(
      runbook::kCommitPointLost,
      why + ". Put the current data back, or wait if a server is replaying its "
            "log. Otherwise run `trivet txn resolve` without this database: "
            "commit if a database has the transaction's changes, and else "
            "abort"));
}

// Whether the commit row of `id` is marked as finished. That row is durable,
// and must not be settled: it could expire first, and Settle would then insert
// an abort row. The row is read again after the list of the unfinished commits,
// because a failover may have removed the row from that list.
// REQUIRES: the caller has just read the commit row.
absl::StatusOr<bool> IsFinishedCommit(Database* database, const TxnId& id) {
  const auto unfinished = database->ReadDecisions(nullptr);
  if (!unfinished.ok()) return unfinished.status();
  for (const Database::DecisionRow& row : *unfinished) {
    if (row.id == id) return false;
  }
  const auto rows = database->ReadDecisions(&id);
  if (!rows.ok()) return rows.status();
  if (!rows->empty() && rows->front().parts.has_value()) return true;
  return absl::UnavailableError("the decision has just been deleted");
}

// RuleOn presumes an abort in some cases in which a commit's row may have
// expired, which is right only for an unfinished transaction. For any other,
// only an open span proves an abort, and only if the database keeps the span's
// commit rows, which it does if it implements SetRowRetention.
absl::Status CheckRowCannotHaveExpired(Database* database, const TxnId& id) {
  const auto evidence = ReadEvidence(database, {id});
  if (!evidence.ok()) return evidence.status();
  Ruling ruling = RuleOn(evidence->front());
  const bool is_proven =
      evidence->front().span == Evidence::kBegun &&
      !absl::IsUnimplemented(database->SetRowRetention(
          {BeginRow(id.coordinator)}, Database::RowRetention::kLong));
  if (ruling == Ruling::kAbort && !is_proven) ruling = Ruling::kRowsLost;
  return ErrorOfRuling(ruling, *database, id, /*is_unfinished=*/false);
}

}  // namespace

absl::StatusOr<Decision> FindOutcome(Database* commit_point, const TxnId& id,
                                     bool is_recent) {
  const auto rows = commit_point->ReadDecisions(&id);
  if (!rows.ok()) return rows.status();
  if (rows->empty() && !is_recent) {
    absl::Status kept = CheckRowCannotHaveExpired(commit_point, id);
    if (!kept.ok()) return kept;
  } else if (!rows->empty() && rows->front().parts.has_value()) {
    const absl::StatusOr<bool> is_finished = IsFinishedCommit(commit_point, id);
    if (!is_finished.ok()) return is_finished.status();
    if (*is_finished) return Decision::kCommit;
  }
  const auto row = SettleOne(commit_point, id);
  if (!row.ok()) return row.status();
  return row->parts.has_value() ? Decision::kCommit : Decision::kAbort;
}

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

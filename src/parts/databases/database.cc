// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/databases/database.h"

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

absl::Status CannotPrepare() {
  return absl::UnimplementedError("this database cannot prepare");
}
absl::Status CannotDecide() {
  return absl::UnimplementedError("this database cannot store decisions");
}

}  // namespace

void DatabaseBranch::StartPrepare(const TxnId&) {}
absl::StatusOr<std::string> DatabaseBranch::AwaitPrepare() {
  return CannotPrepare();
}
void DatabaseBranch::StartFinish(Decision) {}
absl::Status DatabaseBranch::AwaitFinish() { return CannotPrepare(); }
absl::Status DatabaseBranch::CommitWithDecision(const TxnId&,
                                                const std::string&) {
  return CannotDecide();
}

absl::StatusOr<std::vector<Database::PreparedBranch>> Database::ListPrepared() {
  return std::vector<PreparedBranch>();
}
absl::Status Database::Finish(const TxnId&, Decision, const std::string&) {
  return CannotPrepare();
}

absl::Status Database::CheckDecisionTable() { return absl::OkStatus(); }
absl::StatusOr<Database::DecisionRow> Database::Settle(const TxnId&) {
  return CannotDecide();
}
absl::StatusOr<std::vector<Database::DecisionRow>> Database::ReadDecisions(
    const TxnId*) {
  return std::vector<DecisionRow>();
}
absl::Status Database::MarkFinished(const TxnId&) { return CannotDecide(); }
absl::Status Database::Forget(const std::vector<TxnId>&) {
  return CannotDecide();
}
absl::Status Database::Expire() { return absl::OkStatus(); }
absl::Status Database::KeepDecision(const TxnId&) { return CannotDecide(); }

absl::StatusOr<std::vector<Database::DecisionRow>> Database::ReadDecisionBatch(
    const std::vector<TxnId>& txns) {
  std::vector<DecisionRow> all;
  for (const TxnId& txn : txns) {
    const auto rows = ReadDecisions(&txn);
    if (!rows.ok()) return rows.status();
    all.insert(all.end(), rows->begin(), rows->end());
  }
  return all;
}

std::vector<absl::StatusOr<Database::DecisionRow>>
Database::SettleDecisionBatch(const std::vector<TxnId>& txns) {
  std::vector<absl::StatusOr<DecisionRow>> rows;
  rows.reserve(txns.size());
  for (const TxnId& txn : txns) rows.push_back(Settle(txn));
  return rows;
}

std::vector<absl::Status> Database::FinishBranchBatch(
    const std::vector<BranchToFinish>& branches) {
  std::vector<absl::Status> results;
  results.reserve(branches.size());
  for (const BranchToFinish& branch : branches)
    results.push_back(Finish(branch.id, branch.decision, branch.receipt));
  return results;
}

absl::Status Database::SetRowRetention(const std::vector<TxnId>&,
                                       RowRetention) {
  return absl::UnimplementedError("this database has only one retention");
}

absl::StatusOr<std::vector<Database::DecisionRow>> Database::ReadCommitsAfter(
    const TxnId*) {
  return std::vector<DecisionRow>();
}
absl::StatusOr<std::string> Database::ReadServerRun() { return ""; }
absl::StatusOr<std::map<std::string, absl::Status>> Database::FindLostReceipts(
    const std::vector<std::string>&) {
  return std::map<std::string, absl::Status>();
}

TRIVET_NAMESPACE_END
}  // namespace trivet

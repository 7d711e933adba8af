// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/databases/database.h"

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

TRIVET_NAMESPACE_END
}  // namespace trivet

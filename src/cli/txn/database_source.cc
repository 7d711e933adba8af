// SPDX-License-Identifier: Apache-2.0
//
// A database of DatabaseTransaction as a TxnSource.

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/cli/txn/txn_source.h"
#include "src/parts/databases/database_set.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/receipt_audit.h"
#include "src/parts/databases/recovery_clock.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

class DatabaseSource final : public TxnSource {
 public:
  explicit DatabaseSource(std::unique_ptr<Database> database)
      : database_(std::move(database)) {}

  absl::Status Read(TxnReports* reports) override {
    const auto prepared = database_->ListPrepared();
    if (!prepared.ok()) return prepared.status();
    for (const auto& [id, age] : *prepared) {
      (*reports)[id].is_unfinished = true;
      (*reports)[id].branches[name()] = {"prepared", true, {}, age, {}};
    }
    const auto rows = database_->ReadDecisions(nullptr);
    if (absl::IsPermissionDenied(rows.status())) {
      unread_ =
          absl::StrCat("the decision table ", database_->decision_table_id(),
                       "; ", rows.status().message());
      return absl::OkStatus();
    }
    if (!rows.ok()) return rows.status();
    absl::Status status;
    commits_.clear();
    for (const Database::DecisionRow& row : *rows) {
      commits_.insert(row.id);
      (*reports)[row.id].is_unfinished = true;
      status.Update(Add(row, &(*reports)[row.id]));
    }
    return status;
  }

  std::string unread() const override { return unread_; }

  Database* database() override { return database_.get(); }

  void FindLosses(const std::vector<Database*>& databases,
                  TxnReports* reports) override {
    if (!unread_.empty()) return;
    std::vector<internal::ReceiptAudit::Loss> losses;
    // The audit gets a clock that stands still, so that it checks every row in
    // this one call.
    const absl::Status status = internal::ReceiptAudit().Continue(
        databases, {database_.get()}, [] { return internal::RecoveryTime(); },
        &losses);
    if (!status.ok())
      unread_ =
          absl::StrCat("the receipts of finished commits; ", status.message());
    for (const internal::ReceiptAudit::Loss& loss : losses) {
      commits_.insert(loss.id);
      (*reports)[loss.id].is_unfinished = true;
      (*reports)[loss.id].branches[loss.database].state = "lost";
    }
    if (!status.ok()) return;
    for (Database* const database : databases) ShowCommitted(database, reports);
  }

  absl::Status ReadDecision(const TxnId& id, TxnReport* report) override {
    if (Decides(id)) report->commit_point = database_->display_name();
    // A transaction whose id has the format of version 1 can have decision rows
    // in several tables. If any of those rows is a commit, the commit counts.
    const bool may_hold = internal::MayHoldDecision(*database_, id) &&
                          (unread_.empty() || Decides(id));
    if (may_hold && report->decision != Decision::kCommit) {
      const auto rows = database_->ReadDecisions(&id);
      return rows.ok() && !rows->empty() ? Add(rows->front(), report)
                                         : rows.status();
    }
    return absl::OkStatus();
  }

  std::string display_name() const override {
    return database_->display_name();
  }
  std::string name() const override { return database_->id(); }

  bool Decides(const TxnId& id) const override {
    return internal::Decides(*database_, id);
  }

  absl::Status Settle(const TxnId& id, Decision decision) override {
    if (decision == Decision::kCommit && commits_.count(id) == 0)
      return absl::OkStatus();  // The row is finished, or in another table.
    const auto row = database_->Settle(id);
    if (!row.ok() || !row->parts.has_value() || decision == Decision::kCommit)
      return row.status();
    return absl::FailedPreconditionError("the transaction has just committed");
  }

  absl::Status Resolve(const TxnId& id, Decision decision) override {
    return database_->Finish(id, decision, "");
  }

  bool CanGiveUp(const TxnId& id) const override {
    return commits_.count(id) > 0;
  }
  absl::Status GiveUp(const TxnId& id) override {
    return database_->KeepDecision(id);
  }

 private:
  // Shows as committed the branches in `database` that the audit has checked
  // and not found lost, unless they are still prepared. The prepared branches
  // are listed again, because a branch may have been prepared since Read.
  void ShowCommitted(Database* database, TxnReports* reports) const {
    std::map<TxnId, std::string*> states;
    for (const TxnId& id : commits_) {
      auto& branches = (*reports)[id].branches;
      const auto branch = branches.find(database->id());
      if (branch != branches.end() &&
          branch->second.state == internal::repair::BranchReport().state)
        states[id] = &branch->second.state;
    }
    // The audit skips a database whose ReadServerRun is empty, so nothing is
    // known about that database's branches.
    if (states.empty() || database->ReadServerRun().value_or("").empty())
      return;
    const auto prepared = database->ListPrepared();
    if (!prepared.ok()) return;
    for (const auto& branch : *prepared) states.erase(branch.id);
    for (const auto& [id, state] : states) *state = "committed";
  }

  absl::Status Add(const Database::DecisionRow& row, TxnReport* report) const {
    report->decision =
        row.parts.has_value() ? Decision::kCommit : Decision::kAbort;
    report->branches[name()].state =
        row.parts.has_value() ? "committed" : "aborted";
    if (!row.parts.has_value()) return absl::OkStatus();
    const auto parts = internal::DecodeParts(*row.parts);
    if (!parts.ok()) return parts.status();
    for (const auto& [database, receipt] : *parts) {
      auto& branch = report->branches[database];
      const TxnId key = internal::LossRow(row.id, database);
      const auto loss = database_->ReadDecisions(&key);
      if (!loss.ok()) return loss.status();
      if (!loss->empty() && !branch.is_prepared) branch.state = "lost";
    }
    return absl::OkStatus();
  }

  const std::unique_ptr<Database> database_;
  std::string unread_;
  std::set<TxnId> commits_;  // The commits that are not finished.
};

}  // namespace

std::unique_ptr<TxnSource> NewDatabaseSource(
    std::unique_ptr<Database> database) {
  return std::make_unique<DatabaseSource>(std::move(database));
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// A database of DatabaseTransaction as a TxnSource.

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/adapters/databases/decision_format.h"
#include "src/cli/txn/txn_source.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {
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
    if (!rows.ok()) return rows.status();
    absl::Status status;
    for (const Database::DecisionRow& row : *rows) {
      (*reports)[row.id].is_unfinished = true;
      status.Update(Add(row, &(*reports)[row.id]));
    }
    return status;
  }

  absl::Status ReadDecision(const TxnId& id, TxnReport* report) override {
    if (!Decides(id) || report->decision.has_value()) return absl::OkStatus();
    const auto rows = database_->ReadDecisions(&id);
    return rows.ok() && !rows->empty() ? Add(rows->front(), report)
                                       : rows.status();
  }

  std::string name() const override { return database_->id(); }

  bool Decides(const TxnId& id) const override {
    return internal::CommitPointOf(id) == name();
  }

  absl::Status ForbidCommit(const TxnId& id) override {
    const auto row = database_->Settle(id);
    if (!row.ok() || !row->parts.has_value()) return row.status();
    return absl::FailedPreconditionError("the transaction has just committed");
  }

  absl::Status Resolve(const TxnId& id, Decision decision) override {
    return database_->Finish(id, decision, "");
  }

 private:
  absl::Status Add(const Database::DecisionRow& row, TxnReport* report) const {
    report->decision =
        row.parts.has_value() ? Decision::kCommit : Decision::kAbort;
    report->branches[name()].state =
        row.parts.has_value() ? "committed" : "aborted";
    if (!row.parts.has_value()) return absl::OkStatus();
    const auto parts = internal::DecodeParts(*row.parts);
    if (!parts.ok()) return parts.status();
    for (const auto& [database, receipt] : *parts)
      report->branches.try_emplace(database);
    return absl::OkStatus();
  }

  const std::unique_ptr<Database> database_;
};

}  // namespace

std::unique_ptr<TxnSource> NewDatabaseSource(
    std::unique_ptr<Database> database) {
  return std::make_unique<DatabaseSource>(std::move(database));
}

}  // namespace cli
}  // namespace v0_1
}  // namespace trivet

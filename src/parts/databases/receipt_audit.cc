// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/receipt_audit.h"

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/recovery_clock.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status ReceiptAudit::Continue(const std::vector<Database*>& reached,
                                    const std::vector<Database*>& tables,
                                    const RecoveryClock& now,
                                    std::vector<Loss>* losses) {
  absl::Status status = ReadRuns(reached);
  if (is_complete_ && std::exchange(repeats_, false)) cursors_.clear();
  is_complete_ = true;
  for (Database* const table : tables) {
    // `runs_` has the databases that can check receipts. A decision table never
    // has receipts of its own database. So skip `table` if `runs_` has no other
    // database.
    if (runs_.size() == runs_.count(table)) continue;
    const RecoveryTime end = now() + std::chrono::seconds(1);
    absl::Status page;
    while (page.ok() && !cursors_[table].is_at_end && now() < end)
      page = CheckPage(table, reached, losses);
    status.Update(page);
    is_complete_ = is_complete_ && cursors_[table].is_at_end;
  }
  needs_rows_ = !status.ok() || (has_looked_ && !is_complete_);
  has_looked_ = true;
  return status;
}

absl::Status ReceiptAudit::ReadRuns(const std::vector<Database*>& reached) {
  absl::Status status;
  std::map<const Database*, std::string> before = std::exchange(runs_, {});
  for (Database* const database : reached) {
    const absl::StatusOr<std::string> run = database->ReadServerRun();
    status.Update(run.status());
    if (!run.ok() || run->empty()) continue;
    if (before[database] != *run) cursors_.clear();
    runs_[database] = *run;
  }
  return status;
}

absl::Status ReceiptAudit::CheckPage(Database* table,
                                     const std::vector<Database*>& reached,
                                     std::vector<Loss>* losses) {
  Cursor& cursor = cursors_[table];
  const auto rows =
      table->ReadCommitsAfter(cursor.last ? &*cursor.last : nullptr);
  if (!rows.ok()) return rows.status();
  std::map<std::string, std::multimap<std::string, TxnId>> by_database;
  for (const Database::DecisionRow& row : *rows) {
    // A row whose list of receipts is damaged is skipped here. If the row's
    // commit is unfinished, DatabaseRecovery reports the damage.
    for (const auto& [name, receipt] :
         DecodeParts(row.parts.value_or("")).value_or(Receipts()))
      by_database[name].emplace(receipt, row.id);
  }
  for (Database* const database : reached) {
    const std::multimap<std::string, TxnId>& ids = by_database[database->id()];
    if (ids.empty() || runs_.count(database) == 0) continue;
    std::vector<std::string> receipts;
    receipts.reserve(ids.size());
    for (const auto& [receipt, id] : ids) receipts.push_back(receipt);
    const auto lost = database->FindLostReceipts(receipts);
    if (!lost.ok()) return lost.status();
    for (const auto& [receipt, id] : ids) {
      if (lost->count(receipt) > 0)
        losses->push_back({table, id, database->id(), lost->at(receipt)});
    }
  }
  cursor.is_at_end = rows->empty();
  if (!rows->empty()) cursor.last = rows->back().id;
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/database_set.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/parts/databases/decision_format.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::Status SameId(const Database& one, const Database& other) {
  return absl::InvalidArgumentError(absl::StrCat(
      "two databases have the id ", one.id(), ": ", one.display_name(), " and ",
      other.display_name(),
      "; if one is a copy, give it a new id, in MySQL as its page says under "
      "Copies, in PostgreSQL with COMMENT ON DATABASE ... IS "
      "'trivet.name=NAME', in SQLite with UPDATE trivet_identity SET id = "
      "lower(hex(randomblob(16)))"));
}

}  // namespace

bool Decides(const Database& database, const TxnId& id) {
  const std::string table = CommitPointOf(id);
  return table == database.decision_table_id() || table == database.id();
}

bool MayHoldDecision(const Database& database, const TxnId& id) {
  return Decides(database, id) ||
         (database.decision_table_id() != database.id() &&
          absl::StartsWith(CommitPointOf(id), database.id() + "-"));
}

DatabaseSet::DatabaseSet(std::vector<Database*> all) : all_(std::move(all)) {
  for (const Database* const database : all_) checks_.try_emplace(database);
}

absl::Status DatabaseSet::Admit(Database* database) {
  if (checks_.count(database) == 0) {
    return absl::InvalidArgumentError(
        database->display_name() +
        " was not passed to Databases, so it could not be recovered");
  }
  if (Find(database->id()) == database) return absl::OkStatus();
  absl::Status known =
      checks_.at(database).id.Run([database] { return database->EnsureId(); });
  if (!known.ok()) return known;
  const std::string& id = database->id();
  if (!IsDatabaseWord(id) || id.size() > 100 ||
      !IsDatabaseWord(database->decision_table_id())) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the database id ", Quoted(database->decision_table_id()),
        " is invalid; use up to 100 letters, digits, '.', '_' and '-'"));
  }
  const MutexLock lock(&mu_);
  const Database* const owner = admitted_.emplace(id, database).first->second;
  return owner == database ? absl::OkStatus() : SameId(*owner, *database);
}

bool DatabaseSet::IsAdmitted(const Database* database) {
  const MutexLock lock(&mu_);
  return std::any_of(
      admitted_.begin(), admitted_.end(),
      [database](const auto& entry) { return entry.second == database; });
}

absl::Status DatabaseSet::CheckDecisionTable(Database* database) {
  return checks_.at(database).table.Run(
      [database] { return database->CheckDecisionTable(); });
}

Database* DatabaseSet::Find(const std::string& id) {
  const MutexLock lock(&mu_);
  const auto found = admitted_.find(id);
  return found == admitted_.end() ? nullptr : found->second;
}

Database* DatabaseSet::FindCommitPoint(const TxnId& id) {
  const MutexLock lock(&mu_);
  for (const auto& [name, database] : admitted_) {
    if (MayHoldDecision(*database, id)) return database;
  }
  return nullptr;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/databases/database_set.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/databases/decision_format.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/databases/database.h"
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

absl::StatusOr<Database::DecisionRow> SettleIn(Database* database,
                                               const TxnId& id) {
  const absl::StatusOr<uint64_t> generation =
      GenerationOf(id) == 0 ? uint64_t{0} : database->ReadGeneration();
  if (!generation.ok()) return generation.status();
  const bool is_former = *generation != 0 && *generation < GenerationOf(id);
  if (Decides(*database, id) && !is_former) return database->Settle(id);
  // A row that has moved with its table is still the decision.
  const auto rows = database->ReadDecisions(&id);
  if (!rows.ok()) return rows.status();
  if (!rows->empty()) return database->Settle(id);
  if (is_former) {
    return absl::UnavailableError(
        database->display_name() +
        " is a former primary, and the transaction was decided on a later one; "
        "make that reachable and this one read-only, or, if it is lost, use "
        "trivet txn resolve");
  }
  return absl::FailedPreconditionError(absl::StrCat(
      database->display_name(), " has the decision table ",
      database->decision_table_id(), ", but the transaction is decided in ",
      CommitPointOf(id),
      ": in another schema, or in the original of this copied or moved file; "
      "start the service that uses that one, or use trivet txn resolve"));
}

absl::Status DatabaseSet::Admit(Database* database) {
  if (std::find(all_.begin(), all_.end(), database) == all_.end()) {
    return absl::InvalidArgumentError(
        database->display_name() +
        " was not passed to Databases, so it could not be recovered");
  }
  if (Find(database->id()) == database) return absl::OkStatus();
  if (absl::Status known = database->EnsureId(); !known.ok()) return known;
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

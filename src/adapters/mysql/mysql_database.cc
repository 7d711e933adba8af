// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/mysql/mysql_database.h"

#include <mysql.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/mysql/mysql_branch.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_inventory.h"
#include "src/adapters/mysql/mysql_own_connection.h"
#include "src/adapters/mysql/mysql_prepared.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/databases/assumptions.h"
#include "src/databases/inventory.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kSelectDecisions[] =
    "SELECT txn, parts IS NOT NULL, parts FROM trivet_decision WHERE ";

class MysqlDatabaseImpl final : public MysqlDatabase {
 public:
  MysqlDatabaseImpl(std::shared_ptr<const MysqlTarget> target, bool create)
      : own_(std::move(target), create) {}

  absl::Status Begin(MYSQL* connection, DatabaseTransaction* txn) override {
    return txn->Join(this, [&] { return BeginMysqlBranch(connection, own_); });
  }

  absl::Status EnsureId() override { return own_.Identify(); }
  const std::string& id() const override { return own_.identity().id; }
  std::string display_name() const override {
    const bool is_replica = own_.target().use == MysqlTarget::Use::kReplica;
    return own_.target().name + (is_replica ? ", a replica" : "");
  }
  bool can_prepare() const override { return true; }
  bool can_decide() const override { return true; }

  absl::StatusOr<std::vector<PreparedBranch>> ListPrepared() override {
    if (absl::Status known = EnsureId(); !known.ok()) return known;
    if (absl::Status same = own_.CheckIdentity(); !same.ok()) return same;
    return ListMysqlBranches(own_);
  }

  absl::Status Finish(const TxnId& txn, Decision decision,
                      const std::string& receipt) override {
    if (absl::Status known = EnsureId(); !known.ok()) return known;
    return FinishMysqlBranch(own_, txn, decision, receipt);
  }

  // The first row decides. The upsert waits for one that is not yet committed.
  // A server that has lost the address would lack that row.
  absl::StatusOr<DecisionRow> Settle(const TxnId& txn) override {
    const auto rows = RowsOf(own_.RunAtCurrentAddress(absl::StrCat(
        "INSERT INTO trivet_decision (txn, finished) VALUES (", KeyOf(txn),
        ", ", kMysqlNow, ") ON DUPLICATE KEY UPDATE settled = settled + 1; ",
        kSelectDecisions, "txn = ", KeyOf(txn))));
    if (!rows.ok()) return rows.status();
    if (!rows->empty()) return rows->front();
    return absl::UnavailableError(display_name() +
                                  ": the decision was deleted meanwhile");
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only) override {
    return RowsOf(own_.Read(
        kSelectDecisions +
        (only == nullptr ? "finished IS NULL" : "txn = " + KeyOf(*only))));
  }

  uint64_t generation() override { return own_.generation(); }

  // Another client of this server may have raised it.
  absl::StatusOr<uint64_t> ReadGeneration() override {
    const MysqlReply row = own_.Read("SELECT generation FROM trivet_primary");
    if (row.is_lost) return row.status;
    return row.Number(0);
  }

  absl::Status MarkFinished(const TxnId& txn) override {
    return SetFinished(txn, kMysqlNow);
  }
  absl::Status KeepDecision(const TxnId& txn) override {
    return SetFinished(txn, absl::StrCat(INT64_MAX));
  }

  absl::Status Forget(const std::vector<TxnId>& txns) override {
    std::vector<std::string> keys;
    keys.reserve(txns.size());
    for (const TxnId& txn : txns) keys.push_back(txn.ToString());
    return own_.RunForEach(
        absl::StrCat("UPDATE trivet_decision SET finished = IFNULL(finished, ",
                     kMysqlNow, " - ", kForgottenAgeSeconds * 1'000'000,
                     ") WHERE txn = "),
        keys);
  }

  absl::Status Expire() override {
    absl::Status status = own_.DeleteOld(kDecisionTable, "finished");
    if (status.ok()) status = ExpireMysqlBranches(own_);
    // Commits fail meanwhile, so Health must say it. Recovery goes on.
    return status.ok() ? own_.CheckDurable() : status;
  }

  absl::StatusOr<std::vector<std::string>> ListNeighbors() {
    return ListMysqlNeighbors(own_);
  }

 private:
  static std::string KeyOf(const TxnId& txn) {
    return MysqlBytes(txn.ToString());
  }

  absl::Status SetFinished(const TxnId& txn, const std::string& time) {
    return own_
        .Run(absl::StrCat("UPDATE trivet_decision SET finished = ", time,
                          " WHERE txn = ", KeyOf(txn)))
        .status;
  }

  static absl::StatusOr<std::vector<DecisionRow>> RowsOf(
      const MysqlReply& reply) {
    if (!reply.status.ok()) return reply.status;
    std::vector<DecisionRow> rows;
    for (const std::vector<std::string>& row : reply.rows) {
      const auto txn = TxnId::Parse(row.size() == 3 ? row[0] : "");
      if (!txn.ok()) continue;  // It is not trivet's, and blocks nothing.
      rows.push_back({*txn, std::nullopt});
      if (row[1] == "1") rows.back().parts = row[2];
    }
    return rows;
  }

  MysqlOwnConnection own_;
};

absl::StatusOr<std::unique_ptr<MysqlDatabaseImpl>> NewMysqlDatabase(
    const MysqlOptions& options, MysqlTarget::Use use, bool connect) {
  auto target = MysqlTarget::Of(options, use);
  if (!target.ok()) return target.status();
  auto database = std::make_unique<MysqlDatabaseImpl>(
      *std::move(target), use == MysqlTarget::Use::kStore);
  absl::Status known = connect ? database->EnsureId() : absl::OkStatus();
  if (!known.ok()) return known;
  return database;
}

}  // namespace

absl::StatusOr<Inventory> TakeMysqlInventory(const MysqlOptions& options) {
  using Use = MysqlTarget::Use;
  auto database = NewMysqlDatabase(options, Use::kInspection, /*connect=*/true);
  const bool is_replica =
      database.status().GetPayload(kMysqlReadOnlyPayload).has_value();
  if (is_replica)
    database = NewMysqlDatabase(options, Use::kReplica, /*connect=*/true);
  if (!database.ok()) return database.status();
  auto neighbors = (*database)->ListNeighbors();
  if (!neighbors.ok()) return neighbors.status();
  Inventory inventory;
  inventory.is_replica = is_replica;
  inventory.neighbors = *std::move(neighbors);
  inventory.databases.push_back(*std::move(database));
  return inventory;
}

}  // namespace internal

absl::StatusOr<std::unique_ptr<MysqlDatabase>> MysqlDatabase::Open(
    const MysqlOptions& options) {
  return internal::NewMysqlDatabase(options, internal::MysqlTarget::Use::kStore,
                                    /*connect=*/true);
}

absl::StatusOr<std::unique_ptr<MysqlDatabase>> MysqlDatabase::OpenLazily(
    const MysqlOptions& options) {
  return internal::NewMysqlDatabase(options, internal::MysqlTarget::Use::kStore,
                                    /*connect=*/false);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/mysql/mysql_database.h"

#include <mysql.h>
#include <mysqld_error.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "src/adapters/mysql/mysql_branch.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_inventory.h"
#include "src/adapters/mysql/mysql_own_connection.h"
#include "src/adapters/mysql/mysql_prepared.h"
#include "src/adapters/mysql/mysql_primary.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/parts/databases/decisions.h"
#include "src/parts/databases/inventory.h"
#include "src/parts/databases/row_retention.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kSelectDecisions[] =
    "SELECT txn, parts IS NOT NULL, parts FROM trivet_decision WHERE ";

// Selects a page of commits. A page ends after $2 rows or $3 bytes, because the
// column `parts` can hold a Resource's large payload. A page has at least one
// row if any is left.
constexpr char kSelectCommits[] = R"sql(
SELECT txn, 1, parts FROM (
  SELECT txn, SUM(size) OVER (ORDER BY txn) - size AS earlier FROM (
    SELECT txn, LENGTH(parts) AS size FROM trivet_decision
    WHERE txn > $0 AND parts IS NOT NULL AND NOT (finished <=> $1)
    ORDER BY txn LIMIT $2) sizes) sums
JOIN trivet_decision USING (txn) WHERE earlier < $3)sql";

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
    return FinishBranchBatch({{txn, decision, receipt}}).front();
  }
  std::vector<absl::Status> FinishBranchBatch(
      const std::vector<BranchToFinish>& branches) override {
    const absl::Status known = EnsureId();
    return known.ok() ? FinishMysqlBranches(own_, branches)
                      : std::vector<absl::Status>(branches.size(), known);
  }

  // The result changes with each restart, because the upper bits of UUID_SHORT
  // are the time at which the server started.
  absl::StatusOr<std::string> ReadServerRun() override {
    const MysqlReply run = own_.Read(
        absl::StrCat("SELECT ", kMysqlInstance, ", UUID_SHORT() >> 24"));
    if (!run.status.ok()) return run.status;
    return run.Text(0) + "." + run.Text(1);
  }
  absl::StatusOr<std::map<std::string, absl::Status>> FindLostReceipts(
      const std::vector<std::string>& receipts) override {
    return FindLostMysqlReceipts(own_, receipts);
  }

  absl::Status CheckDecisionTable() override {
    const absl::Status rights = own_.CheckDecisionRights();
    return absl::IsPermissionDenied(rights)
               ? absl::FailedPreconditionError(rights.message())
               : rights;
  }

  absl::StatusOr<DecisionRow> Settle(const TxnId& txn) override {
    return SettleDecisionBatch({txn}).front();
  }

  // This first checks that the address still leads to the connected server.
  // After a move, the old server would lack the newer decision rows.
  std::vector<absl::StatusOr<DecisionRow>> SettleDecisionBatch(
      const std::vector<TxnId>& txns) override {
    const absl::Status deleted = absl::UnavailableError(
        display_name() + ": the decision was deleted meanwhile");
    MysqlReply all = own_.RunAtCurrentAddress(SettleSql(txns));
    // After a crash of MariaDB, the commit point's own branch may be left
    // prepared, and still lock the decision's row.
    if (all.error == ER_LOCK_WAIT_TIMEOUT && own_.is_mariadb() &&
        RollBackRowlessMysqlBranches(own_))
      all = own_.RunAtCurrentAddress(SettleSql(txns));
    const bool is_locked =
        all.error == ER_LOCK_WAIT_TIMEOUT || all.error == ER_LOCK_DEADLOCK;
    if (txns.size() == 1 || !(is_locked || IsTooLarge(all)))
      return InOrderOf(txns, RowsOf(all), deleted);
    // The rows are now settled one by one, so that a locked row does not keep
    // the others in doubt. Rows that are known to be locked are skipped,
    // because each would cost a lock timeout.
    const std::set<std::string> held =
        is_locked ? FindUncommitted(txns) : std::set<std::string>();
    std::vector<std::string> requests;
    std::vector<size_t> places;
    for (size_t i = 0; i < txns.size(); ++i) {
      if (held.count(txns[i].ToString()) > 0) continue;
      requests.push_back(SettleSql({txns[i]}));
      places.push_back(i);
    }
    auto rows = InOrderOf(txns, RowsOf(all), deleted);
    if (requests.empty()) return rows;
    auto place = places.begin();
    for (const MysqlReply& one : own_.RunEach(requests)) {
      rows[*place] = InOrderOf({txns[*place]}, RowsOf(one), deleted)[0];
      ++place;
    }
    return rows;
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadDecisionBatch(
      const std::vector<TxnId>& txns) override {
    const MysqlReply all = own_.Read(
        absl::StrCat(kSelectDecisions, "txn IN ", MysqlList(SortedKeys(txns))));
    return IsTooLarge(all) ? Database::ReadDecisionBatch(txns) : RowsOf(all);
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadCommitsAfter(
      const TxnId* after) override {
    MysqlReply page = own_.Read(absl::Substitute(
        kSelectCommits, after == nullptr ? "''" : KeyOf(*after), INT64_MAX,
        kCommitsPerPage, MysqlReply::kSizeMax / 4));
    // The rows are sorted here, because large values of `parts` would overflow
    // the server's sort buffer.
    std::sort(page.rows.begin(), page.rows.end());
    return RowsOf(page);
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only) override {
    return RowsOf(own_.Read(
        kSelectDecisions +
        (only == nullptr ? "finished IS NULL" : "txn = " + KeyOf(*only))));
  }

  uint64_t generation() override { return own_.generation(); }

  // This asks the server, because another client may have raised the
  // generation.
  absl::StatusOr<uint64_t> ReadGeneration() override {
    const MysqlReply row = own_.Read("SELECT generation FROM trivet_primary");
    if (row.is_lost) return row.status;
    return row.Number(0);
  }

  absl::Status MarkFinished(const TxnId& txn) override {
    return SetRowRetention({txn}, RowRetention::kLong);
  }
  absl::Status SetRowRetention(const std::vector<TxnId>& txns,
                               RowRetention retention) override {
    return UpdateDecisions(
        absl::StrCat("finished = ", FinishedSql(retention), " WHERE finished ",
                     retention == RowRetention::kLong
                         ? "IS NULL"
                         : absl::StrCat("< ", INT64_MAX),
                     " AND"),
        txns);
  }

  absl::Status KeepDecision(const TxnId& txn) override {
    return own_
        .Run(absl::StrCat("UPDATE trivet_decision SET finished = ", INT64_MAX,
                          " WHERE txn = ", KeyOf(txn)))
        .status;
  }

  absl::Status Forget(const std::vector<TxnId>& txns) override {
    return UpdateDecisions(
        absl::StrCat("finished = IFNULL(finished, ",
                     FinishedSql(RowRetention::kMinute), ") WHERE"),
        txns);
  }

  absl::Status Expire() override {
    absl::Status status;
    if (!absl::IsPermissionDenied(own_.CheckDecisionRights()))
      status = own_.DeleteOld(kDecisionTable, "finished");
    if (status.ok()) status = ExpireMysqlBranches(own_);
    // Commits fail while the server is not durable, so Health must report that.
    // The error comes last, so that recovery still does its work.
    return status.ok() ? own_.CheckDurable() : status;
  }

  std::vector<std::string> ListRefusedChecks() override {
    return own_.target().skipped->Warnings(own_.target().name);
  }

  absl::StatusOr<std::vector<std::string>> ListNeighbors() {
    return ListMysqlNeighbors(own_);
  }

 private:
  static std::string KeyOf(const TxnId& txn) {
    return MysqlBytes(txn.ToString());
  }

  // Updates the rows of `txns`. `change` is the text after SET, and must end
  // with WHERE or AND. This is an UPDATE because, unlike a DELETE, an UPDATE at
  // READ COMMITTED skips the locked rows that do not match.
  absl::Status UpdateDecisions(const std::string& change,
                               const std::vector<TxnId>& txns) {
    if (txns.empty()) return absl::OkStatus();
    return own_
        .Run(absl::StrCat("UPDATE trivet_decision FORCE INDEX (PRIMARY) SET ",
                          change, " txn IN ", MysqlList(SortedKeys(txns))))
        .status;
  }

  // All writes lock rows in this order, so that they cannot deadlock.
  static std::vector<std::string> SortedKeys(const std::vector<TxnId>& txns) {
    std::vector<std::string> keys;
    keys.reserve(txns.size());
    for (const TxnId& txn : txns) keys.push_back(txn.ToString());
    std::sort(keys.begin(), keys.end());
    return keys;
  }

  static std::string FinishedSql(RowRetention retention) {
    if (retention == RowRetention::kUnfinished) return "NULL";
    return absl::StrCat(kMysqlNow, " + ",
                        FinishedOffset(retention) * 1'000'000);
  }

  // Inserts an abort row for each transaction that has no row, and reads all
  // the rows back. The first row to be inserted is the decision, so the upsert
  // waits for a row that is not yet committed.
  static std::string SettleSql(const std::vector<TxnId>& txns) {
    const std::vector<std::string> keys = SortedKeys(txns);
    std::string sql = "INSERT INTO trivet_decision (txn, finished) VALUES ";
    for (const std::string& key : keys)
      absl::StrAppend(&sql, "(", MysqlBytes(key), ", ",
                      FinishedSql(RowRetention::kLong), "),");
    sql.pop_back();
    return absl::StrCat(sql, " ON DUPLICATE KEY UPDATE settled = settled + 1; ",
                        kSelectDecisions, "txn IN ", MysqlList(keys));
  }

  // Returns the keys of the rows that open transactions have inserted, such as
  // those of paused clients. After an error it returns none.
  std::set<std::string> FindUncommitted(const std::vector<TxnId>& txns) {
    const std::string select = "SELECT txn FROM trivet_decision WHERE txn IN " +
                               MysqlList(SortedKeys(txns));
    const MysqlReply written = own_.Read(kMysqlReadUncommitted + select);
    const MysqlReply committed = own_.Read(select);
    std::set<std::string> keys;
    if (!written.status.ok() || !committed.status.ok()) return keys;
    for (const auto& row : written.rows) keys.insert(row.front());
    for (const auto& row : committed.rows) keys.erase(row.front());
    return keys;
  }

  static bool IsTooLarge(const MysqlReply& reply) {
    return absl::IsDataLoss(reply.status);
  }

  static absl::StatusOr<std::vector<DecisionRow>> RowsOf(
      const MysqlReply& reply) {
    if (!reply.status.ok()) return reply.status;
    std::vector<DecisionRow> rows;
    for (const std::vector<std::string>& row : reply.rows) {
      const auto txn = TxnId::Parse(row.size() == 3 ? row[0] : "");
      // A row with an invalid id is not trivet's, and blocks no transaction.
      if (!txn.ok()) continue;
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

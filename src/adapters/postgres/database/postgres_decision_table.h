// SPDX-License-Identifier: Apache-2.0
// PostgresDecisionTable: the table trivet_decision in one schema. Its methods
// implement the corresponding methods of Database.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_DECISION_TABLE_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_DECISION_TABLE_H_

#include <atomic>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresDecisionTable {
 public:
  using Row = Database::DecisionRow;

  // `own` must outlive this.
  PostgresDecisionTable(PostgresOwnConnection* own, const std::string& schema)
      : own_(*own),
        schema_(schema),
        name_('"' + schema + "\".trivet_decision") {}

  std::string id() const { return own_.identity().id + "-" + schema_; }
  const std::string& name() const { return name_; }  // Qualified and quoted.

  absl::Status Check();
  absl::StatusOr<Row> Settle(const TxnId& txn);
  std::vector<absl::StatusOr<Row>> SettleBatch(const std::vector<TxnId>& txns);
  absl::StatusOr<std::vector<Row>> Read(const TxnId* only);
  absl::StatusOr<std::vector<Row>> ReadBatch(const std::vector<TxnId>& txns);
  absl::StatusOr<std::vector<Row>> ReadCommitsAfter(const TxnId* after);
  absl::Status SetRetention(const std::vector<TxnId>& txns,
                            Database::RowRetention retention);
  absl::Status Keep(const TxnId& txn);
  absl::Status Forget(const std::vector<TxnId>& txns);
  absl::Status Expire();

 private:
  absl::StatusOr<bool> Exists();
  absl::Status Unfit(const std::string& why) const;
  absl::StatusOr<Row> SettleHere(const TxnId& txn);
  absl::StatusOr<Row> SettleInEverySchema(const TxnId& txn);
  absl::StatusOr<std::vector<Row>> ReadWhere(const std::string& condition);
  std::string SettleSql(const std::string& keys) const;
  absl::Status LostRow() const;
  bool LacksRights();

  PostgresOwnConnection& own_;
  const std::string schema_;
  const std::string name_;
  std::atomic<bool> exists_{false};
  std::atomic<bool> is_fit_{false};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_DECISION_TABLE_H_

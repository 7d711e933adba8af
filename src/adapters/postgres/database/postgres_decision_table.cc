// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_decision_table.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/strings/substitute.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/internal/random.h"
#include "src/parts/databases/assumptions.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/decisions.h"
#include "src/parts/databases/row_retention.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Inserts an abort row for each transaction that has no row, and returns all
// the rows. The first row to be inserted is the decision. So if another
// transaction has inserted a row, the upsert waits until that transaction has
// ended.
constexpr char kSettle[] = R"sql(
INSERT INTO $0 (txn, finished)
SELECT key, now() + interval '$2 s' FROM unnest(ARRAY[$1]) key ORDER BY key
ON CONFLICT (txn) DO UPDATE SET txn = excluded.txn
RETURNING txn, parts IS NOT NULL, parts)sql";

// Deletes expired rows, except those newer than the oldest open transaction. An
// abort row must outlive the transaction that it stops from committing.
// Recovery waits for this statement, so it is limited in size and skips locked
// rows.
constexpr char kExpire[] = R"sql(
DELETE FROM $0 WHERE txn = ANY (ARRAY(
  SELECT txn FROM $0 WHERE finished < least(now() - interval '$1 s',
    (SELECT min(xact_start) FROM pg_stat_activity))
  LIMIT 50000 FOR UPDATE SKIP LOCKED)))sql";

// Finds the faults of the table that a trial of the statements (kRehearse)
// would not reveal.
constexpr char kTableFault[] = R"sql(
SELECT CASE
  WHEN relpersistence <> 'p' THEN 'it is unlogged, so a crash would empty it'
  WHEN NOT attnotnull THEN 'txn is not its primary key' ELSE '' END
FROM pg_class c LEFT JOIN pg_attribute ON attrelid = c.oid AND attname = 'txn'
WHERE c.oid = to_regclass($0))sql";

// A trial of the statements on the table, which the caller rolls back. $1 is
// the id of an abort, and $2 that of a commit. Both rows must be read back as
// they were written.
constexpr char kRehearse[] = R"sql(
$3; INSERT INTO $0 (txn, parts) VALUES ($2, '1'); $4; $5 AND txn = $1;
SELECT count(*) FROM $0 WHERE (txn = $1 AND parts IS NULL)
  OR (txn = $2 AND parts = '1' AND finished IS NULL))sql";

// Whether this user may not write the table, which then presumably belongs to
// another service.
constexpr char kLacksRights[] = R"sql(
SELECT NOT (has_schema_privilege(n.oid, 'USAGE')
            AND has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE'))
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE nspname = $0 AND relname = 'trivet_decision')sql";

std::string KeysOf(const std::vector<TxnId>& txns) {
  return absl::StrJoin(txns, ",", [](std::string* sql, const TxnId& txn) {
    *sql += SqlLiteral(txn.ToString());
  });
}

absl::StatusOr<std::vector<Database::DecisionRow>> RowsOf(
    const QueryReply& reply) {
  if (!reply.status.ok()) return reply.status;
  std::vector<Database::DecisionRow> rows;
  for (const std::vector<std::string>& row : reply.rows) {
    const auto txn = TxnId::Parse(row.size() < 3 ? "" : row[0]);
    if (!txn.ok()) continue;
    rows.push_back({*txn, std::nullopt});
    if (row[1] == "t") rows.back().parts = row[2];
  }
  return rows;
}

}  // namespace

absl::Status PostgresDecisionTable::Check() {
  if (is_fit_) return absl::OkStatus();
  QueryReply reply =
      own_.Read(absl::Substitute(kTableFault, SqlLiteral(name_)));
  if (reply.status.ok()) {
    if (reply.rows.empty()) return Unfit("it does not exist");
    if (!reply.Value(0).empty()) return Unfit(reply.Value(0));
    // The trial ids are as long as real ids, so that they reveal a column that
    // is too short.
    const std::string stem = absl::StrCat(id(), "#", UniqueId(), "/0.");
    const std::string abort = SqlLiteral(stem + "1000000000");
    const std::string commit = SqlLiteral(stem + "2000000000");
    reply = own_.WriteAndRollBack(absl::Substitute(
        kRehearse, name_, abort, commit, SettleSql(abort), SettleSql(commit),
        absl::Substitute(kExpire, name_, kDecisionRetention.count())));
  }
  // P0001 is raised by a trigger. It means an unfit table, and not an outage.
  if (absl::IsUnavailable(reply.status) && reply.sqlstate != "P0001")
    return reply.status;
  if (!reply.status.ok()) {
    return Unfit(std::string(absl::StripPrefix(reply.status.message(),
                                               own_.identity().name + ": ")));
  }
  if (reply.Value(0) != "2")
    return Unfit("a default, trigger or policy changes or hides its rows");
  is_fit_ = true;
  return absl::OkStatus();
}

absl::Status PostgresDecisionTable::Unfit(const std::string& why) const {
  return absl::FailedPreconditionError(absl::StrCat(
      own_.identity().name, ": cannot store decisions in ", name_, ": ", why,
      "; a commit point needs SELECT, INSERT, UPDATE and DELETE on this table: "
      "CREATE TABLE ",
      name_,
      " (txn text PRIMARY KEY, parts text, finished timestamptz); CREATE INDEX "
      "ON ",
      name_, " (finished)"));
}

absl::StatusOr<Database::DecisionRow> PostgresDecisionTable::Settle(
    const TxnId& txn) {
  const bool names_no_table = CommitPointOf(txn) == own_.identity().id;
  return names_no_table ? SettleInEverySchema(txn) : SettleHere(txn);
}

absl::StatusOr<Database::DecisionRow> PostgresDecisionTable::SettleHere(
    const TxnId& txn) {
  return InOrderOf({txn}, RowsOf(own_.WriteDurably(SettleSql(KeysOf({txn})))),
                   LostRow())
      .front();
}

std::vector<absl::StatusOr<Database::DecisionRow>>
PostgresDecisionTable::SettleBatch(const std::vector<TxnId>& txns) {
  const auto names_table = [this](const TxnId& txn) {
    return CommitPointOf(txn) != own_.identity().id;
  };
  std::vector<absl::StatusOr<Row>> rows;
  rows.reserve(txns.size());
  if (!std::all_of(txns.begin(), txns.end(), names_table)) {
    for (const TxnId& txn : txns) rows.push_back(Settle(txn));
    return rows;
  }
  // Locked rows must not keep the others in doubt. So a batch that has waited
  // for one is halved, and the halves do not wait again.
  const char* limit = "";
  for (std::vector<std::vector<TxnId>> todo = {txns}; !todo.empty();) {
    const std::vector<TxnId> part = std::move(todo.back());
    todo.pop_back();
    const QueryReply reply = own_.WriteDurably(limit + SettleSql(KeysOf(part)));
    limit = "SET LOCAL lock_timeout = '10ms'; ";
    if (part.size() > 1 &&
        (reply.sqlstate == "55P03" || reply.sqlstate == "40P01")) {
      const auto middle = part.begin() + (part.end() - part.begin()) / 2;
      todo.emplace_back(middle, part.end());
      todo.emplace_back(part.begin(), middle);
      continue;
    }
    for (auto& row : InOrderOf(part, RowsOf(reply), LostRow()))
      rows.push_back(std::move(row));
  }
  return rows;
}

std::string PostgresDecisionTable::SettleSql(const std::string& keys) const {
  return absl::Substitute(kSettle, name_, keys, FinishedOffset());
}

absl::Status PostgresDecisionTable::LostRow() const {
  return absl::DataLossError(own_.identity().name +
                             ": trivet_decision did not keep a row");
}

// An id of format 1 names no schema, so its decision may be in any schema of
// the database. The transaction is aborted only once every schema's table has
// an abort row.
absl::StatusOr<Database::DecisionRow>
PostgresDecisionTable::SettleInEverySchema(const TxnId& txn) {
  const auto own_rows = Read(&txn);
  if (!own_rows.ok()) return own_rows.status();
  if (!own_rows->empty() && own_rows->front().parts.has_value())
    return SettleHere(txn);
  const auto schemas = own_.SchemasWith("trivet_decision");
  if (!schemas.ok()) return schemas.status();
  for (const std::string& schema : *schemas) {
    if (schema == schema_) continue;
    const auto row = PostgresDecisionTable(&own_, schema).SettleHere(txn);
    if (row.ok() && !row->parts.has_value()) continue;
    if (absl::IsUnavailable(row.status())) return row.status();
    return absl::FailedPreconditionError(absl::StrCat(
        row.ok() ? own_.identity().name + ": the transaction has committed"
                 : absl::StrCat(row.status().message(),
                                "; the transaction may have committed"),
        " in the schema ", schema,
        "; start the service that uses that schema, or run trivet txn resolve "
        "as a user who may write every trivet_decision"));
  }
  if (!exists_ && !schemas->empty()) return Row{txn, std::nullopt};
  return SettleHere(txn);
}

absl::StatusOr<std::vector<Database::DecisionRow>> PostgresDecisionTable::Read(
    const TxnId* only) {
  return only == nullptr ? ReadWhere("finished IS NULL") : ReadBatch({*only});
}

absl::StatusOr<std::vector<Database::DecisionRow>>
PostgresDecisionTable::ReadBatch(const std::vector<TxnId>& txns) {
  return ReadWhere("txn IN (" + KeysOf(txns) + ")");
}

absl::StatusOr<std::vector<Database::DecisionRow>>
PostgresDecisionTable::ReadCommitsAfter(const TxnId* after) {
  return ReadWhere(absl::StrCat(
      "parts IS NOT NULL AND finished IS DISTINCT FROM 'infinity' AND txn > ",
      SqlLiteral(after == nullptr ? "" : after->ToString()),
      " ORDER BY txn LIMIT ", kCommitsPerPage));
}

absl::StatusOr<std::vector<Database::DecisionRow>>
PostgresDecisionTable::ReadWhere(const std::string& condition) {
  const absl::StatusOr<bool> exists = Exists();
  if (!exists.ok()) return exists.status();
  if (!*exists) return std::vector<Row>();
  return RowsOf(
      own_.Read(absl::StrCat("SELECT txn, parts IS NOT NULL, parts FROM ",
                             name_, " WHERE ", condition)));
}

// Rows are locked in the same order as in kSettle, so that the two statements
// cannot deadlock.
absl::Status PostgresDecisionTable::SetRetention(
    const std::vector<TxnId>& txns, Database::RowRetention retention) {
  using Retention = Database::RowRetention;
  return own_
      .WriteLazily(absl::StrCat(
          "UPDATE ", name_, " SET finished = ",
          retention == Retention::kUnfinished
              ? "NULL"
              : absl::StrCat("now() + interval '", FinishedOffset(retention),
                             " s'"),
          " WHERE txn = ANY (ARRAY(SELECT txn FROM ", name_, " WHERE finished ",
          retention == Retention::kLong ? "IS NULL" : "< 'infinity'",
          " AND txn IN (", KeysOf(txns), ") ORDER BY txn FOR UPDATE))"))
      .status;
}

absl::Status PostgresDecisionTable::Keep(const TxnId& txn) {
  return own_
      .WriteDurably(absl::StrCat(
          "UPDATE ", name_,
          " SET finished = 'infinity' WHERE txn = ", KeysOf({txn})))
      .status;
}

bool PostgresDecisionTable::LacksRights() {
  return own_.Read(absl::Substitute(kLacksRights, SqlLiteral(schema_)))
             .Value(0) == "t";
}

absl::Status PostgresDecisionTable::Forget(const std::vector<TxnId>& txns) {
  std::string sql = absl::StrCat(
      "UPDATE ", name_, " SET finished = now() - interval '",
      kForgottenAgeSeconds, " s' WHERE finished IS NULL AND txn IN (NULL");
  for (const TxnId& txn : txns)
    absl::StrAppend(&sql, ",", SqlLiteral(txn.ToString()));
  return own_.WriteLazily(sql + ")").status;
}

absl::Status PostgresDecisionTable::Expire() {
  if (!exists_ || (!is_fit_ && LacksRights())) return absl::OkStatus();
  // Recovery calls Expire in every run, so this check makes Health report an
  // unusable table.
  if (absl::Status fit = Check(); !fit.ok()) return fit;
  return own_
      .WriteLazily(absl::Substitute(kExpire, name_, kDecisionRetention.count()))
      .status;
}

absl::StatusOr<bool> PostgresDecisionTable::Exists() {
  if (exists_) return true;
  const QueryReply reply =
      own_.Read("SELECT to_regclass(" + SqlLiteral(name_) + ") IS NOT NULL");
  if (!reply.status.ok()) return reply.status;
  return exists_ = reply.Value(0) == "t";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_database.h"

#include <libpq-fe.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_branch.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/quoted.h"
#include "src/lock/backend_checks.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {

namespace internal {
namespace {

// The database's id, the user, the database's oid, and whether it can prepare.
// Copies of one cluster share the system identifier, and trivet.name tells them
// apart.
constexpr char kIdentify[] = R"sql(
SELECT concat_ws('.', 'pg', system_identifier, d.oid,
         left(encode(sha256(convert_to(
           nullif(current_setting('trivet.name', true), ''), 'UTF8')), 'hex'), 16)),
       current_user, d.oid, current_setting('max_prepared_transactions') <> '0'
FROM pg_control_system(), pg_database d WHERE datname = current_database())sql";

// The first row decides. If another transaction has inserted one, the upsert
// waits until that has committed or aborted.
constexpr char kSettle[] = R"sql(
INSERT INTO $0 (txn, finished) VALUES ($1, now())
ON CONFLICT (txn) DO UPDATE SET txn = excluded.txn
RETURNING txn, parts IS NOT NULL, parts, $2)sql";

// An abort must outlive the transaction that it stopped.
constexpr char kExpire[] = R"sql(
DELETE FROM $0 WHERE finished < least(now() - interval '1 day',
  (SELECT min(xact_start) FROM pg_stat_activity)))sql";

constexpr char kListPrepared[] = R"sql(
SELECT gid, extract(epoch FROM clock_timestamp() - prepared)
FROM pg_prepared_xacts
WHERE database = current_database() AND owner = current_user)sql";

// A commit waits for the synchronous standbys only if it has written to the
// WAL.
constexpr char kAwaitStandbys[] = R"sql(
SELECT pg_logical_emit_message(true, 'trivet', ''), $0
WHERE current_setting('synchronous_standby_names') <> '')sql";

constexpr char kLazy[] = "SET LOCAL synchronous_commit = off; ";

class PostgresDatabaseImpl final : public PostgresDatabase, ForkGuard {
 public:
  explicit PostgresDatabaseImpl(PostgresTarget target)
      : target_(std::move(target)) {}
  ~PostgresDatabaseImpl() override {
    if (IsForked()) LeaveToParent<PGconn>(std::move(own_));
  }

  absl::Status Identify() {
    const QueryReply reply = Query(kIdentify);
    id_ = reply.Value(0);
    settings_ = {absl::StrCat("trivet:", reply.Value(2), ":"),
                 absl::StrCat("\"", target_.schema, "\".trivet_decision"),
                 reply.Value(1), target_.answer_timeout};
    can_prepare_ = reply.Value(3) == "t";
    return reply.status;
  }

  absl::Status Begin(PGconn* connection, DatabaseTransaction* txn) override {
    return Join(connection, txn, /*adopt=*/false);
  }
  absl::Status Adopt(PGconn* connection, DatabaseTransaction* txn) override {
    return Join(connection, txn, /*adopt=*/true);
  }

  const std::string& id() const override { return id_; }
  bool can_prepare() const override { return can_prepare_; }
  bool can_decide() const override { return true; }

  absl::StatusOr<std::vector<PreparedBranch>> ListPrepared() override {
    const QueryReply reply = Query(kListPrepared);
    if (!reply.status.ok()) return reply.status;
    std::vector<PreparedBranch> branches;
    for (const std::vector<std::string>& row : reply.rows) {
      double age = 0;
      if (row.size() < 2 || !absl::StartsWith(row[0], settings_.gid_prefix) ||
          !absl::SimpleAtod(row[1], &age))
        continue;
      const auto txn = TxnId::Parse(row[0].substr(settings_.gid_prefix.size()));
      if (txn.ok()) branches.push_back({*txn, absl::Seconds(age)});
    }
    return branches;
  }

  absl::Status Finish(const TxnId& txn, Decision decision,
                      const std::string& receipt) override {
    const QueryReply reply = Query(settings_.FinishSql(txn, decision));
    const bool is_gone = reply.sqlstate == "42704";
    if (!reply.status.ok() && !is_gone) return reply.status;
    if (decision == Decision::kAbort) return absl::OkStatus();
    if (is_gone && !receipt.empty()) {
      absl::Status committed = CheckCommitted(receipt);
      if (!committed.ok()) return committed;
    }
    // Otherwise a fail-over could revive the branch after its row is deleted.
    return Write(absl::Substitute(kAwaitStandbys, kMakeDurable)).status;
  }

  absl::Status CheckDecisionTable() override {
    const absl::StatusOr<bool> exists = HasTable();
    if (!exists.ok() || *exists) return exists.status();
    return absl::FailedPreconditionError(absl::StrCat(
        target_.name,
        " is the commit point and needs a logged table: CREATE TABLE ",
        settings_.table,
        " (txn text PRIMARY KEY, parts text, finished timestamptz)"));
  }

  absl::StatusOr<DecisionRow> Settle(const TxnId& txn) override {
    const std::string sql = absl::Substitute(
        kSettle, settings_.table, SqlLiteral(txn.ToString()), kMakeDurable);
    const auto rows = RowsOf(Write(sql));
    if (!rows.ok()) return rows.status();
    if (rows->size() == 1) return rows->front();
    return absl::DataLossError(target_.name +
                               ": trivet_decision did not keep a row");
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only) override {
    const absl::StatusOr<bool> exists = HasTable();
    if (!exists.ok()) return exists.status();
    if (!*exists) return std::vector<DecisionRow>();
    return RowsOf(Query(absl::StrCat(
        "SELECT txn, parts IS NOT NULL, parts FROM ", settings_.table,
        " WHERE ",
        only == nullptr ? "finished IS NULL"
                        : "txn = " + SqlLiteral(only->ToString()))));
  }

  absl::Status MarkFinished(const TxnId& txn) override {
    return Write(absl::StrCat(kLazy, "UPDATE ", settings_.table,
                              " SET finished = now() WHERE txn = ",
                              SqlLiteral(txn.ToString())))
        .status;
  }

  absl::Status Forget(const std::vector<TxnId>& txns) override {
    std::string sql = absl::StrCat(kLazy, "DELETE FROM ", settings_.table,
                                   " WHERE txn IN (NULL");
    for (const TxnId& txn : txns)
      absl::StrAppend(&sql, ",", SqlLiteral(txn.ToString()));
    return Write(sql + ")").status;
  }

  absl::Status Expire() override {
    if (!has_table_) return absl::OkStatus();
    return Write(kLazy + absl::Substitute(kExpire, settings_.table)).status;
  }

 private:
  absl::Status Join(PGconn* connection, DatabaseTransaction* txn, bool adopt) {
    return txn->Join(this,
                     [&]() -> absl::StatusOr<std::unique_ptr<DatabaseBranch>> {
                       absl::Status status = CheckConnection(connection, adopt);
                       if (!status.ok()) return status;
                       return BeginPostgresBranch(connection, settings_, adopt);
                     });
  }

  absl::Status CheckConnection(PGconn* connection, bool adopt) {
    if (PQstatus(connection) != CONNECTION_OK) {
      return absl::UnavailableError("the connection is broken; reconnect it");
    }
    if (PQtransactionStatus(connection) !=
        (adopt ? PQTRANS_INTRANS : PQTRANS_IDLE)) {
      return absl::FailedPreconditionError(
          adopt ? "Adopt: no transaction is open, or it has failed; use Begin"
                : "Begin: a transaction is already open; end it, or use Adopt");
    }
    // Each session is identified once.
    constexpr size_t kSessionsMax = 4096;
    const std::string session =
        absl::StrCat(PQhost(connection), "\n", PQhostaddr(connection), "\n",
                     PQport(connection), "\n", PQdb(connection), "\n",
                     PQuser(connection), "\n", PQbackendPID(connection));
    {
      const MutexLock lock(&sessions_mu_);
      if (sessions_.count(session) > 0) return absl::OkStatus();
    }
    absl::Status status = CheckIdentity(connection);
    const MutexLock lock(&sessions_mu_);
    if (sessions_.size() >= kSessionsMax) sessions_.clear();
    if (status.ok()) sessions_.insert(session);
    return status;
  }

  absl::Status CheckIdentity(PGconn* connection) const {
    const QueryReply reply =
        PostgresQuery(connection, target_.answer_timeout).Run(kIdentify);
    if (!reply.status.ok() ||
        (reply.Value(0) == id_ && reply.Value(1) == settings_.user))
      return reply.status;
    return absl::FailedPreconditionError(
        absl::StrCat("the connection leads to ", reply.Value(0), " as ",
                     Quoted(reply.Value(1)), ", but this PostgresDatabase is ",
                     id_, " as ", Quoted(settings_.user)));
  }

  // The xid was prepared, so it is never assigned again unless the server has
  // lost that. NULL means that it is too old to tell.
  absl::Status CheckCommitted(const std::string& xid) {
    const QueryReply reply =
        Query("SELECT pg_xact_status(" + SqlLiteral(xid) + ")");
    const std::string state =
        reply.sqlstate == "22023" ? "unknown" : reply.Value(0);
    if (state.empty() || state == "committed") return reply.status;
    return absl::DataLossError(absl::StrCat(
        target_.name, ": the prepared branch is gone, and its xid ", xid,
        " is ", state));
  }

  absl::StatusOr<bool> HasTable() {
    if (has_table_) return true;
    const QueryReply reply =
        Query("SELECT relpersistence FROM pg_class WHERE oid = to_regclass(" +
              SqlLiteral(settings_.table) + ")");
    if (!reply.status.ok()) return reply.status;
    return has_table_ = reply.Value(0) == "p";
  }

  static absl::StatusOr<std::vector<DecisionRow>> RowsOf(
      const QueryReply& reply) {
    if (!reply.status.ok()) return reply.status;
    std::vector<DecisionRow> rows;
    for (const std::vector<std::string>& row : reply.rows) {
      const auto txn = TxnId::Parse(row.size() < 3 ? "" : row[0]);
      if (!txn.ok()) continue;
      rows.push_back({*txn, std::nullopt});
      if (row[1] == "t") rows.back().parts = row[2];
    }
    return rows;
  }

  QueryReply Write(const std::string& sql) {
    return Query(
        "BEGIN ISOLATION LEVEL READ COMMITTED, READ WRITE; SET LOCAL "
        "lock_timeout = 1000; " +
        sql + "; COMMIT");
  }

  // Runs `sql` on recovery's connection. It must be idempotent, because it runs
  // again if an old connection turns out to be dead.
  QueryReply Query(const std::string& sql) {
    QueryReply reply;
    reply.status = CheckNotForked();
    if (!reply.status.ok()) return reply;
    const MutexLock lock(&own_mu_);
    for (bool is_new = false; !is_new;) {
      is_new = own_ == nullptr;
      if (is_new) reply.status = Reconnect();
      if (own_ == nullptr) return reply;
      PostgresQuery query(own_.get(), target_.answer_timeout);
      reply = query.Run(sql);
      query.Rollback();
      if (!reply.lost && reply.sqlstate != "25006") break;  // 25006: a standby.
      own_ = nullptr;
    }
    if (!reply.status.ok())
      reply.status = WithContext(target_.name, reply.status);
    return reply;
  }

  absl::Status Reconnect() ABSL_EXCLUSIVE_LOCKS_REQUIRED(own_mu_) {
    auto connection = target_.ConnectAndWait();
    if (!connection.ok()) return connection.status();
    PQsetnonblocking(connection->get(), 1);  // So that sending can time out.
    // Another database at this address has none of the decisions.
    absl::Status same =
        id_.empty() ? absl::OkStatus() : CheckIdentity(connection->get());
    if (same.ok()) own_ = *std::move(connection);
    return same;
  }

  // Constant after Identify.
  const PostgresTarget target_;
  std::string id_;
  PostgresBranchSettings settings_;
  bool can_prepare_ = false;

  std::atomic<bool> has_table_{false};
  absl::Mutex own_mu_;
  std::shared_ptr<PGconn> own_ ABSL_GUARDED_BY(own_mu_);
  absl::Mutex sessions_mu_;
  std::set<std::string> sessions_ ABSL_GUARDED_BY(sessions_mu_);
};

}  // namespace
}  // namespace internal

absl::StatusOr<std::unique_ptr<PostgresDatabase>> PostgresDatabase::Open(
    const PostgresOptions& options) {
  auto target = internal::PostgresTargetOf(options);
  if (!target.ok()) return target.status();
  auto database =
      std::make_unique<internal::PostgresDatabaseImpl>(*std::move(target));
  absl::Status status = database->Identify();
  if (!status.ok()) return status;
  return database;
}

}  // namespace v0_1
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_database.h"

#include <libpq-fe.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/database/postgres_branch.h"
#include "src/adapters/postgres/database/postgres_branch_limits.h"
#include "src/adapters/postgres/database/postgres_decision_table.h"
#include "src/adapters/postgres/database/postgres_finish.h"
#include "src/adapters/postgres/database/postgres_inventory.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "src/adapters/postgres/database/postgres_planned_checks.h"
#include "src/adapters/postgres/database/postgres_receipt.h"
#include "src/adapters/postgres/postgres_primary.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/mutex.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
namespace {

constexpr char kListPrepared[] = R"sql(
SELECT gid, extract(epoch FROM clock_timestamp() - prepared)
FROM pg_prepared_xacts WHERE database = current_database())sql";

class PostgresDatabaseImpl final : public PostgresDatabase {
 public:
  PostgresDatabaseImpl(std::shared_ptr<PostgresOwnConnection> own,
                       std::string schema)
      : own_(std::move(own)), schema_(std::move(schema)) {}

  absl::Status Begin(PGconn* connection, DatabaseTransaction* txn) override {
    return Join(connection, txn, /*adopt=*/false);
  }
  absl::Status Adopt(PGconn* connection, DatabaseTransaction* txn) override {
    return Join(connection, txn, /*adopt=*/true);
  }

  absl::Status EnsureId() override { return own_->Identify(); }
  const std::string& id() const override { return own_->identity().id; }
  std::string display_name() const override { return own_->identity().name; }
  bool can_prepare() const override { return own_->can_prepare(); }
  bool can_decide() const override { return true; }

  absl::StatusOr<std::vector<PreparedBranch>> ListPrepared() override {
    const QueryReply reply = own_->Read(kListPrepared);
    if (!reply.status.ok()) return reply.status;
    const std::string prefix = GidPrefix(own_->identity());
    std::vector<PreparedBranch> branches;
    for (const std::vector<std::string>& row : reply.rows) {
      double age = 0;
      if (row.size() < 2 || !absl::StartsWith(row[0], prefix) ||
          !absl::SimpleAtod(row[1], &age))
        continue;
      const auto txn = TxnId::Parse(row[0].substr(prefix.size()));
      if (txn.ok()) branches.push_back({*txn, absl::Seconds(age)});
    }
    return branches;
  }

  absl::Status Finish(const TxnId& txn, Decision decision,
                      const std::string& receipt) override {
    return FinishBranchBatch({{txn, decision, receipt}}).front();
  }
  std::vector<absl::Status> FinishBranchBatch(
      const std::vector<BranchToFinish>& branches) override {
    return FinishPostgresBranches(own_.get(), branches);
  }

  absl::StatusOr<std::string> ReadServerRun() override {
    const QueryReply reply =
        own_->Read("SELECT extract(epoch FROM pg_postmaster_start_time())");
    if (!reply.status.ok()) return reply.status;
    return reply.Value(0);
  }
  absl::StatusOr<std::map<std::string, absl::Status>> FindLostReceipts(
      const std::vector<std::string>& receipts) override {
    if (absl::Status known = EnsureId(); !known.ok()) return known;
    const auto uncommitted = FindUncommitted(own_.get(), receipts);
    if (!uncommitted.ok()) return uncommitted.status();
    std::map<std::string, absl::Status> lost;
    for (const auto& entry : *uncommitted) {
      if (absl::IsDataLoss(entry.second)) lost.insert(entry);
    }
    return lost;
  }

  std::string decision_table_id() const override { return table_.id(); }
  absl::Status CheckDecisionTable() override { return table_.Check(); }
  absl::StatusOr<DecisionRow> Settle(const TxnId& txn) override {
    if (absl::Status known = EnsureId(); !known.ok()) return known;
    // This first checks that the address still leads to the connected server.
    // After a move, the old server would lack the newer decision rows.
    absl::Status current = own_->FollowAddress(/*is_urgent=*/false);
    if (!current.ok()) return current;
    return table_.Settle(txn);
  }
  absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only) override {
    return table_.Read(only);
  }
  absl::Status MarkFinished(const TxnId& txn) override {
    return table_.SetRetention({txn}, RowRetention::kLong);
  }
  std::vector<absl::StatusOr<DecisionRow>> SettleDecisionBatch(
      const std::vector<TxnId>& txns) override {
    if (txns.size() == 1 || !EnsureId().ok())
      return Database::SettleDecisionBatch(txns);
    // An error is ignored here, because SettleBatch connects again and reports
    // its own error.
    own_->FollowAddress(/*is_urgent=*/false).IgnoreError();
    return table_.SettleBatch(txns);
  }
  absl::StatusOr<std::vector<DecisionRow>> ReadDecisionBatch(
      const std::vector<TxnId>& txns) override {
    return table_.ReadBatch(txns);
  }
  absl::StatusOr<std::vector<DecisionRow>> ReadCommitsAfter(
      const TxnId* after) override {
    return table_.ReadCommitsAfter(after);
  }
  absl::Status SetRowRetention(const std::vector<TxnId>& txns,
                               RowRetention retention) override {
    return table_.SetRetention(txns, retention);
  }
  absl::Status KeepDecision(const TxnId& txn) override {
    return table_.Keep(txn);
  }
  absl::Status Forget(const std::vector<TxnId>& txns) override {
    return table_.Forget(txns);
  }
  absl::Status Expire() override {
    // This check makes Health report a server that is frozen or is no longer
    // the primary.
    const absl::Status current = own_->CheckCurrentNow();
    return current.ok() ? table_.Expire() : current;
  }

  uint64_t generation() override { return own_->view().generation; }
  absl::StatusOr<uint64_t> ReadGeneration() override {
    // This asks the server, because behind a pooler, the server can change
    // while the connection stays open.
    const auto view = PostgresViewOf({}, own_->Read(PostgresViewSql()));
    if (!view.ok()) return view.status();
    return view->generation;
  }
  uint64_t CountMovesWithoutGeneration() override {
    return generation() == 0 ? own_->moves() : 0;
  }
  std::vector<std::string> ListRefusedChecks() override {
    return own_->Warnings();
  }

 private:
  absl::Status Join(PGconn* connection, DatabaseTransaction* txn, bool adopt) {
    return txn->Join(
        this, [&]() -> absl::StatusOr<std::unique_ptr<DatabaseBranch>> {
          const auto is_pooled = CheckConnection(connection, adopt);
          if (!is_pooled.ok()) return is_pooled.status();
          return BeginPostgresBranch(connection, settings_, adopt, *is_pooled);
        });
  }

  // Returns whether the connection leads to a pooler.
  absl::StatusOr<bool> CheckConnection(PGconn* connection, bool adopt) {
    if (PQstatus(connection) != CONNECTION_OK) {
      return absl::UnavailableError(absl::StrCat(
          display_name(), ": the connection is broken; reconnect it: ",
          ConnectError(connection).message()));
    }
    if (PQtransactionStatus(connection) !=
        (adopt ? PQTRANS_INTRANS : PQTRANS_IDLE)) {
      return absl::FailedPreconditionError(
          adopt ? "Adopt: no transaction is open, or it has failed; use Begin"
                : "Begin: a transaction is already open; end it, or use Adopt");
    }
    if (absl::Status current = own_->CheckCurrent(); !current.ok())
      return current;
    // The result of CheckPeer is cached for each of the caller's sessions. The
    // key includes moves(), so sessions are checked again once trivet's own
    // connection has reached another server.
    constexpr size_t kSessionsMax = 4096;
    const std::string session = absl::StrCat(
        PQhost(connection), "\n", PQhostaddr(connection), "\n",
        PQport(connection), "\n", PQdb(connection), "\n", PQuser(connection),
        "\n", PQbackendPID(connection), "\n", own_->moves());
    {
      const MutexLock lock(&sessions_mu_);
      if (sessions_.count(session) > 0) return sessions_.at(session);
    }
    bool is_pooled = false;
    absl::Status status = own_->CheckPeer(connection, &is_pooled);
    // CheckPeer may have reconnected, so the server is checked again.
    if (status.ok()) status = own_->CheckCurrent();
    if (!status.ok()) return status;
    const MutexLock lock(&sessions_mu_);
    if (sessions_.size() >= kSessionsMax) sessions_.clear();
    return sessions_[session] = is_pooled;
  }

  const std::shared_ptr<PostgresOwnConnection> own_;
  const std::string schema_;
  PostgresDecisionTable table_{own_.get(), schema_};
  PostgresBranchLimits limits_;
  PostgresPlannedChecks checks_;
  const PostgresBranchSettings settings_{own_.get(), table_.name(), &limits_,
                                         &checks_};
  Mutex sessions_mu_;
  std::map<std::string, bool> sessions_ ABSL_GUARDED_BY(sessions_mu_);
};

}  // namespace

std::unique_ptr<Database> NewPostgresDatabase(
    std::shared_ptr<PostgresOwnConnection> own, const std::string& schema) {
  return std::make_unique<PostgresDatabaseImpl>(std::move(own), schema);
}

}  // namespace internal

absl::StatusOr<std::unique_ptr<PostgresDatabase>> PostgresDatabase::Open(
    const PostgresOptions& options) {
  auto database = OpenLazily(options);
  if (!database.ok()) return database;
  if (absl::Status known = (*database)->EnsureId(); !known.ok()) return known;
  return database;
}

absl::StatusOr<std::unique_ptr<PostgresDatabase>> PostgresDatabase::OpenLazily(
    const PostgresOptions& options) {
  auto target = internal::PostgresTargetOf(options);
  if (!target.ok()) return target.status();
  return std::make_unique<internal::PostgresDatabaseImpl>(
      std::make_shared<internal::PostgresOwnConnection>(*std::move(target)),
      options.schema);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

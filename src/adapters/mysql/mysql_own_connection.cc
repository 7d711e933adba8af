// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_own_connection.h"

#include <mysql.h>
#include <mysqld_error.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/bind_front.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/adapters/mysql/assumptions.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/internal/crc32c.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/io/poll_loop.h"
#include "src/store/skipped_checks.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The number of rows that one transaction changes.
constexpr size_t kBatch = 500;

constexpr char kReadIdentity[] =
    "SELECT id, DATABASE() FROM trivet_identity WHERE name = 'id'";

constexpr ServerCheck kGaleraCheck = {
    "whether the server is a node of Galera",
    "its lack of XA would show only in a transaction; allow SHOW VARIABLES"};

absl::Status CheckCanPrepare(MysqlQuery& query) {
  MYSQL* const mysql = query.connection();
  // Before MySQL 8.0.30, a crash can leave XA transactions inconsistent with
  // the binary log.
  if (mariadb_connection(mysql) == 0 &&
      Mariadb().get_server_version(mysql) < 80030) {
    return absl::UnimplementedError(absl::StrCat(
        "the server has the version ", Mariadb().get_server_info(mysql),
        "; transactions need MySQL 8.0.30", kMysqlVersionAdvice));
  }
  const MysqlReply galera =
      query.RunCheck(kGaleraCheck, "SHOW GLOBAL VARIABLES LIKE 'wsrep_on'");
  if (galera.IsRefusal()) return absl::OkStatus();
  if (galera.Text(1) != "ON") return galera.status;
  return absl::UnimplementedError(
      "the server is a node of Galera, which has no XA; transactions need a "
      "primary with ordinary replicas");
}

constexpr const char* kUsesOfCommitPoint[] = {
    "INSERT INTO trivet_decision (txn) SELECT '' FROM DUAL WHERE 0",
    "UPDATE trivet_decision SET settled = settled WHERE 0",
    "DELETE FROM trivet_decision WHERE 0"};

constexpr const char* kUsesOfBranch[] = {
    "INSERT INTO trivet_branch (xid, txn, prepared) SELECT '', '', 0 FROM DUAL "
    "WHERE 0",
    "DELETE FROM trivet_branch WHERE 0", kMysqlSync};

// Runs each statement of `uses`, so that a missing privilege is reported now,
// rather than when recovery needs it after a crash.
template <typename Connection>
absl::Status CheckRights(Connection& connection,
                         absl::Span<const char* const> uses) {
  for (const char* const sql : uses) {
    const MysqlReply reply = connection.Run(sql);
    // A lock timeout counts as success, because the server checks the privilege
    // before it waits for a locked table.
    if (!reply.status.ok() && reply.error != ER_LOCK_WAIT_TIMEOUT)
      return reply.status;
  }
  return absl::OkStatus();
}

// The id is stored after the tables are created. So if the id exists, a missing
// table has been dropped. That table is not created again, because in an empty
// decision table every commit would look like an abort.
absl::Status EnsureTables(MysqlQuery& query, bool creates) {
  absl::Status status = EnsureMysqlTable(query, kIdentityTable, creates);
  if (!status.ok()) return status;
  const MysqlReply id = query.Run(kReadIdentity);
  if (!id.status.ok()) return id.status;
  for (const MysqlTable* const table : {&kDecisionTable, &kBranchTable}) {
    status = EnsureMysqlTable(query, *table, creates && id.rows.empty());
    // A user whose database is never the commit point may lack access to the
    // decision table.
    if (!status.ok() && table == &kDecisionTable && !id.rows.empty() &&
        query.Run("SELECT 1 FROM trivet_decision LIMIT 0").error ==
            ER_TABLEACCESS_DENIED_ERROR)
      continue;
    if (absl::IsNotFound(status) && !id.rows.empty()) {
      return Permanent(absl::NotFoundError(
          absl::StrCat("the table ", table->name,
                       " was dropped, or this user may not read it. Put it "
                       "back. If it is lost, first end all prepared branches "
                       "by hand, and then drop trivet_identity too")));
    }
    if (!status.ok()) return status;
  }
  return EnsureMysqlTable(query, kSyncTable, creates);
}

}  // namespace

std::string IdSuffix(const std::string& database) {
  return absl::StrCat(".", absl::Hex(Crc32c(database), absl::kZeroPad8));
}

MysqlOwnConnection::MysqlOwnConnection(
    std::shared_ptr<const MysqlTarget> target, bool create)
    : target_(std::move(target)),
      create_(create),
      lane_(MakeMysqlLanes(
          1, target_, absl::bind_front(&MysqlOwnConnection::SetUp, this))) {}

absl::Status MysqlOwnConnection::Identify() {
  return is_identified_ ? absl::OkStatus() : Read("DO 0").status;
}

const MysqlIdentity& MysqlOwnConnection::identity() const {
  static const MysqlIdentity* const unknown = new MysqlIdentity();
  return is_identified_ ? identity_ : *unknown;
}

absl::Status MysqlOwnConnection::Sync() {
  return sync_.RunFromNow([this] { return Run(kMysqlSync).status; });
}

MysqlReply MysqlOwnConnection::Run(const std::string& sql) {
  return InLane([&](MysqlConnection& mysql) { return mysql.Run(sql); });
}

MysqlReply MysqlOwnConnection::Read(const std::string& sql) {
  return InLane([&](MysqlConnection& mysql) { return mysql.Read(sql); });
}

MysqlReply MysqlOwnConnection::RunAtCurrentAddress(const std::string& sql) {
  return InLane([&](MysqlConnection& mysql) {
    mysql.FollowAddress(/*is_urgent=*/false);
    return mysql.Run(sql);
  });
}

std::vector<MysqlReply> MysqlOwnConnection::RunEach(
    const std::vector<std::string>& requests) {
  std::vector<MysqlReply> replies;
  const MysqlReply all = InLane([&](MysqlConnection& mysql) {
    return mysql.RunEach(requests, &replies);
  });
  if (!all.status.ok()) replies.assign(requests.size(), all);
  return replies;
}

absl::Status MysqlOwnConnection::CheckDecisionRights() {
  if (may_decide_ || !create_) return absl::OkStatus();
  absl::Status status = CheckRights(*this, kUsesOfCommitPoint);
  if (status.ok()) may_decide_ = true;
  return status;
}

absl::Status MysqlOwnConnection::CheckIdentity() {
  const auto check = [&](MysqlConnection& mysql) {
    MysqlReply row =
        mysql.Read(absl::StrCat("SELECT id, ", kMysqlIsDurable,
                                " FROM trivet_identity WHERE name = 'id'"));
    if (!row.rows.empty()) is_durable_ = row.Number(1) == 1;
    if (!row.status.ok() || row.Text(0) == identity().stored) return row;
    mysql.Close();
    // This reconnects, so that SetUpIdentity reports the changed identity.
    return mysql.Read("DO 0");
  };
  return InLane(check).status;
}

absl::Status MysqlOwnConnection::CheckDurable() const {
  if (is_durable_ || !create_) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(target_->name, ": ", kMysqlNotDurable));
}

bool MysqlOwnConnection::IsAt(const std::string& instance) {
  const MutexLock lock(&mu_);
  return !is_replaced_ && !has_lost_write_ && instance == view_.instance &&
         target_->watch->Check(view_).ok();
}

absl::Status MysqlOwnConnection::CheckPeer(const std::string& instance) {
  if (IsAt(instance)) return absl::OkStatus();
  const MysqlReply reply = InLane([this](MysqlConnection& mysql) {
    // A new connection checks whether a commit still waits for a replica.
    if (has_lost_write_) mysql.Close();
    mysql.FollowAddress(/*is_urgent=*/true);
    MysqlReply answer = mysql.Run("DO 0");
    if (answer.status.ok()) has_lost_write_ = false;
    return answer;
  });
  if (!reply.status.ok()) return reply.status;
  const MutexLock lock(&mu_);
  if (instance == view_.instance) return absl::OkStatus();
  return absl::UnavailableError(
      "the connection leads to another server than the address of "
      "MysqlDatabase::Open, perhaps to a copy or a former primary, so the "
      "branch could not be recovered; reconnect it to that address");
}

MysqlReply MysqlOwnConnection::InLane(
    absl::FunctionRef<MysqlReply(MysqlConnection&)> call) {
  using Result = absl::StatusOr<MysqlReply>;
  const auto run = [this, call](MysqlConnection& mysql) -> Result {
    MysqlReply reply = call(mysql);
    if (reply.is_lost) return reply.status;
    const MutexLock lock(&mu_);
    view_ = mysql.view();
    generation_ = view_.generation;
    return reply;
  };
  Result result =
      Block<Result>([&](auto done) { lane_->Add("", run, std::move(done)); });
  MysqlReply reply =
      result.ok() ? *std::move(result) : MysqlReply{result.status(), 0, true};
  reply.status = Unmarked(reply.status);
  return reply;
}

absl::Status MysqlOwnConnection::Delete(const MysqlTable& table,
                                        const std::vector<std::string>& keys) {
  return RunForEach(
      absl::StrCat("DELETE FROM ", table.name, " WHERE ", table.key, " = "),
      keys);
}

absl::Status MysqlOwnConnection::RunForEach(
    const std::string& statement, const std::vector<std::string>& keys) {
  absl::Status status;
  for (size_t next = 0; next < keys.size() && status.ok();) {
    std::string sql = "START TRANSACTION; ";
    const size_t end = std::min(next + kBatch, keys.size());
    for (; next < end; ++next)
      absl::StrAppend(&sql, statement, MysqlBytes(keys[next]), "; ");
    status = Run(sql + "COMMIT").status;
  }
  return status;
}

absl::Status MysqlOwnConnection::DeleteOld(const MysqlTable& table,
                                           const char* time_column) {
  std::atomic<int>& rounds_behind =
      &table == &kBranchTable ? branches_behind_ : decisions_behind_;
  const MonotonicTime end =
      PollLoop::Now() + absl::Milliseconds(250) * (1 + rounds_behind);
  // A row with an empty key never expires. Processes of 0.13 store one in
  // trivet_branch, and need it to notice the loss of the oldest branches.
  const std::string select = absl::StrCat(
      "SELECT ", table.key, " FROM ", table.name, " WHERE ", time_column, " < ",
      "LEAST(", kMysqlNow, ", ",
      &table == &kBranchTable ? kMysqlNewestBranch : kMysqlNow, ") - ",
      kMysqlRetention, " AND LENGTH(", table.key, ") > 0 LIMIT ", kBatch);
  MysqlReply old = Run(select);
  if (old.rows.empty()) {
    rounds_behind = 0;
    return old.status;
  }
  const std::string turn = absl::StrCat(
      "CONVERT(", MysqlBytes("trivet." + identity().id), " USING utf8mb4)");
  const MysqlReply taken = Run(absl::StrCat("SELECT GET_LOCK(", turn, ", 0)"));
  // The lock only avoids duplicate work, so the deletion goes ahead if the
  // server does not allow GET_LOCK.
  const bool has_turn = taken.Number(0) == 1;
  if (!has_turn && !taken.IsRefusal()) return taken.status;
  absl::Status status;
  while (status.ok() && !old.rows.empty()) {
    std::vector<std::string> keys;
    keys.reserve(old.rows.size());
    for (const auto& row : old.rows) keys.push_back(row[0]);
    status = Delete(table, keys);
    if (PollLoop::Now() >= end) break;
    old = Run(select);
    status.Update(old.status);
  }
  constexpr int kRoundsMax = 11;
  rounds_behind =
      old.rows.size() < kBatch ? 0 : std::min(rounds_behind + 1, kRoundsMax);
  if (has_turn)
    status.Update(Run(absl::StrCat("DO RELEASE_LOCK(", turn, ")")).status);
  return status;
}

absl::Status MysqlOwnConnection::SetUp(MysqlQuery& query, bool is_durable) {
  is_mariadb_ = mariadb_connection(query.connection()) != 0;
  // `create_` is false for `trivet txn`, which must be able to inspect even a
  // server that does not sync its commits.
  if (!is_durable && create_)
    return Permanent(absl::FailedPreconditionError(kMysqlNotDurable));
  if (absl::Status fit = create_ ? CheckCanPrepare(query) : absl::OkStatus();
      !fit.ok())
    return fit;
  const MysqlReply listed = query.Run("XA RECOVER");
  // MySQL's own message does not say that a privilege is missing.
  if (listed.error == ER_XAER_RMERR) {
    return absl::PermissionDeniedError(
        "XA RECOVER is denied; run GRANT XA_RECOVER_ADMIN ON *.* for this "
        "user");
  }
  absl::Status status = listed.status;
  // Only the first connection creates tables. A table that has disappeared
  // since then must not come back empty.
  const bool creates = create_ && !is_identified_;
  if (status.ok()) status = EnsureTables(query, creates);
  if (status.ok() && creates) status = CheckRights(query, kUsesOfBranch);
  if (status.ok() && creates)
    may_decide_ = CheckRights(query, kUsesOfCommitPoint).ok();
  return status.ok() ? SetUpIdentity(query) : status;
}

absl::Status MysqlOwnConnection::SetUpIdentity(MysqlQuery& query) {
  MysqlReply row = query.Run(kReadIdentity);
  if (row.status.ok() && row.rows.empty() && create_ && !is_identified_) {
    row =
        query.Run(absl::StrCat("INSERT IGNORE INTO trivet_identity VALUES "
                               "('id', '",
                               UniqueId(), "'); ", kReadIdentity));
  }
  if (!row.status.ok()) return row.status;
  if (!is_identified_ && !row.rows.empty()) {
    identity_ = {row.Text(0), "mysql." + row.Text(0) + IdSuffix(row.Text(1))};
    is_identified_ = true;
  }
  is_replaced_ = !is_identified_ || row.Text(0) != identity_.stored;
  if (!is_replaced_) return absl::OkStatus();
  return Permanent(absl::FailedPreconditionError(absl::StrCat(
      "trivet_identity has the id ", Quoted(row.Text(0)), " in place of ",
      Quoted(identity_.stored),
      ", so this is another database than before; restore the original, or "
      "restart the service to use this one")));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

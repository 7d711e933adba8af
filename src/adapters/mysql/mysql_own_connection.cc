// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_own_connection.h"

#include <mysql.h>
#include <mysqld_error.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/bind_front.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/internal/crc32c.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kBatch = 500;  // Rows that one transaction deletes.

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
  return is_identified_ ? absl::OkStatus() : Run("DO 0").status;
}

const MysqlIdentity& MysqlOwnConnection::identity() const {
  static const MysqlIdentity* const unknown = new MysqlIdentity();
  return is_identified_ ? identity_ : *unknown;
}

MysqlReply MysqlOwnConnection::Run(const std::string& sql) {
  using Result = absl::StatusOr<MysqlReply>;
  const auto run = [&sql](MysqlConnection& mysql) -> Result {
    MysqlReply reply = mysql.Run(sql);
    if (reply.is_lost) return reply.status;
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
  absl::Status status;
  for (size_t next = 0; next < keys.size() && status.ok();) {
    std::string sql = "START TRANSACTION; ";
    const size_t end = std::min(next + kBatch, keys.size());
    for (; next < end; ++next) {
      absl::StrAppend(&sql, "DELETE FROM ", table.name, " WHERE ", table.key,
                      " = ", MysqlBytes(keys[next]), "; ");
    }
    status = Run(sql + "COMMIT").status;
  }
  return status;
}

absl::Status MysqlOwnConnection::DeleteOld(const MysqlTable& table,
                                           const char* time_column) {
  constexpr int kBatchesMax = 200;  // Recovery must get to its other work.
  for (int batch = 0; batch < kBatchesMax; ++batch) {
    const MysqlReply old = Run(absl::StrCat(
        "SELECT ", table.key, " FROM ", table.name, " WHERE ", time_column,
        " < ", kMysqlNow, " - ", kMysqlRetention, " LIMIT ", kBatch));
    std::vector<std::string> keys;
    keys.reserve(old.rows.size());
    for (const auto& row : old.rows) keys.push_back(row[0]);
    absl::Status status = old.status.ok() ? Delete(table, keys) : old.status;
    if (!status.ok() || keys.size() < kBatch) return status;
  }
  return absl::OkStatus();
}

absl::Status MysqlOwnConnection::SetUp(MysqlQuery& query, bool is_durable) {
  // The tool must be able to look at such a server.
  if (!is_durable && create_)
    return Permanent(absl::FailedPreconditionError(kMysqlNotDurable));
  const MysqlReply listed = query.Run("XA RECOVER");
  if (listed.error == ER_XAER_RMERR) {  // MySQL's text does not name the cause.
    return absl::PermissionDeniedError(
        "XA RECOVER is denied; run GRANT XA_RECOVER_ADMIN ON *.* for this "
        "user");
  }
  absl::Status status = listed.status;
  // Tables that were there and are missing now must not come back empty.
  const bool creates = create_ && !is_identified_;
  for (const MysqlTable* const table :
       {&kIdentityTable, &kDecisionTable, &kBranchTable, &kSyncTable}) {
    if (status.ok()) status = EnsureMysqlTable(query, *table, creates);
  }
  if (status.ok() && creates) {
    // A missing right must show now, and not first after a crash.
    status = query
                 .Run(
                     "INSERT INTO trivet_decision (txn) SELECT '' FROM DUAL "
                     "WHERE 0; UPDATE trivet_decision SET settled = settled "
                     "WHERE 0; DELETE FROM trivet_decision WHERE 0; "
                     "INSERT INTO trivet_branch SELECT '', '', 0 FROM DUAL "
                     "WHERE 0; DELETE FROM trivet_branch WHERE 0; " +
                     std::string(kMysqlSync))
                 .status;
  }
  return status.ok() ? SetUpIdentity(query) : status;
}

absl::Status MysqlOwnConnection::SetUpIdentity(MysqlQuery& query) {
  constexpr char kRead[] =
      "SELECT id, DATABASE() FROM trivet_identity WHERE name = 'id'";
  MysqlReply row = query.Run(kRead);
  if (row.status.ok() && row.rows.empty() && create_ && !is_identified_) {
    row =
        query.Run(absl::StrCat("INSERT IGNORE INTO trivet_identity VALUES "
                               "('id', '",
                               UniqueId(), "'); ", kRead));
  }
  if (!row.status.ok()) return row.status;
  if (!is_identified_ && !row.rows.empty()) {
    identity_ = {row.Text(0), "mysql." + row.Text(0) + IdSuffix(row.Text(1)),
                 mariadb_connection(query.connection()) != 0};
    is_identified_ = true;
  }
  if (is_identified_ && row.Text(0) == identity_.stored)
    return absl::OkStatus();
  return Permanent(absl::FailedPreconditionError(absl::StrCat(
      "trivet_identity has the id ", Quoted(row.Text(0)), " in place of ",
      Quoted(identity_.stored),
      ", so this is another database than before; restore the original, or "
      "restart the service to use this one")));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

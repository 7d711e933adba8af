// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/resource/sqlite_markers.h"

#include <sqlite3.h>

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/file_checks.h"
#include "src/adapters/sqlite/resource/sqlite_session.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/internal/strings.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "src/txn/audit/markers.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr int kBusyTimeoutMs = 5000;

std::string SqliteLiteral(std::string_view text) {
  return "CAST(x'" + absl::BytesToHexString(Sv(text)) + "' AS TEXT)";
}

std::vector<TxnId> ListSqliteBranches(SqlSession& sql) {
  std::vector<TxnId> ids;
  for (const SqlSession::Row& row : sql.Run("SELECT txn FROM trivet_branch")) {
    if (auto id = TxnId::Parse(row[0].text); id.ok())
      ids.push_back(*std::move(id));
  }
  return ids;
}

bool HasTable(SqlSession& sql, const char* table) {
  return !sql.Run("SELECT 1 FROM sqlite_master WHERE name = $1", {table})
              .empty();
}

class SqliteResourceData final : public ResourceData {
 public:
  explicit SqliteResourceData(std::string path, std::string participant = "")
      : path_(std::move(path)), participant_(std::move(participant)) {}

  // Opens the file. If the file belongs to a participant, this sets
  // participant() to that name.
  absl::Status Open() {
    if (absl::Status safe = CheckSharedSideFiles(path_); !safe.ok())
      return safe;
    sqlite3* handle = nullptr;
    const int code =
        sqlite3_open_v2(path_.c_str(), &handle, SQLITE_OPEN_READWRITE, nullptr);
    connection_.reset(handle);
    if (code != SQLITE_OK) return Failure();
    sqlite3_busy_timeout(handle, kBusyTimeoutMs);
    return Transact(/*may_write=*/false, [this](SqlSession& sql) {
      if (!HasTable(sql, "trivet_participant"))
        return absl::NotFoundError("no SqliteResource has used it");
      for (const auto& row : sql.Run("SELECT name FROM trivet_participant"))
        participant_ = row[0].text;
      return absl::OkStatus();
    });
  }

  const std::string& participant() const override { return participant_; }
  std::string place() const override { return path_; }

  absl::StatusOr<Resource::Identity> Identify() override {
    Resource::Identity identity;
    absl::Status status = Transact(/*may_write=*/false, [&](SqlSession& sql) {
      for (const auto& row :
           sql.Run("SELECT id, epoch FROM trivet_participant"))
        identity = {row[0].text, static_cast<Epoch>(OwnNumber(row[1]))};
      return absl::OkStatus();
    });
    if (!status.ok()) return status;
    return identity;
  }

  absl::StatusOr<std::vector<Branch>> ListPrepared() override {
    std::vector<Branch> branches;
    absl::Status status = Transact(/*may_write=*/false, [&](SqlSession& sql) {
      const char* const query =
          HasTable(sql, "trivet_branch_time")
              ? "SELECT txn, work, max(0, strftime('%s', 'now') - prepared) "
                "FROM trivet_branch LEFT JOIN trivet_branch_time USING (txn)"
              : "SELECT txn, work, NULL FROM trivet_branch";
      for (const auto& row : sql.Run(query)) {
        absl::StatusOr<TxnId> id = TxnId::Parse(row[0].text);
        if (!id.ok()) return id.status();
        branches.push_back({*std::move(id), std::nullopt, row[1].text});
        if (!row[2].is_null())
          branches.back().age = absl::Seconds(OwnNumber(row[2]));
      }
      return absl::OkStatus();
    });
    if (!status.ok()) return status;
    return branches;
  }

  absl::Status WithMarkers(
      bool may_write,
      absl::FunctionRef<absl::Status(ParticipantMarkers&)> use) override {
    return Transact(may_write, [&](SqlSession& sql) {
      SqlMarkers markers(&sql, &SqliteDialect(), participant_);
      return HasTable(sql, "trivet_tally") ? use(markers) : absl::OkStatus();
    });
  }

  absl::Status Finish(const TxnId& /*id*/, Decision /*decision*/) override {
    return absl::FailedPreconditionError(
        "only the participant's own confirm and cancel can finish a branch "
        "in " +
        path_ +
        "; add its log to the sources, or call Participant::Resolve in its "
        "process");
  }

  bool is_exclusive() const override { return true; }
  absl::Status Release() override {
    return Transact(/*may_write=*/true, [](SqlSession& sql) {
      if (!ListSqliteBranches(sql).empty())
        return absl::FailedPreconditionError("it has prepared branches");
      sql.Run("DELETE FROM trivet_participant");
      return absl::OkStatus();
    });
  }

 private:
  absl::Status Failure() const {
    return absl::UnavailableError(path_ + ": " +
                                  sqlite3_errmsg(connection_.get()));
  }

  bool Execute(const char* sql) const {
    return sqlite3_exec(connection_.get(), sql, nullptr, nullptr, nullptr) ==
           SQLITE_OK;
  }

  absl::Status Transact(bool may_write,
                        absl::FunctionRef<absl::Status(SqlSession&)> use) {
    if (!Execute(may_write ? "PRAGMA synchronous = FULL; BEGIN IMMEDIATE"
                           : "BEGIN"))
      return Failure();
    SqliteStatements statements(connection_.get(), [](bool) {});
    SqliteSession sql(&statements);
    absl::Status status = use(sql);
    status = WithContext(path_, sql.status().ok() ? status : sql.status());
    if (status.ok() && !Execute("COMMIT")) status = Failure();
    if (!status.ok()) Execute("ROLLBACK");
    return status;
  }

  const std::string path_;
  std::string participant_;
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> connection_{nullptr,
                                                          sqlite3_close};
};

}  // namespace

const SqlDialect& SqliteDialect() {
  static const auto* const dialect =
      new SqlDialect{"",
                     SqliteLiteral,
                     "strftime('%s', 'now')",
                     "",
                     "strftime('%s', 'now') - committed",
                     ListSqliteBranches};
  return *dialect;
}

absl::StatusOr<ResourceDataList> OpenSqliteResourceData(
    const std::string& path) {
  ResourceDataList list;
  std::error_code unknown;
  if (!std::filesystem::is_regular_file(path, unknown))
    return absl::NotFoundError(path + " is no file");
  auto data = std::make_unique<SqliteResourceData>(path);
  if (absl::Status status = data->Open(); !status.ok()) return status;
  if (!data->participant().empty()) list.push_back(std::move(data));
  return list;
}

absl::StatusOr<RepairAccess> OpenSqliteForRepair(
    const std::string& path, const std::string& participant) {
  auto data = std::make_shared<SqliteResourceData>(path, participant);
  if (absl::Status status = data->Open(); !status.ok()) return status;
  if (data->participant() == participant) return data;
  return absl::InvalidArgumentError(path + " belongs to participant " +
                                    Quoted(data->participant()) +
                                    "; pass it under that name");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

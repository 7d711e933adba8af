// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/sqlite/sqlite_database.h"

#include <sqlite3.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/connection_count.h"
#include "src/adapters/sqlite/file_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/parts/databases/assumptions.h"
#include "src/parts/databases/decisions.h"
#include "src/parts/databases/retry_cause.h"
#include "src/parts/databases/row_retention.h"
#include "src/parts/databases/statement_watch.h"
#include "src/txn/outcome.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
namespace {

constexpr char kDecisionTables[] = R"sql(
CREATE TABLE IF NOT EXISTS trivet_decision (
  txn TEXT PRIMARY KEY, parts TEXT, finished INTEGER) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS trivet_decision_finished
  ON trivet_decision (finished);
CREATE TABLE IF NOT EXISTS trivet_identity (
  id TEXT NOT NULL, settled INTEGER NOT NULL);
INSERT INTO trivet_identity SELECT lower(hex(randomblob(16))), 0
  WHERE NOT EXISTS (SELECT * FROM trivet_identity))sql";

// Inserts an abort row for each transaction that has no row, and reads all the
// rows back. The counter `settled` forces a write, and so a sync, even if all
// rows exist. That matters because a process that died during its COMMIT may
// have left a row that is visible but not yet durable.
constexpr char kSettleInSqlite[] = R"sql(
INSERT OR IGNORE INTO trivet_decision SELECT column1, NULL, strftime('%s') + $1
  FROM (VALUES $0);
UPDATE trivet_identity SET settled = settled + 1;
SELECT txn, parts FROM trivet_decision WHERE txn IN (VALUES $0))sql";

// These statements are only compiled. That fails unless the tables have the
// expected columns and key.
constexpr char kCheckTables[] = R"sql(
EXPLAIN INSERT INTO trivet_decision VALUES (1, 2, 3)
  ON CONFLICT (txn) DO UPDATE SET parts = NULL, finished = NULL;
EXPLAIN UPDATE trivet_identity SET settled = 0)sql";

// How long recovery waits for SQLite's write lock. A write with priority (see
// WritePriority) waits longer, because the lock's holder may be a transaction
// that is itself waiting for a row in PostgreSQL. Each such wait can take up to
// 5.5 s.
constexpr absl::Duration kBusyTimeout = absl::Seconds(2);
constexpr absl::Duration kPriorityBusyTimeout = absl::Seconds(12);

// The first two columns of each row.
using TextRows =
    std::vector<std::pair<std::string, std::optional<std::string>>>;

absl::StatusOr<TextRows> Exec(sqlite3* connection, const std::string& sql) {
  TextRows rows;
  const auto add = [](void* to, int count, char** values, char**) {
    auto& row = static_cast<TextRows*>(to)->emplace_back();
    if (values[0] != nullptr) row.first = values[0];
    if (count > 1 && values[1] != nullptr) row.second = values[1];
    return 0;
  };
  const int code = sqlite3_exec(connection, sql.c_str(), add, &rows, nullptr);
  if (code == SQLITE_OK) return rows;
  return SqliteError(sqlite3_db_filename(connection, "main"), code,
                     sqlite3_errmsg(connection));
}

void RollbackIfOpen(sqlite3* connection) {
  if (sqlite3_get_autocommit(connection) == 0)
    Exec(connection, "ROLLBACK").IgnoreError();
}

std::string TextLiteral(const std::string& text) {
  return "'" + absl::StrReplaceAll(text, {{"'", "''"}}) + "'";
}

// Returns the ids as the rows of a VALUES clause.
std::string IdRows(const std::vector<TxnId>& txns) {
  return absl::StrJoin(txns, ",", [](std::string* sql, const TxnId& txn) {
    absl::StrAppend(sql, "(", TextLiteral(txn.ToString()), ")");
  });
}

// Holds the updates that could not get the write lock. The next commit runs
// them, because it has that lock anyway.
class DeferredSql {
 public:
  void Add(const std::string& sql) {
    const MutexLock lock(&mu_);
    absl::StrAppend(&sql_, sql, ";");
  }
  std::string Take() {
    const MutexLock lock(&mu_);
    return std::exchange(sql_, "");
  }

 private:
  Mutex mu_;
  std::string sql_ ABSL_GUARDED_BY(mu_);
};

// Lets recovery take the write lock before new transactions do. SQLite's
// waiters only poll, so a caller that retries without a pause would otherwise
// always win.
class WritePriority {
 public:
  void Claim() {
    const MutexLock lock(&mu_);
    ++claims_;
  }
  void Release() {
    const MutexLock lock(&mu_);
    --claims_;
  }
  void Yield() {
    const MutexLock lock(&mu_);
    mu_.AwaitWithTimeout(When(this, &WritePriority::IsFree),
                         kPriorityBusyTimeout);
  }

 private:
  bool IsFree() const ABSL_SHARED_LOCKS_REQUIRED(mu_) { return claims_ == 0; }

  Mutex mu_;
  int claims_ ABSL_GUARDED_BY(mu_) = 0;
};

class SqliteBranch final : public DatabaseBranch {
 public:
  SqliteBranch(sqlite3* connection, DeferredSql* deferred)
      : connection_(connection), deferred_(deferred) {}
  ~SqliteBranch() override {
    AllowCommits();
    RollbackIfOpen(connection_);
  }

  // SQLite rolls back by itself after some errors, such as a full disk. Each
  // later statement would then commit alone, so the hook refuses all commits.
  absl::Status AwaitBegin() override {
    const auto refuse = [](void* connection) {
      StatementWatch::Note(
          connection,
          absl::FailedPreconditionError(
              "a statement has tried to commit by itself, and is rolled back; "
              "run no COMMIT, and stop at the first error"));
      return 1;
    };
    sqlite3_commit_hook(connection_, refuse, connection_);
    return absl::OkStatus();
  }

  // SQLite keeps only the result of the latest call, and has no hook for the
  // errors of one connection; see src/parts/databases/DESIGN.md.
  absl::Status CheckStatements() override {
    // This call passes the latest error to `watch_`.
    SqliteDatabase::StatusOfStatement(connection_, sqlite3_errcode(connection_))
        .IgnoreError();
    return watch_.FirstError();
  }

  absl::Status CommitWithDecision(const TxnId& id,
                                  const std::string& parts) override {
    // The savepoint is gone if a statement has ended Begin's transaction.
    if (const auto mark = Exec(connection_, "RELEASE trivet_mark");
        !mark.ok()) {
      return absl::AbortedError(
          absl::StrCat("the branch's transaction was ended before Commit, or a "
                       "statement is still running: ",
                       mark.status().message()));
    }
    const auto row = Exec(
        connection_, absl::StrCat(deferred_->Take(),
                                  "INSERT INTO main.trivet_decision VALUES (",
                                  TextLiteral(id.ToString()), ", ",
                                  TextLiteral(parts), ", NULL)"));
    if (!row.ok()) return absl::AbortedError(row.status().message());
    AllowCommits();
    const absl::Status status = Exec(connection_, "COMMIT").status();
    if (status.ok()) return absl::OkStatus();
    // After an I/O error, the commit may still have reached the disk.
    const int code = sqlite3_errcode(connection_) & 0xff;
    const bool is_certain = code == SQLITE_BUSY || code == SQLITE_CONSTRAINT;
    RollbackIfOpen(connection_);
    if (!is_certain) return absl::UnavailableError(status.message());
    return WithRetryCause(
        absl::AbortedError(status.message()),
        code == SQLITE_BUSY ? RetryCause::kLockTimeout : RetryCause::kNone);
  }

 private:
  void AllowCommits() { sqlite3_commit_hook(connection_, nullptr, nullptr); }

  sqlite3* const connection_;
  DeferredSql* const deferred_;
  StatementWatch watch_{connection_};
};

class SqliteDatabaseImpl final : public SqliteDatabase, ForkGuard {
 public:
  ~SqliteDatabaseImpl() override {
    if (!IsForked()) sqlite3_close(own_);
  }

  absl::Status Connect(const std::string& path, bool add_tables) {
    if (absl::Status counted = count_.Enter(); !counted.ok()) return counted;
    // The file must exist, because a new, empty file would have none of the
    // decisions.
    if (access(path.c_str(), R_OK | W_OK) != 0) return FileError(path, errno);
    if (absl::Status safe = CheckSharedSideFiles(path); !safe.ok()) return safe;
    const int code =
        sqlite3_open_v2(path.c_str(), &own_, SQLITE_OPEN_READWRITE, nullptr);
    if (code != SQLITE_OK) return SqliteError(path, code, sqlite3_errstr(code));
    file_ = sqlite3_db_filename(own_, "main");
    const std::string read = "SELECT id FROM trivet_identity";
    auto identity = Query(read);
    if (add_tables && (!identity.ok() || identity->empty())) {
      identity = Write("EXTRA", absl::StrCat(kDecisionTables, ";", read));
    }
    if (!identity.ok() && !add_tables && LacksIdentityTable()) {
      return absl::NotFoundError(
          path +
          " has no table trivet_identity, so no DatabaseTransaction has used "
          "it. For a participant's branches, name its log");
    }
    if (!identity.ok()) return identity.status();
    if (identity->size() != 1) {
      return absl::DataLossError(path + ": trivet_identity must have one row");
    }
    id_ = "sqlite." + identity->front().first;
    const absl::StatusOr<std::string> file = FileIdentity(file_);
    if (!file.ok()) return file.status();
    table_id_ = id_ + "-" + *file;
    absl::Status fit = Query(kCheckTables).status();
    if (fit.ok() || absl::IsUnavailable(fit)) return fit;
    return absl::FailedPreconditionError(absl::StrCat(
        fit.message(),
        "; trivet_decision or trivet_identity was changed or dropped; restore "
        "it"));
  }

  absl::Status Begin(sqlite3* connection, DatabaseTransaction* txn) override {
    return txn->Join(this, [&] { return BeginBranch(connection); });
  }

  const std::string& id() const override { return id_; }
  std::string display_name() const override { return file_; }
  bool can_decide() const override { return true; }
  std::string decision_table_id() const override { return table_id_; }

  absl::StatusOr<DecisionRow> Settle(const TxnId& txn) override {
    return SettleDecisionBatch({txn}).front();
  }

  std::vector<absl::StatusOr<DecisionRow>> SettleDecisionBatch(
      const std::vector<TxnId>& txns) override {
    return InOrderOf(
        txns,
        DecisionsIn(Write(
            "EXTRA",
            absl::Substitute(kSettleInSqlite, IdRows(txns), FinishedOffset()),
            /*has_priority=*/true)),
        absl::DataLossError(file_ + ": trivet_decision did not keep a row"));
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only) override {
    return only == nullptr ? ReadWhere("finished IS NULL")
                           : ReadDecisionBatch({*only});
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadDecisionBatch(
      const std::vector<TxnId>& txns) override {
    return ReadWhere("txn IN (VALUES " + IdRows(txns) + ")");
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadCommitsAfter(
      const TxnId* after) override {
    return ReadWhere(absl::StrCat(
        "parts IS NOT NULL AND finished IS NOT ", INT64_MAX, " AND txn > ",
        TextLiteral(after == nullptr ? "" : after->ToString()),
        " ORDER BY txn LIMIT ", kCommitsPerPage));
  }

  absl::Status MarkFinished(const TxnId& txn) override {
    return SetRowRetention({txn}, RowRetention::kLong);
  }

  absl::Status SetRowRetention(const std::vector<TxnId>& txns,
                               RowRetention retention) override {
    const std::string sql = absl::StrCat(
        "UPDATE main.trivet_decision SET finished = ",
        retention == RowRetention::kUnfinished
            ? "NULL"
            : absl::StrCat("strftime('%s') + ", FinishedOffset(retention)),
        " WHERE finished ",
        retention == RowRetention::kLong ? "IS NULL"
                                         : absl::StrCat("< ", INT64_MAX),
        " AND txn IN (VALUES ", IdRows(txns), ")");
    if (retention != RowRetention::kLong)
      return WriteLazily(deferred_.Take() + sql, /*has_priority=*/true);
    // This is called several times a second, so it takes no priority over
    // commits. If the write lock is busy, the next commit makes the update.
    absl::Status status = WriteLazily(sql);
    if (!absl::IsUnavailable(status)) return status;
    deferred_.Add(sql);
    return absl::OkStatus();
  }

  absl::Status KeepDecision(const TxnId& txn) override {
    return Write(
               "EXTRA",
               absl::StrCat("UPDATE trivet_decision SET finished = ", INT64_MAX,
                            " WHERE txn = ", TextLiteral(txn.ToString())),
               /*has_priority=*/true)
        .status();
  }

  absl::Status Forget(const std::vector<TxnId>& txns) override {
    std::string sql = absl::StrCat(
        "UPDATE main.trivet_decision SET finished = strftime('%s') - ",
        kForgottenAgeSeconds, " WHERE finished IS NULL AND txn IN (NULL");
    for (const TxnId& txn : txns)
      absl::StrAppend(&sql, ",", TextLiteral(txn.ToString()));
    sql += ")";
    absl::Status status = WriteLazily(sql);
    if (absl::IsUnavailable(status)) deferred_.Add(sql);
    return status;
  }

  // An abort row can expire regardless of open transactions. An open
  // transaction holds the write lock, so no abort row can have been written for
  // it.
  absl::Status Expire() override {
    const std::string old =
        absl::StrCat(" FROM trivet_decision WHERE finished < strftime('%s') - ",
                     kDecisionRetention.count());
    const auto any = Query("SELECT txn" + old + " LIMIT 1");
    return !any.ok() || any->empty() ? any.status()
                                     : WriteLazily("DELETE" + old);
  }

 private:
  static absl::StatusOr<std::vector<DecisionRow>> DecisionsIn(
      const absl::StatusOr<TextRows>& rows) {
    if (!rows.ok()) return rows.status();
    std::vector<DecisionRow> decisions;
    for (const auto& [text, parts] : *rows) {
      if (const auto txn = TxnId::Parse(text); txn.ok())
        decisions.push_back({*txn, parts});
    }
    return decisions;
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadWhere(
      const std::string& condition) {
    return DecisionsIn(
        Query("SELECT txn, parts FROM trivet_decision WHERE " + condition));
  }

  bool LacksIdentityTable() {
    const auto tables =
        Query("SELECT name FROM sqlite_master WHERE name = 'trivet_identity'");
    return tables.ok() && tables->empty();
  }

  absl::StatusOr<std::unique_ptr<DatabaseBranch>> BeginBranch(
      sqlite3* connection) {
    // A handle whose open has failed has no file name.
    const char* const file = connection == nullptr
                                 ? nullptr
                                 : sqlite3_db_filename(connection, "main");
    if (file == nullptr) {
      return absl::FailedPreconditionError(
          "the connection is not open; check the result of sqlite3_open");
    }
    if (file != file_) {
      return absl::FailedPreconditionError(
          absl::StrCat("the connection leads to ", Quoted(file, 512),
                       ", but this SqliteDatabase is ", Quoted(file_, 512)));
    }
    if (sqlite3_get_autocommit(connection) == 0) {
      return absl::FailedPreconditionError(
          "Begin: a transaction is already open; end it first");
    }
    priority_.Yield();
    auto branch = std::make_unique<SqliteBranch>(connection, &deferred_);
    const auto mode = Exec(connection,
                           "PRAGMA main.synchronous = EXTRA; BEGIN IMMEDIATE; "
                           "SAVEPOINT trivet_mark; PRAGMA main.journal_mode");
    if (!mode.ok() && (sqlite3_errcode(connection) & 0xff) == SQLITE_BUSY)
      return WithRetryCause(mode.status(), RetryCause::kLockTimeout);
    if (!mode.ok()) return mode.status();
    const std::string journal = mode->empty() ? "off" : mode->front().first;
    if (journal != "off" && journal != "memory") return branch;
    return absl::FailedPreconditionError(
        "journal_mode is " + journal +
        ", which does not survive a crash; use WAL");
  }

  // synchronous = NORMAL saves the sync in WAL mode. In the other journal
  // modes, it could corrupt the file.
  absl::Status WriteLazily(const std::string& sql, bool has_priority = false) {
    const auto mode = Query("PRAGMA journal_mode");
    const bool is_wal =
        mode.ok() && !mode->empty() && mode->front().first == "wal";
    return Write(is_wal ? "NORMAL" : "FULL", sql, has_priority).status();
  }

  absl::StatusOr<TextRows> Write(const char* synchronous,
                                 const std::string& sql,
                                 bool has_priority = false) {
    if (IsForked()) return CheckNotForked();
    const std::string all =
        absl::StrCat("PRAGMA synchronous = ", synchronous,
                     "; BEGIN IMMEDIATE; ", sql, "; COMMIT");
    if (!has_priority) return Query(all);
    priority_.Claim();
    auto rows = Query(all, kPriorityBusyTimeout);
    priority_.Release();
    return rows;
  }

  absl::StatusOr<TextRows> Query(const std::string& sql,
                                 absl::Duration busy_timeout = kBusyTimeout) {
    if (IsForked()) return CheckNotForked();
    const MutexLock lock(&own_mu_);
    sqlite3_busy_timeout(
        own_, static_cast<int>(absl::ToInt64Milliseconds(busy_timeout)));
    auto rows = Exec(own_, sql);
    RollbackIfOpen(own_);
    return rows;
  }

  ConnectionCount count_;
  std::string file_;
  std::string id_;
  // This includes the file's identity, so a copy of the file has another id.
  std::string table_id_;
  DeferredSql deferred_;
  WritePriority priority_;
  Mutex own_mu_;
  sqlite3* own_ = nullptr;
};

absl::StatusOr<std::unique_ptr<SqliteDatabase>> OpenSqliteDatabase(
    const std::string& path, bool add_tables) {
  auto database = std::make_unique<SqliteDatabaseImpl>();
  absl::Status status = database->Connect(path, add_tables);
  if (!status.ok()) return status;
  return database;
}

}  // namespace
}  // namespace internal

absl::StatusOr<std::unique_ptr<SqliteDatabase>> SqliteDatabase::Open(
    const std::string& path) {
  return internal::OpenSqliteDatabase(path, /*add_tables=*/true);
}

absl::StatusOr<std::unique_ptr<SqliteDatabase>> SqliteDatabase::OpenUnchanged(
    const std::string& path) {
  return internal::OpenSqliteDatabase(path, /*add_tables=*/false);
}

absl::Status SqliteDatabase::StatusOfStatement(sqlite3* connection, int code) {
  code &= 0xff;
  if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE)
    return absl::OkStatus();
  absl::StatusCode kind = absl::StatusCode::kFailedPrecondition;
  if (code == SQLITE_BUSY || code == SQLITE_LOCKED || code == SQLITE_PROTOCOL)
    kind = absl::StatusCode::kAborted;
  if (code == SQLITE_IOERR || code == SQLITE_FULL || code == SQLITE_NOMEM)
    kind = absl::StatusCode::kUnavailable;
  absl::Status error(kind, sqlite3_errmsg(connection));
  internal::StatementWatch::Note(connection, error);
  return error;
}

bool SqliteDatabase::IsIdleConnection(sqlite3* connection) {
  return sqlite3_get_autocommit(connection) != 0;
}

TRIVET_NAMESPACE_END
}  // namespace trivet

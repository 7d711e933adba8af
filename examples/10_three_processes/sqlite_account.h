// SPDX-License-Identifier: Apache-2.0
//
// A Resource: one balance in SQLite. Its work is the amount to add.

#ifndef TRIVET_EXAMPLES_10_THREE_PROCESSES_SQLITE_ACCOUNT_H_
#define TRIVET_EXAMPLES_10_THREE_PROCESSES_SQLITE_ACCOUNT_H_

#include <sqlite3.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "cluster.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

class SqliteAccount final : public trivet::Resource {
 public:
  template <typename T>
  using Done = absl::AnyInvocable<void(T) &&>;

  SqliteAccount(const std::string& path, bool create) : path_(path) {
    sqlite3_open_v2(path.c_str(), &db_,
                    SQLITE_OPEN_READWRITE | (create ? SQLITE_OPEN_CREATE : 0),
                    nullptr);
    if (sqlite3_errcode(db_) != SQLITE_OK) OrExit<int>(Error());
    sqlite3_busy_timeout(db_, 5000);
    OrExit(
        Run("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
            "CREATE TABLE IF NOT EXISTS account AS SELECT 100000 AS balance;"
            "CREATE TABLE IF NOT EXISTS prepared (txn PRIMARY KEY, amount)"));
  }
  ~SqliteAccount() override {
    worker_ = nullptr;
    sqlite3_close(db_);
  }

  // Reserves the amount if the balance covers it and all other prepared debits.
  void Prepare(const trivet::TxnId& id, std::string work,
               Done<trivet::Vote> done) override {
    int amount = 0;
    if (!absl::SimpleAtoi(work, &amount))
      return std::move(done)(
          {trivet::Vote::kNo, "not a 32-bit amount: " + work});
    worker_->Post(
        [this, txn = id.ToString(), amount, done = std::move(done)]() mutable {
          const auto rows =
              Run("REPLACE INTO prepared SELECT ?1, ?2 FROM account WHERE "
                  "balance + ?2 + "
                  "(SELECT total(min(amount, 0)) FROM prepared WHERE txn <> "
                  "?1) >= 0 RETURNING txn",
                  txn, amount);
          if (rows.ok() && !rows->empty())
            return std::move(done)(trivet::Vote::kYes);
          std::move(done)({trivet::Vote::kNo, rows.ok()
                                                  ? "insufficient funds"
                                                  : rows.status().ToString()});
        });
  }

  // Idempotent, because a second call finds no prepared row.
  void Apply(const trivet::TxnId& id, trivet::Decision decision,
             std::string /*work*/, Done<absl::Status> done) override {
    worker_->Post([this, txn = id.ToString(), decision,
                   done = std::move(done)]() mutable {
      const auto applied =
          Run("BEGIN IMMEDIATE; UPDATE account SET balance = balance + amount "
              "FROM prepared WHERE txn = ?1 AND ?2;"
              "DELETE FROM prepared WHERE txn = ?1; COMMIT",
              txn, decision == trivet::Decision::kCommit ? 1 : 0);
      std::move(done)(applied.status());
    });
  }

  void ListPrepared(
      Done<absl::StatusOr<std::vector<trivet::TxnId>>> done) override {
    worker_->Post([this, done = std::move(done)]() mutable {
      const auto rows = Run("SELECT txn FROM prepared");
      if (!rows.ok()) return std::move(done)(rows.status());
      std::vector<trivet::TxnId> ids;
      for (const std::string& row : *rows)
        ids.push_back(OrExit(trivet::TxnId::Parse(row)));
      std::move(done)(ids);
    });
  }

 private:
  // Runs statements with the parameters ?1 and ?2. Returns the first column.
  absl::StatusOr<std::vector<std::string>> Run(const char* sql,
                                               const std::string& text = "",
                                               int number = 0) {
    std::vector<std::string> rows;
    while (*sql != '\0') {
      sqlite3_stmt* statement = nullptr;
      if (sqlite3_prepare_v2(db_, sql, -1, &statement, &sql) != SQLITE_OK)
        return Error();
      sqlite3_bind_text(statement, 1, text.c_str(), -1, nullptr);
      sqlite3_bind_int(statement, 2, number);
      while (sqlite3_step(statement) == SQLITE_ROW)
        rows.emplace_back(
            reinterpret_cast<const char*>(sqlite3_column_text(statement, 0)));
      if (sqlite3_finalize(statement) != SQLITE_OK) return Error();
    }
    return rows;
  }

  absl::Status Error() {
    absl::Status error =
        absl::UnavailableError(path_ + ": " + sqlite3_errmsg(db_));
    sqlite3_exec(db_, "ROLLBACK", nullptr, nullptr, nullptr);
    return error;
  }

  const std::string path_;
  sqlite3* db_ = nullptr;
  // The methods of a Resource must not block, so one thread runs the SQL.
  std::unique_ptr<trivet::ThreadExecutor> worker_ =
      OrExit(trivet::ThreadExecutor::Create({1}));
};

#endif  // TRIVET_EXAMPLES_10_THREE_PROCESSES_SQLITE_ACCOUNT_H_

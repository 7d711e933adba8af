// SPDX-License-Identifier: Apache-2.0
//
// KeyValueStoreSuite on a real engine: it passes one table of SQLite, and finds
// the mistakes that such an adapter invites.

#include <sqlite3.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/sqlite/sync_recorder.h"
#include "tests/support/temp_dir.h"
#include "tests/testing/conformance/broken_by.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/key_value_store_suite.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet::key_value_sqlite_test {
namespace {

using ::testing::HasSubstr;
using ::trivet::testing::Finding;
using ::trivet::testing::KeyValueStoreSuite;

// The defaults are correct.
struct Settings {
  std::string synchronous = "FULL";
  std::string locking_mode = "EXCLUSIVE";
  std::string value_type = "BLOB";
  std::string stored_value = "?2";
};

class TableStore final : public embed::KeyValueStore {
 public:
  explicit TableStore(Settings settings) : settings_(std::move(settings)) {}
  ~TableStore() override { sqlite3_close(db_); }

  absl::Status Open(const std::string& file) {
    if (sqlite3_open(file.c_str(), &db_) != SQLITE_OK) return Error();
    const std::string sql = absl::StrCat(
        "PRAGMA locking_mode = ", settings_.locking_mode,
        "; PRAGMA journal_mode = WAL; PRAGMA synchronous = ",
        settings_.synchronous,
        "; CREATE TABLE IF NOT EXISTS kv (key BLOB PRIMARY KEY, value ",
        settings_.value_type, ")");
    if (sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK)
      return Error();
    return absl::OkStatus();
  }

  absl::StatusOr<Value> Get(const std::string& key) override {
    const absl::StatusOr<Entries> found =
        Run("SELECT key, value FROM kv WHERE key = ?1", key);
    if (!found.ok()) return found.status();
    return found->empty() ? Value() : Value(found->front().second);
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    return Run(absl::StrCat("SELECT key, value FROM kv WHERE key >= ?1 AND "
                            "key < ?2 ORDER BY key LIMIT ",
                            limit),
               first, end);
  }

  absl::Status WriteAndSync(const Writes& writes) override {
    const std::string put =
        "REPLACE INTO kv VALUES (?1, " + settings_.stored_value + ")";
    absl::Status status = Run("BEGIN").status();
    for (const auto& write : writes) {
      if (!status.ok()) break;
      const Value& value = write.second;
      status = value.has_value()
                   ? Run(put, write.first, *value).status()
                   : Run("DELETE FROM kv WHERE key = ?1", write.first).status();
    }
    if (status.ok()) status = Run("COMMIT").status();
    if (!status.ok()) Run("ROLLBACK").IgnoreError();
    return status;
  }

 private:
  absl::StatusOr<Entries> Run(const std::string& sql,
                              const std::string& first = "",
                              const std::string& second = "") {
    sqlite3_stmt* query = nullptr;
    if (sqlite3_prepare_v2(db_, sql.c_str(), -1, &query, nullptr) != SQLITE_OK)
      return Error();
    sqlite3_bind_blob64(query, 1, first.data(), first.size(), nullptr);
    sqlite3_bind_blob64(query, 2, second.data(), second.size(), nullptr);
    Entries rows;
    while (sqlite3_step(query) == SQLITE_ROW)
      rows.emplace_back(Column(query, 0), Column(query, 1));
    if (sqlite3_finalize(query) != SQLITE_OK) return Error();
    return rows;
  }

  static std::string Column(sqlite3_stmt* query, int column) {
    const auto* data =
        static_cast<const char*>(sqlite3_column_blob(query, column));
    if (data == nullptr) return "";
    return {data, static_cast<size_t>(sqlite3_column_bytes(query, column))};
  }

  absl::Status Error() { return absl::UnavailableError(sqlite3_errmsg(db_)); }

  const Settings settings_;
  sqlite3* db_ = nullptr;
};

class TableSubject final : public testing::KeyValueStoreSubject {
 public:
  explicit TableSubject(Settings settings) : settings_(std::move(settings)) {
    EXPECT_EQ(Start(), absl::OkStatus());
  }

  embed::KeyValueStore* store() override { return store_.get(); }

  bool Stop(End how) override {
    const auto close = [this] { store_ = nullptr; };
    if (how == End::kClose) close();
    if (how == End::kPowerLoss) syncs_.CutPower(folder_, close);
    return how != End::kKill;
  }

  absl::Status Start() override {
    store_ = std::make_unique<TableStore>(settings_);
    return store_->Open(folder_.Sub("db"));
  }

  std::optional<absl::Status> OpenRival() override {
    return TableStore(settings_).Open(folder_.Sub("db"));
  }

 private:
  const Settings settings_;
  const TempDir folder_{WhereSyncsAreCheap()};
  SyncRecorder syncs_;
  std::unique_ptr<TableStore> store_;
};

Finding Check(std::string_view promise, const Settings& settings) {
  return testing::TryPromise<testing::KeyValueStoreSubject>(
      PromiseNamed<KeyValueStoreSuite>(promise),
      [&] { return std::make_unique<TableSubject>(settings); });
}

TEST(KeyValueSqliteTest, ACorrectTableKeepsThePromisesThatItHasHooksFor) {
  const std::string findings =
      testing::DescribeFindings(testing::TryAll<KeyValueStoreSuite>(
          [] { return std::make_unique<TableSubject>(Settings()); }));
  EXPECT_THAT(findings, HasSubstr("13 kept, 0 broken, 6 not checked"));
}

TEST(KeyValueSqliteTest, SynchronousNormalLosesAWrite) {
  Settings settings;
  settings.synchronous = "NORMAL";
  EXPECT_THAT(Check("AWriteOutlivesAPowerCut", settings).text,
              HasSubstr("sync each write"));
}

TEST(KeyValueSqliteTest, TheDefaultLockingModeAdmitsASecondOpener) {
  Settings settings;
  settings.locking_mode = "NORMAL";
  EXPECT_THAT(Check("ASecondOpenerIsRefused", settings).text,
              HasSubstr("opened twice"));
}

// SQLite gives the type STRING a numeric affinity, so "01" becomes 1.
TEST(KeyValueSqliteTest, TextChangesValues) {
  Settings settings;
  settings.value_type = "STRING";
  settings.stored_value = "CAST(?2 AS TEXT)";
  EXPECT_THAT(Check("KeysAndValuesAreAnyBytes", settings).text,
              HasSubstr("not as text or numbers"));
}

// SQLite binds NULL for the null pointer of an empty buffer.
TEST(KeyValueSqliteTest, NullIsNoEmptyValue) {
  Settings settings;
  settings.value_type = "BLOB NOT NULL";
  settings.stored_value = "NULLIF(?2, x'')";
  EXPECT_THAT(Check("AnEmptyValueIsNotAMissingKey", settings).text,
              HasSubstr("NOT NULL constraint failed"));
}

}  // namespace
}  // namespace trivet::key_value_sqlite_test

// SPDX-License-Identifier: Apache-2.0
//
// The store that src/manual/extend/host-interfaces.md shows.

// [store]
#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/store/blocking_store.h"

class TableStore final : public trivet::BlockingStore {
 public:
  ~TableStore() override { sqlite3_close(db_); }

  absl::Status Open(const std::string& file) {
    if (sqlite3_open(file.c_str(), &db_) != SQLITE_OK) return Error();
    sqlite3_busy_timeout(db_, 1000);
    return Run("CREATE TABLE IF NOT EXISTS kv "
               "(key BLOB PRIMARY KEY, version INTEGER, value BLOB)")
        .status();
  }

  absl::StatusOr<trivet::VersionedValue> Get(const std::string& key) override {
    return Run("SELECT version, value FROM kv WHERE key = ?1", key);
  }

  absl::StatusOr<uint64_t> CompareAndSet(const std::string& key,
                                         uint64_t expected_version,
                                         const std::string& value) override {
    const auto written = Run(expected_version == 0
                                 ? "INSERT OR IGNORE INTO kv VALUES (?1, 1, ?3)"
                                 : "UPDATE kv SET version = ?2 + 1, value = ?3 "
                                   "WHERE key = ?1 AND version = ?2",
                             key, expected_version, value);
    if (!written.ok()) return written.status();
    if (sqlite3_changes(db_) == 0) return absl::AbortedError("another version");
    return expected_version + 1;
  }

 private:
  // Runs a statement. Returns its row, or version 0 if it has none.
  absl::StatusOr<trivet::VersionedValue> Run(const char* sql,
                                             const std::string& key = "",
                                             uint64_t version = 0,
                                             const std::string& value = "") {
    sqlite3_stmt* query = nullptr;
    if (sqlite3_prepare_v2(db_, sql, -1, &query, nullptr) != SQLITE_OK)
      return Error();
    sqlite3_bind_blob64(query, 1, key.data(), key.size(), nullptr);
    sqlite3_bind_int64(query, 2, static_cast<int64_t>(version));
    sqlite3_bind_blob64(query, 3, value.data(), value.size(), nullptr);
    trivet::VersionedValue row;
    if (sqlite3_step(query) == SQLITE_ROW) {
      row.version = static_cast<uint64_t>(sqlite3_column_int64(query, 0));
      const auto* data =
          static_cast<const char*>(sqlite3_column_blob(query, 1));
      row.value.assign(data, data + sqlite3_column_bytes(query, 1));
    }
    if (sqlite3_finalize(query) != SQLITE_OK) return Error();
    return row;
  }

  absl::Status Error() { return absl::UnavailableError(sqlite3_errmsg(db_)); }

  sqlite3* db_ = nullptr;
};

absl::StatusOr<std::unique_ptr<trivet::VersionedStore>> OpenTable(
    const trivet::StoreUrl& url) {
  if (url.path.empty() || !url.servers.empty())
    return absl::InvalidArgumentError("the URL must be table:///FILE");
  auto store = std::make_unique<TableStore>();
  if (absl::Status open = store->Open(url.path); !open.ok()) return open;
  return trivet::MakeVersionedStore(std::move(store));
}

// Call this once, before the first URL is opened.
absl::Status RegisterTable() {
  return trivet::RegisterStore({"table", OpenTable});
}
// [/store]

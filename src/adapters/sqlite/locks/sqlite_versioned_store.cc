// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/sqlite/sqlite_versioned_store.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/tables.h"
#include "src/adapters/sqlite/worker.h"
#include "src/internal/argument_checks.h"
#include "src/lock/backend_checks.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::MakeTable;
using internal::SqliteConnection;
using internal::SqliteWorker;

absl::StatusOr<VersionedValue> ReadRegister(SqliteConnection* database,
                                            const std::string& key) {
  auto row = database->Run(
      "SELECT version, value FROM trivet_register WHERE key = ?1", {key});
  if (!row.ok()) return row.status();
  if (!row->found()) return VersionedValue();
  VersionedValue value;
  value.version = static_cast<uint64_t>(row->Int(0));
  value.value = row->Bytes(1);
  if (row->damaged() || value.version == 0 || value.version > INT64_MAX) {
    return absl::DataLossError("trivet_register has an invalid row");
  }
  return value;
}

// If the register holds a lock, its versions serve as fencing tokens. Those
// versions start at the time in microseconds, so that they still rise after the
// row or the file was deleted.
absl::StatusOr<uint64_t> FirstVersion(SqliteConnection* database,
                                      const std::string& key) {
  if (!absl::StartsWith(key, internal::kLockRegisterPrefix)) return 1;
  auto now = database->Run(
      "SELECT max(1, CAST((julianday() - 2440587.5) * 86400e6 AS INTEGER))",
      {});
  if (!now.ok()) return now.status();
  return static_cast<uint64_t>(now->Int(0));
}

absl::StatusOr<uint64_t> Write(SqliteConnection* database,
                               const std::string& key,
                               uint64_t expected_version,
                               const std::string& value) {
  const absl::StatusOr<VersionedValue> held = ReadRegister(database, key);
  if (!held.ok()) return held.status();
  if (held->version != expected_version) {
    return absl::AbortedError(absl::StrCat("version ", expected_version,
                                           " is expected, the register is at ",
                                           held->version));
  }
  if (held->version == INT64_MAX) {
    return absl::OutOfRangeError(
        "the register has reached the maximum version");
  }
  absl::StatusOr<uint64_t> version =
      held->version == 0 ? FirstVersion(database, key) : held->version + 1;
  if (!version.ok()) return version;
  absl::Status written =
      database->Execute("REPLACE INTO trivet_register VALUES (?1, ?2, ?3)",
                        {key, static_cast<int64_t>(*version), value});
  if (!written.ok()) return written;
  return version;
}

}  // namespace

class SqliteVersionedStore::Impl {
 public:
  explicit Impl(std::shared_ptr<SqliteWorker> worker)
      : worker_(std::move(worker)) {}

  SqliteWorker* worker() { return worker_.get(); }

 private:
  const std::shared_ptr<SqliteWorker> worker_;
};

absl::StatusOr<std::unique_ptr<SqliteVersionedStore>>
SqliteVersionedStore::Open(const std::string& path, SqliteOptions options) {
  auto worker = SqliteWorker::Open(
      path, SqliteWorker::Audience::kUmask, options,
      [](SqliteConnection* database) {
        return MakeTable(database, "trivet_register",
                         "key BLOB PRIMARY KEY, version INTEGER NOT NULL, "
                         "value BLOB NOT NULL",
                         /*format=*/1);
      });
  if (!worker.ok()) return worker.status();
  return std::unique_ptr<SqliteVersionedStore>(
      new SqliteVersionedStore(std::make_unique<Impl>(*std::move(worker))));
}

SqliteVersionedStore::SqliteVersionedStore(std::unique_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

SqliteVersionedStore::~SqliteVersionedStore() = default;

std::vector<std::string> SqliteVersionedStore::SafetyWarnings() const {
  return impl_->worker()->warnings();
}

void SqliteVersionedStore::Get(std::string key, Done<VersionedValue> done) {
  absl::Status checked = internal::CheckRegister<SqliteVersionedStore>(key);
  if (!checked.ok()) return std::move(done)(std::move(checked));
  impl_->worker()->Add<VersionedValue>(
      /*durable=*/false,
      [key = std::move(key)](SqliteConnection* database) {
        return ReadRegister(database, key);
      },
      std::move(done));
}

void SqliteVersionedStore::CompareAndSet(std::string key,
                                         uint64_t expected_version,
                                         std::string value,
                                         Done<uint64_t> done) {
  absl::Status checked =
      internal::CheckRegister<SqliteVersionedStore>(key, value);
  if (!checked.ok()) return std::move(done)(std::move(checked));
  impl_->worker()->Add<uint64_t>(
      /*durable=*/true,
      [key = std::move(key), expected_version,
       value = std::move(value)](SqliteConnection* database) {
        return Write(database, key, expected_version, value);
      },
      std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// RocksDbSession: one opening of a rocksdb::DB, with the handles of its column
// families.

#ifndef TRIVET_INTERNAL_ROCKSDB_SESSION_H_
#define TRIVET_INTERNAL_ROCKSDB_SESSION_H_

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/status.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/rocksdb/rocksdb_options.h"
#include "trivet/config.h"
#include "trivet/internal/rocksdb/folder.h"
#include "trivet/internal/rocksdb/private_files.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kRocksDbDamageRunbook[] = " (runbook: rocksdb-damaged)";

inline absl::Status FromRocksDb(const RocksDbFolder& folder,
                                const rocksdb::Status& status) {
  if (status.ok()) return absl::OkStatus();
  if (status.IsCorruption()) {
    return folder.Error(absl::StatusCode::kDataLoss,
                        status.ToString() + kRocksDbDamageRunbook);
  }
  absl::StatusCode code = absl::StatusCode::kUnavailable;
  if (status.IsNoSpace()) code = absl::StatusCode::kResourceExhausted;
  if (status.IsNotFound()) code = absl::StatusCode::kNotFound;
  if (status.IsInvalidArgument()) code = absl::StatusCode::kInvalidArgument;
  return folder.Error(code, status.ToString());
}

// The folder is there, so "not found" means that a file of it is missing.
inline absl::Status FromOpeningRocksDb(const RocksDbFolder& folder,
                                       const rocksdb::Status& status) {
  if (status.IsNotFound() || status.IsPathNotFound())
    return folder.Error(absl::StatusCode::kDataLoss, status.ToString());
  return FromRocksDb(folder, status);
}

class RocksDbSession {
 public:
  enum class Mode { kCreate, kWrite, kRead };
  using Families = std::vector<rocksdb::ColumnFamilyHandle*>;

  // kRead changes no file, and omits the families that do not exist yet.
  static absl::StatusOr<std::unique_ptr<RocksDbSession>> Open(
      const RocksDbFolder& folder, const RocksDbOptions& options, Mode mode) {
    auto session = std::make_unique<RocksDbSession>();
    const rocksdb::Status status =
        session->OpenDb(folder.pinned_path(), options, mode);
    if (status.ok()) return session;
    return FromOpeningRocksDb(folder, status);
  }

  rocksdb::DB& db() const { return *db_; }

  // The handles of RocksDbOptions::families.
  const Families& families() const { return families_; }

 private:
  using Descriptors = std::vector<rocksdb::ColumnFamilyDescriptor>;

  // Recent releases of RocksDB let the manifest outgrow its limit by default.
  template <typename Options>
  static auto ForbidManifestGrowth(Options* options)
      -> decltype(void(options->max_manifest_space_amp_pct)) {
    options->max_manifest_space_amp_pct = 0;
  }
  static void ForbidManifestGrowth(const void* /*older_options*/) {}

  static rocksdb::Status RemoveMissing(const rocksdb::DBOptions& options,
                                       const std::string& path,
                                       Descriptors* families) {
    std::vector<std::string> names;
    rocksdb::Status status =
        rocksdb::DB::ListColumnFamilies(options, path, &names);
    const auto is_missing = [&](const rocksdb::ColumnFamilyDescriptor& family) {
      return std::find(names.begin(), names.end(), family.name) == names.end();
    };
    families->erase(
        std::remove_if(families->begin(), families->end(), is_missing),
        families->end());
    return status;
  }

  rocksdb::Status OpenDb(const std::string& path, const RocksDbOptions& options,
                         Mode mode) {
    rocksdb::DBOptions db_options(options.tuning);
    if (db_options.env == rocksdb::Env::Default())
      db_options.env = RocksDbPrivateFiles::Env();
    db_options.create_if_missing = mode == Mode::kCreate;
    db_options.create_missing_column_families = mode != Mode::kRead;
    // RocksDB refuses a manifest whose last record a power cut has garbled.
    // With these limits it appends to no manifest: it writes a new one for each
    // flush or compaction, and switches to that one after the sync.
    db_options.max_manifest_file_size = 1;
    ForbidManifestGrowth(&db_options);
    // An earlier user may have tracked the logs in the manifest. To end that
    // tracking is a write, which crashes a read-only session of RocksDB 7.8.
    db_options.track_and_verify_wals_in_manifest = mode == Mode::kRead;

    Descriptors wanted = options.families;
    if (mode == Mode::kRead && !wanted.empty()) {
      rocksdb::Status listed = RemoveMissing(db_options, path, &wanted);
      if (!listed.ok()) return listed;
    }
    wanted.emplace_back(rocksdb::kDefaultColumnFamilyName,
                        rocksdb::ColumnFamilyOptions(options.tuning));

#if ROCKSDB_MAJOR >= 10
    std::unique_ptr<rocksdb::DB>* const db = &db_;
#else
    rocksdb::DB* opened = nullptr;
    rocksdb::DB** const db = &opened;
#endif
    Families handles;
    rocksdb::Status status =
        mode == Mode::kRead
            ? rocksdb::DB::OpenForReadOnly(db_options, path, wanted, &handles,
                                           db)
            : rocksdb::DB::Open(db_options, path, wanted, &handles, db);
    if (!status.ok()) return status;
#if ROCKSDB_MAJOR < 10
    db_.reset(opened);
#endif
    for (rocksdb::ColumnFamilyHandle* handle : handles) {
      owned_handles_.emplace_back(handle);
    }
    families_.assign(handles.begin(), handles.end() - 1);
    return status;
  }

  // The handles must be destroyed before the database.
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<std::unique_ptr<rocksdb::ColumnFamilyHandle>> owned_handles_;
  Families families_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_SESSION_H_

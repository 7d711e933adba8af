// SPDX-License-Identifier: Apache-2.0
//
// VerifyRocksDb: reads every file of a database that is not open, and changes
// none of them.

#ifndef TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_VERIFY_H_
#define TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_VERIFY_H_

#include <fcntl.h>
#include <rocksdb/db.h>
#include <rocksdb/iterator.h>
#include <rocksdb/options.h>
#include <rocksdb/status.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "trivet/adapters/rocksdb/rocksdb_options.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/internal/rocksdb/folder.h"
#include "trivet/internal/rocksdb/hooks.h"
#include "trivet/internal/rocksdb/log_gaps.h"
#include "trivet/internal/rocksdb/session.h"
#include "trivet/internal/rocksdb/synced_file.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Adds the families that `options` omits, which RocksDB would otherwise skip.
inline rocksdb::Status AddUnlistedRocksDbFamilies(const RocksDbFolder& folder,
                                                  RocksDbOptions* options) {
  std::vector<std::string> names;
  rocksdb::Status status = rocksdb::DB::ListColumnFamilies(
      options->tuning, folder.pinned_path(), &names);
  std::set<std::string> unlisted(names.begin(), names.end());
  unlisted.erase(rocksdb::kDefaultColumnFamilyName);
  for (const rocksdb::ColumnFamilyDescriptor& family : options->families)
    unlisted.erase(family.name);
  for (const std::string& name : unlisted)
    options->families.emplace_back(name, rocksdb::ColumnFamilyOptions());
  return status;
}

// VerifyChecksum skips blob files, so this function reads the values in them.
inline rocksdb::Status ReadRocksDbBlobs(rocksdb::DB& db,
                                        rocksdb::ColumnFamilyHandle* family) {
  uint64_t files = 0;
  db.GetIntProperty(family, rocksdb::DB::Properties::kNumBlobFiles, &files);
  if (files == 0) return rocksdb::Status::OK();
  rocksdb::ReadOptions options;
  options.total_order_seek = true;
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> row(db.NewIterator(options, family));
  for (row->SeekToFirst(); row->Valid();) row->Next();
  return row->status();
}

inline rocksdb::Status ReadAllRocksDbFiles(const RocksDbSession& session) {
  rocksdb::DB& db = session.db();
  RocksDbSession::Families families = session.families();
  families.push_back(db.DefaultColumnFamily());
  rocksdb::Status status = db.VerifyChecksum();
  for (rocksdb::ColumnFamilyHandle* family : families) {
    if (status.ok()) status = ReadRocksDbBlobs(db, family);
  }
  return status;
}

// A checkpoint's files have the same cache keys as the store's files. So a
// cache that is shared with the store would supply intact blocks in place of
// the damaged blocks on the disk.
inline void UseOwnRocksDbCaches(rocksdb::ColumnFamilyOptions* family) {
  family->blob_cache = nullptr;
  const auto* const shared =
      family->table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  if (shared == nullptr) return;
  rocksdb::BlockBasedTableOptions table = *shared;
  table.block_cache = nullptr;  // RocksDB then makes an empty cache.
  table.persistent_cache = nullptr;
#if ROCKSDB_MAJOR < 8
  table.block_cache_compressed = nullptr;
#endif
  family->table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
}

inline absl::Status VerifyRocksDb(const RocksDbFolder& folder,
                                  RocksDbOptions options) {
  // A running store in this process may use 512 of the usual 1,024 descriptors.
  options.tuning.max_open_files = 64;
  // The result names any fault, and RocksDB 7.8 would warn about intact files.
  const EventLog no_log(nullptr);
  options.tuning.info_log = std::make_shared<RocksDbLogger>(&folder, &no_log);
  UseOwnRocksDbCaches(&options.tuning);
  for (rocksdb::ColumnFamilyDescriptor& family : options.families)
    UseOwnRocksDbCaches(&family.options);

  RocksDbSyncedFile synced(&folder);
  absl::Status status = synced.Load(O_RDONLY);
  if (!status.ok()) return status;
  status =
      FromOpeningRocksDb(folder, AddUnlistedRocksDbFamilies(folder, &options));
  if (!status.ok()) return status;

  const auto session =
      RocksDbSession::Open(folder, options, RocksDbSession::Mode::kRead);
  if (!session.ok()) return session.status();
  status =
      synced.CheckNothingIsLost((*session)->db().GetLatestSequenceNumber());
  status.Update(CheckRocksDbLogsHaveNoGap(folder, synced.sequence()));
  if (!status.ok()) return status;
  return FromOpeningRocksDb(folder, ReadAllRocksDbFiles(**session));
}

// Implements RocksDbStore::VerifyBackup.
inline absl::Status VerifyRocksDbBackup(std::string name,
                                        RocksDbOptions options) {
  RocksDbFolder folder(std::move(name));
  const auto no_backup = [&] {
    return folder.Error(absl::StatusCode::kNotFound,
                        "there is no backup; name the folder that has the "
                        "file CURRENT");
  };
  const absl::Status status = folder.Open(/*create=*/false);
  if (!status.ok()) return absl::IsNotFound(status) ? no_backup() : status;
  const absl::StatusOr<RocksDbFolder::Contents> contents = folder.List();
  if (!contents.ok()) return contents.status();
  if (!contents->has_database) return no_backup();
  absl::Status result = VerifyRocksDb(folder, options);
  const size_t listed = options.families.size();
  if (result.ok() || !AddUnlistedRocksDbFamilies(folder, &options).ok() ||
      options.families.size() == listed)
    return result;
  // Without its merge operator or comparator, an intact family looks damaged.
  return {result.code(),
          absl::StrCat(
              "first verify again with the options of the column family \"",
              options.families[listed].name,
              "\", which may need them; without them: ", result.message())};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_VERIFY_H_

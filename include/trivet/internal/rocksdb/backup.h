// SPDX-License-Identifier: Apache-2.0
//
// RocksDbBackup: implements RocksDbStore::BackUp.
//
// A checkpoint links or copies table files without checking them. So the copy
// is made in a work folder, and gets its final name only after it has been
// verified. The verification needs no loan of the database, and so delays no
// reopening.

#ifndef TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_BACKUP_H_
#define TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_BACKUP_H_

#include <rocksdb/db.h>
#include <rocksdb/status.h>
#include <rocksdb/utilities/checkpoint.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"
#include "trivet/internal/rocksdb/backup_mark.h"
#include "trivet/internal/rocksdb/database.h"
#include "trivet/internal/rocksdb/folder.h"
#include "trivet/internal/rocksdb/synced_file.h"
#include "trivet/internal/rocksdb/verify.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RocksDbBackup {
 public:
  RocksDbBackup(RocksDbDatabase* database, std::filesystem::path target)
      : database_(database), target_(std::move(target)) {
    if (!target_.has_filename()) target_ = target_.parent_path();
  }

  // Call it once.
  absl::Status Make() {
    absl::Status status = MakeWorkFolder();
    if (status.ok()) {
      status = CopyAndVerify();
      std::error_code ignored;
      std::filesystem::remove_all(work_folder_, ignored);
    }
    if (status.ok()) return status;
    return {status.code(),
            absl::StrCat("no backup was made in ", target_.string(), ": ",
                         status.message())};
  }

 private:
  absl::Status MakeWorkFolder() {
    std::error_code error;
    target_ = std::filesystem::absolute(target_, error);
    if (error) return SystemError("cannot resolve the path", error.value());
    if (std::filesystem::exists(
            std::filesystem::symlink_status(target_, error)))
      return absl::AlreadyExistsError("it exists already; name a new folder");

    work_folder_ = target_.string() + ".partial-XXXXXX";
    if (mkdtemp(work_folder_.data()) != nullptr) return absl::OkStatus();
    if (errno != ENOENT)
      return SystemError("cannot create the backup's folder", errno);
    return absl::NotFoundError(
        "its parent does not exist; mount its volume, or create the parent");
  }

  absl::Status CopyAndVerify() {
    const std::string path = work_folder_ + "/unverified";
    const uint64_t acknowledged = database_->LastSynced();
    absl::Status status = database_->Lend(
        [&](rocksdb::DB& db, const auto&) { return TakeCheckpoint(db, path); });
    RocksDbFolder copy(path);
    if (status.ok()) status = copy.Open(/*create=*/false);
    if (status.ok()) status = MakePrivate(copy);
    if (status.ok()) status = RecordSynced(copy, acknowledged);
    if (status.ok()) status = MarkRocksDbAsBackup(copy);
    if (status.ok()) status = VerifyRocksDb(copy, database_->options());
    if (!status.ok()) return status;

    std::error_code error;
    std::filesystem::rename(path, target_, error);
    if (error)
      return SystemError("cannot rename the backup's folder", error.value());
    status = copy.SyncParent();
    if (!status.ok()) std::filesystem::remove_all(target_, error);
    return status;
  }

  static rocksdb::Status TakeCheckpoint(rocksdb::DB& db,
                                        const std::string& path) {
    rocksdb::Checkpoint* created = nullptr;
    rocksdb::Status status = rocksdb::Checkpoint::Create(&db, &created);
    if (!status.ok()) return status;
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(created);
    return checkpoint->CreateCheckpoint(path);
  }

  // The process owns the folder, so EPERM means that the file system has no
  // modes, as on FAT. The options of its mount then decide who may read.
  static absl::Status MakePrivate(const RocksDbFolder& copy) {
    if (fchmod(copy.fd(), 0700) == 0 || errno == EPERM || errno == ENOTSUP)
      return absl::OkStatus();
    return copy.SystemError("cannot make the folder private", errno);
  }

  // Without this number, a backup whose manifest was cut short would pass for
  // an intact backup of an earlier moment.
  static absl::Status RecordSynced(const RocksDbFolder& copy,
                                   uint64_t sequence) {
    RocksDbSyncedFile file(&copy);
    absl::Status status = file.Create();
    if (status.ok()) file.Record(sequence);
    return status;
  }

  absl::Status SystemError(const char* what, int number) const {
    return database_->folder().SystemError(what, number);
  }

  RocksDbDatabase* const database_;
  std::filesystem::path target_;
  std::string work_folder_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_BACKUP_H_

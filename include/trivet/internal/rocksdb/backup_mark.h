// SPDX-License-Identifier: Apache-2.0
//
// The empty file TRIVET_BACKUP, which marks a folder as a backup.
//
// A node looks for the entry KeyValueStore::kBackupKey, and not for this file.
// But writing an entry into a backup would mean opening the backup as a second,
// writable database with the running store's options. So BackUp only adds the
// file, and the first Open of the folder replaces the file with the entry.

#ifndef TRIVET_INTERNAL_ROCKSDB_BACKUP_MARK_H_
#define TRIVET_INTERNAL_ROCKSDB_BACKUP_MARK_H_

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/internal/rocksdb/database.h"
#include "trivet/internal/rocksdb/folder.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kRocksDbBackupFile[] = "TRIVET_BACKUP";

inline absl::Status MarkRocksDbAsBackup(const RocksDbFolder& folder) {
  const int file = openat(folder.fd(), kRocksDbBackupFile,
                          O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
  if (file >= 0 && close(file) == 0 && fsync(folder.fd()) == 0)
    return absl::OkStatus();
  return folder.SystemError("cannot write TRIVET_BACKUP", errno);
}

// The entry is durable before the file is deleted, so a crash loses no mark.
// The deletion is synced, so that no power cut marks a repaired store again.
inline absl::Status MoveRocksDbBackupMarkToEntry(RocksDbDatabase* database) {
  const RocksDbFolder& folder = database->folder();
  if (faccessat(folder.fd(), kRocksDbBackupFile, F_OK, 0) != 0) {
    if (errno == ENOENT) return absl::OkStatus();
    return folder.SystemError("cannot look for TRIVET_BACKUP", errno);
  }
  absl::Status status =
      database->Write({{std::string(embed::KeyValueStore::kBackupKey), ""}});
  if (!status.ok()) return status;
  if (unlinkat(folder.fd(), kRocksDbBackupFile, 0) == 0 &&
      fsync(folder.fd()) == 0)
    return absl::OkStatus();
  return folder.SystemError("cannot delete TRIVET_BACKUP", errno);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_BACKUP_MARK_H_

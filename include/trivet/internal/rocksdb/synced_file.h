// SPDX-License-Identifier: Apache-2.0
//
// RocksDbSyncedFile: the file TRIVET_SYNCED, which holds the sequence number of
// the last acknowledged write.
//
// RocksDB does not record how much of its write-ahead log was synced. It takes
// any damage in that log for a write that a power cut has torn, and drops the
// rest. The number in this file tells the two cases apart.
//
// The file is written after each sync of the log, and is never synced itself.
// Its number can therefore lag behind the database, which only weakens the
// check. It can never be ahead, which would raise a false alarm.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_INTERNAL_ROCKSDB_SYNCED_FILE_H_
#define TRIVET_INTERNAL_ROCKSDB_SYNCED_FILE_H_

#include <fcntl.h>
#include <sys/types.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"
#include "trivet/internal/rocksdb/folder.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RocksDbSyncedFile {
 public:
  explicit RocksDbSyncedFile(const RocksDbFolder* folder) : folder_(folder) {}
  RocksDbSyncedFile(const RocksDbSyncedFile&) = delete;
  RocksDbSyncedFile& operator=(const RocksDbSyncedFile&) = delete;

  ~RocksDbSyncedFile() {
    if (fd_ >= 0) close(fd_);
  }

  // Reads the number. A plain checkpoint has no such file, and a power cut can
  // leave the file empty or garbled, so all of those count as zero. After a
  // call with O_RDONLY, do not call Create or Record.
  absl::Status Load(int access = O_RDWR) {
    fd_ = openat(folder_->fd(), kName, access | O_CLOEXEC);
    if (fd_ < 0 && errno == ENOENT) return absl::OkStatus();
    std::string line(Encode(0).size(), '\0');
    if (fd_ < 0 || pread(fd_, line.data(), line.size(), 0) < 0) {
      return folder_->SystemError("cannot read TRIVET_SYNCED", errno);
    }
    uint64_t number = 0;
    if (absl::SimpleHexAtoi(line.substr(sizeof(kVersion) - 1, kDigits),
                            &number) &&
        line == Encode(number)) {
      sequence_ = number;
    }
    return absl::OkStatus();
  }

  uint64_t sequence() const { return sequence_; }

  // Fails if a database that ends at the sequence number `recovered` lacks
  // acknowledged writes.
  absl::Status CheckNothingIsLost(uint64_t recovered) const {
    if (recovered >= sequence_) return absl::OkStatus();
    return folder_->Error(
        absl::StatusCode::kDataLoss,
        absl::StrCat("acknowledged writes are lost: the database ends at "
                     "change ",
                     recovered, ", but ", sequence_,
                     " changes were synced; treat the disk as lost, or delete ",
                     kName, " to use the rest as an outdated backup"));
  }

  // Creates the file if it is missing. Call it before Record.
  absl::Status Create() {
    if (fd_ < 0) {
      fd_ = openat(folder_->fd(), kName, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    }
    if (fd_ >= 0 && Write()) return absl::OkStatus();
    return folder_->SystemError("cannot write TRIVET_SYNCED", errno);
  }

  // The changes up to `sequence` must be durable already.
  void Record(uint64_t sequence) {
    sequence_ = sequence;
    Write();  // After a failure, the file merely lags.
  }

 private:
  static constexpr char kName[] = "TRIVET_SYNCED";
  static constexpr char kVersion[] = "v1 ";
  static constexpr size_t kDigits = 16;

  // The complement reveals a torn or damaged line.
  static std::string Encode(uint64_t number) {
    return absl::StrCat(kVersion, absl::Hex(number, absl::kZeroPad16), " ",
                        absl::Hex(~number, absl::kZeroPad16), "\n");
  }

  bool Write() const {
    const std::string line = Encode(sequence_);
    return pwrite(fd_, line.data(), line.size(), 0) ==
           static_cast<ssize_t>(line.size());
  }

  const RocksDbFolder* const folder_;
  int fd_ = -1;
  uint64_t sequence_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_SYNCED_FILE_H_

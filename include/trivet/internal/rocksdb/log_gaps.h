// SPDX-License-Identifier: Apache-2.0
//
// CheckRocksDbLogHasNoGap: finds zeros amid the synced part of a write-ahead
// log.
//
// A log consists of blocks of 32 KiB. Where RocksDB finds zeros in place of a
// record, it takes the rest of the block for unused space. If the next block
// begins with a new record, recovery continues there without a complaint. The
// last write then survives, and so hides the loss of earlier writes.

#ifndef TRIVET_INTERNAL_ROCKSDB_LOG_GAPS_H_
#define TRIVET_INTERNAL_ROCKSDB_LOG_GAPS_H_

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ios>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"
#include "trivet/internal/rocksdb/folder.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A view of one block. Each record in it has a header with a checksum of four
// bytes, a length of two bytes, and a type of one byte.
class RocksDbLogBlock {
 public:
  static constexpr size_t kSize = 32768;

  explicit RocksDbLogBlock(std::string_view bytes) : bytes_(bytes) {}

  bool HasZerosForARecord() const {
    for (size_t record = 0; record + kHeaderSize <= bytes_.size();
         record += kHeaderSize + LengthOf(record)) {
      if (LengthOf(record) == 0 && TypeOf(record) == 0) return true;
    }
    return false;
  }

  // Returns whether the block begins with a batch whose sequence number is at
  // most `sequence`. That number is the first field of a batch.
  bool BeginsWithBatchUpTo(uint64_t sequence) const {
    if (bytes_.size() < kHeaderSize + sizeof(sequence)) return false;
    if (TypeOf(0) != kWholeBatch && TypeOf(0) != kFirstPart) return false;
    if (LengthOf(0) < sizeof(sequence)) return false;
    const uint64_t first = LittleEndian(kHeaderSize, sizeof(sequence));
    return first != 0 && first <= sequence;
  }

 private:
  static constexpr size_t kHeaderSize = 7;
  static constexpr uint64_t kWholeBatch = 1;
  static constexpr uint64_t kFirstPart = 2;

  uint64_t LengthOf(size_t record) const { return LittleEndian(record + 4, 2); }
  uint64_t TypeOf(size_t record) const { return LittleEndian(record + 6, 1); }

  uint64_t LittleEndian(size_t offset, size_t size) const {
    uint64_t number = 0;
    for (size_t i = size; i > 0; --i) {
      number = number << 8 | static_cast<unsigned char>(bytes_[offset + i - 1]);
    }
    return number;
  }

  const std::string_view bytes_;
};

// A gap counts only if a write up to the sequence number `synced` follows it,
// because a power cut can leave gaps among unsynced writes. If the file cannot
// be read, RocksDB's own recovery reports that.
inline absl::Status CheckRocksDbLogHasNoGap(const RocksDbFolder& folder,
                                            const std::filesystem::path& log,
                                            uint64_t synced) {
  std::ifstream file(folder.pinned_path() / log, std::ios::binary);
  std::string buffer(RocksDbLogBlock::kSize, '\0');
  bool has_gap = false;
  while (file) {
    file.read(buffer.data(), RocksDbLogBlock::kSize);
    const RocksDbLogBlock block(
        {buffer.data(), static_cast<size_t>(file.gcount())});
    if (has_gap && block.BeginsWithBatchUpTo(synced)) {
      return folder.Error(
          absl::StatusCode::kDataLoss,
          absl::StrCat("acknowledged writes are lost: a synced part of ",
                       log.string(),
                       " has been zeroed; treat the disk as lost"));
    }
    has_gap = has_gap || block.HasZerosForARecord();
  }
  return absl::OkStatus();
}

inline absl::Status CheckRocksDbLogsHaveNoGap(const RocksDbFolder& folder,
                                              uint64_t synced) {
  const absl::StatusOr<RocksDbFolder::Contents> contents = folder.List();
  if (!contents.ok()) return contents.status();
  absl::Status status;
  for (const std::filesystem::path& log : contents->logs)
    status.Update(CheckRocksDbLogHasNoGap(folder, log, synced));
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_LOG_GAPS_H_

// SPDX-License-Identifier: Apache-2.0
//
// Encodes and decodes a segment file of the log. DESIGN.md specifies the
// format.
//
//   +--------+-------+-------+------+-------+---------------------------+
//   | header | frame | frame | mark | frame | zeros to the file's end   |
//   +--------+-------+-------+------+-------+---------------------------+
//
// A frame holds the records of one write under one checksum. A mark is a frame
// without records, written after a sync to record how far the log is durable.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_FILE_SEGMENT_H_
#define TRIVET_SRC_ADAPTERS_FILE_SEGMENT_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/file/directory.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr size_t kSegmentHeaderSize = 96;
inline constexpr size_t kFrameHeaderSize = 40;
inline constexpr size_t kFrameAlignment = 8;
inline constexpr size_t kLogIdSize = 32;
inline constexpr uint64_t kNumberMax = INT64_MAX;  // Of segments and records.

// The header is durable before the segment gets its final name.
struct SegmentHeader {
  std::string log_id;         // kLogIdSize hexadecimal digits.
  bool starts_log = false;    // Whether it replaces all segments before it.
  uint64_t number = 0;        // As in its name.
  uint64_t size = 0;          // The file size in bytes.
  Epoch epoch = 0;            // The last one claimed.
  LogIndex first_index = 0;   // Of its first record, if it gets any.
  LogIndex synced_index = 0;  // The last record durable when it was named.
};

std::string EncodeSegmentHeader(const SegmentHeader& header);

// Fails with kDataLoss if the file is corrupt or not a segment, and with
// kUnimplemented if it has a newer format.
absl::StatusOr<SegmentHeader> ReadSegmentHeader(const File& file);

struct FrameHeader {
  uint32_t body_size = 0;
  uint32_t records = 0;       // 0 for a mark.
  LogIndex first_index = 0;   // Of its first record, or of the next one.
  LogIndex synced_index = 0;  // The last record known to be durable.
  LogIndex first_needed = 0;  // Earlier records may be discarded.
};

// Encodes the header, body and padding of the frame at `offset`. The checksum
// covers the position, so the frame is invalid anywhere else and in any other
// log. `header.body_size` is taken from `body`.
std::string EncodeFrame(const SegmentHeader& segment, uint64_t offset,
                        FrameHeader header, std::string_view body);

// The bytes a frame takes in the file.
constexpr uint64_t FrameSize(uint64_t body_size) {
  return (kFrameHeaderSize + body_size + kFrameAlignment - 1) /
         kFrameAlignment * kFrameAlignment;
}

struct Frame {
  FrameHeader header;
  std::string_view body;  // Records, each a varint length and its bytes.
};

// Reads the frames of a segment in order.
class SegmentReader {
 public:
  // Reads up to `end`, the file's size or less.
  SegmentReader(std::shared_ptr<const File> file, SegmentHeader segment,
                uint64_t end);

  // Reads the next frame, which stays valid until the next call. Returns false
  // if no valid frame starts at offset().
  absl::StatusOr<bool> Next(Frame* frame);

  // Returns the highest synced_index in any frame header at or after offset(),
  // or 0. The bodies may be torn, because a header is written only after the
  // sync that it records.
  absl::StatusOr<LogIndex> SyncedFromHere();

  uint64_t offset() const { return offset_; }
  const SegmentHeader& segment() const { return segment_; }
  const std::string& path() const { return file_->path(); }

 private:
  // Returns `size` bytes at `offset`. REQUIRES: they lie before `end_`.
  absl::StatusOr<std::string_view> Bytes(uint64_t offset, size_t size);

  const std::shared_ptr<const File> file_;
  const SegmentHeader segment_;
  const uint64_t end_;
  uint64_t offset_ = kSegmentHeaderSize;
  uint64_t buffer_offset_ = 0;
  std::string buffer_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_FILE_SEGMENT_H_

// SPDX-License-Identifier: Apache-2.0
//
// The frame around each value that this module stores. A value consists of four
// bytes that name its format (the magic), the body, and the little-endian
// CRC-32C of the magic and the body.

#ifndef TRIVET_SRC_PARTS_SHARDS_TABLE_FRAME_H_
#define TRIVET_SRC_PARTS_SHARDS_TABLE_FRAME_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Appends the checksum to `bytes`, which must hold the magic and the body.
inline std::string WithChecksum(std::string bytes) {
  ByteWriter(&bytes).U32(Crc32c(bytes));
  return bytes;
}

// Returns a reader of the body of `value`. If `value` is damaged, that reader
// is already in the failed state. Fails with kUnimplemented if the checksum is
// right, but the value does not start with `magic`.
inline absl::StatusOr<ByteReader> ReadFrame(std::string_view magic,
                                            std::string_view value) {
  ByteReader whole(value);
  const std::string_view checked = whole.Raw(value.size() - sizeof(uint32_t));
  ByteReader reader(checked);
  if (whole.U32() != Crc32c(checked)) reader.Fail();
  if (reader.Raw(magic.size()) == magic || !reader.ok()) return reader;
  return absl::UnimplementedError(
      "a newer version of trivet wrote it; upgrade this one");
}

// Reads a varint, and fails `reader` unless the number is below `end`.
template <typename Number>
Number ReadBelow(uint64_t end, ByteReader* reader) {
  const uint64_t value = reader->Varint();
  if (value >= end) reader->Fail();
  return static_cast<Number>(reader->ok() ? value : 0);
}

// Checks the frame, and decodes the body with `read_body`. Returns a default
// Value if the register was never written.
template <typename Value, typename ReadBody>
absl::StatusOr<Value> DecodeRegister(std::string_view magic,
                                     const VersionedValue& stored,
                                     ReadBody read_body) {
  Value value{};
  if (stored.version == 0) return value;
  absl::StatusOr<ByteReader> reader = ReadFrame(magic, stored.value);
  if (!reader.ok()) return reader.status();
  read_body(*reader, value);
  if (reader->Finished()) return value;
  return absl::DataLossError(
      "it is damaged, or another program uses this key; write its last good "
      "value back");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_TABLE_FRAME_H_

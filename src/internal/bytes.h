// SPDX-License-Identifier: Apache-2.0
//
// ByteWriter and ByteReader: the binary encoding of trivet's stored records and
// messages.
//
//   std::string bytes;
//   ByteWriter writer(&bytes);
//   writer.U32(7);
//   writer.Bytes("name");
//
//   ByteReader reader(bytes);
//   const uint32_t number = reader.U32();
//   const std::string_view name = reader.Bytes(kNameSizeMax);
//   if (!reader.Finished()) return absl::DataLossError("...");
//
// Fixed-width integers are little-endian. A varint is LEB128; the reader
// accepts only the shortest form, so each value has one encoding. A byte string
// is a varint length followed by the bytes.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_INTERNAL_BYTES_H_
#define TRIVET_SRC_INTERNAL_BYTES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr size_t kVarintSizeMax = 10;

template <typename T>
void StoreLittleEndian(T value, char* to) {
  for (size_t i = 0; i < sizeof(T); ++i)
    to[i] = static_cast<char>(static_cast<uint64_t>(value) >> (8 * i) & 0xFF);
}

// Appends to a string, which it does not own.
class ByteWriter {
 public:
  explicit ByteWriter(std::string* out) : out_(out) {}

  void U8(uint8_t value) { out_->push_back(static_cast<char>(value)); }
  void U32(uint32_t value) { Fixed(value); }
  void U64(uint64_t value) { Fixed(value); }

  void Varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7) {
      out_->push_back(static_cast<char>((value & 0x7F) | 0x80));
    }
    out_->push_back(static_cast<char>(value));
  }

  void Bytes(std::string_view bytes) {
    Varint(bytes.size());
    Raw(bytes);
  }

  // Appends `bytes` without a length prefix.
  void Raw(std::string_view bytes) { out_->append(bytes); }

 private:
  template <typename T>
  void Fixed(T value) {
    char bytes[sizeof(T)];
    StoreLittleEndian(value, bytes);
    out_->append(bytes, sizeof(T));
  }

  std::string* out_;
};

// Reads from bytes that it does not own, and never allocates. After a truncated
// or malformed field, every read returns zero or an empty view, so one check of
// ok() or Finished() at the end is enough.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  uint8_t U8() { return Fixed<uint8_t>(); }
  uint32_t U32() { return Fixed<uint32_t>(); }
  uint64_t U64() { return Fixed<uint64_t>(); }

  uint64_t Varint() {
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      const uint64_t byte = U8();
      value |= (byte & 0x7F) << shift;
      if (byte < 0x80) {
        const bool padded = byte == 0 && shift > 0;
        const bool too_large = shift == 63 && byte > 1;
        if (padded || too_large) Fail();
        return ok_ ? value : 0;
      }
    }
    Fail();
    return 0;
  }

  // Fails if the length prefix exceeds `size_max`.
  std::string_view Bytes(size_t size_max) {
    const uint64_t size = Varint();
    if (size > size_max) Fail();
    return Raw(ok_ ? static_cast<size_t>(size) : 0);
  }

  std::string_view Raw(size_t size) {
    if (size > rest_.size()) Fail();
    if (!ok_) return {};
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }

  bool ok() const { return ok_; }

  // Returns whether all reads succeeded and consumed the whole input.
  bool Finished() const { return ok_ && rest_.empty(); }

  std::string_view rest() const { return rest_; }
  size_t remaining() const { return rest_.size(); }

  // Marks the input as invalid, for example after an out-of-range value.
  void Fail() {
    ok_ = false;
    rest_ = {};
  }

 private:
  template <typename T>
  T Fixed() {
    const std::string_view bytes = Raw(sizeof(T));
    uint64_t value = 0;
    for (size_t i = 0; i < bytes.size(); ++i) {
      value |= static_cast<uint64_t>(static_cast<unsigned char>(bytes[i]))
               << (8 * i);
    }
    return static_cast<T>(value);
  }

  std::string_view rest_;
  bool ok_ = true;
};

// Encodes a number for a server's protocol. trivet's own formats are
// little-endian.
inline std::string ToBigEndian(uint64_t value, size_t size) {
  std::string bytes(size, '\0');
  for (; size > 0; value >>= 8) bytes[--size] = static_cast<char>(value & 0xFF);
  return bytes;
}

inline uint64_t FromBigEndian(std::string_view bytes) {
  uint64_t value = 0;
  for (const char byte : bytes)
    value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_BYTES_H_

// SPDX-License-Identifier: Apache-2.0
//
// Seal and Unseal: encode and decode stored entries and the messages between
// nodes. A struct lists its fields in a static method Fields. Numbers are
// varints, strings and lists start with their size, and the encoding ends with
// a CRC-32C.
//
// Before you add a field, read "Extending a format" in
// src/parts/embed/DESIGN.md.

#ifndef TRIVET_SRC_PARTS_EMBED_JOURNAL_FIELDS_H_
#define TRIVET_SRC_PARTS_EMBED_JOURNAL_FIELDS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Lists the fields of T. Public structs have no Fields method, so they
// specialize this template instead.
template <typename T>
struct FieldsOf {
  template <typename Self, typename Visitor>
  static void Visit(Self& self, Visitor& visit) {
    T::Fields(self, visit);
  }
};

class FieldWriter {
 public:
  explicit FieldWriter(std::string* out) : writer_(out) {}

  template <typename... T>
  void operator()(const T&... fields) {
    (Write(fields), ...);
  }
  template <typename... T>
  void Appended(const T&... fields) {
    (*this)(fields...);
  }

 private:
  void Write(uint64_t number) { writer_.Varint(number); }
  void Write(bool flag) { writer_.U8(flag ? 1 : 0); }
  void Write(const std::string& bytes) { writer_.Bytes(bytes); }
  void Write(TxnNumber number) { (*this)(number.epoch, number.sequence); }
  template <typename T>
  void Write(const std::optional<T>& value) {
    Write(value.has_value());
    if (value.has_value()) Write(*value);
  }
  template <typename T>
  void Write(const std::map<std::string, T>& entries) {
    writer_.Varint(entries.size());
    for (const auto& [key, value] : entries) (*this)(key, value);
  }
  void Write(const std::vector<std::string>& list) { WriteList(list); }
  void Write(const std::set<std::string>& list) { WriteList(list); }
  template <typename List>
  void WriteList(const List& list) {
    writer_.Varint(list.size());
    for (const std::string& bytes : list) Write(bytes);
  }
  template <typename T>
  void Write(const T& value) {
    if constexpr (std::is_class_v<T>) {
      FieldsOf<T>::Visit(value, *this);
    } else {
      Write(uint64_t{static_cast<std::make_unsigned_t<T>>(value)});
    }
  }

  internal::ByteWriter writer_;
};

class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : reader_(bytes) {}

  template <typename... T>
  void operator()(T&... fields) {
    (Read(fields), ...);
  }
  // Reads the last fields of the outermost struct, which an earlier release did
  // not write. If they are missing, they keep their defaults.
  template <typename... T>
  void Appended(T&... fields) {
    if (!Finished()) (*this)(fields...);
  }
  bool ok() const { return reader_.ok(); }
  bool Finished() const { return reader_.Finished(); }

 private:
  void Read(uint64_t& number) { number = reader_.Varint(); }
  void Read(bool& flag) { flag = reader_.U8() != 0; }
  void Read(std::string& bytes) { bytes = reader_.Bytes(reader_.remaining()); }
  void Read(TxnNumber& number) { (*this)(number.epoch, number.sequence); }
  template <typename T>
  void Read(std::optional<T>& value) {
    value.reset();
    if (reader_.U8() != 0) Read(value.emplace());
  }
  template <typename T>
  void Read(std::map<std::string, T>& entries) {
    for (uint64_t left = reader_.Varint(); left > 0 && reader_.ok(); --left) {
      std::string key;
      Read(key);
      Read(entries[key]);
    }
  }
  void Read(std::vector<std::string>& list) { ReadList(list); }
  void Read(std::set<std::string>& list) { ReadList(list); }
  template <typename List>
  void ReadList(List& list) {
    for (uint64_t left = reader_.Varint(); left > 0 && reader_.ok(); --left)
      list.insert(list.end(), std::string(reader_.Bytes(reader_.remaining())));
  }
  template <typename T>
  void Read(T& value) {
    if constexpr (std::is_class_v<T>) {
      FieldsOf<T>::Visit(value, *this);
    } else {
      value = static_cast<T>(reader_.Varint());
    }
  }

  internal::ByteReader reader_;
};

// The checksum also covers `key`, so a value that is stored under the wrong key
// counts as damaged.
template <typename T>
std::string Seal(const T& value, std::string_view key = {}) {
  std::string bytes;
  bytes.reserve(120);  // Enough for most entries.
  FieldWriter{&bytes}(value);
  internal::ByteWriter(&bytes).U32(
      internal::ExtendCrc32c(internal::Crc32c(key), bytes));
  return bytes;
}

// Returns whether the checksum of `bytes` is right, without decoding them.
inline bool IsIntact(std::string_view bytes, std::string_view key = {}) {
  if (bytes.size() < 4) return false;
  const std::string_view body = bytes.substr(0, bytes.size() - 4);
  return internal::ByteReader(bytes.substr(body.size())).U32() ==
         internal::ExtendCrc32c(internal::Crc32c(key), body);
}

// Returns nullopt if `bytes` is damaged. Skips any bytes after the last known
// field, so that a later release can append fields.
template <typename T>
std::optional<T> Unseal(std::string_view bytes, std::string_view key = {}) {
  if (!IsIntact(bytes, key)) return std::nullopt;
  const std::string_view body = bytes.substr(0, bytes.size() - 4);
  T value;
  FieldReader reader(body);  // NOLINT(misc-const-correctness): it advances.
  reader(value);
  if (!reader.ok()) return std::nullopt;
  return value;
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_JOURNAL_FIELDS_H_

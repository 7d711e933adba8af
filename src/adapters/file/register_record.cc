// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/file/register_record.h"

#include <optional>
#include <string>
#include <string_view>

#include "src/internal/bytes.h"
#include "trivet/adapters/file/file_versioned_store.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Starts every record, so that another kind of log is not mistaken for a store.
constexpr std::string_view kTag = "TVR1";

}  // namespace

std::string EncodeRegister(std::string_view key, const VersionedValue& value) {
  std::string record;
  ByteWriter writer(&record);
  writer.Raw(kTag);
  writer.U64(value.version);
  writer.Bytes(key);
  writer.Bytes(value.value);
  return record;
}

std::optional<RegisterRecord> DecodeRegister(std::string_view record) {
  ByteReader reader(record);
  if (reader.Raw(kTag.size()) != kTag) return std::nullopt;
  RegisterRecord found;
  found.value.version = reader.U64();
  found.key = reader.Bytes(FileVersionedStore::kKeySizeMax);
  found.value.value = reader.Bytes(FileVersionedStore::kValueSizeMax);
  if (!reader.Finished() || found.value.version == 0) return std::nullopt;
  return found;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

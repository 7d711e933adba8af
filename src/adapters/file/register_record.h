// SPDX-License-Identifier: Apache-2.0
//
// The log record that FileVersionedStore writes for each version of a register:
//
//   "TVR1" | u64 version | bytes key | bytes value
//
// Thread safety: pure functions.

#ifndef TRIVET_SRC_ADAPTERS_FILE_REGISTER_RECORD_H_
#define TRIVET_SRC_ADAPTERS_FILE_REGISTER_RECORD_H_

#include <optional>
#include <string>
#include <string_view>

#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct RegisterRecord {
  std::string key;
  VersionedValue value;
};

TRIVET_EXPORT std::string EncodeRegister(std::string_view key,
                                         const VersionedValue& value);

// Returns nullopt for a malformed record. Each register has exactly one valid
// encoding.
TRIVET_EXPORT std::optional<RegisterRecord> DecodeRegister(
    std::string_view record);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_FILE_REGISTER_RECORD_H_

// SPDX-License-Identifier: Apache-2.0
//
// CRC-32C (Castagnoli polynomial 0x1EDC6F41, reflected; RFC 3720, appendix
// B.4), using SSE 4.2 where available.

#ifndef TRIVET_SRC_INTERNAL_CRC32C_H_
#define TRIVET_SRC_INTERNAL_CRC32C_H_

#include <cstdint>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Given `crc`, the checksum of a prefix, returns the checksum of that prefix
// followed by `bytes`. The empty prefix has checksum 0.
TRIVET_EXPORT uint32_t ExtendCrc32c(uint32_t crc, std::string_view bytes);

inline uint32_t Crc32c(std::string_view bytes) {
  return ExtendCrc32c(0, bytes);
}

// The table-driven fallback, exposed so that tests can compare the two.
TRIVET_EXPORT uint32_t ExtendCrc32cPortable(uint32_t crc,
                                            std::string_view bytes);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_CRC32C_H_

// SPDX-License-Identifier: Apache-2.0
//
// MD5 (RFC 1321) for the ketama placements. Do not use it for security.

#ifndef TRIVET_SRC_RING_MD5_H_
#define TRIVET_SRC_RING_MD5_H_

#include <array>
#include <cstdint>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the digest as four little-endian words.
TRIVET_EXPORT std::array<uint32_t, 4> Md5(std::string_view bytes);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_MD5_H_

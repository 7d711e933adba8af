// SPDX-License-Identifier: Apache-2.0
//
// Compiler hints and instructions that standard C++17 lacks. The results are
// the same with and without the GNU extensions. With the extensions, this file
// must need no library, because a test compiles parts of the ring on their own
// for other processors.

#ifndef TRIVET_SRC_INTERNAL_COMPILER_H_
#define TRIVET_SRC_INTERNAL_COMPILER_H_

#include <cstdint>

#include "trivet/config.h"

// A test defines this macro as 0, to compile the portable code.
#if !defined(TRIVET_HAS_GNU_EXTENSIONS) && defined(__GNUC__)
#define TRIVET_HAS_GNU_EXTENSIONS 1
#endif

#if TRIVET_HAS_GNU_EXTENSIONS
#define TRIVET_PREFETCH(...) __builtin_prefetch(__VA_ARGS__)
#define TRIVET_ASSUME(holds) ((holds) ? void() : __builtin_unreachable())
#else
#include <tuple>

#include "absl/numeric/bits.h"
#define TRIVET_PREFETCH(...) static_cast<void>(std::make_tuple(__VA_ARGS__))
#define TRIVET_ASSUME(holds) static_cast<void>(holds)
#endif

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// REQUIRES: `bits` is not 0.
inline int TrailingZeros(uint64_t bits) {
#if TRIVET_HAS_GNU_EXTENSIONS
  return __builtin_ctzll(bits);
#else
  return absl::countr_zero(bits);
#endif
}

// REQUIRES: `bits` is not 0.
inline int LeadingZeros(uint64_t bits) {
#if TRIVET_HAS_GNU_EXTENSIONS
  return __builtin_clzll(bits);
#else
  return absl::countl_zero(bits);
#endif
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_COMPILER_H_

// SPDX-License-Identifier: Apache-2.0
//
// A Line holds the points of one short arc of the circle in one cache line.
//
// Multiplying a token by the number of lines gives the index of its line.
// Tokens are uniform, so the next 16 bits nearly always determine the slot:
//
//   token x lines  =  [ line: 64 bits ][ suffix: 16 bits ][ unused: 48 bits ]
//
//   suffixes   01a2  3c40  d9ff  ffff  ffff  ...   ascending; ffff: free
//   owners        7     2     7     4     4  ...
//              `- its points -'  `- free slots: the owner of the next
//                                   point, which is on a later line
//
// A token belongs to the owner of the first suffix that is not below its own.
// The result is ambiguous if the suffixes are equal or the token is past the
// last slot; the caller then searches the full tokens. The suffix ffff of a
// real point is stored as fffe. That is safe because every lookup that it
// affects is ambiguous.

#ifndef TRIVET_SRC_RING_LINE_H_
#define TRIVET_SRC_RING_LINE_H_

#include <cstddef>
#include <cstdint>

#include "absl/numeric/int128.h"
#include "src/internal/compiler.h"
#include "src/ring/instruction_set.h"
#include "trivet/config.h"

#if TRIVET_HAS_GNU_EXTENSIONS && defined(__SSE2__)
#include <immintrin.h>
#elif TRIVET_HAS_GNU_EXTENSIONS && defined(__aarch64__)
#include <arm_neon.h>
#endif

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr size_t kLineSize = 64;
inline constexpr uint16_t kFreeSuffix = 0xffff;

// `Owner` is as narrow as the number of nodes allows, so that more points fit.
template <typename Owner>
struct alignas(kLineSize) Line {
  static constexpr size_t kSlots =
      kLineSize / (sizeof(uint16_t) + sizeof(Owner));

  uint16_t suffixes[kSlots];
  Owner owners[kSlots];
};

struct Location {
  size_t line;
  uint16_t suffix;
};

inline Location Locate(uint64_t token, size_t lines) {
  const absl::uint128 product = absl::uint128(token) * lines;
  return {static_cast<size_t>(absl::Uint128High64(product)),
          static_cast<uint16_t>(absl::Uint128Low64(product) >> 48)};
}

// Whether the line alone cannot tell the owner, so that the caller must search
// the full tokens. `slot` is the result of SlotOf.
template <typename Owner>
bool IsAmbiguous(const Line<Owner>& line, size_t slot, uint16_t suffix) {
  return slot == Line<Owner>::kSlots || line.suffixes[slot] == suffix;
}

// Returns the first slot with a suffix >= `suffix`, or Line::kSlots if there is
// none. This is the portable version; SlotOf uses SIMD where available.
template <typename Owner>
size_t ScalarSlotOf(const Line<Owner>& line, uint16_t suffix) {
  size_t below = 0;
  for (const uint16_t other : line.suffixes) below += other < suffix ? 1 : 0;
  return below;
}

#if TRIVET_HAS_GNU_EXTENSIONS && defined(__SSE2__)

// Compares 16 suffixes at once. A saturating subtraction yields zero for those
// that are >= `suffix`. Setting bit kSlots hides lanes past the last slot.
template <typename Owner>
size_t SlotOf(const Line<Owner>& line, uint16_t suffix) {
  const auto* const halves = reinterpret_cast<const __m128i*>(&line);
  const __m128i wanted = _mm_set1_epi16(static_cast<int16_t>(suffix));
  const auto not_below = [&](const __m128i* half) {
    return _mm_cmpeq_epi16(_mm_subs_epu16(wanted, _mm_load_si128(half)),
                           _mm_setzero_si128());
  };
  const auto slots = static_cast<unsigned>(_mm_movemask_epi8(
      _mm_packs_epi16(not_below(halves), not_below(halves + 1))));
  return static_cast<unsigned>(
      __builtin_ctz(slots | 1U << Line<Owner>::kSlots));
}

#if defined(TRIVET_TARGET_AVX2)
// SlotOf with one comparison for all 16 suffixes.
TRIVET_TARGET_AVX2 inline size_t SlotOnAvx2(const Line<uint16_t>& line,
                                            uint16_t suffix) {
  const __m256i wanted = _mm256_set1_epi16(static_cast<int16_t>(suffix));
  const __m256i suffixes =
      _mm256_load_si256(reinterpret_cast<const __m256i*>(&line));
  const auto not_below = static_cast<unsigned>(_mm256_movemask_epi8(
      _mm256_cmpeq_epi16(_mm256_min_epu16(wanted, suffixes), wanted)));
  return _tzcnt_u32(not_below) / 2;  // Two bits for each slot.
}
#endif

#elif TRIVET_HAS_GNU_EXTENSIONS && defined(__aarch64__)

// As for SSE2, but the mask has four bits per slot.
template <typename Owner>
size_t SlotOf(const Line<Owner>& line, uint16_t suffix) {
  const uint16x8_t wanted = vdupq_n_u16(suffix);
  const auto not_below = [&](const uint16_t* half) {
    return vmovn_u16(vcgeq_u16(vld1q_u16(half), wanted));
  };
  const auto* const halves = reinterpret_cast<const uint16_t*>(&line);
  const uint8x16_t bytes =
      vcombine_u8(not_below(halves), not_below(halves + 8));
  const uint64_t nibbles = vget_lane_u64(
      vreinterpret_u64_u8(vshrn_n_u16(vreinterpretq_u16_u8(bytes), 4)), 0);
  constexpr size_t kSlots = Line<Owner>::kSlots;
  if constexpr (kSlots == 16) {
    return nibbles == 0 ? kSlots
                        : static_cast<size_t>(__builtin_ctzll(nibbles)) / 4;
  } else {
    return static_cast<size_t>(
               __builtin_ctzll(nibbles | uint64_t{1} << (4 * kSlots))) /
           4;
  }
}

#else

template <typename Owner>
size_t SlotOf(const Line<Owner>& line, uint16_t suffix) {
  return ScalarSlotOf(line, suffix);
}

#endif

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_LINE_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/ring/crc32.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "src/ring/instruction_set.h"

#if defined(TRIVET_TARGET_PCLMUL)
#include <immintrin.h>
#endif

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Entry b is the CRC state after processing byte b from state 0.
constexpr std::array<uint32_t, 256> MakeTable() {
  constexpr uint32_t kPolynomial = 0xEDB88320;  // Reflected.
  std::array<uint32_t, 256> table{};
  for (uint32_t byte = 0; byte < 256; ++byte) {
    uint32_t state = byte;
    for (int bit = 0; bit < 8; ++bit)
      state = (state >> 1) ^ ((state & 1) != 0 ? kPolynomial : 0);
    table[byte] = state;
  }
  return table;
}

constexpr auto kTable = MakeTable();

uint32_t ExtendByTable(uint32_t crc, std::string_view bytes) {
  uint32_t state = ~crc;
  for (const char byte : bytes)
    state = (state >> 8) ^ kTable[(state ^ static_cast<uint8_t>(byte)) & 0xFF];
  return ~state;
}

#if defined(TRIVET_TARGET_PCLMUL)

constexpr size_t kCrcWordSize = sizeof(uint64_t);

uint64_t CrcWordAt(std::string_view bytes, size_t offset) {
  uint64_t word;
  std::memcpy(&word, bytes.data() + offset, sizeof(word));
  return word;
}

__m128i InLowHalf(uint64_t word) {
  return _mm_cvtsi64_si128(static_cast<int64_t>(word));
}

// Returns the carry-less product of `factor` and the low half of `halves`.
TRIVET_TARGET_PCLMUL __m128i LowHalfTimes(__m128i halves, uint64_t factor) {
  return _mm_clmulepi64_si128(halves, InLowHalf(factor), 0);
}

__m128i HighHalfOf(__m128i halves) { return _mm_srli_si128(halves, 8); }

// Processes eight bytes with each multiplication, and reads no table.
// REQUIRES: bytes.size() >= kCrcWordSize.
// Source: Gopal et al., "Fast CRC Computation for Generic Polynomials Using
// PCLMULQDQ Instruction", Intel, 2009.
TRIVET_TARGET_PCLMUL uint32_t ExtendByMultiplying(uint32_t crc,
                                                  std::string_view bytes) {
  // The bits are reflected, and P is the CRC's polynomial.
  constexpr uint64_t kFold = 0xccaa009e;              // x^95 mod P
  constexpr uint64_t kQuotient = 0xb4e5b025f7011641;  // x^95 / P
  constexpr uint64_t kDivisor = 0x1db710641;          // P

  // The first word takes 1 to 8 bytes, so that only whole words remain. Zeros
  // in front of those bytes do not change the remainder. The state is added to
  // the first four bytes, so a part of it may belong to the second word.
  const uint64_t state = ~crc;
  const size_t head_size = (bytes.size() - 1) % kCrcWordSize + 1;
  const size_t head_bits = 8 * head_size;
  const uint64_t head = (CrcWordAt(bytes, 0) ^ state) << (64 - head_bits);
  const uint64_t state_after_head = head_bits < 64 ? state >> head_bits : 0;

  // The low half of `pending` is the word to fold next. The high half is the
  // carry from the earlier words, which is XORed into the following word.
  __m128i pending =
      _mm_unpacklo_epi64(InLowHalf(head), InLowHalf(state_after_head));
  for (size_t at = head_size; at < bytes.size(); at += kCrcWordSize) {
    const __m128i next =
        _mm_xor_si128(HighHalfOf(pending), InLowHalf(CrcWordAt(bytes, at)));
    pending = _mm_xor_si128(LowHalfTimes(pending, kFold), next);
  }

  // Barrett reduction leaves the remainder in the high half.
  const __m128i quotient = LowHalfTimes(pending, kQuotient);
  pending = _mm_xor_si128(pending, LowHalfTimes(quotient, kDivisor));
  return ~static_cast<uint32_t>(_mm_cvtsi128_si32(HighHalfOf(pending)));
}

#endif

}  // namespace

uint32_t ExtendCrc32(uint32_t crc, std::string_view bytes) {
#if defined(TRIVET_TARGET_PCLMUL)
  if (bytes.size() >= kCrcWordSize && HasPclmul())
    return ExtendByMultiplying(crc, bytes);
#endif
  return ExtendByTable(crc, bytes);
}

uint32_t ExtendCrc32ByTable(uint32_t crc, std::string_view bytes) {
  return ExtendByTable(crc, bytes);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

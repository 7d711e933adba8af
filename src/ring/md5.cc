// SPDX-License-Identifier: Apache-2.0

#include "src/ring/md5.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "src/internal/compiler.h"
#include "src/ring/instruction_set.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kBlockSize = 64;
constexpr size_t kBlockWords = 16;

constexpr std::array<uint32_t, 4> kStart = {0x67452301, 0xefcdab89, 0x98badcfe,
                                            0x10325476};

// floor(2^32 x |sin(i + 1)|), i = 0 .. 63.
constexpr std::array<uint32_t, 64> kSines = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a,
    0xa8304613, 0xfd469501, 0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be,
    0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821, 0xf61e2562, 0xc040b340,
    0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8,
    0x676f02d9, 0x8d2a4c8a, 0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c,
    0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70, 0x289b7ec6, 0xeaa127fa,
    0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92,
    0xffeff47d, 0x85845dd1, 0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1,
    0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
};

// MD5's words are little-endian.
uint32_t InMachineOrder(uint32_t word) {
  const auto* const bytes = reinterpret_cast<const unsigned char*>(&word);
  return uint32_t{bytes[0]} | uint32_t{bytes[1]} << 8 |
         uint32_t{bytes[2]} << 16 | uint32_t{bytes[3]} << 24;
}

// A message is padded with a 1 bit, zeros, and its length in 8 bytes.
size_t BlocksOf(std::string_view bytes) {
  return (bytes.size() + 8) / kBlockSize + 1;
}

// Writes the kBlockWords words of one block of the padded message.
inline void ReadBlock(std::string_view bytes, size_t block, uint32_t* words) {
  std::memset(words, 0, kBlockSize);
  const size_t from = block * kBlockSize;
  if (from < bytes.size())
    std::memcpy(words, &bytes[from], std::min(kBlockSize, bytes.size() - from));
  if (block == bytes.size() / kBlockSize)
    reinterpret_cast<unsigned char*>(words)[bytes.size() - from] = 0x80;
  for (size_t i = 0; i < kBlockWords; ++i) words[i] = InMachineOrder(words[i]);
  if (block + 1 == BlocksOf(bytes)) {
    const uint64_t bits = uint64_t{bytes.size()} * 8;
    words[14] = static_cast<uint32_t>(bits);
    words[15] = static_cast<uint32_t>(bits >> 32);
  }
}

// The 64 steps for one block. Word is uint32_t or Lanes. It is always inlined,
// so that it is compiled for the caller's instruction set.
template <typename Word>
[[gnu::always_inline]] inline void AddBlock(const Word* words, Word* state) {
  // By round: the word of step i is (kFirst + kStride x i) mod 16.
  constexpr size_t kFirst[] = {0, 1, 5, 0};
  constexpr size_t kStride[] = {1, 5, 3, 7};
  constexpr int kRotations[4][4] = {
      {7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};
  Word a = state[0];
  Word b = state[1];
  Word c = state[2];
  Word d = state[3];
#pragma GCC unroll 64
  for (size_t i = 0; i < kSines.size(); ++i) {
    const size_t round = i / 16;
    // `b` is the result of the previous step, so it is used last.
    Word sum = a + words[(kFirst[round] + kStride[round] * i) % 16] + kSines[i];
    if (round == 0) sum += d ^ (b & (c ^ d));
    if (round == 1) sum = (sum + (c & ~d)) + (b & d);
    if (round == 2) sum += b ^ (c ^ d);
    if (round == 3) sum += c ^ (b | ~d);
    const int bits = kRotations[round][i % 4];
    a = d;
    d = c;
    c = b;
    b += (sum << bits) | (sum >> (32 - bits));
  }
  state[0] += a;
  state[1] += b;
  state[2] += c;
  state[3] += d;
}

#if TRIVET_HAS_GNU_EXTENSIONS
constexpr size_t kLanes = 16;

// One word of each of kLanes keys. With AVX2 it fills two registers, and the
// processor works on one while it waits for the other.
using Lanes = uint32_t __attribute__((vector_size(4 * kLanes)));

// Md5FirstWords for at most kLanes keys. All lanes run for as many blocks as
// the longest key has, and each key's word is taken after its last block.
[[gnu::always_inline]] inline void HashInLanes(const std::string_view* keys,
                                               size_t count, uint32_t* firsts) {
  constexpr size_t kBlocksMax = 5;  // Enough for memcached's 250 bytes.
  size_t blocks = 0;
  for (size_t lane = 0; lane < count; ++lane) {
    if (BlocksOf(keys[lane]) > kBlocksMax)
      // Hash a long key separately, because it would delay all other lanes.
      firsts[lane] = Md5(keys[lane])[0];
    else
      blocks = std::max(blocks, BlocksOf(keys[lane]));
  }
  Lanes state[4];
  for (size_t i = 0; i < kStart.size(); ++i) state[i] = Lanes{} + kStart[i];
  uint32_t by_key[kLanes][kBlockWords] = {};
  for (size_t block = 0; block < blocks; ++block) {
    for (size_t lane = 0; lane < count; ++lane)
      ReadBlock(keys[lane], block, by_key[lane]);
    Lanes words[kBlockWords];
    for (size_t i = 0; i < kBlockWords; ++i) {
      for (size_t lane = 0; lane < kLanes; ++lane)
        words[i][lane] = by_key[lane][i];
    }
    AddBlock(words, state);
    for (size_t lane = 0; lane < count; ++lane) {
      if (block + 1 == BlocksOf(keys[lane])) firsts[lane] = state[0][lane];
    }
  }
}

using LaneFunction = void(const std::string_view*, size_t, uint32_t*);

void HashOnBaseline(const std::string_view* keys, size_t count,
                    uint32_t* firsts) {
  HashInLanes(keys, count, firsts);
}

#if defined(TRIVET_TARGET_AVX2)
TRIVET_TARGET_AVX2 void HashOnAvx2(const std::string_view* keys, size_t count,
                                   uint32_t* firsts) {
  HashInLanes(keys, count, firsts);
}
#endif

LaneFunction* LaneFunctionFor([[maybe_unused]] InstructionSet set) {
#if defined(TRIVET_TARGET_AVX2)
  if (set == InstructionSet::kAvx2) return &HashOnAvx2;
#endif
  return &HashOnBaseline;
}
#endif

}  // namespace

std::array<uint32_t, 4> Md5(std::string_view bytes) {
  std::array<uint32_t, 4> state = kStart;
  for (size_t block = 0; block < BlocksOf(bytes); ++block) {
    uint32_t words[kBlockWords];
    ReadBlock(bytes, block, words);
    AddBlock(words, state.data());
  }
  return state;
}

void Md5FirstWords([[maybe_unused]] InstructionSet set,
                   const std::string_view* keys, size_t count,
                   uint32_t* words) {
  size_t done = 0;
#if TRIVET_HAS_GNU_EXTENSIONS
  // All lanes run even if few are used, so fewer keys than this are hashed one
  // by one.
  constexpr size_t kLanesMin = 3;
  while (count - done >= kLanesMin) {
    const size_t lanes = std::min(kLanes, count - done);
    LaneFunctionFor(set)(keys + done, lanes, words + done);
    done += lanes;
  }
#endif
  for (; done < count; ++done) words[done] = Md5(keys[done])[0];
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

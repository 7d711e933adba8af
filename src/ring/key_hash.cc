// SPDX-License-Identifier: Apache-2.0

#include "src/ring/key_hash.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "src/ring/crc32.h"
#include "src/ring/fnv.h"
#include "src/ring/instruction_set.h"
#include "src/ring/md5.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

uint32_t LittleEndianWord(std::string_view bytes) {
  uint32_t word = 0;
  for (size_t i = 0; i < bytes.size(); ++i)
    word |= uint32_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
  return word;
}

// Appleby's MurmurHash2, with a seed that depends on the length.
uint32_t Murmur2(std::string_view key) {
  constexpr uint32_t kFactor = 0x5bd1e995;
  const auto size = static_cast<uint32_t>(key.size());
  uint32_t state = (0xdeadbeef * size) ^ size;
  for (; key.size() >= 4; key.remove_prefix(4)) {
    const uint32_t word = LittleEndianWord(key.substr(0, 4)) * kFactor;
    state = (state * kFactor) ^ ((word ^ (word >> 24)) * kFactor);
  }
  if (!key.empty()) state = (state ^ LittleEndianWord(key)) * kFactor;
  state = (state ^ (state >> 13)) * kFactor;
  return state ^ (state >> 15);
}

// Jenkins, "Hash Functions", Dr. Dobb's Journal, 1997.
uint32_t OneAtATime(std::string_view key) {
  uint32_t state = 0;
  for (const char byte : key) {
    state = (state + SignExtended(byte)) * 1025;
    state ^= state >> 6;
  }
  state *= 9;
  return (state ^ (state >> 11)) * 32769;
}

}  // namespace

uint32_t HashKey(KeyHash hash, std::string_view key) {
  switch (hash) {
    case KeyHash::kDefault:
    case KeyHash::kMd5:
      break;
    case KeyHash::kFnv1a64:
      return Fnv64<true>::Of(key);
    case KeyHash::kFnv1a32:
      return Fnv32<true>::Of(key);
    case KeyHash::kFnv164:
      return Fnv64<false>::Of(key);
    case KeyHash::kFnv132:
      return Fnv32<false>::Of(key);
    case KeyHash::kMurmur:
      return Murmur2(key);
    case KeyHash::kCrc32:
      return (Crc32(key) >> 16) & 0x7fff;
    case KeyHash::kCrc32a:
      return Crc32(key);
    case KeyHash::kOneAtATime:
      return OneAtATime(key);
  }
  return Md5(key)[0];
}

void HashKeys(InstructionSet set, KeyHash hash, const std::string_view* keys,
              size_t count, uint32_t* words) {
  if (hash == KeyHash::kMd5) return Md5FirstWords(set, keys, count, words);
  if (hash == KeyHash::kFnv1a64) return Fnv64<true>::OfEach(keys, count, words);
  if (hash == KeyHash::kFnv1a32) return Fnv32<true>::OfEach(keys, count, words);
  for (size_t i = 0; i < count; ++i) words[i] = HashKey(hash, keys[i]);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

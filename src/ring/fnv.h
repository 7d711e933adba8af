// SPDX-License-Identifier: Apache-2.0
//
// The FNV hashes as twemproxy and libmemcached compute them.

#ifndef TRIVET_SRC_RING_FNV_H_
#define TRIVET_SRC_RING_FNV_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline uint32_t SignExtended(char byte) {
  return static_cast<uint32_t>(int32_t{static_cast<signed char>(byte)});
}

// The hash of Fowler, Noll and Vo. twemproxy and libmemcached keep only the low
// half of a 64-bit FNV hash. That half depends only on the low halves of the
// constants, so 32-bit arithmetic is enough.
template <uint32_t Start, uint32_t Prime, bool XorsFirst>
struct Fnv {
  static uint32_t Step(uint32_t state, char byte) {
    return XorsFirst ? (state ^ SignExtended(byte)) * Prime
                     : (state * Prime) ^ SignExtended(byte);
  }

  static uint32_t FourSteps(uint32_t state, const char* bytes) {
    return Step(Step(Step(Step(state, bytes[0]), bytes[1]), bytes[2]),
                bytes[3]);
  }

  // The loop is unrolled to save instructions. With fewer instructions, the
  // processor can start on the next lookup while the multiplications still run.
  static uint32_t Of(std::string_view key, uint32_t state = Start) {
    const char* at = key.data();
    const char* const end = at + key.size();
    for (; end - at >= 8; at += 8)
      state = FourSteps(FourSteps(state, at), at + 4);
    if (end - at >= 4) {
      state = FourSteps(state, at);
      at += 4;
    }
    for (; at < end; ++at) state = Step(state, *at);
    return state;
  }

  // Hashes four keys at a time. Each step waits for a multiplication, so four
  // keys take little longer than one.
  static void OfEach(const std::string_view* keys, size_t count,
                     uint32_t* words) {
    for (; count >= 4; count -= 4, keys += 4, words += 4) {
      const size_t common = std::min(
          {keys[0].size(), keys[1].size(), keys[2].size(), keys[3].size()});
      uint32_t states[4] = {Start, Start, Start, Start};
      for (size_t at = 0; at < common; ++at) {
        states[0] = Step(states[0], keys[0][at]);
        states[1] = Step(states[1], keys[1][at]);
        states[2] = Step(states[2], keys[2][at]);
        states[3] = Step(states[3], keys[3][at]);
      }
      words[0] = Of(keys[0].substr(common), states[0]);
      words[1] = Of(keys[1].substr(common), states[1]);
      words[2] = Of(keys[2].substr(common), states[2]);
      words[3] = Of(keys[3].substr(common), states[3]);
    }
    for (size_t i = 0; i < count; ++i) words[i] = Of(keys[i]);
  }
};
template <bool XorsFirst>
using Fnv64 = Fnv<0x84222325, 0x1b3, XorsFirst>;
template <bool XorsFirst>
using Fnv32 = Fnv<0x811c9dc5, 0x1000193, XorsFirst>;

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_FNV_H_

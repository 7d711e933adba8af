// SPDX-License-Identifier: Apache-2.0
//
// The hash functions of Placement::kTrivet.
//
//   key token   = XXH3-64(key)
//   point i     = Mix(start + i x stride),  i = 0, 1, 2, ...
//                 where start is the high half of XXH3-128(id) and stride the
//                 low half, made odd
//
// A secret changes only the key of the two hashes. These formulas are a stable
// format, pinned by tests/golden/placement_v1.tsv.

#ifndef TRIVET_SRC_RING_TOKEN_H_
#define TRIVET_SRC_RING_TOKEN_H_

#include <array>
#include <cstdint>
#include <string_view>

#include "trivet/ring/placement.h"

// Compiles xxHash as static functions. Users then need no libxxhash, and
// another version of it in their program cannot conflict.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A bijection that maps sequential inputs to random-looking outputs: the
// finaliser of SplitMix64 (Steele, Lea, Flood: "Fast Splittable Pseudorandom
// Number Generators", OOPSLA 2014; constants by Stafford).
constexpr uint64_t Mix(uint64_t x) {
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  return x ^ (x >> 31);
}

// The sequence of one node's points. A node of weight w uses the first (w *
// vnodes_per_weight) points of its sequence. The points are distinct because
// `stride` is odd and Mix is a bijection.
struct NodePoints {
  uint64_t start;
  uint64_t stride;

  Token At(uint64_t i) const { return Mix(start + i * stride); }
};

[[gnu::always_inline]] inline Token UnkeyedTokenOf(std::string_view key) {
  return XXH3_64bits(key.data(), key.size());
}

// For Placement::kEnvoy.
inline Token EnvoyTokenOf(std::string_view key) {
  return XXH64(key.data(), key.size(), 0);
}

// XXH3 keyed with a secret. Results do not depend on the machine's byte order.
class TokenHash {
 public:
  // An empty secret selects standard, unkeyed XXH3.
  explicit TokenHash(std::string_view secret = {});

  // Inline, because a call would cost as much as half a lookup.
  Token OfKey(std::string_view key) const {
    return keyed_ ? XXH3_64bits_withSecret(key.data(), key.size(), key_.data(),
                                           key_.size())
                  : UnkeyedTokenOf(key);
  }
  bool is_keyed() const { return keyed_; }
  NodePoints OfNode(std::string_view id) const;

  // A digest of five numbers, for fingerprints.
  uint64_t OfWords(const std::array<uint64_t, 5>& words) const;

 private:
  bool keyed_;
  std::array<char, 192> key_ = {};  // XXH3's own default size.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_TOKEN_H_

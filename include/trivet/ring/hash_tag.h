// SPDX-License-Identifier: Apache-2.0
//
// A hash tag keeps related keys on one node. It is the part of a key that is
// hashed in place of the whole key. Here are three keys, each with the part
// that is hashed:
//
//   user:{42}:cart     42
//   user:{42}:orders   42
//   user:42            user:42
//
// HashRing always hashes all bytes that it is given. To use tags, pass
// HashTagOf(key) in place of the key in every call of the ring, in every
// process.
//
// Thread safety: thread-safe.

#ifndef TRIVET_RING_HASH_TAG_H_
#define TRIVET_RING_HASH_TAG_H_

#include <cstddef>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Returns the bytes between the first `open` in `key` and the next `close`.
// Returns all of `key` if one of the two characters is missing, or nothing is
// between them. This is the rule of Redis Cluster, and of twemproxy's hash_tag.
// The result points into `key`.
constexpr std::string_view HashTagOf(std::string_view key, char open = '{',
                                     char close = '}') {
  const size_t begin = key.find(open);
  if (begin == std::string_view::npos) return key;
  const size_t end = key.find(close, begin + 1);
  if (end == std::string_view::npos || end == begin + 1) return key;
  return key.substr(begin + 1, end - begin - 1);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_RING_HASH_TAG_H_

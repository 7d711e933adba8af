// SPDX-License-Identifier: Apache-2.0
//
// Maps keys to shards. The mapping must never change, because users' stored
// data depends on it.

#ifndef TRIVET_SRC_PARTS_SHARDS_TABLE_KEY_HASH_H_
#define TRIVET_SRC_PARTS_SHARDS_TABLE_KEY_HASH_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/numeric/int128.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/ring/hash_ring.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline uint64_t KeyHash(std::string_view key) {
  static const auto* const ring =
      new HashRing(*HashRing::Builder().Add("any").Build());
  return ring->TokenOf(key);
}

inline ShardId ShardOfKey(std::string_view key, size_t shards) {
  return static_cast<ShardId>(
      absl::Uint128High64(absl::uint128(KeyHash(key)) * shards));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_TABLE_KEY_HASH_H_

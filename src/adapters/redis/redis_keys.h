// SPDX-License-Identifier: Apache-2.0
//
// RedisKeys: the names of a lock's keys and channel. DESIGN.md has the layout.
//
// In a cluster, a script's keys must share a slot. A lock's slot is that of its
// name taken as a key. trivet's keys start with a hash tag for that slot, so
// braces in the name that follows have no further effect.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_KEYS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_KEYS_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kRedisPrefix[] = "trivet:";
inline constexpr int kRedisSlots = 16384;
inline constexpr int kRedisHeldLists = 1024;

// As CLUSTER KEYSLOT.
TRIVET_EXPORT int RedisSlotOf(std::string_view key);

struct TRIVET_EXPORT RedisKeys {
  // Returns the first `count` of: lease, fence, generation, high-water mark.
  // REQUIRES: `count` is 2 to 4.
  std::vector<std::string> Of(const std::string& lock, size_t count) const;

  // Returns the leases of `locks`, then their fences, and then the high-water
  // mark. REQUIRES: `locks` is not empty, and all of them are in one slot.
  std::vector<std::string> OfAll(const std::vector<std::string>& locks) const;

  // Returns the field of the high-water mark that lists the lock's fence while
  // it has no expiry. In a cluster, each slot has one such list.
  std::string HeldListOf(std::string_view lock) const;

  // PatternOf returns a SCAN pattern that matches a key of each lock that
  // starts with `prefix` and may be held. LockOf returns the lock of such a
  // key.
  std::string PatternOf(const std::string& prefix) const;
  std::optional<std::string> LockOf(std::string_view key) const;

  // Starts the keys of the locks in `slot`.
  std::string PrefixIn(int slot) const;

  // The lock's name follows this.
  std::string ChannelPrefix() const;

  bool plain;
  bool cluster;
  std::string base = kRedisPrefix;  // Starts all of trivet's own names.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_KEYS_H_

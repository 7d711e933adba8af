// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_keys.h"

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/internal/crc32c.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Returns the smallest number whose decimal digits hash to `slot`.
int TagOf(int slot) {
  static const auto tags = [] {
    std::array<int, kRedisSlots> found;
    found.fill(-1);
    for (int number = 0, missing = kRedisSlots; missing > 0; ++number) {
      int& tag = found[static_cast<size_t>(RedisSlotOf(absl::StrCat(number)))];
      if (tag >= 0) continue;
      tag = number;
      --missing;
    }
    return found;
  }();
  return tags[static_cast<size_t>(slot)];
}

std::string LiteralPattern(const std::string& text) {
  std::string pattern;
  for (const char byte : text) pattern += {'\\', byte};
  return pattern;
}

}  // namespace

int RedisSlotOf(std::string_view key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close != key.npos && close > open + 1) {
    key = key.substr(open + 1, close - open - 1);
  }
  int crc = 0;  // CRC-16/XMODEM.
  for (const char byte : key) {
    crc ^= static_cast<unsigned char>(byte) << 8;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x11021 : 0);
    }
  }
  return crc % kRedisSlots;
}

std::vector<std::string> RedisKeys::Of(const std::string& lock,
                                       size_t count) const {
  const std::string prefix = PrefixIn(cluster ? RedisSlotOf(lock) : 0);
  std::vector<std::string> keys(count);
  keys[0] = plain ? lock : absl::StrCat(prefix, "lease:", lock);
  keys[1] = absl::StrCat(prefix, plain ? "plain-fence:" : "fence:", lock);
  if (count > 2) keys[2] = absl::StrCat(prefix, "generation");
  if (count > 3) keys[3] = absl::StrCat(prefix, "high-water");
  return keys;
}

// The name of a lock is the end of its lease's key and of its fence's key.
std::vector<std::string> RedisKeys::OfAll(
    const std::vector<std::string>& locks) const {
  std::vector<std::string> first = Of(locks[0], 4);
  std::vector<std::string> keys;
  keys.reserve(2 * locks.size() + 1);
  for (std::string* const start : {&first[0], &first[1]}) {
    start->resize(start->size() - locks[0].size());
    for (const std::string& lock : locks)
      keys.push_back(absl::StrCat(*start, lock));
  }
  keys.push_back(std::move(first[3]));
  return keys;
}

std::string RedisKeys::HeldListOf(std::string_view lock) const {
  if (cluster) return "held";
  return absl::StrCat("held", Crc32c(lock) % kRedisHeldLists);
}

// The pattern matches both "lease" and "fence", because an eviction can leave
// either key alone. In the plain layout, it matches only the fences, because a
// lease's key cannot be told from the application's own keys.
std::string RedisKeys::PatternOf(const std::string& prefix) const {
  return absl::StrCat(
      LiteralPattern(base), cluster ? "{*}:" : "",
      plain ? "plain-fence:" : "[lf]e[an][sc]e:", LiteralPattern(prefix), "*");
}

std::optional<std::string> RedisKeys::LockOf(std::string_view key) const {
  size_t end = base.size() - 1;
  if (cluster) end = key.find(':', end + 1);
  if (end != key.npos) end = key.find(':', end + 1);
  if (end == key.npos) return std::nullopt;
  std::string lock(key.substr(end + 1));
  const std::vector<std::string> own = Of(lock, 2);
  if (lock.empty() || (key != own[0] && key != own[1])) return std::nullopt;
  return lock;
}

std::string RedisKeys::PrefixIn(int slot) const {
  if (!cluster) return base;
  return absl::StrCat(base, "{", TagOf(slot), "}:");
}

std::string RedisKeys::ChannelPrefix() const {
  return absl::StrCat(base, plain ? "plain-released:" : "released:");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

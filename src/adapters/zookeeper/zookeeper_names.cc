// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_names.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/internal/percent.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/strings.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kDigits = 10;

// Names that ZooKeeper reserves. "zookeeper" is reserved only under the root.
bool IsReserved(std::string_view name) {
  return name == "." || name == ".." || name == "zookeeper";
}

// Whether `text` is UTF-8 of characters that ZooKeeper allows in a path. The
// server would decode different invalid sequences to the same character.
bool HasOnlyPathCharacters(std::string_view text) {
  while (!text.empty()) {
    uint32_t code = static_cast<unsigned char>(text[0]);
    if ((code >= 0x80 && code < 0xc0) || code >= 0xf0) return false;
    const size_t size = code < 0x80 ? 1 : code < 0xe0 ? 2 : 3;
    if (text.size() < size) return false;
    if (size > 1) code &= 0x1f;
    for (const char next : text.substr(1, size - 1)) {
      const uint32_t byte = static_cast<unsigned char>(next);
      if ((byte & 0xc0) != 0x80) return false;
      code = code << 6 | (byte & 0x3f);
    }
    constexpr uint32_t kLowest[] = {0x20, 0xa0, 0x800};  // By size.
    if (code < kLowest[size - 1] || code == 0x7f ||
        (code >= 0xd800 && code <= 0xf8ff) || code >= 0xfff0)
      return false;
    text.remove_prefix(size);
  }
  return true;
}

// Whether `node` is named like an entry of trivet or Curator ("-lock-"), or of
// kazoo or a read-write lock ("__"). Ten digits alone may be an account number.
bool IsNamedLikeAnEntry(std::string_view node) {
  if (!SequenceNumberOf(node).has_value()) return false;
  node.remove_suffix(kDigits);
  return node == "lock-" || absl::EndsWith(Sv(node), "-lock-") ||
         absl::EndsWith(Sv(node), "__");
}

// Returns why the plain layout cannot keep `lock`, or null.
const char* PlainNameFault(std::string_view lock, bool is_below_root) {
  if (!HasOnlyPathCharacters(lock)) {
    return "a path must be UTF-8 below U+FFF0, without control or private-use "
           "characters";
  }
  const std::vector<std::string> parts = absl::StrSplit(Sv(lock), '/');
  if (is_below_root && parts[0] == "zookeeper") return "/zookeeper is reserved";
  for (const std::string& part : parts) {
    if (part.empty() || part == "." || part == "..")
      return R"(no part of a path may be empty, "." or "..")";
    if (IsNamedLikeAnEntry(part)) return "it looks like a queue entry";
  }
  return nullptr;
}

}  // namespace

std::string LockNode(std::string_view lock) {
  std::string node;
  bool plain =
      !IsReserved(lock);  // A reserved name has its first byte escaped.
  for (const char byte : lock) {
    plain = plain && absl::ascii_isprint(static_cast<unsigned char>(byte)) &&
            byte != '/' && byte != '%';
    if (plain) {
      node += byte;
    } else {
      absl::StrAppend(
          &node, "%",
          absl::Hex(static_cast<unsigned char>(byte), absl::kZeroPad2));
    }
    plain = true;
  }
  return node;
}

absl::Status ZooKeeperPaths::Check(std::string_view lock) const {
  const char* const fault =
      is_plain_ ? PlainNameFault(lock, base_.empty()) : nullptr;
  if (fault == nullptr) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("ZooKeeper with layout=plain cannot keep the lock name ",
                   Quoted(lock), ": ", fault, "; use another name"));
}

std::string ZooKeeperPaths::QueueOf(std::string_view lock) const {
  return absl::StrCat(base_, "/",
                      is_plain_ ? std::string(lock) : LockNode(lock));
}

std::optional<std::string> ZooKeeperPaths::LockAt(
    const std::string& path) const {
  std::string lock = path.substr(base_.size() + 1);
  if (!is_plain_) lock = PercentDecoded(lock);
  if (lock.size() > LockBackendTraits().lock_name_max || !Check(lock).ok() ||
      QueueOf(lock) != path)
    return std::nullopt;
  return lock;
}

std::optional<uint32_t> ZooKeeperPaths::NumberOf(std::string_view child) const {
  if (is_plain_ && !IsNamedLikeAnEntry(child)) return std::nullopt;
  return SequenceNumberOf(child);
}

std::string ZooKeeperPaths::First(
    const std::vector<std::string>& children) const {
  std::pair<uint32_t, std::string> first = {UINT32_MAX, ""};
  for (const std::string& child : children) {
    const std::optional<uint32_t> at = NumberOf(child);
    if (at.has_value()) first = std::min(first, {*at, child});
  }
  return first.second;
}

std::string ZooKeeperPaths::LastBefore(const std::vector<std::string>& children,
                                       uint32_t number) const {
  std::pair<uint32_t, std::string> last;
  for (const std::string& child : children) {
    const std::optional<uint32_t> at = NumberOf(child);
    if (at.has_value() && *at < number) last = std::max(last, {*at, child});
  }
  return last.second;
}

std::string NewEntryName() {
  const std::string id = UniqueId();
  return absl::StrCat("_c_", id.substr(0, 8), "-", id.substr(8, 4), "-",
                      id.substr(12, 4), "-", id.substr(16, 4), "-",
                      id.substr(20), "-lock-");
}

std::optional<uint32_t> SequenceNumberOf(std::string_view entry) {
  if (entry.size() < kDigits) return std::nullopt;
  const std::string_view digits = entry.substr(entry.size() - kDigits);
  const bool valid = std::all_of(digits.begin(), digits.end(), [](char byte) {
    return absl::ascii_isdigit(static_cast<unsigned char>(byte));
  });
  // Entries that are created together with the last number get negative ones.
  const std::string_view before = entry.substr(0, entry.size() - kDigits);
  for (const std::string_view sign : {"--", "_-"}) {
    if (before.size() >= 2 && before.substr(before.size() - 2) == sign) {
      return std::nullopt;
    }
  }
  uint64_t number = 0;
  if (!valid || !absl::SimpleAtoi(Sv(digits), &number) ||
      number > kLastSequenceNumber) {
    return std::nullopt;
  }
  return static_cast<uint32_t>(number);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

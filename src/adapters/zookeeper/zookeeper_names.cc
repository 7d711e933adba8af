// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_names.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/internal/percent.h"
#include "src/internal/random.h"
#include "src/internal/strings.h"
#include "src/lock/backend_checks.h"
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

absl::StatusOr<std::vector<std::string>> LocksAmong(
    const std::vector<std::string>& nodes, const std::string& prefix) {
  std::vector<std::string> locks;
  for (const std::string& node : nodes) {
    std::string lock = PercentDecoded(node);
    if (absl::StartsWith(lock, prefix) && LockNode(lock) == node &&
        lock.size() <= LockBackendTraits().lock_name_max)
      locks.push_back(std::move(lock));
  }
  ListLimit limit;
  for (const std::string& lock : locks) limit.Admit(lock);
  if (!limit.status().ok()) return limit.status();
  return locks;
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
  // After 2^31 entries the counter wraps to -2147483648.
  const std::string_view before = entry.substr(0, entry.size() - kDigits);
  for (const std::string_view sign : {"--", "_-"}) {
    if (before.size() >= 2 && before.substr(before.size() - 2) == sign) {
      return std::nullopt;
    }
  }
  uint64_t number = 0;
  if (!valid || !absl::SimpleAtoi(Sv(digits), &number) ||
      number > uint64_t{std::numeric_limits<int32_t>::max()}) {
    return std::nullopt;
  }
  return static_cast<uint32_t>(number);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

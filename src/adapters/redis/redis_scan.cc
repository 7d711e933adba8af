// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_scan.h"

#include <hiredis/hiredis.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_router.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/internal/status.h"
#include "src/lock/backend_checks.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Only some releases of Redis say which command a script may not run.
absl::Status WithRight(const absl::Status& error) {
  if (!absl::StrContains(error.message(), "run this command") &&
      !absl::StrContains(error.message(), "run the 'scan'"))
    return error;
  return WithContext("to list locks, the user needs the right +scan", error);
}

// Scans one master after the other.
struct RedisScan : std::enable_shared_from_this<RedisScan> {
  void ReadPage(const std::string& cursor) {
    router->Run(ScanScript(), {keys->PrefixIn(slots[master])},
                {/*lease_id=*/"", cursor, pattern, keys->plain ? "" : "1"},
                absl::InfiniteDuration(),
                [self = shared_from_this()](absl::StatusOr<RedisReply> page) {
                  if (!page.ok())
                    return std::move(self->done)(WithRight(page.status()));
                  self->OnPage(**page);
                });
  }

  void OnPage(const redisReply& page) {
    const auto words = ElementsOf(page);
    const auto cursor = words.empty() ? std::nullopt : TextOf(*words[0]);
    if (!cursor.has_value())
      return std::move(done)(absl::DataLossError("Redis: invalid SCAN reply"));
    for (const redisReply* const key : words.subspan(1)) {
      auto lock = keys->LockOf(TextOf(*key).value_or(""));
      if (lock.has_value() && locks.count(*lock) == 0 && limit.Admit(*lock))
        locks.insert(*std::move(lock));
    }
    if (!limit.status().ok()) return std::move(done)(limit.status());
    if (*cursor != "0") return ReadPage(std::string(*cursor));
    if (master == 0) slots = router->SlotOfEachMaster();
    if (++master < slots.size()) return ReadPage("0");
    std::move(done)(std::vector<std::string>(locks.begin(), locks.end()));
  }

  RedisRouter* router = nullptr;
  const RedisKeys* keys = nullptr;
  std::string pattern;
  LockBackend::Done<std::vector<std::string>> done;
  std::vector<int> slots = {0};
  size_t master = 0;  // In `slots`.
  ListLimit limit;
  std::set<std::string> locks;  // SCAN can repeat a key.
};

}  // namespace

void ScanRedisLocks(RedisRouter* router, const RedisKeys* keys,
                    const std::string& prefix,
                    LockBackend::Done<std::vector<std::string>> done) {
  const auto scan = std::make_shared<RedisScan>();
  scan->router = router;
  scan->keys = keys;
  scan->pattern = keys->PatternOf(prefix);
  scan->done = std::move(done);
  scan->ReadPage("0");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

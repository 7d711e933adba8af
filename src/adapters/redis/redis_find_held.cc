// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_find_held.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_router.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/lock/backend_checks.h"
#include "src/lock/inspect_all.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::StatusOr<std::vector<int>> ParseNumbers(const redisReply& reply) {
  const absl::Span<redisReply* const> parts = ElementsOf(reply);
  if (parts.empty() || IntOf(*parts[0]) != 1) return InvalidScriptReplyError();
  std::vector<int> numbers;
  for (const redisReply* const part : parts.subspan(1)) {
    const std::optional<int64_t> number = IntOf(*part);
    if (!number.has_value()) return InvalidScriptReplyError();
    numbers.push_back(static_cast<int>(*number));
  }
  return numbers;
}

// REQUIRES: `locks` is not empty, and all of them are in one slot.
void FindHeldInSlot(RedisRouter* router, const RedisKeys& keys,
                    const std::vector<std::string>& locks, absl::Duration grace,
                    LockBackend::Done<std::vector<int>> done) {
  router->Run(FindHeldScript(), keys.OfAll(locks),
              {/*lease_id=*/"", absl::StrCat(absl::ToInt64Milliseconds(grace))},
              absl::InfiniteDuration(),
              [done = std::move(done)](
                  const absl::StatusOr<RedisReply>& reply) mutable {
                if (!reply.ok()) return std::move(done)(reply.status());
                std::move(done)(ParseNumbers(**reply));
              });
}

}  // namespace

void FindHeldInRedis(RedisRouter* router, const RedisKeys* keys,
                     const std::string& prefix, int count, absl::Duration grace,
                     LockBackend::Done<std::vector<int>> done) {
  const std::vector<std::string> locks = NumberedLocks(prefix, count);
  const auto is_with_first = [&](const std::string& lock) {
    return !keys->cluster || RedisSlotOf(lock) == RedisSlotOf(locks[0]);
  };
  if (!locks.empty() && std::all_of(locks.begin(), locks.end(), is_with_first))
    return FindHeldInSlot(router, *keys, locks, grace, std::move(done));
  using Holder = std::optional<LeaseHolder>;
  const auto find_one = [router, keys, grace](const LeaseKey& key,
                                              LockBackend::Done<Holder> one) {
    FindHeldInSlot(router, *keys, {key.lock}, grace,
                   [one = std::move(one)](
                       const absl::StatusOr<std::vector<int>>& held) mutable {
                     if (!held.ok()) return std::move(one)(held.status());
                     std::move(one)(held->empty() ? Holder() : LeaseHolder());
                   });
  };
  InspectEach(find_one, locks, /*batch=*/locks.size(),
              ThenNumbers(prefix, count, std::move(done)));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

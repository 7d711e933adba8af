// SPDX-License-Identifier: Apache-2.0
//
// LockBackend::FindHeld on Redis.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_FIND_HELD_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_FIND_HELD_H_

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_router.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Sends one script if all locks are in one slot, and otherwise one for each
// lock. A server reports its locks as held until `grace` after its takeover.
// `router` and `keys` must stay valid until `done` is called.
void FindHeldInRedis(RedisRouter* router, const RedisKeys* keys,
                     const std::string& prefix, int count, absl::Duration grace,
                     LockBackend::Done<std::vector<int>> done);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_FIND_HELD_H_

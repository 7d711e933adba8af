// SPDX-License-Identifier: Apache-2.0
//
// Finds the names of locks, on all masters.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCAN_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCAN_H_

#include <string>
#include <vector>

#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_router.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Reports the locks that start with `prefix` and may be held. `router` and
// `keys` must outlive the router's requests.
void ScanRedisLocks(RedisRouter* router, const RedisKeys* keys,
                    const std::string& prefix,
                    LockBackend::Done<std::vector<std::string>> done);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCAN_H_

// SPDX-License-Identifier: Apache-2.0
//
// Renews and releases leases while their slot migrates. A cluster refuses a
// script whose keys are split between two masters, but always serves one key.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_MIGRATION_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_MIGRATION_H_

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_router.h"
#include "src/adapters/redis/redis_scripts.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct RedisLeaseCall {
  RedisRouter* router;
  const RedisScript* script;  // Renew or Release.
  std::vector<std::string> keys;
  std::vector<std::string> arguments;
  absl::Duration timeout;
};

// As RedisRouter::Run. After TRYAGAIN, it runs the script's parts instead.
void RunWholeOrInParts(const RedisLeaseCall& call, RedisClient::Done done);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_MIGRATION_H_

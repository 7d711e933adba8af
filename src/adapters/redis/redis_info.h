// SPDX-License-Identifier: Apache-2.0
//
// RedisInfo: what the reply to INFO says about a server's fitness for locks.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_INFO_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_INFO_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_settings.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct RedisInfo {
  // kUnimplemented: the server does not fit `role`, or is older than 7.0.
  // kUnavailable: `text` is not from Redis.
  static absl::StatusOr<RedisInfo> Parse(std::string_view text,
                                         RedisTarget::Role role);

  // Changes with every start of the server. Some hosted services omit it.
  // Tokens then follow the clock alone, as they do on other servers without a
  // restart.
  std::string run_id;
  std::string warning;  // A setting that can give two holders, or empty.
  RedisReplication replication;
};

// Reads a reply to INFO that has the section "replication".
RedisReplication ParseRedisReplication(std::string_view text);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_INFO_H_

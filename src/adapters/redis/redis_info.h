// SPDX-License-Identifier: Apache-2.0
//
// RedisInfo: what the reply to INFO says about a server's fitness for locks.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_INFO_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_INFO_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_settings.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct RedisInfo {
  // kUnimplemented: the server does not fit the role, or is older than 7.0.
  // kInvalidArgument: a setting of the server gives a lock two holders.
  // kUnavailable: `text` is not from Redis.
  static absl::StatusOr<RedisInfo> Parse(std::string_view text,
                                         RedisTarget::Role role,
                                         RedisLayout layout);

  // For a server that has refused INFO with the error `refusal`.
  static RedisInfo OfRefusal(const absl::Status& refusal);

  // Changes with every start of the server. Some hosted services omit it.
  // Tokens then follow the clock alone, as they do on other servers without a
  // restart.
  std::string run_id;
  // The server has run for at least this long. Infinite if INFO hides that.
  absl::Duration uptime = absl::InfiniteDuration();
  // The replication id of the server's last master, or of the snapshot from
  // which a master has started. The server's own id would not identify a
  // promotion, because it also changes when a first replica connects.
  std::string former_master;
  // What a promoted replica of this server would show as its `former_master`.
  // It is empty if the server is a replica, or has had no replica recently.
  std::string replication_id;
  // Whether the server has followed a master since its start.
  bool has_replicated = false;

  // What trivet cannot verify or prevent. The option `strict` refuses each.
  std::vector<std::string> warnings;
  absl::Status refusal;
  RedisReplication replication;
};

// Reads a reply to INFO that has the section "replication".
RedisReplication ParseRedisReplication(std::string_view text);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_INFO_H_

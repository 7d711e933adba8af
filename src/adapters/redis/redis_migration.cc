// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_migration.h"

#include <utility>

#include "absl/status/statusor.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The fence is read after the lease is renewed, so that the fence's token
// reveals any grant between the two steps.
void RenewInParts(const RedisLeaseCall& call, RedisClient::Done done) {
  call.router->Run(
      RenewLeaseScript(), {call.keys[0]}, call.arguments, call.timeout,
      [call, done = std::move(done)](absl::StatusOr<RedisReply> reply) mutable {
        if (!reply.ok() || ElementsOf(**reply).empty() ||
            IntOf(*ElementsOf(**reply)[0]) != 1)
          return std::move(done)(std::move(reply));
        call.router->Run(RenewFenceScript(), {call.keys[1]}, call.arguments,
                         call.timeout, std::move(done));
      });
}

// The fence is released first, because a script would put back a lease that its
// fence still has.
void ReleaseInParts(const RedisLeaseCall& call, RedisClient::Done done) {
  call.router->Run(
      ReleaseFenceScript(), {call.keys[1]}, call.arguments, call.timeout,
      [call, done = std::move(done)](absl::StatusOr<RedisReply> reply) mutable {
        if (!reply.ok()) return std::move(done)(std::move(reply));
        call.router->Run(ReleaseLeaseScript(), {call.keys[0]}, call.arguments,
                         call.timeout, std::move(done));
      });
}

}  // namespace

void RunWholeOrInParts(const RedisLeaseCall& call, RedisClient::Done done) {
  call.router->Run(
      *call.script, call.keys, call.arguments, call.timeout,
      [call, done = std::move(done)](absl::StatusOr<RedisReply> reply) mutable {
        if (!reply.ok() || !IsError(**reply, "TRYAGAIN"))
          return std::move(done)(std::move(reply));
        if (call.script == &RenewScript())
          return RenewInParts(call, std::move(done));
        ReleaseInParts(call, std::move(done));
      });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// RedisSuccessorWatch: notices that a single server's address has moved to a
// promoted replica.
//
// An open connection stays with the former master when a name or a proxy
// changes. If that master still accepts writes, its clients and the successor's
// clients hold the same locks. So while the server has or recently had a
// replica, the watch regularly makes a new connection to the same address, and
// shows the client which server answers there.
//
// Thread safety: for the loop's thread.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_SUCCESSOR_WATCH_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_SUCCESSOR_WATCH_H_

#include "absl/time/time.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RedisSuccessorWatch final : public PollLoop::Client {
 public:
  // `options` and `client` must outlive the watch.
  RedisSuccessorWatch(const RedisOptions& options, const RedisTarget& target,
                      RedisClient* client);

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  const RedisTarget target_;
  const absl::Duration interval_;
  RedisClient& client_;
  RedisConnection probe_;
  bool is_probing_ = false;
  MonotonicTime probe_at_ = PollLoop::Now() + interval_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_SUCCESSOR_WATCH_H_

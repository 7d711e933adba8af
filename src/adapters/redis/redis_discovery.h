// SPDX-License-Identifier: Apache-2.0
//
// RedisDiscovery: asks a Sentinel or a cluster node where the masters are.
//
// It asks a Sentinel every second, because a deposed master keeps accepting
// writes for a while. A cluster redirects instead, so it is asked rarely. While
// requests fail, it asks five times a second and moves from server to server,
// because the current one may be cut off from the majority.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_DISCOVERY_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_DISCOVERY_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/adapters/redis/redis_topology.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RedisDiscovery final : public PollLoop::Client {
 public:
  // Runs on the loop's thread after each answer or failure.
  using Listener = absl::AnyInvocable<void(absl::StatusOr<RedisTopology>)>;

  // `options` and `loop` must outlive this. REQUIRES: the loop has not started.
  RedisDiscovery(const RedisOptions* options, PollLoop* loop,
                 Listener listener);

  // Reports that the last answer may be out of date.
  void RefreshSoon();

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  bool asks_sentinels() const { return !options_.sentinels.empty(); }
  void OnReply(const absl::StatusOr<RedisReply>& reply);
  void LearnNodes(const RedisTopology& topology);

  const RedisOptions& options_;
  PollLoop* const loop_;
  const RedisTarget seeds_;
  const std::shared_ptr<RedisClient> client_;
  std::atomic<bool> urgent_{false};

  // Used only by the loop's thread.
  Listener listener_;
  // InfiniteFuture while a question is open.
  MonotonicTime answered_at_ = MonotonicTime::InfinitePast();
  uint32_t urgent_questions_ = 0;
  size_t unknown_name_answers_ = 0;  // In a row.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_DISCOVERY_H_

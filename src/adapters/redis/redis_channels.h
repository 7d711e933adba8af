// SPDX-License-Identifier: Apache-2.0
//
// RedisChannels: tells those who wait for a lock that it may have become free.
//
//   Release, of anybody --PUBLISH--> Redis --message--> the first who waits
//   here the lease seen last runs out ------------ timer --> the first who
//   waits here
//
// A connection of its own, made when somebody waits for the first time: Redis
// answers no other questions on one that listens. A channel is listened to from
// the first wait on until nobody has waited for a while.
//
// One message wakes one of those who wait here: it takes the lock, or learns
// who has it. If it gives up instead the next one is woken. Whoever begins to
// wait may have missed what was said before this connection listened, so the
// first is also woken when it begins to, and when it does again.
//
// Thread safety: thread-safe. Hints are given on the loop's thread or inside
// GiveUp, with no lock held.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_CHANNELS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_CHANNELS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <unordered_map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/adapters/common/waiter_queue.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_reply.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class RedisChannels final : public PollLoop::Client {
 public:
  // A lock's channel is `prefix` and its name. Both pointers must outlive it.
  RedisChannels(const RedisOptions* options, PollLoop* loop,
                std::string prefix);

  // `waiter` waits for `lock`, behind those who wait already.
  void Await(std::string_view lock, std::string_view waiter, ReleaseHint hint);

  // `waiter` asked for `lock` at `asked_at`, and has it now or was refused: the
  // lease on it runs out in `left`, unless it is renewed.
  void Answered(std::string_view lock, std::string_view waiter,
                MonotonicTime asked_at, absl::Duration left);

  // `waiter` does not wait any more.
  void GiveUp(std::string_view lock, std::string_view waiter);

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  struct Channel {
    WaiterQueue waiters;

    // When the lease ends that was seen last, and the first is woken.
    MonotonicTime ends_at = MonotonicTime::InfiniteFuture();

    // When the last message came that nobody waited for.
    MonotonicTime missed_at = MonotonicTime::InfinitePast();

    MonotonicTime used_at;
  };

  void Listen(std::string_view command, std::string_view lock,
              MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Hear(const redisReply& reply, MonotonicTime now, ReleaseHints* hints)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void PassTime(MonotonicTime now, ReleaseHints* hints)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static void WakeFirst(Channel* channel, ReleaseHints* hints);

  PollLoop* const loop_;
  const std::string prefix_;
  absl::Mutex mu_;
  RedisConnection connection_ ABSL_GUARDED_BY(mu_);
  size_t asked_ ABSL_GUARDED_BY(mu_) = 0;  // What has no answer yet.
  std::unordered_map<std::string, Channel> channels_
      ABSL_GUARDED_BY(mu_);  // By lock.
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_CHANNELS_H_

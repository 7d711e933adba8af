// SPDX-License-Identifier: Apache-2.0
//
// RedisNotifications: tells this process's waiters that a lock may be free.
//
//   any client's Release --PUBLISH--> Redis --message--> first local waiter
//   the last lease seen expires ---------------timer---> first local waiter
//
// A subscribed connection cannot run scripts, so this class opens its own at
// the first wait. It subscribes to a lock's channel until the lock has had no
// waiter for 10 s.
//
// Each message wakes one waiter, which retries the lock. If that waiter gives
// up instead, the next one is woken. A release before the subscription is
// missed, so the first waiter is also woken whenever a subscription starts.
//
// Thread safety: thread-safe. Hints run on the loop's thread or inside GiveUp,
// with no mutex held.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_NOTIFICATIONS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_NOTIFICATIONS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "src/store/waiters.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RedisNotifications final : public PollLoop::Client {
 public:
  // A lock's channel is `prefix` followed by its name. `options` and `loop`
  // must outlive this object.
  RedisNotifications(const RedisOptions* options, PollLoop* loop,
                     std::string prefix);

  // Subscribes on one of `masters` from now on. A cluster delivers each message
  // to all its nodes. REQUIRES: on the loop's thread, or before it starts.
  void Follow(const RedisTarget& masters);

  // Adds `waiter` to the end of the queue for `lock`.
  void Await(std::string_view lock, std::string_view waiter, ReleaseHint hint);

  struct Outlook {
    absl::Duration left;        // Of the current lease or reservation.
    bool has_reserved = false;  // The next grant is for this waiter.
  };

  // Reports the reply to an Acquire that `waiter` sent at `sent_at`, whether
  // granted or refused.
  void OnAcquireReply(std::string_view lock, std::string_view waiter,
                      MonotonicTime sent_at, Outlook outlook);

  // Removes `waiter` from the queue.
  void GiveUp(std::string_view lock, std::string_view waiter);

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  struct Channel {
    WaiterQueue waiters;

    // The last local waiter that has reserved the lock. It is woken together
    // with the first waiter, because the reservation would make Redis refuse
    // the first waiter.
    std::string reserver;

    // When the last lease seen expires. The first waiter is woken then.
    MonotonicTime expires_at = MonotonicTime::InfiniteFuture();

    // When a message last arrived while the queue was empty.
    MonotonicTime missed_at = MonotonicTime::InfinitePast();

    MonotonicTime used_at;
  };

  void SendCommand(std::string_view command, std::string_view lock,
                   MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void HandleReply(const redisReply& reply, MonotonicTime now,
                   ReleaseHints* hints) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void HandleTimers(MonotonicTime now, ReleaseHints* hints)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static void WakeFirst(Channel* channel, ReleaseHints* hints);

  const RedisOptions& options_;
  PollLoop* const loop_;
  const std::string prefix_;
  Mutex mu_;
  // Null until Follow.
  std::unique_ptr<RedisConnection> connection_ ABSL_GUARDED_BY(mu_);
  size_t pending_ ABSL_GUARDED_BY(mu_) = 0;  // Commands awaiting a reply.
  Waiters<Channel> channels_ ABSL_GUARDED_BY(mu_);
  // When HandleTimers must next look at all channels.
  MonotonicTime check_at_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_NOTIFICATIONS_H_

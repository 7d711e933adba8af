// SPDX-License-Identifier: Apache-2.0
//
// PostgresNotifications: tells this process's waiters that a lock may be free.
//
//   any client's Release --NOTIFY--> PostgreSQL --> first local waiter
//   a poll finds the lock free -------------------> first local waiter
//
// It opens its own connection at the first wait, or shares that of a client. It
// listens on a lock's channel until the lock has been idle for a while.
// Notifications can be missed, and none arrive behind a pooler. So it also
// polls a lock when a wait begins, when the lease is due to expire, and every
// answer_timeout.
//
// Each notification wakes one waiter. No other is woken until that waiter
// retries, gives up or times out. A poll that finds a free lock reserved wakes
// only the reserver, and is repeated when the reservation ends.
//
// Thread safety: thread-safe. Hints run on the loop's thread, with no mutex
// held.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_NOTIFICATIONS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_NOTIFICATIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/locks/postgres_client.h"
#include "src/adapters/postgres/locks/postgres_connection.h"
#include "src/adapters/postgres/locks/postgres_sql.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "src/store/waiters.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns N for the channel trivet_N, which announces the lock's releases. Two
// locks may share a channel, which causes spurious wake-ups.
int64_t PostgresChannelOf(std::string_view schema, std::string_view lock);

class PostgresNotifications final : public PollLoop::Client {
 public:
  // The arguments must outlive this object.
  // It uses the connection of `host`, unless that is null.
  PostgresNotifications(const PostgresTarget* target, const PostgresSql* sql,
                        PollLoop* loop, PostgresClient* host);

  // Adds `waiter` to the end of the queue for `lock`.
  void Await(std::string_view lock, std::string_view waiter, ReleaseHint hint);

  // Reports that an Acquire by `waiter` was granted or refused.
  // REQUIRES: called on the loop's thread.
  void OnAcquireReply(std::string_view lock, std::string_view waiter);

  // Reports that a grace period keeps the locks with this prefix from being
  // granted. They are not polled meanwhile, because each poll would find them
  // free and wake a waiter.
  void OnGracePeriod(std::string_view prefix, absl::Duration left);

  // Removes `waiter` from the queue.
  void GiveUp(std::string_view lock, std::string_view waiter);

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  struct LockState {
    WaiterQueue waiters;
    MonotonicTime woken_at;
    // The time of the next poll, which matters only while there are waiters.
    // InfiniteFuture() means that a poll is in flight.
    MonotonicTime poll_at;
    MonotonicTime used_at;
    MonotonicTime grace_ends_at;
    bool listening = false;
  };

  void HandleProgress(const PostgresConnection::Progress& progress);
  void WakeFirst(LockState* state, MonotonicTime now, ReleaseHints* hints);
  void HandleNotifications(const std::vector<std::string>& channels,
                           MonotonicTime now, ReleaseHints* hints)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void HandlePollResults(const PostgresConnection::Outcome& outcome,
                         MonotonicTime now, ReleaseHints* hints)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void HandlePoll(const PostgresResult& result, LockState* state,
                  MonotonicTime now, ReleaseHints* hints);
  void SendNext(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const PostgresTarget& target_;
  const PostgresSql& sql_;
  PollLoop* const loop_;

  // Used only by the loop's thread.
  std::optional<PostgresConnection> own_connection_;
  PostgresConnection& connection_;
  ReleaseHints due_;
  // The locks that the current transaction polls.
  std::vector<std::string> polled_locks_;
  bool polls_in_turn_ = false;

  Mutex mu_;
  Waiters<LockState> locks_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_NOTIFICATIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// PostgresWaiters: tells those who wait for a lock that it may have become
// free.
//
//   Release, of anybody --NOTIFY--> PostgreSQL --message--> the first who waits
//   here, from time to time: who holds it? --- nobody ----> the first who waits
//
// A connection of its own, made when somebody waits for the first time. A lock
// is listened for from the first wait on until nobody has waited for a while.
// It is looked at when a wait begins, when its lease should end, and again and
// again: messages may be missed, and behind a pooler none comes.
//
// One message wakes one of those who wait here: it takes the lock, or learns
// who has it. Until it has, nobody else is woken.
//
// Thread safety: thread-safe. Hints are given on the loop's thread, with no
// lock held.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_WAITERS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_WAITERS_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/adapters/common/waiter_queue.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/postgres/postgres_connection.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// The number in the name of the channel on which a lock's releases are told.
// That of another lock may be the same: then some are woken for nothing.
int64_t PostgresChannelOf(std::string_view schema, std::string_view lock);

class PostgresWaiters final : public PollLoop::Client {
 public:
  // All must outlive it; `look` is PostgresSql's.
  PostgresWaiters(const PostgresTarget* target, const std::string* look,
                  PollLoop* loop);

  // `waiter` waits for `lock`, behind those who wait already.
  void Await(std::string_view lock, std::string_view waiter, ReleaseHint hint);

  // `waiter` has the lock now, or was refused.
  void Answered(std::string_view lock, std::string_view waiter);

  // `waiter` does not wait any more.
  void GiveUp(std::string_view lock, std::string_view waiter);

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  struct Line {
    WaiterQueue waiters;
    MonotonicTime woken_at;
    // While somebody waits; InfiniteFuture(): it is being looked at.
    MonotonicTime look_at;
    MonotonicTime used_at;
    bool listened = false;
  };
  using Lines = std::map<std::string, Line, std::less<>>;

  void WakeFirst(Line* line, MonotonicTime now, ReleaseHints* hints);
  void Hear(const std::vector<std::string>& channels, MonotonicTime now,
            ReleaseHints* hints) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Conclude(const PostgresConnection::Outcome& outcome, MonotonicTime now,
                ReleaseHints* hints) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AskNext(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const PostgresTarget& target_;
  const std::string& look_;
  PollLoop* const loop_;

  // Of the loop's thread.
  PostgresConnection connection_;
  std::vector<std::string> looked_at_;  // Locks, in the transaction under way.

  absl::Mutex mu_;
  Lines lines_ ABSL_GUARDED_BY(mu_);  // By lock.
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_WAITERS_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_waiters.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/common/waiter_queue.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/postgres/postgres_connection.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/crc32c.h"
#include "src/internal/mutex_lock.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// A lock is listened for that long after the last wait.
constexpr absl::Duration kIdleMax = absl::Seconds(10);

// What ends in a microsecond has ended after it.
constexpr absl::Duration kEndsLater = absl::Milliseconds(1);

}  // namespace

int64_t PostgresChannelOf(std::string_view schema, std::string_view lock) {
  return ExtendCrc32c(Crc32c(schema), lock);
}

PostgresWaiters::PostgresWaiters(const PostgresTarget* target,
                                 const std::string* look, PollLoop* loop)
    : target_(*target),
      look_(*look),
      loop_(loop),
      connection_(target, /*greeting=*/"") {}

void PostgresWaiters::Await(std::string_view lock, std::string_view waiter,
                            ReleaseHint hint) {
  {
    const MutexLock guard(&mu_);
    Line& line = lines_[std::string(lock)];
    line.waiters.Add(waiter, std::move(hint));
    line.used_at = PollLoop::Now();
    // What a look that is under way will find is good for this one too: of a
    // release after it there is a message.
    if (line.look_at < MonotonicTime::InfiniteFuture()) {
      line.look_at = line.used_at;
    }
  }
  loop_->Wake();
}

void PostgresWaiters::Answered(std::string_view lock, std::string_view waiter) {
  const MutexLock guard(&mu_);
  const auto at = lines_.find(lock);
  if (at == lines_.end() || !at->second.waiters.ClearWoken(waiter)) return;
  at->second.look_at = PollLoop::Now();  // Messages were passed over.
}

void PostgresWaiters::GiveUp(std::string_view lock, std::string_view waiter) {
  ReleaseHint gone;  // Destroyed after the mutex is released.
  {
    const MutexLock guard(&mu_);
    const auto at = lines_.find(lock);
    if (at == lines_.end()) return;
    Line& line = at->second;
    gone = line.waiters.Remove(waiter);
    if (!line.waiters.ClearWoken(waiter)) return;
    line.look_at = PollLoop::Now();
  }
  loop_->Wake();
}

// Unless somebody is on the way already.
void PostgresWaiters::WakeFirst(Line* line, MonotonicTime now,
                                ReleaseHints* hints) {
  const MonotonicTime vanished_at = line->woken_at + target_.answer_timeout;
  if (line->waiters.has_woken() && now < vanished_at) {
    line->look_at = vanished_at;
    return;
  }
  line->look_at = now + target_.answer_timeout;
  line->woken_at = now;
  line->waiters.WakeFirst(hints);
}

PollLoop::Wait PostgresWaiters::Next() {
  const MutexLock guard(&mu_);
  if (lines_.empty() && connection_.is_down()) return {};  // Until needed.
  PollLoop::Wait wait = connection_.Next();
  if (!connection_.is_idle()) return wait;
  for (const auto& [lock, line] : lines_) {
    MonotonicTime next =
        line.waiters.empty() ? line.used_at + kIdleMax : line.look_at;
    if (!line.listened) next = MonotonicTime::InfinitePast();
    wait.until = std::min(wait.until, next);
  }
  return wait;
}

void PostgresWaiters::Ready(int events) {
  {
    const MutexLock guard(&mu_);
    if (lines_.empty() && connection_.is_down()) return;
  }
  const MonotonicTime now = PollLoop::Now();
  const PostgresConnection::Progress progress =
      connection_.Advance(events, now);
  ReleaseHints hints;
  {
    const MutexLock guard(&mu_);
    if (!progress.lost.ok()) {
      looked_at_.clear();
      for (auto& [lock, line] : lines_) {
        line.listened = false;
        line.look_at = now;  // Messages are missed until it listens again.
      }
    }
    if (progress.outcome.has_value()) Conclude(*progress.outcome, now, &hints);
    if (!progress.notified.empty()) Hear(progress.notified, now, &hints);
    if (connection_.is_idle()) AskNext(now);
  }
  RunHints(std::move(hints));
}

void PostgresWaiters::Hear(const std::vector<std::string>& channels,
                           MonotonicTime now, ReleaseHints* hints) {
  for (auto& [lock, line] : lines_) {
    const std::string own =
        absl::StrCat("trivet_", PostgresChannelOf(target_.schema, lock));
    if (std::find(channels.begin(), channels.end(), own) != channels.end()) {
      WakeFirst(&line, now, hints);
    }
  }
}

void PostgresWaiters::Conclude(const PostgresConnection::Outcome& outcome,
                               MonotonicTime now, ReleaseHints* hints) {
  const std::vector<std::string> locks = std::exchange(looked_at_, {});
  for (size_t i = 0; i < locks.size(); ++i) {
    const auto at = lines_.find(locks[i]);
    if (at == lines_.end()) continue;
    Line& line = at->second;
    // Somebody was answered meanwhile, or woken: what was seen is old.
    if (line.look_at < MonotonicTime::InfiniteFuture()) continue;
    if (!outcome.status.ok()) {
      line.look_at = now + target_.answer_timeout;
    } else if (const auto left = outcome.results[i].Int(0); left.has_value()) {
      line.look_at = now + std::min(absl::Microseconds(*left) + kEndsLater,
                                    target_.answer_timeout);
    } else {
      WakeFirst(&line, now, hints);
    }
  }
}

// Listening begins with the commit: only what is looked at after it is not
// missed.
void PostgresWaiters::AskNext(MonotonicTime now) {
  std::vector<std::string> listen;
  std::vector<PostgresStatement> statements;
  for (auto at = lines_.begin(); at != lines_.end();) {
    Line& line = at->second;
    const bool idle = line.waiters.empty() && line.used_at + kIdleMax <= now;
    // Behind a pooler, LISTEN would stay in a session that other clients get.
    if (connection_.has_own_session() && (idle || !line.listened)) {
      listen.push_back(
          absl::StrCat(idle ? "UNLISTEN" : "LISTEN", " trivet_",
                       PostgresChannelOf(target_.schema, at->first)));
    }
    line.listened = true;
    at = idle ? lines_.erase(at) : std::next(at);
  }
  statements.reserve(listen.size());
  for (const std::string& sql : listen) statements.push_back({sql.c_str(), {}});
  if (statements.empty()) {
    for (auto& [lock, line] : lines_) {
      if (line.waiters.empty() || now < line.look_at) continue;
      line.look_at = MonotonicTime::InfiniteFuture();
      looked_at_.push_back(lock);
      statements.push_back({look_.c_str(), {lock}});
    }
  }
  if (statements.empty()) return;
  std::vector<const PostgresStatement*> pointers;
  pointers.reserve(statements.size());
  for (const PostgresStatement& one : statements) pointers.push_back(&one);
  connection_.Run(pointers, PostgresConnection::Durability::kSoon, now);
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_channels.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/adapters/common/waiter_queue.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/strings.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// A channel is kept that long after the last wait.
constexpr absl::Duration kIdleMax = absl::Seconds(10);

// Redis ends a lease in the millisecond after its last.
constexpr absl::Duration kEndsLater = absl::Milliseconds(2);

}  // namespace

RedisChannels::RedisChannels(const RedisOptions* options, PollLoop* loop,
                             std::string prefix)
    : loop_(loop),
      prefix_(std::move(prefix)),
      connection_(*options, RedisConnection::Kind::kListens) {}

void RedisChannels::Await(std::string_view lock, std::string_view waiter,
                          ReleaseHint hint) {
  {
    const MutexLock guard(&mu_);
    const MonotonicTime now = PollLoop::Now();
    const auto [at, is_new] = channels_.try_emplace(std::string(lock));
    Channel& channel = at->second;
    channel.waiters.Add(waiter, std::move(hint));
    channel.used_at = now;
    if (channel.missed_at > MonotonicTime::InfinitePast()) {
      channel.missed_at = MonotonicTime::InfinitePast();
      channel.ends_at = now;
    }
    if (is_new && connection_.is_up()) Listen("SUBSCRIBE", lock, now);
  }
  loop_->Wake();
}

void RedisChannels::Answered(std::string_view lock, std::string_view waiter,
                             MonotonicTime asked_at, absl::Duration left) {
  const MutexLock guard(&mu_);
  const auto at = channels_.find(std::string(lock));
  if (at == channels_.end()) return;
  Channel& channel = at->second;
  channel.ends_at = PollLoop::Now() + left + kEndsLater;
  if (channel.missed_at < asked_at) {  // What it told is known by now.
    channel.missed_at = MonotonicTime::InfinitePast();
  }
  channel.waiters.ClearWoken(waiter);
}

void RedisChannels::GiveUp(std::string_view lock, std::string_view waiter) {
  ReleaseHints hints;
  ReleaseHint gone;  // Destroyed after the mutex is released.
  {
    const MutexLock guard(&mu_);
    const auto at = channels_.find(std::string(lock));
    if (at == channels_.end()) return;
    gone = at->second.waiters.Remove(waiter);
    if (at->second.waiters.ClearWoken(waiter)) WakeFirst(&at->second, &hints);
  }
  RunHints(std::move(hints));
}

void RedisChannels::WakeFirst(Channel* channel, ReleaseHints* hints) {
  if (!channel->waiters.empty()) channel->used_at = PollLoop::Now();
  channel->waiters.WakeFirst(hints);
}

void RedisChannels::Listen(std::string_view command, std::string_view lock,
                           MonotonicTime now) {
  const std::string channel = absl::StrCat(prefix_, Sv(lock));
  const absl::StatusOr<std::string> bytes = RedisCommand({command, channel});
  if (!bytes.ok()) return;  // No memory: then there are no hints.
  connection_.Send(*bytes, asked_++, now);
  connection_.Flush();
}

PollLoop::Wait RedisChannels::Next() {
  const MutexLock lock(&mu_);
  if (channels_.empty() && connection_.is_down()) return {};  // Until needed.
  PollLoop::Wait wait = connection_.Next(asked_);
  for (const auto& [name, channel] : channels_) {
    const MonotonicTime next =
        channel.waiters.empty() ? channel.used_at + kIdleMax : channel.ends_at;
    wait.until = std::min(wait.until, next);
  }
  return wait;
}

void RedisChannels::Ready(int events) {
  const MonotonicTime now = PollLoop::Now();
  ReleaseHints hints;
  {
    const MutexLock lock(&mu_);
    const RedisConnection::Progress progress =
        connection_.Advance(events, asked_, now);
    if (!progress.lost.ok()) asked_ = 0;
    for (const RedisReply& reply : progress.replies) Hear(*reply, now, &hints);
    if (progress.came_up && connection_.is_up()) {
      for (const auto& [name, channel] : channels_) {
        Listen("SUBSCRIBE", name, now);
      }
    }
    PassTime(now, &hints);
  }
  RunHints(std::move(hints));
}

// What it says is an answer, or a message.
void RedisChannels::Hear(const redisReply& reply, MonotonicTime now,
                         ReleaseHints* hints) {
  const absl::Span<redisReply* const> parts = ElementsOf(reply);
  const auto text_at = [&](size_t i) -> std::string_view {
    return i < parts.size() ? TextOf(*parts[i]).value_or("") : "";
  };
  const bool is_message = text_at(0) == "message";
  if (!is_message && asked_ > 0) --asked_;
  // An error is that this user may not listen: then timers have to do.
  if (!is_message && text_at(0) != "subscribe") return;
  const auto at =
      channels_.find(std::string(absl::StripPrefix(Sv(text_at(1)), prefix_)));
  if (at == channels_.end()) return;
  if (is_message && at->second.waiters.empty()) at->second.missed_at = now;
  WakeFirst(&at->second, hints);
}

void RedisChannels::PassTime(MonotonicTime now, ReleaseHints* hints) {
  for (auto at = channels_.begin(); at != channels_.end();) {
    Channel& channel = at->second;
    if (channel.waiters.empty() && channel.used_at + kIdleMax <= now) {
      if (connection_.is_up()) Listen("UNSUBSCRIBE", at->first, now);
      at = channels_.erase(at);
      continue;
    }
    if (!channel.waiters.empty() && channel.ends_at <= now) {
      channel.ends_at = MonotonicTime::InfiniteFuture();
      WakeFirst(&channel, hints);
    }
    ++at;
  }
  if (connection_.KeepAlive(asked_, now)) ++asked_;
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

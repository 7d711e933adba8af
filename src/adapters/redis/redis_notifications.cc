// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_notifications.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/internal/mutex.h"
#include "src/internal/strings.h"
#include "src/io/poll_loop.h"
#include "src/store/waiters.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// How long a subscription is kept after the last wait.
constexpr absl::Duration kIdleMax = absl::Seconds(10);

// Redis expires a key only after its last millisecond has passed.
constexpr absl::Duration kExpiryMargin = absl::Milliseconds(2);

// Checks of all channels are this far apart for each channel, so that they
// take only a small share of the loop's time.
constexpr absl::Duration kCheckPausePerChannel = absl::Microseconds(2);

}  // namespace

RedisNotifications::RedisNotifications(const RedisOptions* options,
                                       PollLoop* loop, std::string prefix)
    : options_(*options), loop_(loop), prefix_(std::move(prefix)) {}

void RedisNotifications::Follow(const RedisTarget& masters) {
  const MutexLock guard(&mu_);
  pending_ = 0;
  // The connection is reused, because its destructor would wait for a password
  // function that is still running.
  if (connection_ != nullptr)
    return connection_->Retarget(masters, PollLoop::Now());
  connection_ = std::make_unique<RedisConnection>(
      options_, masters, RedisConnection::Kind::kSubscriber);
}

void RedisNotifications::Await(std::string_view lock, std::string_view waiter,
                               ReleaseHint hint) {
  {
    const MutexLock guard(&mu_);
    const MonotonicTime now = PollLoop::Now();
    const bool is_new = channels_.Find(lock) == nullptr;
    Channel& channel = channels_.Add(lock, waiter, std::move(hint));
    channel.used_at = now;
    if (channel.missed_at > MonotonicTime::InfinitePast()) {
      channel.missed_at = MonotonicTime::InfinitePast();
      channel.expires_at = now;
    }
    check_at_ = std::min({check_at_, channel.expires_at, now + kIdleMax});
    if (is_new && connection_ != nullptr && connection_->is_up())
      SendCommand("SUBSCRIBE", lock, now);
  }
  loop_->Wake();
}

void RedisNotifications::OnAcquireReply(std::string_view lock,
                                        std::string_view waiter,
                                        MonotonicTime sent_at,
                                        Outlook outlook) {
  const MutexLock guard(&mu_);
  Channel* const channel = channels_.Find(lock);
  if (channel == nullptr) return;
  channel->expires_at = PollLoop::Now() + outlook.left + kExpiryMargin;
  check_at_ = std::min(check_at_, channel->expires_at);
  if (outlook.has_reserved) channel->reserver = waiter;
  if (channel->missed_at < sent_at) {  // The reply is more recent.
    channel->missed_at = MonotonicTime::InfinitePast();
  }
  channel->waiters.ClearWoken(waiter);
}

void RedisNotifications::GiveUp(std::string_view lock,
                                std::string_view waiter) {
  ReleaseHints hints;
  ReleaseHint gone;  // Destroyed after the mutex is released.
  {
    const MutexLock guard(&mu_);
    Channel* const channel = channels_.GiveUp(lock, waiter, &gone);
    if (channel != nullptr) WakeFirst(channel, &hints);
  }
  RunHints(std::move(hints));
}

void RedisNotifications::WakeFirst(Channel* channel, ReleaseHints* hints) {
  if (!channel->waiters.empty()) channel->used_at = PollLoop::Now();
  channel->waiters.WakeFirst(hints);
  if (channel->reserver.empty()) return;
  ReleaseHint hint = channel->waiters.Remove(channel->reserver);
  if (hint != nullptr) hints->push_back(std::move(hint));
}

void RedisNotifications::SendCommand(std::string_view command,
                                     std::string_view lock, MonotonicTime now) {
  const std::string channel = absl::StrCat(prefix_, Sv(lock));
  connection_->Send(RedisCommand({command, channel}), pending_++, now);
  connection_->Flush();
}

PollLoop::Wait RedisNotifications::Next() {
  const MutexLock lock(&mu_);
  if (connection_ == nullptr) return {};
  if (channels_.empty() && connection_->is_down())
    return {};  // Connect lazily.
  PollLoop::Wait wait = connection_->Next(pending_);
  wait.until = std::min(wait.until, check_at_);
  return wait;
}

void RedisNotifications::Ready(int events) {
  const MonotonicTime now = PollLoop::Now();
  ReleaseHints hints;
  {
    const MutexLock lock(&mu_);
    const RedisConnection::Progress progress =
        connection_->Advance(events, pending_, now);
    if (!progress.lost.ok()) pending_ = 0;
    for (const RedisReply& reply : progress.replies)
      HandleReply(*reply, now, &hints);
    if (progress.came_up && connection_->is_up()) {
      for (const auto& [name, channel] : channels_) {
        SendCommand("SUBSCRIBE", name, now);
      }
    }
    if (now >= check_at_) HandleTimers(now, &hints);
    if (connection_->KeepAlive(pending_, now)) ++pending_;
  }
  RunHints(std::move(hints));
}

// `reply` is either the reply to a command or a pub/sub message.
void RedisNotifications::HandleReply(const redisReply& reply, MonotonicTime now,
                                     ReleaseHints* hints) {
  const absl::Span<redisReply* const> parts = ElementsOf(reply);
  const auto text_at = [&](size_t i) -> std::string_view {
    return i < parts.size() ? TextOf(*parts[i]).value_or("") : "";
  };
  const bool is_message = text_at(0) == "message";
  if (!is_message && pending_ > 0) --pending_;
  // Errors are ignored. If the user may not subscribe, timers wake the waiters.
  if (!is_message && text_at(0) != "subscribe") return;
  Channel* const channel =
      channels_.Find(std::string(absl::StripPrefix(Sv(text_at(1)), prefix_)));
  if (channel == nullptr) return;
  if (is_message && channel->waiters.empty()) channel->missed_at = now;
  WakeFirst(channel, hints);
}

void RedisNotifications::HandleTimers(MonotonicTime now, ReleaseHints* hints) {
  MonotonicTime next = now + kIdleMax;
  absl::Duration pause;
  channels_.EraseIf([&](const std::string& name, Channel& channel) {
    mu_.AssertHeld();
    pause += kCheckPausePerChannel;
    if (channel.waiters.empty()) {
      if (now < channel.used_at + kIdleMax) return false;
      if (connection_->is_up()) SendCommand("UNSUBSCRIBE", name, now);
      return true;
    }
    if (channel.expires_at <= now) {
      channel.expires_at = MonotonicTime::InfiniteFuture();
      WakeFirst(&channel, hints);
    }
    next = std::min(next, channel.expires_at);
    return false;
  });
  check_at_ = channels_.empty() ? MonotonicTime::InfiniteFuture()
                                : std::max(next, now + pause);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

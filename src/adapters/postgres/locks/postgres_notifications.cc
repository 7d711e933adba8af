// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/locks/postgres_notifications.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/locks/postgres_client.h"
#include "src/adapters/postgres/locks/postgres_connection.h"
#include "src/adapters/postgres/locks/postgres_sql.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/crc32c.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "src/store/reservation.h"
#include "src/store/waiters.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// How long LISTEN stays active after the last wait.
constexpr absl::Duration kIdleMax = absl::Seconds(10);

// This margin makes sure that a poll comes after the lease's expiry.
constexpr absl::Duration kExpiryMargin = absl::Milliseconds(1);

// Behind a pooler no notifications arrive, so the waiter with the reservation
// polls often enough to see a release before the reservation ends. It does so
// only early in a lease, because a standby process may wait for days.
constexpr int kPollsPerReservation = 5;
constexpr absl::Duration kReserverPollsFor = absl::Seconds(10);

}  // namespace

int64_t PostgresChannelOf(std::string_view schema, std::string_view lock) {
  return ExtendCrc32c(Crc32c(schema), lock);
}

PostgresNotifications::PostgresNotifications(const PostgresTarget* target,
                                             const PostgresSql* sql,
                                             PollLoop* loop,
                                             PostgresClient* host)
    : target_(*target),
      sql_(*sql),
      loop_(loop),
      connection_(host == nullptr
                      ? own_connection_.emplace(target, sql->find_reservations)
                      : *host->Share([this](const auto& progress) {
                          HandleProgress(progress);
                        })) {}

void PostgresNotifications::Await(std::string_view lock,
                                  std::string_view waiter, ReleaseHint hint) {
  {
    const MutexLock guard(&mu_);
    LockState& state = locks_.Add(lock, waiter, std::move(hint));
    state.used_at = PollLoop::Now();
    // A poll that is in flight also serves this waiter, because any release
    // after that poll sends a notification.
    if (state.poll_at < MonotonicTime::InfiniteFuture()) {
      state.poll_at = std::max(state.used_at, state.grace_ends_at);
    }
  }
  loop_->Wake();
}

void PostgresNotifications::OnAcquireReply(std::string_view lock,
                                           std::string_view waiter) {
  const MutexLock guard(&mu_);
  LockState* const state = locks_.Find(lock);
  if (state == nullptr) return;
  // Polls again in two cases. If this waiter had been woken, notifications were
  // ignored in the meantime. And behind a pooler, only a poll shows a
  // reservation that this request has made or has run into.
  if (state->waiters.ClearWoken(waiter) ||
      (connection_.may_reserve() && !connection_.has_own_session() &&
       state->poll_at < MonotonicTime::InfiniteFuture()))
    state->poll_at = std::max(PollLoop::Now(), state->grace_ends_at);
}

// The pause is limited, because other waiters may have shorter ttls.
void PostgresNotifications::OnGracePeriod(std::string_view prefix,
                                          absl::Duration left) {
  const MonotonicTime end =
      PollLoop::Now() + std::min(left, target_.answer_timeout);
  const MutexLock guard(&mu_);
  for (auto& [lock, state] : locks_) {
    if (lock.compare(0, prefix.size(), prefix) == 0) state.grace_ends_at = end;
  }
}

void PostgresNotifications::GiveUp(std::string_view lock,
                                   std::string_view waiter) {
  ReleaseHint gone;  // Destroyed after the mutex is released.
  {
    const MutexLock guard(&mu_);
    LockState* const state = locks_.GiveUp(lock, waiter, &gone);
    if (state == nullptr) return;
    state->poll_at = PollLoop::Now();
  }
  loop_->Wake();
}

// Wakes no second waiter until the previous one has retried or timed out.
void PostgresNotifications::WakeFirst(LockState* state, MonotonicTime now,
                                      ReleaseHints* hints) {
  const MonotonicTime retry_deadline = state->woken_at + target_.answer_timeout;
  if (state->waiters.has_woken() && now < retry_deadline) {
    state->poll_at = retry_deadline;
    return;
  }
  state->poll_at = now + target_.answer_timeout;
  state->woken_at = now;
  state->waiters.WakeFirst(hints);
}

PollLoop::Wait PostgresNotifications::Next() {
  const MutexLock guard(&mu_);
  PollLoop::Wait wait;
  const bool is_needed = !locks_.empty() || !connection_.is_down();
  if (own_connection_.has_value() && is_needed) wait = connection_.Next();
  if (!due_.empty()) wait.until = MonotonicTime::InfinitePast();
  if (!connection_.is_idle()) return wait;
  for (const auto& [lock, state] : locks_) {
    MonotonicTime next =
        state.waiters.empty() ? state.used_at + kIdleMax : state.poll_at;
    if (!state.listening) next = MonotonicTime::InfinitePast();
    wait.until = std::min(wait.until, next);
  }
  return wait;
}

void PostgresNotifications::Ready(int events) {
  // The connection is opened only once there is a waiter.
  bool is_needed = !connection_.is_down();
  {
    const MutexLock guard(&mu_);
    is_needed = is_needed || !locks_.empty();
  }
  if (own_connection_.has_value() && is_needed)
    HandleProgress(connection_.Advance(events, PollLoop::Now()));
  {
    const MutexLock guard(&mu_);
    if (connection_.is_idle()) SendNext(PollLoop::Now());
  }
  RunHints(std::exchange(due_, {}));
}

// On a shared connection, this also sees the outcomes of the host's own
// transactions. Those have no effect, because `polled_locks_` is empty then.
void PostgresNotifications::HandleProgress(
    const PostgresConnection::Progress& progress) {
  const MonotonicTime now = PollLoop::Now();
  const MutexLock guard(&mu_);
  if (!progress.lost.ok()) {
    polled_locks_.clear();
    for (auto& [lock, state] : locks_) {
      state.listening = false;
      state.poll_at = now;  // Notifications may have been missed.
    }
  }
  if (progress.outcome.has_value())
    HandlePollResults(*progress.outcome, now, &due_);
  if (!progress.notified.empty())
    HandleNotifications(progress.notified, now, &due_);
}

void PostgresNotifications::HandleNotifications(
    const std::vector<std::string>& channels, MonotonicTime now,
    ReleaseHints* hints) {
  for (auto& [lock, state] : locks_) {
    const std::string channel =
        absl::StrCat("trivet_", PostgresChannelOf(target_.schema, lock));
    if (std::find(channels.begin(), channels.end(), channel) !=
        channels.end()) {
      WakeFirst(&state, now, hints);
    }
  }
}

void PostgresNotifications::HandlePollResults(
    const PostgresConnection::Outcome& outcome, MonotonicTime now,
    ReleaseHints* hints) {
  const std::vector<std::string> locks = std::exchange(polled_locks_, {});
  for (size_t i = 0; i < locks.size(); ++i) {
    LockState* const state = locks_.Find(locks[i]);
    if (state == nullptr) continue;
    // The result is stale if a waiter retried or was woken meanwhile.
    if (state->poll_at < MonotonicTime::InfiniteFuture()) continue;
    if (polls_in_turn_ && !connection_.may_reserve()) {
      // The connection has stopped using reservations. The plain poll may
      // succeed, so it is sent at once.
      state->poll_at = now;
    } else if (!outcome.status.ok()) {
      state->poll_at = now + target_.answer_timeout;
    } else {
      HandlePoll(outcome.results[i], state, now, hints);
    }
  }
}

void PostgresNotifications::HandlePoll(const PostgresResult& result,
                                       LockState* state, MonotonicTime now,
                                       ReleaseHints* hints) {
  const std::optional<int64_t> held_for = result.Int(0);
  const std::string_view reserver = result.Bytes(1).value_or("");
  if (!held_for.has_value() && reserver.empty())
    return WakeFirst(state, now, hints);
  absl::Duration pause =
      absl::Microseconds(held_for.value_or(result.Int(2).value_or(0))) +
      kExpiryMargin;
  if (state->waiters.Contains(reserver)) {
    const absl::Duration age = absl::Microseconds(result.Int(3).value_or(0));
    if (!held_for.has_value()) {
      hints->push_back(state->waiters.Remove(reserver));
    } else if (!connection_.has_own_session() && age < kReserverPollsFor) {
      pause = std::min(pause, kReservationLasts / kPollsPerReservation);
    }
  }
  state->poll_at = now + std::min(pause, target_.answer_timeout);
}

// LISTEN takes effect at commit. Polls go in a later transaction, so that no
// release falls between a poll and LISTEN.
void PostgresNotifications::SendNext(MonotonicTime now) {
  std::vector<std::string> listen;
  std::vector<PostgresStatement> statements;
  locks_.EraseIf([&](const std::string& lock, LockState& state) {
    const bool idle = state.waiters.empty() && state.used_at + kIdleMax <= now;
    // Behind a pooler, LISTEN is skipped, because it would stay active in a
    // session that other clients get.
    if (connection_.has_own_session() && (idle || !state.listening)) {
      listen.push_back(absl::StrCat(idle ? "UNLISTEN" : "LISTEN", " trivet_",
                                    PostgresChannelOf(target_.schema, lock)));
    }
    state.listening = true;
    return idle;
  });
  statements.reserve(listen.size());
  for (const std::string& sql : listen) statements.push_back({sql.c_str(), {}});
  if (statements.empty()) {
    polls_in_turn_ = connection_.may_reserve();
    const std::string& poll = polls_in_turn_ ? sql_.poll_in_turn : sql_.poll;
    for (auto& [lock, state] : locks_) {
      if (state.waiters.empty() || now < state.poll_at) continue;
      state.poll_at = MonotonicTime::InfiniteFuture();
      polled_locks_.push_back(lock);
      statements.push_back({poll.c_str(), {lock}});
    }
  }
  if (statements.empty()) return;
  std::vector<const PostgresStatement*> pointers;
  pointers.reserve(statements.size());
  for (const PostgresStatement& one : statements) pointers.push_back(&one);
  connection_.Run(pointers, PostgresConnection::Durability::kAsync, now);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_confirmations.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/redis/assumptions.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/internal/status.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The longest WAIT for min_replicas. It ends early enough for the caller to
// learn why the request failed.
constexpr absl::Duration kWaitMax = absl::Seconds(1);

// WAIT blocks the connection, so a WAIT that is repeated ends this often to let
// other requests through.
constexpr absl::Duration kRepeatedWaitMax = absl::Milliseconds(300);

constexpr absl::Duration kForbiddenWaitRetry = absl::Seconds(1);

bool IsRelease(const RedisScript& script) {
  return &script == &ReleaseScript() || &script == &ReleaseFenceScript() ||
         &script == &ReleaseLeaseScript();
}

absl::Status WithoutWaitError(const absl::Status& refusal) {
  return WithMessage(
      refusal,
      absl::StrCat("min_replicas needs WAIT, which fails (", refusal.message(),
                   "); allow +wait, or remove min_replicas if the server "
                   "lacks that command"));
}

}  // namespace

// While grants may fail for lack of confirmation, a reply that says "the lock
// is held" is held back too, because the lease that it reports may be such a
// grant. A release that has reached only a deposed master must fail, so that it
// is repeated.
bool RedisConfirmations::MustHold(const RedisScript& script,
                                  const redisReply& reply) const {
  if (min_replicas_ == 0 && !has_discovery_) return false;
  const auto parts = ElementsOf(reply);
  if (parts.empty()) return false;
  const bool is_yes = IntOf(*parts[0]) == 1;
  const bool may_fail = min_replicas_ > 0 || !replicas_.is_confirmed();
  if (&script == &AcquireScript()) return is_yes || may_fail;
  if (&script == &InspectScript()) return is_yes && may_fail;
  if (IsRelease(script)) return has_discovery_;
  return is_yes &&
         (&script == &RenewScript() || &script == &RenewLeaseScript() ||
          &script == &RenewFenceScript());
}

void RedisConfirmations::Hold(const RedisScript& script,
                              RedisCompletion completion,
                              absl::Duration patience) {
  held_.push_back({std::move(completion), patience,
                   /*needs_minimum=*/min_replicas_ > 0 && !IsRelease(script),
                   /*needs_promotable=*/has_discovery_});
}

bool RedisConfirmations::MustDefer(const RedisScript& script,
                                   MonotonicTime now) const {
  return &script == &AcquireScript() && has_discovery_ && forbidden_.ok() &&
         (replicas_.IsInDoubt() || replicas_.IsOverdue(now));
}

void RedisConfirmations::Defer(std::string lease, RedisCompletion go_on,
                               absl::Duration patience) {
  held_.push_back({std::move(go_on), patience, /*needs_minimum=*/false,
                   /*needs_promotable=*/true});
  held_.back().deferred_lease = std::move(lease);
}

void RedisConfirmations::Withdraw(const std::string& lease,
                                  Completions* completions) {
  for (Held& one : held_) {
    if (one.deferred_lease != lease) continue;
    one.completion.reply = absl::UnavailableError(
        "Redis: the request waited for the master to be confirmed");
    return Finish(completions);
  }
}

std::vector<std::string> RedisConfirmations::NextWait(
    absl::Duration timeout, MonotonicTime now, Completions* completions) {
  if (held_.empty() || in_flight_ || answered_.has_value()) return {};
  if (replicas_.AreNone(now) || (!forbidden_.ok() && now < retry_wait_at_)) {
    for (Held& one : held_) one.needs_promotable = false;
    Finish(completions);
  }
  const bool needs_minimum =
      std::any_of(held_.begin(), held_.end(),
                  [](const Held& one) { return one.needs_minimum; });
  if (held_.empty() || (!needs_minimum && replicas_.IsInDoubt())) return {};
  int needed = replicas_.Needed();
  if (needs_minimum) {
    // A WAIT for min_replicas lasts longer, and must not delay the decision to
    // skip a silent replica.
    needed = std::max(min_replicas_, replicas_.AwaitsDiscovery() ? 0 : needed);
  }
  for (Held& one : held_) one.is_covered = true;
  in_flight_ = true;
  sent_at_ = now;
  const absl::Duration limit =
      std::clamp(timeout / 2, absl::Milliseconds(1),
                 needs_minimum ? kWaitMax : kRepeatedWaitMax);
  return {"WAIT", absl::StrCat(needed),
          absl::StrCat(absl::ToInt64Milliseconds(limit))};
}

void RedisConfirmations::OnWait(const redisReply& reply,
                                Completions* completions) {
  constexpr int64_t kCountMax = 1 << 20;
  in_flight_ = false;
  const absl::Status status = StatusOf(reply);
  const int count = static_cast<int>(
      std::clamp<int64_t>(IntOf(reply).value_or(0), 0, kCountMax));
  if (has_discovery_ && !absl::IsUnavailable(status)) forbidden_ = status;
  // A refused WAIT is tried again, because the user may be granted the right
  // later. A server that lacks the command is not asked again.
  retry_wait_at_ = absl::IsUnimplemented(status)
                       ? MonotonicTime::InfiniteFuture()
                       : sent_at_ + kForbiddenWaitRetry;
  if (has_discovery_ && status.ok())
    answered_ = RedisReplicas::Wait{count, sent_at_};
  for (Held& one : held_) {
    if (!one.is_covered) continue;
    const bool is_strict = std::exchange(one.needs_minimum, false);
    if (absl::IsUnavailable(status)) {
      one.completion.reply = status;
    } else if (is_strict && !status.ok()) {
      one.completion.reply = WithoutWaitError(status);
    } else if (!status.ok()) {
      one.needs_promotable = false;
    } else if (is_strict && count < min_replicas_) {
      one.completion.reply = absl::UnavailableError(
          absl::StrCat("Redis: the lease has reached ", count,
                       " replicas, and min_replicas is ", min_replicas_,
                       "; check INFO REPLICATION on the master"));
    }
  }
  Finish(completions);
}

void RedisConfirmations::OnInfo(const absl::StatusOr<RedisReplication>& info,
                                MonotonicTime now, Completions* completions) {
  if (info.ok()) online_ = info->online.size();
  if (!has_discovery_) return;
  const auto wait = std::exchange(answered_, std::nullopt);
  probe_at_ = now + kReplicaProbeInterval;
  if (!info.ok()) return FailHeld(info.status(), completions);
  if (info->is_replica) {
    return FailHeld(
        absl::UnavailableError("Redis: the server is a replica now"),
        completions);
  }
  absl::Duration patience = absl::InfiniteDuration();
  for (const Held& one : held_) patience = std::min(patience, one.patience);
  const bool has_covered = replicas_.OnInfo(*info, wait, patience, now);
  if (replicas_.IsInDoubt() || !replicas_.Warning().empty())
    probe_at_ = now + kMissingReplicaProbeInterval;
  // Under load, a distant replica never has the newest write that a WAIT
  // covers. So each reply is also checked against its own offset.
  for (Held& one : held_) {
    const int64_t offset = one.offset.value_or(info->offset);
    one.offset = offset;
    if ((one.is_covered && has_covered) || replicas_.HaveReached(offset))
      one.needs_promotable = false;
  }
  Finish(completions);
  if (replicas_.IsOverdue(now)) {
    FailHeld(absl::UnavailableError(
                 "Redis: a replica may have been promoted, and the Sentinels "
                 "or the cluster do not confirm this master; at least half of "
                 "the listed Sentinels must answer; check them, and "
                 "INFO REPLICATION on the master"),
             completions);
  }
}

void RedisConfirmations::OnView(const RedisMasterView& view) {
  replicas_.OnView(view);
  if (replicas_.AwaitsDiscovery())
    probe_at_ = std::min(probe_at_, view.asked_at);
}

void RedisConfirmations::FailAll(const absl::Status& why,
                                 Completions* completions) {
  in_flight_ = false;
  answered_.reset();
  retry_wait_at_ = MonotonicTime::InfinitePast();
  FailHeld(why, completions);
}

std::string RedisConfirmations::Warning() const {
  if (!forbidden_.ok()) {
    return absl::StrCat(
        "WAIT fails (", forbidden_.message(),
        "), so a failover can give a lock two holders; ",
        absl::IsUnimplemented(forbidden_)
            ? "protect your data with fences, or use a server that has WAIT"
            : "allow +wait");
  }
  if (has_discovery_) return replicas_.Warning();
  if (min_replicas_ == 0 || online_ <= static_cast<size_t>(min_replicas_))
    return "";
  return absl::StrCat("min_replicas is ", min_replicas_,
                      ", but the master has ", online_,
                      " replicas, so a failover can give a lock two holders; "
                      "set min_replicas=",
                      online_);
}

void RedisConfirmations::FailHeld(const absl::Status& why,
                                  Completions* completions) {
  for (Held& one : held_) one.completion.reply = why;
  Finish(completions);
}

void RedisConfirmations::Finish(Completions* completions) {
  for (Held& one : std::exchange(held_, {})) {
    if (one.completion.reply.ok() &&
        (one.needs_minimum || one.needs_promotable)) {
      held_.push_back(std::move(one));
    } else {
      completions->push_back(std::move(one.completion));
    }
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

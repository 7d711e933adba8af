// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lease_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/invariant.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/lock/grace_period.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

// The number of unanswered requests that keep their send time. A reply to an
// older request cannot establish or extend the validity.
constexpr size_t kSentMax = 8;

// An Acquire's timeout is extended while the backend shows progress, but at
// most this often, because the progress may belong to other requests.
constexpr int kExtensionsMax = 14;

// For how many ttls the release of an ended lease is repeated. PostgreSQL and
// etcd give each lease a new ttl when they restart.
constexpr int kRepeatTtls = 40;

using GrantReply = absl::StatusOr<std::optional<LeaseGrant>>;

// Returns nullptr for a refusal or an error.
const LeaseGrant* GrantOf(const GrantReply& reply) {
  if (!reply.ok()) return nullptr;
  const std::optional<LeaseGrant>& grant = *reply;
  return grant.has_value() ? &*grant : nullptr;
}

// L7. The machine also waits at most this long for a renewal's reply.
absl::Duration RenewalInterval(const LeaseOptions& options,
                               const LeaseGrant& grant) {
  return std::min(options.renew_after, grant.granted_ttl / 3);
}

// Returns the error for a timeout, and includes the backend's last error. A
// backend may need longer than one request's timeout to find the cause, such as
// a TLS handshake that gets no answer, and later timeouts must not hide that
// cause.
absl::Status TimedOut(const absl::Status& last_reply) {
  const std::string text = "the backend did not answer: timed out";
  if (last_reply.ok()) return absl::UnavailableError(text);
  return absl::UnavailableError(
      text + "; its last error: " + std::string(last_reply.message()));
}

}  // namespace

std::string_view ToString(LeaseState state) {
  switch (state) {
    case LeaseState::kAcquiring:
      return "acquiring";
    case LeaseState::kWaiting:
      return "waiting";
    case LeaseState::kHeld:
      return "held";
    case LeaseState::kReleasing:
      return "releasing";
    case LeaseState::kReleased:
      return "released";
    case LeaseState::kLost:
      return "lost";
  }
  return "unknown";
}

// The reply to an Acquire or a Renew.
struct LeaseMachine::Reply {
  bool Refused() const {
    return error.ok() ? grant == nullptr : internal::IsGraceRefusal(error);
  }

  uint64_t request;
  bool current;           // Whether this is the awaited request.
  MonotonicTime sent_at;  // InfinitePast if dropped from sent_.
  const LeaseGrant* grant;
  const absl::Status& error;
};

void LeaseMachine::Effects::Clear() {
  requests.clear();
  entered.reset();
  why = absl::OkStatus();
}

LeaseMachine::LeaseMachine(const LeaseOptions& options, uint64_t jitter_seed)
    : options_(options), jitter_seed_(jitter_seed) {
  TRIVET_INVARIANT(options_.Validate().ok(), "REQUIRES: valid LeaseOptions");
}

void LeaseMachine::Step(MonotonicTime now, Event&& event, Effects* effects) {
  TRIVET_INVARIANT(now >= now_, "REQUIRES: time does not decrease");
  now_ = now;
  HandleTimers(effects);  // First, so a late reply cannot undo an expiry.
  std::visit([&](auto&& e) { On(std::forward<decltype(e)>(e), effects); },
             std::move(event));
  // L2: the lease is valid exactly while the state is kHeld.
  TRIVET_INVARIANT(state_ == LeaseState::kHeld
                       ? now_ < valid_until_
                       : valid_until_ == MonotonicTime::InfinitePast(),
                   "L2");
}

MonotonicTime LeaseMachine::NextWakeup() const {
  return std::min(act_at_, limit_at_);
}

bool LeaseMachine::IsPending() const {
  return state_ == LeaseState::kAcquiring || state_ == LeaseState::kWaiting;
}

bool LeaseMachine::IsTerminal() const {
  return state_ == LeaseState::kReleased || state_ == LeaseState::kLost;
}

// L7: the timeout leaves time to retry.
absl::Duration LeaseMachine::RenewalTimeout() const {
  return std::min(options_.request_timeout, renew_every_);
}

// Returns whether the backend is still answering renewals that are older than
// the awaited one, which is the last in `sent_`.
bool LeaseMachine::IsRenewalQueued() const {
  return state_ == LeaseState::kHeld && !sent_.empty() &&
         latest_renewal_.sent_at <= sent_.back().at &&
         now_ < latest_renewal_.at + RenewalTimeout() / 2;
}

// --- Events ------------------------------------------------------------------

void LeaseMachine::HandleTimers(Effects* effects) {
  if (now_ >= limit_at_) {
    if (IsPending()) return StartRelease(last_error_, effects);
    if (state_ == LeaseState::kHeld) {
      return Lose(
          absl::FailedPreconditionError(
              "the lease ran out" +
              (last_error_.ok() ? std::string()
                                : ": " + std::string(last_error_.message()))),
          effects);
    }
    Enter(LeaseState::kReleased,
          absl::UnavailableError("the backend did not confirm the "
                                 "release; the lease runs out by "
                                 "itself"),
          effects);
    if (unanswered_ == 0) RepeatReleaseLater();
    return;
  }
  if (now_ < act_at_) return;
  if (IsTerminal()) {
    act_at_ = MonotonicTime::InfiniteFuture();
    Send(Method::kRelease, now_ + options_.request_timeout, effects);
    return;
  }
  if (current_ == 0) return SendNext(effects);
  if (state_ == LeaseState::kAcquiring &&
      std::exchange(progress_before_, progress_) != progress_ &&
      extensions_++ < kExtensionsMax) {
    act_at_ = now_ + options_.request_timeout;
    return;
  }
  if (IsRenewalQueued()) {
    act_at_ = now_ + RenewalTimeout() / 2;
    return;
  }
  if (state_ == LeaseState::kAcquiring && !confirming_) in_doubt_ = true;
  last_error_ = TimedOut(last_reply_);
  ScheduleRetry(effects);
}

void LeaseMachine::On(Started&& event, Effects* effects) {
  TRIVET_INVARIANT(last_request_ == 0, "REQUIRES: started once, first");
  give_up_at_ = event.give_up_at;
  if (!event.finish_first_attempt) limit_at_ = give_up_at_;
  wait_ = event.wait;
  poll_ = event.poll;
  last_error_ = absl::UnavailableError("the backend did not answer in time");
  SendNext(effects);
}

void LeaseMachine::On(Cancelled&&, Effects* effects) {
  if (!IsPending()) return;
  StartRelease(absl::CancelledError("cancelled"), effects);
}

void LeaseMachine::On(ReleaseRequested&&, Effects* effects) {
  if (IsPending()) return On(Cancelled{}, effects);
  if (state_ == LeaseState::kHeld) StartRelease(absl::OkStatus(), effects);
}

void LeaseMachine::On(Ticked&&, Effects*) {}  // See HandleTimers.

void LeaseMachine::On(Acquired&& event, Effects* effects) {
  last_reply_ = event.reply.status();
  const bool is_current = event.request == current_;
  const Reply reply{event.request, is_current, CompleteRequest(event.request),
                    GrantOf(event.reply), event.reply.status()};
  if (IsPending()) return OnAcquireReply(reply, effects);
  // L5: a held lease keeps its first token.
  if (state_ == LeaseState::kHeld) return;
  // L4, L5: release a grant, or the place in the queue that a refusal leaves.
  // An earlier Release may have reached the backend before this Acquire.
  if (state_ == LeaseState::kReleasing) return SendRelease(effects);
  Send(Method::kRelease, now_ + options_.request_timeout, effects);
}

void LeaseMachine::On(Renewed&& event, Effects* effects) {
  last_reply_ = event.reply.status();
  const bool is_current = event.request == current_;
  const Reply reply{event.request, is_current, CompleteRequest(event.request),
                    GrantOf(event.reply), event.reply.status()};
  if (IsPending()) return OnConfirmReply(reply, effects);
  if (state_ == LeaseState::kHeld) return OnRenewReply(reply, effects);
  // L5: a late reply never revives a lost lease.
}

void LeaseMachine::On(Released&& event, Effects* effects) {
  const bool is_current = event.request == current_;
  CompleteRequest(event.request);
  if (event.reply.ok() || internal::IsPermanent(event.reply.status())) {
    repeat_until_ = MonotonicTime::InfinitePast();
  } else if (IsTerminal()) {
    RepeatReleaseLater();
  }
  if (state_ != LeaseState::kReleasing) return;
  if (!event.reply.ok()) {
    if (is_current) HandleError(event.reply.status(), effects);
    return;
  }
  // L5: an Acquire may have reached the store after this older Release.
  if (event.request < release_from_) return;
  // L8: a refusal means that there was nothing to release.
  Enter(LeaseState::kReleased, absl::OkStatus(), effects);
}

void LeaseMachine::On(MaybeFreed&&, Effects* effects) {
  awaiting_ = false;
  if (state_ == LeaseState::kWaiting && !confirming_) SendNext(effects);
}

// A grant that is still being confirmed needs nothing, because the backend
// refuses its renewal.
void LeaseMachine::On(Revoked&& event, Effects* effects) {
  if (state_ != LeaseState::kHeld) return;
  Lose(absl::FailedPreconditionError("the lease has ended before its time: " +
                                     std::string(event.why.message())),
       effects);
}

// --- Replies -----------------------------------------------------------------

// REQUIRES: IsPending().
void LeaseMachine::OnAcquireReply(const Reply& reply, Effects* effects) {
  if (reply.grant != nullptr) {
    if (confirming_) return;
    // L1: if an earlier request may have created this grant, or the reply took
    // too long, the remaining validity is unknown. A renewal establishes it.
    // It also refreshes a grant that could expire before its first renewal.
    const bool is_fresh =
        now_ + RenewalInterval(options_, *reply.grant) < ValidUntil(reply);
    const bool sure = reply.current && !in_doubt_ && is_fresh;
    if (sure) return Hold(reply, effects);
    confirming_ = true;
    return SendNext(effects);
  }
  if (!reply.current) return;  // Already handled as a timeout.
  if (!reply.Refused()) {
    in_doubt_ = true;
    return HandleError(reply.error, effects);
  }
  // The release of a waiter is repeated too, because a store that restarts may
  // revive the waiter's place in its queue.
  repeat_until_ = now_ + kRepeatTtls * options_.ttl;
  last_error_ = absl::DeadlineExceededError(
      reply.error.ok() ? "someone else holds the lock" : reply.error.message());
  ScheduleRetry(effects);
  if (state_ != LeaseState::kWaiting) return;
  // L9: the lock is free, so a hint would come at once, again and again.
  if (!reply.error.ok()) {
    act_at_ = std::min(act_at_, now_ + internal::GraceLeftIn(reply.error));
    return;
  }
  if (awaiting_) return;
  awaiting_ = true;
  Send(Method::kAwaitRelease, MonotonicTime::InfiniteFuture(), effects);
}

// Handles the reply to the Renew that confirms an in-doubt grant.
void LeaseMachine::OnConfirmReply(const Reply& reply, Effects* effects) {
  if (IsUsable(reply)) return Hold(reply, effects);
  if (!reply.current) return;
  if (!reply.error.ok()) return HandleError(reply.error, effects);
  if (reply.Refused()) confirming_ = false;  // It expired; acquire again.
  ScheduleRetry(effects);
}

// REQUIRES: the lease is held.
void LeaseMachine::OnRenewReply(const Reply& reply, Effects* effects) {
  if (!reply.error.ok()) {
    if (reply.current) HandleError(reply.error, effects);
    return;
  }
  // An old reply may refer to an earlier grant under the same lease id.
  if (reply.request < held_from_ &&
      (reply.grant == nullptr || reply.grant->token != token_)) {
    if (current_ == 0) SendNext(effects);
    return;
  }
  if (reply.grant == nullptr) {
    return Lose(absl::FailedPreconditionError(internal::WithRunbook(
                    internal::runbook::kLockStoreLost,
                    "the lease has ended before its time: it was broken, or "
                    "the store has lost it")),
                effects);
  }
  if (reply.grant->token != token_) {  // L7
    return Lose(absl::FailedPreconditionError(
                    "the lease was granted anew: token " + ToString(token_) +
                    " became " + ToString(reply.grant->token)),
                effects);
  }
  Extend(reply);
  last_error_ = absl::OkStatus();
  attempts_ = 0;
}

// --- Actions -----------------------------------------------------------------

uint64_t LeaseMachine::Send(Method method, MonotonicTime deadline,
                            Effects* effects) {
  effects->requests.push_back({++last_request_, method, deadline});
  if (method == Method::kAwaitRelease) return last_request_;  // Has no reply.
  ++unanswered_;
  if (sent_.size() == kSentMax) sent_.erase(sent_.begin());
  sent_.push_back({last_request_, now_});
  return last_request_;
}

// Sends the request that the current state needs, and starts its timeout.
void LeaseMachine::SendNext(Effects* effects) {
  Method method = confirming_ ? Method::kRenew : Method::kAcquire;
  absl::Duration timeout = options_.request_timeout;
  if (state_ == LeaseState::kWaiting) {
    Enter(LeaseState::kAcquiring, absl::OkStatus(), effects);
  } else if (state_ == LeaseState::kHeld) {
    method = Method::kRenew;
    timeout = RenewalTimeout();
  } else if (state_ == LeaseState::kReleasing) {
    method = Method::kRelease;
  }
  act_at_ = now_ + timeout;
  progress_before_ = progress_;
  extensions_ = 0;
  current_ = Send(method, std::min(act_at_, limit_at_), effects);
}

// Marks `request` as answered and returns its send time.
MonotonicTime LeaseMachine::CompleteRequest(uint64_t request) {
  if (unanswered_ > 0) --unanswered_;
  if (current_ == request) current_ = 0;
  const auto found = std::find_if(
      sent_.begin(), sent_.end(),
      [request](const Sent& sent) { return sent.request == request; });
  if (found == sent_.end()) return MonotonicTime::InfinitePast();
  const MonotonicTime at = found->at;
  sent_.erase(found);
  return at;
}

void LeaseMachine::HandleError(const absl::Status& error, Effects* effects) {
  last_error_ = absl::UnavailableError("the request failed: " +
                                       std::string(error.message()));
  if (internal::IsPermanent(error)) {
    if (IsPending()) return StartRelease(error, effects);
    if (state_ == LeaseState::kReleasing) {
      return Enter(LeaseState::kReleased, error, effects);
    }
  }
  ScheduleRetry(effects);
}

void LeaseMachine::ScheduleRetry(Effects* effects) {
  current_ = 0;
  if (IsPending()) {
    limit_at_ = give_up_at_;
    if (!wait_ || now_ >= limit_at_) return StartRelease(last_error_, effects);
  }
  const uint64_t random =
      internal::SplitMix64(jitter_seed_ + last_request_).Next();
  const absl::Duration poll = IsPending() ? poll_ : absl::ZeroDuration();
  act_at_ = now_ + internal::BackoffDelay(std::max(options_.retry_min, poll),
                                          std::max(options_.retry_max, poll),
                                          attempts_++, random);
  if (state_ == LeaseState::kAcquiring) {
    Enter(LeaseState::kWaiting, absl::OkStatus(), effects);
  }
}

// L1: the validity counts from the moment when the request was sent, and allows
// for a backend whose clock runs faster than this one.
MonotonicTime LeaseMachine::ValidUntil(const Reply& reply) const {
  const double rate = options_.clock_rate_bound;
  return reply.sent_at + (reply.grant->granted_ttl / rate - options_.margin);
}

// Whether `reply` grants a lease that is valid now.
bool LeaseMachine::IsUsable(const Reply& reply) const {
  return reply.grant != nullptr && now_ < ValidUntil(reply);
}

void LeaseMachine::Hold(const Reply& reply, Effects* effects) {
  token_ = reply.grant->token;
  held_from_ = reply.request;
  last_error_ = absl::OkStatus();
  attempts_ = 0;
  current_ = 0;
  Extend(reply);
  Enter(LeaseState::kHeld, absl::OkStatus(), effects);
}

void LeaseMachine::Extend(const Reply& reply) {
  const MonotonicTime until = ValidUntil(reply);
  if (until <= valid_until_) return;  // L7: never shortens.
  valid_until_ = limit_at_ = until;
  renew_every_ = RenewalInterval(options_, *reply.grant);
  if (current_ == 0) act_at_ = std::max(now_, reply.sent_at + renew_every_);
}

void LeaseMachine::StartRelease(absl::Status why, Effects* effects) {
  Enter(LeaseState::kReleasing, std::move(why), effects);
  attempts_ = 0;
  limit_at_ = now_ + options_.ttl;
  SendRelease(effects);
}

// Sends a Release. Replies to earlier ones no longer end kReleasing.
void LeaseMachine::SendRelease(Effects* effects) {
  SendNext(effects);
  release_from_ = current_;
}

// A lost lease is also released, because it may still block other clients at
// the backend. That holds even after a refused renewal, because the refusal may
// refer to an earlier grant.
void LeaseMachine::Lose(absl::Status why, Effects* effects) {
  Enter(LeaseState::kLost, std::move(why), effects);
  Send(Method::kRelease, now_ + options_.request_timeout, effects);
}

void LeaseMachine::RepeatReleaseLater() {
  if (now_ < repeat_until_) act_at_ = now_ + options_.retry_max;
}

void LeaseMachine::Enter(LeaseState state, absl::Status why, Effects* effects) {
  if (state_ == LeaseState::kHeld)
    repeat_until_ = now_ + kRepeatTtls * options_.ttl;
  state_ = state;
  if (state != LeaseState::kHeld) valid_until_ = MonotonicTime::InfinitePast();
  if (IsTerminal()) {
    current_ = 0;
    act_at_ = limit_at_ = MonotonicTime::InfiniteFuture();
  }
  effects->entered = state;
  effects->why = std::move(why);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

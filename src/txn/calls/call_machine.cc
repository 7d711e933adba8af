// SPDX-License-Identifier: Apache-2.0

#include "src/txn/calls/call_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/quoted.h"
#include "src/txn/calls/call_format.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// After this long without a reply, the candidate may be frozen, so the others
// are asked too. That is cheap, because a standby answers at once.
constexpr absl::Duration kSilenceMax = absl::Seconds(1);
constexpr absl::Duration kRoundPauseMin = absl::Milliseconds(20);
constexpr absl::Duration kRoundPauseMax = absl::Milliseconds(500);
// The leader's timeout is up to this much shorter than the caller's, so that
// the leader's error, which names the cause, arrives before the caller gives
// up.
constexpr absl::Duration kReplyTimeMax = absl::Milliseconds(500);

// Whether a retry would get the same error from the transport.
bool IsLasting(const absl::Status& error) {
  return absl::IsPermissionDenied(error) || absl::IsUnauthenticated(error) ||
         absl::IsUnimplemented(error) || absl::IsInvalidArgument(error);
}

}  // namespace

CallMachine::CallMachine(RemoteCall call, KnownCandidates* known,
                         MonotonicTime now, uint64_t seed)
    : call_(std::move(call)),
      known_(*known),
      timeout_(std::min(call_.timeout, kCallTimeoutMax)),
      deadline_(now + timeout_),
      random_(seed),
      peers_(known->all.size()),
      next_(known->first),
      ask_at_(now) {}

MonotonicTime CallMachine::NextWakeup() const {
  return result_ ? MonotonicTime::InfiniteFuture()
                 : std::min(ask_at_, deadline_);
}

std::optional<CallMachine::Copy> CallMachine::Advance(MonotonicTime now) {
  if (!result_ && now >= deadline_) {
    result_ = ErrorOfAll(
        absl::StatusCode::kDeadlineExceeded,
        absl::StrCat("has no outcome after ", absl::FormatDuration(timeout_),
                     "; repeat it with the same key"));
  }
  if (result_ || now < ask_at_) return std::nullopt;
  if (AwaitsBusyLeader()) {
    ask_at_ = now + std::min(kSilenceMax, timeout_ / 3);
    return std::nullopt;
  }
  for (size_t i = 0; i < peers_.size(); ++i) {
    const size_t candidate = (next_ + i) % peers_.size();
    const Peer& peer = peers_[candidate];
    if (!peer.is_awaited && !peer.was_asked) return CopyFor(candidate, now);
  }
  for (Peer& peer : peers_) peer.was_asked = false;
  next_ = known_.first;
  const absl::Duration least =
      peers_[next_].is_awaited
          ? std::clamp(timeout_ / 8, kRoundPauseMin, kRoundPauseMax)
          : kRoundPauseMin;
  ask_at_ = now + BackoffDelay(least, kRoundPauseMax, round_++, random_.Next());
  return std::nullopt;
}

// Whether this call awaits a leader that has answered other calls since the
// last check. Such a leader is busy and not frozen, so the standbys are not
// asked. Copies from all waiting calls would only add to the overload.
bool CallMachine::AwaitsBusyLeader() {
  Peer& leader = peers_[known_.first];
  const uint64_t served = known_.all[known_.first].served;
  return leader.is_awaited && std::exchange(leader.served, served) != served;
}

CallMachine::Copy CallMachine::CopyFor(size_t candidate, MonotonicTime now) {
  peers_[candidate].is_awaited = peers_[candidate].was_asked = true;
  peers_[candidate].served = known_.all[candidate].served;
  const absl::Duration left = deadline_ - now;
  ask_at_ = now + std::min(kSilenceMax, timeout_ / 3);
  call_.timeout = left - std::min(left / 8, kReplyTimeMax);
  call_.stamp = known_.all[candidate].stamp;
  latest_sent_ = std::max(latest_sent_, call_.stamp);
  return {candidate, EncodeCall(call_), left};
}

void CallMachine::OnReply(size_t candidate,
                          const absl::StatusOr<std::string>& bytes) {
  if (result_) return;
  peers_[candidate].is_awaited = false;
  if (!bytes.ok())
    return Fail(candidate, bytes.status(), IsLasting(bytes.status()));
  std::optional<RemoteReply> reply = DecodeReply(*bytes);
  if (reply && (reply->kind != RemoteReply::kCommitted ||
                reply->result->results.size() == call_.branches.size()))
    return Accept(candidate, *std::move(reply));
  Fail(candidate, absl::InternalError(
                      "invalid reply; pass the bytes of ServeCall unchanged"));
}

void CallMachine::Accept(size_t candidate, RemoteReply reply) {
  // Within a term, keep the largest stamp, because replies can overtake each
  // other. A stamp from another term always replaces it, even from an earlier
  // term, because the coordinator's log may have been restored.
  Stamp& stamp = known_.all[candidate].stamp;
  if (reply.stamp.first != stamp.first || reply.stamp > stamp)
    stamp = reply.stamp;
  if (reply.kind == RemoteReply::kNotServing)
    return Fail(candidate, reply.result.status());
  // FE-4: a refusal is not final if a copy with a newer stamp has been sent,
  // because that copy may still commit.
  const bool is_outdated = reply.stamp < latest_sent_;
  if (is_outdated &&
      (reply.kind == RemoteReply::kNewStamp ||
       (reply.kind == RemoteReply::kRefused && !call_.options.is_look_up)))
    return Fail(candidate, absl::UnavailableError("a later term has begun"));
  known_.first = candidate;
  ++known_.all[candidate].served;
  if (reply.kind != RemoteReply::kNewStamp) {
    result_ = std::move(reply.result);
    return;
  }
  peers_[candidate] = {};
  next_ = candidate;
  ask_at_ = MonotonicTime::InfinitePast();
}

void CallMachine::Fail(size_t candidate, absl::Status error, bool is_lasting) {
  const absl::StatusCode code = error.code();
  peers_[candidate] = {false, true, std::move(error), is_lasting};
  ask_at_ = MonotonicTime::InfinitePast();
  if (std::all_of(peers_.begin(), peers_.end(), [](const Peer& peer) {
        return peer.is_error_lasting && !peer.is_awaited;
      }))
    result_ = ErrorOfAll(code, "was rejected by every candidate");
}

absl::Status CallMachine::ErrorOfAll(absl::StatusCode code,
                                     const std::string& what) const {
  std::string text =
      absl::StrCat("role ", Quoted(call_.coordinator), ": request ",
                   Quoted(call_.options.key), " ", what);
  for (size_t i = 0; i < peers_.size(); ++i) {
    const Peer& peer = peers_[i];
    if (peer.error.ok() && !peer.is_awaited) continue;
    absl::StrAppend(
        &text, "; ", known_.all[i].address, ": ",
        peer.is_awaited ? "no reply" : "",
        peer.is_awaited && !peer.error.ok() ? ", and before that: " : "",
        peer.error.message());
  }
  return {code, text};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

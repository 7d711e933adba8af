// SPDX-License-Identifier: Apache-2.0

#include "src/lock/client_log.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/internal/event_names.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/lock/grace_period.h"
#include "src/lock/observation.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Neither an invalid argument nor a busy store is an outage, and the caller
// gets the error.
bool ShowsFailure(const Observation& seen) {
  return seen.kind == Observation::Kind::kGiveUp && !seen.is_store_busy &&
         !absl::IsInvalidArgument(seen.status) &&
         (absl::IsUnavailable(seen.status) || IsPermanent(seen.status));
}

bool ShowsReply(const Observation& seen) {
  using Kind = Observation::Kind;
  return seen.kind == Kind::kGrant ||
         (seen.kind == Kind::kRenewal && seen.status.ok()) ||
         (seen.kind == Kind::kGiveUp &&
          (absl::IsDeadlineExceeded(seen.status) ||
           absl::IsAlreadyExists(seen.status)));
}

const char* EventNameOf(Observation::Kind kind) {
  switch (kind) {
    case Observation::Kind::kWait:
      return "wait";
    case Observation::Kind::kGrant:
      return "grant";
    case Observation::Kind::kGiveUp:
      return "give_up";
    case Observation::Kind::kRenewal:
      return "renewal";
    case Observation::Kind::kRelease:
      return "release";
    case Observation::Kind::kFailedAttempt:
      return "failed_attempt";
    case Observation::Kind::kGraceRefusal:
      return kGraceEvent;
    case Observation::Kind::kLoss:
      break;
  }
  return "lease_lost";
}

std::string MessageOf(const Observation& seen, std::string_view lock) {
  std::string text = "lock " + Quoted(lock);
  const auto cause = absl::StripPrefix(seen.status.message(), text + ": ");
  if (seen.token != FencingToken()) text += ", token " + ToString(seen.token);
  if (seen.kind != Observation::Kind::kWait)
    text += ", after " + absl::FormatDuration(
                             absl::Trunc(seen.duration, absl::Milliseconds(1)));
  if (!seen.status.ok()) absl::StrAppend(&text, ": ", cause);
  return text;
}

}  // namespace

bool ClientLog::IsNews(const Observation& seen) {
  if (ShowsFailure(seen)) return awaits_reply_ = true;
  return (awaits_reply_ && ShowsReply(seen) && awaits_reply_.exchange(false)) ||
         seen.kind == Observation::Kind::kLoss ||
         seen.kind == Observation::Kind::kGraceRefusal ||
         log_.Accepts(LogEvent::Level::kDebug);
}

bool ClientLog::Add(MonotonicTime now, const Observation& seen,
                    std::string_view lock) {
  if (seen.kind == Observation::Kind::kLoss) {
    refusals_count_from_ = now + 2 * ttl_;
    // The runbook is named only if the store is failing, because a pause or an
    // operator can also end a lease.
    const std::string text = MessageOf(seen, lock);
    log_.Note(
        now, LogEvent::Level::kWarning, EventNameOf(seen.kind),
        failure_.ok() ? text : WithRunbook(runbook::kLockStoreDown, text));
  } else if (seen.kind == Observation::Kind::kGraceRefusal) {
    // A grace period lasts a ttl and concerns every lock, so it gets one line.
    if (now >= grace_is_news_from_) {
      grace_is_news_from_ = now + ttl_;
      log_.Note(now, LogEvent::Level::kWarning, EventNameOf(seen.kind),
                std::string(seen.status.message()));
    }
  } else if (log_.Accepts(LogEvent::Level::kDebug)) {
    log_.Write(LogEvent::Level::kDebug, EventNameOf(seen.kind),
               MessageOf(seen, lock));
  }
  if (ShowsFailure(seen)) {
    failure_ = seen.status;
    return !std::exchange(has_ended_call_, true);
  }
  if (!ShowsReply(seen)) return false;
  if (seen.status.ok() || now >= refusals_count_from_)
    failure_ = absl::OkStatus();
  return !std::exchange(has_replied_, true);
}

void ClientLog::Update(MonotonicTime now,
                       const std::optional<absl::Status>& retries,
                       std::vector<std::string> safety_warnings) {
  if (retries.has_value() && (!retries->ok() || now >= refusals_count_from_))
    failure_ = *retries;
  std::vector<Problem> problems;
  if (failure_.ok()) {
    has_ended_call_ = false;
  } else {
    awaits_reply_ = true;
    // The warning is delayed unless a call has failed, because an ordinary
    // reconnect also fails one request, whose retry then succeeds.
    problems.push_back(
        {event_name::kStoreFailing,
         WithRunbook(runbook::kLockStoreDown,
                     "locks cannot be taken or renewed: " + LogText(failure_)),
         "", has_ended_call_ ? absl::ZeroDuration() : kProblemPoll,
         failure_.code()});
  }
  AddSafetyWarnings(std::move(safety_warnings), &problems);
  log_.Update(now, problems);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

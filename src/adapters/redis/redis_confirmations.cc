// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_confirmations.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Ends a WAIT for min_replicas in time for its caller to learn the reason.
constexpr absl::Duration kWaitMax = absl::Seconds(1);

// A WAIT that is repeated lets other requests through this often. Each one
// covers newer writes, so it must exceed the round trip to a replica.
constexpr absl::Duration kRepeatedWaitMax = absl::Milliseconds(300);

constexpr absl::Duration kForbiddenWaitRetry = absl::Seconds(1);

}  // namespace

// While grants may be failing, the lease behind a "held" may be such a grant.
// A release that only the old master has must fail, so that it is repeated.
bool RedisConfirmations::MustHold(const RedisScript& script,
                                  const redisReply& reply) const {
  if (min_replicas_ == 0 && !is_automatic_) return false;
  const auto parts = ElementsOf(reply);
  if (parts.empty()) return false;
  const bool is_yes = IntOf(*parts[0]) == 1;
  const bool may_fail = !is_automatic_ || !replicas_.is_confirmed();
  if (&script == &AcquireScript()) return is_yes || may_fail;
  if (&script == &InspectScript()) return is_yes && may_fail;
  if (&script == &ReleaseScript()) return is_automatic_;
  return &script == &RenewScript() && is_yes;
}

void RedisConfirmations::Hold(RedisCompletion completion,
                              absl::Duration patience) {
  later_.push_back(std::move(completion));
  patience_ = std::min(patience_, patience);
}

std::vector<std::string> RedisConfirmations::NextWait(
    absl::Duration timeout, MonotonicTime now, Completions* completions) {
  if (in_flight_) return {};
  CoverAll();
  if (covered_.empty()) return {};
  const int needed = is_automatic_ ? replicas_.Needed(now) : min_replicas_;
  if (needed == 0 ||
      (!forbidden_.ok() && now < sent_at_ + kForbiddenWaitRetry)) {
    Finish(absl::OkStatus(), completions);
    return {};
  }
  in_flight_ = true;
  sent_at_ = now;
  const absl::Duration limit =
      std::clamp(timeout / 2, absl::Milliseconds(1),
                 is_automatic_ ? kRepeatedWaitMax : kWaitMax);
  return {"WAIT", absl::StrCat(needed),
          absl::StrCat(absl::ToInt64Milliseconds(limit))};
}

void RedisConfirmations::OnWait(const redisReply& reply, MonotonicTime now,
                                Completions* completions) {
  in_flight_ = false;
  absl::Status status = StatusOf(reply);
  if (is_automatic_ && !absl::IsUnavailable(status))
    forbidden_ = std::exchange(status, absl::OkStatus());
  if (!status.ok() || !forbidden_.ok()) return Finish(status, completions);
  const int count = std::max(0, static_cast<int>(IntOf(reply).value_or(0)));
  if (is_automatic_ ? replicas_.OnWait(count, sent_at_, now, patience_)
                    : count >= min_replicas_)
    return Finish(absl::OkStatus(), completions);
  if (is_automatic_ && !replicas_.IsOverdue(now)) return;
  const std::string cause =
      is_automatic_ ? "the Sentinels or the cluster do not confirm this master"
                    : absl::StrCat("min_replicas is ", min_replicas_);
  Finish(absl::UnavailableError(absl::StrCat(
             "Redis: the lease has reached ", count, " replicas, and ", cause,
             "; check INFO REPLICATION on the master")),
         completions);
}

void RedisConfirmations::FailAll(const absl::Status& why,
                                 Completions* completions) {
  in_flight_ = false;
  CoverAll();
  Finish(why, completions);
}

std::string RedisConfirmations::Warning() const {
  if (forbidden_.ok()) return is_skipping() ? replicas_.Warning() : "";
  return absl::StrCat(
      "WAIT fails (", forbidden_.message(),
      "), so a fail-over can give a lock two holders; allow +wait");
}

void RedisConfirmations::CoverAll() {
  for (RedisCompletion& one : later_) covered_.push_back(std::move(one));
  later_.clear();
}

void RedisConfirmations::Finish(const absl::Status& status,
                                Completions* completions) {
  for (RedisCompletion& one : covered_) {
    if (!status.ok()) one.reply = status;
    completions->push_back(std::move(one));
  }
  covered_.clear();
  if (later_.empty()) patience_ = absl::InfiniteDuration();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

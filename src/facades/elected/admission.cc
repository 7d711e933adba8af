// SPDX-License-Identifier: Apache-2.0

#include "src/facades/elected/admission.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex_lock.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

Admission::Caller::Caller(Admission* admission,
                          const std::vector<Branch>& branches)
    : admission_(*admission) {
  Participants names;
  names.reserve(branches.size());
  for (const Branch& branch : branches) names.push_back(branch.participant);
  std::sort(names.begin(), names.end());
  const MutexLock lock(&admission_.mu_);
  lane_ = admission_.lanes_.try_emplace(std::move(names)).first;
  ++lane_->second.callers;
}

Admission::Caller::~Caller() {
  const MutexLock lock(&admission_.mu_);
  if (--lane_->second.callers == 0) admission_.lanes_.erase(lane_);
}

void Admission::Caller::AdmitWaiting() {
  Lane& lane = lane_->second;
  for (; !lane.waiting.empty() &&
         static_cast<double>(lane.running + 1) <= lane.limit;
       lane.waiting.pop_front()) {
    Caller& next = *lane.waiting.front();
    ++lane.running;
    next.is_admitted_ = true;
    next.answers_ = lane.answers;
    next.cuts_ = lane.cuts;
    next.admitted_.Signal();
  }
}

absl::Status Admission::Caller::Enter(absl::Duration left) {
  constexpr absl::Duration kLastWait = absl::Milliseconds(10);
  const MutexLock lock(&admission_.mu_);
  Lane& lane = lane_->second;
  const auto place = lane.waiting.insert(lane.waiting.end(), this);
  AdmitWaiting();
  const uint64_t answers = lane.answers;
  while (!is_admitted_ && left > absl::ZeroDuration() &&
         lane.answers == answers) {
    const absl::Duration wait = left > kLastWait ? left / 2 : left;
    admitted_.WaitWithTimeout(&admission_.mu_, wait);
    left -= wait;
  }
  if (is_admitted_) return absl::OkStatus();
  lane.waiting.erase(place);
  if (lane.answers == answers) return absl::DeadlineExceededError(lane.cause);
  return absl::ResourceExhaustedError(absl::StrCat(
      "the service is overloaded: ", lane.running, " requests run and ",
      lane.waiting.size(), " more wait, since ", lane.cause));
}

void Admission::Caller::Leave(Ending ending, MonotonicTime begin,
                              MonotonicTime now, absl::Duration timeout,
                              const std::string& cause) {
  const MutexLock lock(&admission_.mu_);
  Lane& lane = lane_->second;
  // If others pass quickly, only this request is slow.
  const bool meets_overload =
      ending == kTurnedAway ||
      (ending == kTimedOut && lane.quick_at < now - timeout / 2);
  if (ending == kAnswered) {
    ++lane.answers;
    lane.limit += lane.limit < lane.proven ? 1 : 1 / lane.limit;
    if (now - begin < timeout / 4) lane.quick_at = now;
  } else if (meets_overload && cuts_ == lane.cuts) {  // Once per round.
    ++lane.cuts;
    lane.limit = std::max(
        1.0, std::min(lane.limit, static_cast<double>(lane.running)) / 2);
    if (ending == kTurnedAway || lane.answers != answers_)
      lane.proven = lane.limit;
    lane.cause = cause;
  }
  --lane.running;
  is_admitted_ = false;
  AdmitWaiting();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

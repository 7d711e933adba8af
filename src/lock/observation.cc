// SPDX-License-Identifier: Apache-2.0

#include "src/lock/observation.h"

#include <string_view>

#include "src/internal/status.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void Observation::AddTo(LockCounters* counters) const {
  switch (kind) {
    case Kind::kWait:
      ++counters->waits;
      break;
    case Kind::kGrant:
    case Kind::kGiveUp:
      ++(kind == Kind::kGrant ? counters->grants : counters->give_ups);
      counters->wait_time += duration;
      break;
    case Kind::kRenewal:
      ++counters->renewals;
      if (!status.ok()) ++counters->failed_renewals;
      counters->renewal_time += duration;
      break;
    case Kind::kRelease:
      ++counters->releases;
      break;
    case Kind::kLoss:
      ++counters->losses;
      break;
    case Kind::kFailedAttempt:
      ++counters->failed_attempts;
      break;
    case Kind::kGraceRefusal:
      break;
  }
}

void Observation::ReportTo(LockObserver* observer,
                           std::string_view lock) const {
  switch (kind) {
    case Kind::kWait:
      return observer->OnWait(lock);
    case Kind::kGrant:
      return observer->OnGrant(lock, token, duration);
    case Kind::kGiveUp:
      return observer->OnGiveUp(lock, Unmarked(status), duration);
    case Kind::kRenewal:
      return observer->OnRenewal(lock, Unmarked(status), duration);
    case Kind::kRelease:
      return observer->OnRelease(lock, duration);
    case Kind::kLoss:
      return observer->OnLoss(lock, Unmarked(status), duration);
    case Kind::kFailedAttempt:
      return observer->OnFailedAcquireRequest(lock, Unmarked(status));
    case Kind::kGraceRefusal:
      return;
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

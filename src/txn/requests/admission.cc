// SPDX-License-Identifier: Apache-2.0

#include "src/txn/requests/admission.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/time/time.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

Admission::Ticket Admission::Enter(MonotonicTime now, absl::Duration timeout) {
  ++running_;
  return {now, timeout, answers_, cuts_};
}

void Admission::StartSlowly(size_t backlog) {
  constexpr size_t kFirstLimit = 4;
  if (backlog <= kFirstLimit || limit_ <= kFirstLimit) return;
  limit_ = kFirstLimit;
  cause_ = "requests have piled up during an outage";
}

void Admission::Leave(const Ticket& ticket, Ending ending, MonotonicTime now,
                      const std::string& cause) {
  // A timeout indicates overload only if no other try has recently been
  // answered quickly. Otherwise just this request is slow. "Recently" covers at
  // least a second, because a request's last try may have a very short timeout.
  const absl::Duration lately = std::max(ticket.timeout / 2, absl::Seconds(1));
  const bool meets_overload =
      ending == kTurnedAway ||
      (ending == kTimedOut && last_quick_answer_ < now - lately);
  if (ending == kTimedOut) ++time_outs_;
  if (ending == kAnswered) {
    ++answers_;
    const absl::Duration took = now - ticket.begin;
    if (ticket.cuts == cuts_) fastest_ = std::min(fastest_, took);
    // Only a try that has not queued for long raises the limit. If the work
    // itself is slow, every try may need more than half of its timeout, so a
    // try that is nearly as fast as the fastest one also counts.
    if (took <= std::max(ticket.timeout / 2, fastest_ * 1.25))
      limit_ += limit_ < proven_ ? 1 : 1 / limit_;
    // If most tries have timed out, even the fastest one has probably queued.
    // Counting its equals as quick would then hide the overload.
    const bool is_fastest_typical = answers_ > time_outs_;
    if (took <= ticket.timeout / 4 ||
        (is_fastest_typical && took <= fastest_ * 1.25))
      last_quick_answer_ = now;
  } else if (meets_overload && ticket.cuts == cuts_) {
    // Tries that began before the last cut do not cut the limit again.
    ++cuts_;
    limit_ = std::max(1.0, std::min(limit_, static_cast<double>(running_)) / 2);
    if (ending == kTurnedAway || answers_ != ticket.answers) proven_ = limit_;
    cause_ = cause;
  }
  --running_;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

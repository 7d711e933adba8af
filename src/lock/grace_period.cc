// SPDX-License-Identifier: Apache-2.0

#include "src/lock/grace_period.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/strings.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/shared/shared_names.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kGracePayload[] = "trivet/grace_period";

}  // namespace

absl::Duration GracePeriod::OfAcquire(std::string_view lock,
                                      absl::Duration ttl) {
  if (!AwaitsErasedHolder(lock)) return absl::ZeroDuration();
  if (IsSharedName(lock)) {
    const int64_t micros = absl::ToInt64Microseconds(ttl);
    int64_t longest = longest_gate_micros_;
    while (longest < micros &&
           !longest_gate_micros_.compare_exchange_weak(longest, micros)) {
    }
  }
  return ttl;
}

absl::Duration GracePeriod::OfFindHeld() const {
  return absl::Microseconds(longest_gate_micros_.load());
}

absl::Status GraceRefusal(std::string_view takeover, absl::Duration left) {
  absl::Status refusal = absl::DeadlineExceededError(absl::StrCat(
      Sv(takeover),
      ", and may have forgotten a holder that is still working, so no free "
      "lock is granted for another ",
      absl::FormatDuration(absl::Ceil(left, absl::Milliseconds(100)))));
  refusal.SetPayload(kGracePayload, absl::Cord(absl::FormatDuration(left)));
  return refusal;
}

bool IsGraceRefusal(const absl::Status& status) {
  return absl::IsDeadlineExceeded(status) &&
         status.GetPayload(kGracePayload).has_value();
}

absl::Duration GraceLeftIn(const absl::Status& refusal) {
  const std::string text(
      refusal.GetPayload(kGracePayload).value_or(absl::Cord()));
  absl::Duration left;
  return absl::ParseDuration(text, &left) ? left : absl::InfiniteDuration();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

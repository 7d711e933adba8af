// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lease_options.h"

#include <algorithm>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

constexpr double kClockRateBoundMax = 2;

}  // namespace

absl::Status LeaseOptions::Validate() const {
  using internal::CheckPositive;
  using internal::InvalidValue;
  absl::Status status = internal::CheckFields(
      "LeaseOptions",
      {CheckPositive("ttl", ttl), CheckPositive("renew_after", renew_after),
       CheckPositive("request_timeout", request_timeout),
       internal::CheckBackoff("retry_min", retry_min, "retry_max", retry_max)});
  if (!status.ok()) return status;
  // Written so that a NaN is refused.
  if (!(clock_rate_bound >= 1 && clock_rate_bound <= kClockRateBoundMax)) {
    return InvalidValue("LeaseOptions.clock_rate_bound", clock_rate_bound,
                        "1 to 2");
  }
  if (margin < absl::ZeroDuration() || margin == absl::InfiniteDuration()) {
    return InvalidValue("LeaseOptions.margin", absl::FormatDuration(margin),
                        "finite and not negative");
  }
  // L7: two renewals fit into the validity.
  const absl::Duration validity = ttl / clock_rate_bound - margin;
  const absl::Duration second_renewal =
      2 * std::min(renew_after, ttl / 3) + retry_min;
  if (second_renewal >= validity) {
    return InvalidValue(
        "LeaseOptions.ttl", absl::FormatDuration(ttl),
        "long enough for two renewals: the second may be sent " +
            absl::FormatDuration(second_renewal) +
            " after the grant, and validity, ttl / clock_rate_bound "
            "- margin, ends after " +
            absl::FormatDuration(validity));
  }
  return absl::OkStatus();
}

TRIVET_NAMESPACE_END
}  // namespace trivet

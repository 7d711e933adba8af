// SPDX-License-Identifier: Apache-2.0
//
// OnceOptions: the options of a job that runs once per period, such as once per
// hour, although several processes try to run it. Each of these *callers*
// passes the options to a method such as LockClient::LockOncePer.
//
// Thread safety: thread-compatible value type.

#ifndef TRIVET_LOCK_ONCE_OPTIONS_H_
#define TRIVET_LOCK_ONCE_OPTIONS_H_

#include <optional>
#include <utility>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
// Passes one reading of the clock between two field initializers of
// OnceOptions, so that `at` and `default_at` start with the same time. The
// initializer of `at` stores the time here, and the initializer of `default_at`
// takes it out.
inline std::optional<absl::Time>& DefaultTimeOfThisThread() {
  thread_local std::optional<absl::Time> time;
  return time;
}
}  // namespace internal

struct OnceOptions {
  // Returns `at` if you have changed it, and otherwise the present time.
  absl::Time TimeOfCall() const { return at == default_at ? absl::Now() : at; }

  // If false, a period counts as done as soon as a run starts, even if that run
  // then fails or crashes. If true, a period counts as done only when a run
  // succeeds, and other callers repeat the work until one of them succeeds. The
  // work must therefore be safe to repeat.
  bool until_success = false;

  // The job runs for the period that contains this time. Periods count from the
  // start of 1970 in UTC. If you leave the default, each call uses the time of
  // that call, so the object can be reused. Set this field to the job's
  // scheduled time if you know that time. Otherwise, if a caller is delayed
  // into the next period, its run counts for that next period.
  absl::Time at = internal::DefaultTimeOfThisThread().emplace(absl::Now());

  // Do not set this field. It holds the default value of `at`, so that
  // TimeOfCall can tell whether you have changed `at`.
  std::optional<absl::Time> default_at =
      std::exchange(internal::DefaultTimeOfThisThread(), std::nullopt);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_ONCE_OPTIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// OnceOptions: the options of a job that runs once per period.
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
// Passes the default of OnceOptions::at to the field after it.
inline std::optional<absl::Time>& DefaultTimeOfThisThread() {
  thread_local std::optional<absl::Time> time;
  return time;
}
}  // namespace internal

struct OnceOptions {
  // Returns `at` if you have changed it, and otherwise the present time.
  absl::Time TimeOfCall() const { return at == default_at ? absl::Now() : at; }

  // If false, a run uses up its period when it starts, even if it then fails or
  // crashes. If true, only a run that succeeds does, so other callers repeat
  // the work until then. That work must be safe to repeat.
  bool until_success = false;

  // Any time in the period. Periods count from the start of 1970 in UTC. Unless
  // you change it, each call uses its own time, so the object can be reused.
  // Pass the scheduled time if you know it: a caller that is delayed into the
  // next period otherwise takes that one.
  absl::Time at = internal::DefaultTimeOfThisThread().emplace(absl::Now());

  // Do not set this. It tells whether `at` still has its default.
  std::optional<absl::Time> default_at =
      std::exchange(internal::DefaultTimeOfThisThread(), std::nullopt);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_ONCE_OPTIONS_H_

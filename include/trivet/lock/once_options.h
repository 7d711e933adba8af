// SPDX-License-Identifier: Apache-2.0
//
// OnceOptions: the options of a job that runs once per period.
//
// Thread safety: thread-compatible value type.

#ifndef TRIVET_LOCK_ONCE_OPTIONS_H_
#define TRIVET_LOCK_ONCE_OPTIONS_H_

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct OnceOptions {
  // If false, a run uses up its period when it starts, even if it then fails or
  // crashes. If true, only a run that succeeds does, so other callers repeat
  // the work until then. That work must be safe to repeat.
  bool until_success = false;

  // Any time in the period. Periods count from the start of 1970 in UTC. Pass
  // the scheduled time if you know it: a caller that is delayed into the next
  // period otherwise takes that one.
  absl::Time at = absl::Now();
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_ONCE_OPTIONS_H_

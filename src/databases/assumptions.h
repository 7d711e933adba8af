// SPDX-License-Identifier: Apache-2.0
//
// The time limits on which the safety of DatabaseTransaction depends. Each
// comment says what happens once its limit has passed. Processes of different
// releases delete each other's expired rows, so the retentions are part of the
// stored format. DESIGN.md explains the terms.

#ifndef TRIVET_SRC_DATABASES_ASSUMPTIONS_H_
#define TRIVET_SRC_DATABASES_ASSUMPTIONS_H_

#include <chrono>
#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// In every release, Database::Expire deletes a row this long after the row's
// `finished` time. To keep a row for a shorter or longer time, trivet sets
// `finished` to a time in the past or the future.
//
// The end row of a span stays this long. If the commit point fails over after
// that, recovery takes the span's deleted commits for aborts.
inline constexpr std::chrono::seconds kDecisionRetention =
    std::chrono::hours(24);

// The rows of a span that never ends stay this long. So does an abort row whose
// rollback may not be durable. If no process recovers a branch within this
// time, an operator must decide the branch.
inline constexpr std::chrono::seconds kLongRetention =
    std::chrono::hours(40 * 24);
static_assert(kLongRetention > std::chrono::hours(31 * 24),
              "a monthly job must find the rows of its last run");

// The row of a finished commit stays this long after its span has ended. If a
// lagging replica takes over later and still has the branch prepared, an
// operator must decide the branch. If the replica lacks the branch, the loss
// goes unnoticed.
inline constexpr std::chrono::seconds kForgottenRetention(60);
static_assert(kForgottenRetention < kDecisionRetention);

// In the built-in stores, Database::Forget sets a row's `finished` time this
// far into the past.
inline constexpr int64_t kForgottenAgeSeconds =
    (kDecisionRetention - kForgottenRetention).count();

// While a database is unreachable, a process stops deleting rows for up to this
// long. If a lagging replica replaces the database later, the decisions that
// the replica needs may have been deleted.
inline constexpr std::chrono::hours kExpiryPauseMax(1);
static_assert(kExpiryPauseMax > kForgottenRetention);

// An unused span is due for replacement after this long. Once any span is due,
// it accepts new transactions for at most this long. Without these limits the
// span's begin row could expire first, and recovery could then not abort the
// span's transactions.
inline constexpr std::chrono::hours kIdleSpanLength(1);
static_assert(2 * kIdleSpanLength < kDecisionRetention,
              "a span's begin row must outlast the span");

// ExpiryClock runs faster than real time by at most this fraction. At each
// start of a process, it can also jump ahead by this fraction of the retention.
// So if the database's clock jumps, a request key can expire that much too
// early, and a repeated request then commits again.
inline constexpr double kExpiryClockGain = 0.1;
static_assert(kExpiryClockGain < 1, "one start must not expire every key");

// The stored time of ExpiryClock lags by at most this much. At each start of a
// process, the clock can jump ahead by this much too, so keys expire earlier.
inline constexpr absl::Duration kExpiryClockPrecision = absl::Minutes(1);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_ASSUMPTIONS_H_

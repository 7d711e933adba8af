// SPDX-License-Identifier: Apache-2.0
//
// The time limits on which the safety of DatabaseTransaction depends. Each
// comment says what happens once its limit has passed. Processes of different
// releases delete each other's expired rows, so the times for which rows are
// kept are part of the stored format.
//
// The rows are those of the decision table, in which one database of each
// transaction, its *commit point*, stores the commit or abort. A *span* is a
// group of one process's transactions. The process writes a *begin row* when a
// span starts, and an *end row* when it has ended; see commit_spans.h. A
// *branch* is one database's part of a transaction.

#ifndef TRIVET_SRC_DATABASES_ASSUMPTIONS_H_
#define TRIVET_SRC_DATABASES_ASSUMPTIONS_H_

#include <chrono>
#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// In every release, Database::Expire deletes a row this long after the time in
// the row's column `finished`. To keep a row for a shorter or longer time,
// trivet sets `finished` to a time in the past or the future.
//
// The end row of a span stays this long. After that, the span has no begin row
// and no end row, and the rows of its commits are gone too. If the commit point
// has also failed over, recovery assumes that the fail-over has lost those
// rows. It then wrongly treats the span's commits as aborts.
inline constexpr std::chrono::seconds kDecisionRetention =
    std::chrono::hours(24);

// If a span never ends, as after a crash, its rows stay this long. The row of
// an abort also stays this long if the transaction's rollback may not be
// durable. If no process recovers a prepared branch within this time, an
// operator must decide whether the branch commits.
inline constexpr std::chrono::seconds kLongRetention =
    std::chrono::hours(40 * 24);
static_assert(kLongRetention > std::chrono::hours(31 * 24),
              "a monthly job must find the rows of its last run");

// The row of a finished commit stays this long after its span has ended. A
// lagging replica may replace a branch's database after the row is gone. If
// that replica still has the branch prepared, an operator must decide the
// branch. If the replica lacks the branch, the loss goes unnoticed.
inline constexpr std::chrono::seconds kForgottenRetention(60);
static_assert(kForgottenRetention < kDecisionRetention);

// In the built-in stores, Database::Forget sets a row's `finished` time this
// far into the past.
inline constexpr int64_t kForgottenAgeSeconds =
    (kDecisionRetention - kForgottenRetention).count();

// While a database is unreachable, a process stops deleting decision rows for
// up to this long. If a lagging replica replaces the database after this time,
// the decisions that the replica needs may have been deleted.
inline constexpr std::chrono::hours kExpiryPauseMax(1);
static_assert(kExpiryPauseMax > kForgottenRetention);

// A process replaces a span that has no transactions after this long. If the
// replacement is late, the span accepts new transactions for at most this long
// again. Without these two limits, the span's begin row could expire while the
// span is in use. Recovery needs that row to abort the span's transactions.
inline constexpr std::chrono::hours kIdleSpanLength(1);
static_assert(2 * kIdleSpanLength < kDecisionRetention,
              "a span's begin row must outlast the span");

// ExpiryClock decides when a resource deletes its request keys, by which it
// recognizes a repeated request. That clock runs faster than real time by at
// most this fraction. At each start of a process, it can also jump ahead by
// this fraction of the time for which keys are kept. So if the database's clock
// jumps ahead, a request key can expire too early by those amounts. A repeated
// request then commits again.
inline constexpr double kExpiryClockGain = 0.1;
static_assert(kExpiryClockGain < 1, "one start must not expire every key");

// ExpiryClock stores its time in the database, for the next process. The stored
// time lags behind by at most this much. To make up for the lag, ExpiryClock
// may jump ahead by this much at each start of a process, which can make
// request keys expire earlier.
inline constexpr absl::Duration kExpiryClockPrecision = absl::Minutes(1);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_ASSUMPTIONS_H_

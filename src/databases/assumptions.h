// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of commits over databases depends, each
// with what breaks beyond it. Processes of different releases expire each
// other's rows, so the retentions are part of the stored format.

#ifndef TRIVET_SRC_DATABASES_ASSUMPTIONS_H_
#define TRIVET_SRC_DATABASES_ASSUMPTIONS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Database::Expire deletes a row this long after its `finished` time. Beyond
// it, the table has no evidence of an abort or of a span, and a branch of that
// span without a decision waits for the operator.
inline constexpr std::chrono::seconds kDecisionRetention =
    std::chrono::hours(24);

// A commit's row stays this long after all its branches have committed. Beyond
// it, recovery cannot commit a branch that a lagging replica has prepared
// again. It aborts that branch, unless the span's end row or BranchHistory
// shows that the branch had ended.
inline constexpr std::chrono::seconds kForgottenRetention(60);
static_assert(kForgottenRetention < kDecisionRetention);

// Database::Forget of the built-in stores dates a row back by this much.
inline constexpr int64_t kForgottenAgeSeconds =
    (kDecisionRetention - kForgottenRetention).count();

// While a database is unreachable, a process deletes no row for this long.
// Beyond it, a lagging replica that replaces the database finds the latest
// decisions deleted.
inline constexpr std::chrono::hours kExpiryPauseMax(1);
static_assert(kExpiryPauseMax > kForgottenRetention);

// A span is due to end this long after its first transaction. If its end row
// is later than kForgottenRetention, a deleted commit reads as an abort
// meanwhile.
inline constexpr std::chrono::seconds kSpanLength(45);
static_assert(kSpanLength < kForgottenRetention,
              "a span must end before its first decision is deleted");

// An unused span is due after this long, and any span serves for at most this
// long after it was due. If its begin row expired first, recovery could not
// abort its transactions.
inline constexpr std::chrono::hours kIdleSpanLength(1);
static_assert(2 * kIdleSpanLength < kDecisionRetention,
              "a span's begin row must outlast the span");

// Ending a span costs a write for each transaction that may still be prepared.
// Beyond this many, the span gets no end row, so its deleted commits read as
// aborts if a restore prepares their branches again.
inline constexpr size_t kOpenInSpanMax = 16;

// A branch is listed at most this long after its age has begun to count. Beyond
// it, BranchHistory can take a new branch for one that had ended. It also
// overlooks a returned branch from this long before the last listing.
inline constexpr absl::Duration kTimeToPrepare = absl::Seconds(10);
static_assert(kTimeToPrepare < absl::Seconds(kForgottenRetention.count()),
              "an overlooked branch must still have its decision");

// ExpiryClock gains at most this fraction on real time, and this fraction of
// the retention at each start. After a step of the database's clock, a request
// key can expire that much earlier, and a repeat then commits again.
inline constexpr double kExpiryClockGain = 0.1;
static_assert(kExpiryClockGain < 1, "one start must not expire every key");

// The stored time of ExpiryClock lags by at most this. Each start can gain as
// much again, with the same consequence.
inline constexpr absl::Duration kExpiryClockPrecision = absl::Minutes(1);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_ASSUMPTIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of commits over databases depends, each
// with what breaks beyond it. Processes of different releases expire each
// other's rows, so the retentions are part of the stored format.

#ifndef TRIVET_SRC_DATABASES_ASSUMPTIONS_H_
#define TRIVET_SRC_DATABASES_ASSUMPTIONS_H_

#include <chrono>
#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Database::Expire of every release deletes a row this long after its
// `finished` time. A row gets another retention through an earlier or later
// time. An ended span's end row has this one. Beyond it, a fail-over of the
// commit point makes that span's deleted commits read as aborts.
inline constexpr std::chrono::seconds kDecisionRetention =
    std::chrono::hours(24);

// The rows of a span that never ends stay this long, and so does an abort whose
// rollback may not be durable. Beyond it, a branch that no process has
// recovered waits for the operator.
inline constexpr std::chrono::seconds kLongRetention =
    std::chrono::hours(40 * 24);
static_assert(kLongRetention > std::chrono::hours(31 * 24),
              "a monthly job must find the rows of its last run");

// A finished commit's row stays this long after its span has ended. Beyond it,
// a branch that a lagging replica has prepared again waits for the operator,
// and one that the replica lacks goes unnoticed.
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

// An unused span is due after this long, and any span serves for at most this
// long after it was due. If its begin row expired first, recovery could not
// abort its transactions.
inline constexpr std::chrono::hours kIdleSpanLength(1);
static_assert(2 * kIdleSpanLength < kDecisionRetention,
              "a span's begin row must outlast the span");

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

// SPDX-License-Identifier: Apache-2.0
//
// The time limits on which the safety of DatabaseTransaction depends. Each
// comment says what happens once its limit has passed. Processes delete each
// other's expired rows, so the times for which rows are kept are part of the
// stored format.
//
// DESIGN.md defines the terms.

#ifndef TRIVET_SRC_PARTS_DATABASES_ASSUMPTIONS_H_
#define TRIVET_SRC_PARTS_DATABASES_ASSUMPTIONS_H_

#include <chrono>
#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Database::Expire deletes a row this long after the time in the row's column
// `finished`. To keep a row for a shorter or longer time, trivet sets
// `finished` to a time in the past or the future.
//
// The end row of a span stays this long. After that, the decision table has no
// row of the span and no row of the span's commits. That matters if a restore
// brings back a prepared branch of such a commit, and the commit point has also
// had a failover since the commit. Recovery then assumes that the failover
// has lost the missing rows, and wrongly rolls the branch back.
inline constexpr std::chrono::seconds kDecisionRetention =
    std::chrono::hours(24);

// If a span never ends, as after a crash, its rows stay this long. The row of
// an abort also stays this long if the rollback of the transaction's branches
// may not have reached the disk. If no process recovers a prepared branch
// within this time, an operator must decide whether the branch commits.
inline constexpr std::chrono::seconds kLongRetention =
    std::chrono::hours(40 * 24);
static_assert(kLongRetention > std::chrono::hours(31 * 24),
              "a monthly job must find the rows of its last run");

// The row of a finished commit stays this long after its span has ended.
//
// The row is kept because a failover of a branch's database can undo the
// branch's commit. If that happens after the row is deleted, recovery cannot
// help. If the branch is prepared again on the new server, an operator must
// decide whether it commits. If the new server never received the branch, the
// branch's changes are lost, and trivet does not notice.
inline constexpr std::chrono::seconds kForgottenRetention(60);
static_assert(kForgottenRetention < kDecisionRetention);

// Database::Forget allows the rows of finished commits to be deleted. The
// built-in databases then set a row's `finished` time this far into the past,
// so that the row expires after kForgottenRetention.
inline constexpr int64_t kForgottenAgeSeconds =
    (kDecisionRetention - kForgottenRetention).count();

// While a database is unreachable, a process stops deleting decision rows for
// up to this long. The outage may end in a failover, after which finished
// branches can be prepared again. Recovery needs the decision rows to finish
// those branches. After a longer outage, the rows may have been deleted.
inline constexpr std::chrono::hours kExpiryPauseMax(1);
static_assert(kExpiryPauseMax > kForgottenRetention);

// A process replaces an unused span with a new span after this long. If the
// replacement is delayed, the old span accepts new transactions until its age
// is twice this limit. Without these limits, a transaction could join a span
// whose begin row has expired. Recovery needs that row to abort the
// transaction.
inline constexpr std::chrono::hours kIdleSpanLength(1);
static_assert(2 * kIdleSpanLength < kDecisionRetention,
              "a span's begin row must outlast the span");

// ExpiryClock decides when a resource's request keys expire. It follows the
// database's clock, but at a limited rate, because the database's clock may
// jump ahead.
//
// ExpiryClock runs faster than real time by at most this fraction. At each
// start of a process, it can also jump ahead by this fraction of the time for
// which keys are kept. A key can expire too early by those two amounts. A retry
// of the key's request then commits a second time.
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

#endif  // TRIVET_SRC_PARTS_DATABASES_ASSUMPTIONS_H_

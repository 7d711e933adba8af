// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of transactions across services depends.
// Each comment says what breaks if the limit is exceeded. The durations matter
// only after a log was restored from a backup. In all other cases, a timeout
// only aborts an undecided transaction or repeats a message. For the expiry of
// request keys, see src/parts/databases/assumptions.h.

#ifndef TRIVET_SRC_TXN_ASSUMPTIONS_H_
#define TRIVET_SRC_TXN_ASSUMPTIONS_H_

#include <cstddef>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The number of random hexadecimal digits in the id of a coordinator's log. If
// a new log got the same id as a lost one, the coordinator would presume an
// abort for transactions that the lost log had committed. This length is part
// of the id's stored format.
inline constexpr size_t kLogIdRandomDigits = 12;

// A PrepareRequest with a key lists the commits that its participant has not
// acknowledged, so that the participant applies them first (CO-36). This is the
// longest such list. If more commits are outstanding, the participant may
// refuse the request because of outdated data. Atomicity still holds.
inline constexpr size_t kNamedCommitsMax = 1024;

// A coordinator counts each participant's commits, so that an audit can detect
// commits that a restore has lost. It keeps counts for at most this many
// participants, because ever new names would otherwise fill its log. Beyond
// this limit, all counts restart at zero, and they can no longer reveal the
// loss of a commit from before the restart.
inline constexpr size_t kCountedParticipantsMax = 4096;

// Before a restarted coordinator presumes its first abort, it waits for its
// participants to audit its log (CO-37). It waits kSilentAuditWait for a
// participant that does not respond, and kAuditWaitMax for one that has begun
// its audit. If the wait times out and the log has lost a commit, the
// coordinator aborts that commit's prepared branches. A later audit then
// reports the mixed outcome.
inline constexpr absl::Duration kSilentAuditWait = absl::Milliseconds(750);
inline constexpr absl::Duration kAuditWaitMax = absl::Seconds(5);

// The longest wait of a caller for the acks of its commit (CO-38). The commit
// is reported afterwards in any case, but a participant that has failed
// meanwhile may not show it yet.
inline constexpr absl::Duration kAckWaitMax = absl::Milliseconds(2500);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_ASSUMPTIONS_H_

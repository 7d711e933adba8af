// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of transactions across services depends,
// each with what breaks beyond it. Times matter only after a log was restored.
// Otherwise a timeout only aborts an undecided transaction, or repeats a
// message. Request keys expire in the resource; see
// src/databases/assumptions.h.

#ifndef TRIVET_SRC_TXN_ASSUMPTIONS_H_
#define TRIVET_SRC_TXN_ASSUMPTIONS_H_

#include <cstddef>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Two logs of one coordinator differ within this many random hexadecimal
// digits. If they did not, the new log would presume an abort for commits of
// the old one. The number is part of the stored id.
inline constexpr size_t kLogIdRandomDigits = 12;

// A request with a key names at most this many commits that its participant
// has not acknowledged (CO-36). Beyond it, the participant may refuse the
// request on data that lacks a later commit. Atomicity still holds.
inline constexpr size_t kNamedCommitsMax = 1024;

// A coordinator counts commits for this many participants, so that changing
// names cannot fill its log. Beyond it, counting begins anew, and the counts no
// longer show an audit that a restore has lost an earlier commit.
inline constexpr size_t kCountedParticipantsMax = 4096;

// Before a new term presumes its first abort, it waits this long for the audit
// of a participant that is silent, and of one that has begun it (CO-37). Beyond
// it, a log that has lost a commit aborts that commit's prepared branches, and
// a later audit reports the split.
inline constexpr absl::Duration kSilentAuditWait = absl::Milliseconds(750);
inline constexpr absl::Duration kAuditWaitMax = absl::Seconds(5);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_ASSUMPTIONS_H_

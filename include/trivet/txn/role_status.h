// SPDX-License-Identifier: Apache-2.0
//
// RoleStatus: the work that a Coordinator or Participant has not finished, and
// why. A running role retries without limit while its Health() stays OK, so
// Health() does not reveal stuck work. Alert on the age of the unfinished
// branches instead.
//
// Thread safety: values.

#ifndef TRIVET_TXN_ROLE_STATUS_H_
#define TRIVET_TXN_ROLE_STATUS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A branch that a role has not finished, with its age and last error.
struct UnfinishedBranch {
  enum State {
    kInDoubt,         // The participant voted yes and awaits the decision.
    kUnapplied,       // Resource::Apply has not returned OK yet.
    kMixed,           // An operator and the coordinator decided differently.
    kUnacknowledged,  // The coordinator awaits the participant's ack.
  };

  TxnId id;
  State state = kInDoubt;
  // The transport address of the other side: the coordinator in a participant's
  // status, and the participant in a coordinator's status.
  std::string peer;
  // The time that the branch has been in `state`. For a branch that was
  // recovered from the log, the time since Open.
  absl::Duration age;

  // For kUnapplied: the last error of Apply, or an error saying that Prepare is
  // overdue. For kInDoubt and kUnacknowledged: why the transport cannot reach
  // `peer` or one of its standbys. OK if no error is known.
  absl::Status last_error;
};

struct RoleStatus {
  absl::Status health;  // The result of the role's Health().

  // The unfinished branches, including healthy ones that began a moment ago. A
  // mixed branch that is also unapplied has two entries.
  std::vector<UnfinishedBranch> unfinished;

  // Describes each problem that does not stop the role, and its remedy.
  std::vector<std::string> warnings;

  // When this process's certificate expires, as Transport::Diagnose reports it.
  absl::Time certificate_expiry = absl::InfiniteFuture();

  // Describes a problem that a standby in another process might not have. OK if
  // there is no such problem. The field is set if the resource fails every
  // branch, if no message arrives from any connected peer, or if the
  // certificate has expired. If the problem lasts, an elected role resigns so
  // that a standby can take over.
  absl::Status obstacle = {};
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_ROLE_STATUS_H_

// SPDX-License-Identifier: Apache-2.0
//
// RoleStatus: the branches that a role has not finished, and why.
//
// A role retries a stuck branch forever, and its Health() stays OK meanwhile.
// To notice stuck branches, alert on their age, not on Health().
//
// Thread safety: all types are plain values, and so thread-compatible.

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
  // In a participant's status, the transport address of the branch's
  // coordinator. In a coordinator's status, the address of the branch's
  // participant.
  std::string peer;
  // The time that the branch has been in `state`. For a branch that was
  // recovered from the log, the time since the role was opened.
  absl::Duration age;

  // Why the branch is stuck, or OK if no error is known. For kUnapplied, this
  // is the last error of Resource::Apply, or an error saying that
  // Resource::Prepare has not voted in time. For kInDoubt and kUnacknowledged,
  // it says why the transport cannot reach `peer` or one of its standbys.
  absl::Status last_error;
};

struct RoleStatus {
  absl::Status health;  // The result of the role's Health().

  // The unfinished branches, including healthy ones that began a moment ago. A
  // branch that is both kMixed and kUnapplied has two entries.
  std::vector<UnfinishedBranch> unfinished;

  // Describes each problem that does not stop the role, and its remedy.
  std::vector<std::string> warnings;

  // When this process's TLS certificate expires, as Transport::Diagnose reports
  // it.
  absl::Time certificate_expiry = absl::InfiniteFuture();

  // A problem that may be local to this process, so that a standby might serve
  // the role better. OK if there is no such problem. The field is set if every
  // branch of several requests fails in the participant's Resource, if no
  // message arrives from any connected peer, or if the certificate has expired.
  // If the problem lasts, an ElectedCoordinator or ElectedParticipant resigns
  // so that a standby can take over.
  absl::Status obstacle = {};
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_ROLE_STATUS_H_

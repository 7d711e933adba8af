// SPDX-License-Identifier: Apache-2.0
//
// RoleStatus: the work that a Coordinator or Participant has not finished, and
// why. A running role retries without limit while its Health() stays OK, so
// alert on the age of these entries.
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
  std::string peer;    // The transport address of the branch's other role.
  absl::Duration age;  // In this state, or since Open if recovered.

  // For kUnapplied, the last error of Apply, or that Prepare is overdue. For
  // kInDoubt and kUnacknowledged, why the transport cannot reach `peer`, or one
  // of its standbys. OK if no error is known.
  absl::Status last_error;
};

struct RoleStatus {
  absl::Status health;  // As Health().

  // Includes healthy branches that began a moment ago. A mixed branch that is
  // also unapplied has two entries.
  std::vector<UnfinishedBranch> unfinished;

  // Dangers that do not stop the role, each with its remedy.
  std::vector<std::string> warnings;

  // From Transport::Diagnose.
  absl::Time certificate_expiry = absl::InfiniteFuture();

  // The warning that another process might not have: the resource fails every
  // branch, no connected peer is heard, or the certificate has expired. An
  // elected role gives way if this lasts. OK if there is none.
  absl::Status obstacle = {};
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_ROLE_STATUS_H_

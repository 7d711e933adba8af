// SPDX-License-Identifier: Apache-2.0
//
// The values of an audit, in which a coordinator and a participant compare how
// many commits they have. A difference means that the data or the log has gone
// back in time, or that a branch was finished by hand. src/txn/DESIGN.md has
// the rules, under "Markers and audits".
//
// Thread safety: values.

#ifndef TRIVET_TXN_AUDIT_H_
#define TRIVET_TXN_AUDIT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A coordinator's account of its transactions with one participant.
struct CommitStatement {
  TxnNumber origin;  // Changes whenever the coordinator begins to count anew.
  TxnNumber next;    // No transaction at or above it has begun.
  std::vector<TxnNumber> undecided;
  std::vector<TxnNumber> unacknowledged;  // These have committed.
  uint64_t acknowledged = 0;              // The number of all other commits.
};

// What Resource::Audit compares with its markers.
//
// Its numbers are those of one coordinator.
struct AuditRequest {
  TxnNumber horizon;  // The coordinator's.
  // Missing if the coordinator is silent, or its release is 0.7 or older.
  std::optional<CommitStatement> statement;
  // The commits for which Resource::Apply has returned kDataLoss.
  std::vector<TxnNumber> lost;
  // The data's horizon may rise up to this number.
  TxnNumber advance_to;
  // If set, nothing is compared. The branches below it are no longer audited.
  std::optional<TxnNumber> waive_below;
  // The commit that the participant applied last. The data must have it.
  std::optional<TxnNumber> last_commit;
};

// What Resource::Audit has found.
struct AuditResult {
  // False if the statement is older than the data, and so proves nothing.
  bool is_conclusive = false;
  // The data shows that all numbers below this one have been issued. If it has
  // more commits than the statement, this is the start of the epoch after the
  // statement's, which stops that coordinator.
  TxnNumber seen;
  // Describes what differs. It is empty if nothing does.
  std::string finding;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_AUDIT_H_

// SPDX-License-Identifier: Apache-2.0
//
// The inputs and the result of an audit, which detects lost commits.
//
// With each commit, a participant's resource stores a marker: a row with the
// transaction's id. An audit compares the number of markers with the number of
// commits in the coordinator's log. A difference means that the data or the log
// was restored to an earlier state, or that a branch was finished by hand.
//
// src/txn/DESIGN.md has the rules, under "Markers and audits". PrepareRequest,
// in txn_message.h, explains the term "horizon".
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

// A *statement*: a coordinator's report on its transactions with one
// participant. An audit compares the statement with that participant's markers.
struct CommitStatement {
  // Identifies the point from which the coordinator has counted this
  // participant's commits. It changes whenever the coordinator begins a new
  // count.
  TxnNumber origin;
  TxnNumber next;  // No transaction at or above this number has begun.
  std::vector<TxnNumber> undecided;
  std::vector<TxnNumber> unacknowledged;  // Committed, but not acknowledged.
  uint64_t acknowledged = 0;              // The number of acknowledged commits.
};

// What Resource::Audit compares with its markers.
//
// All transaction numbers in one request belong to the same coordinator.
struct AuditRequest {
  TxnNumber horizon;  // The coordinator's horizon.
  // nullopt if the coordinator does not answer, or runs release 0.7 or older.
  std::optional<CommitStatement> statement;
  // The committed transactions for which Resource::Apply has returned
  // kDataLoss.
  std::vector<TxnNumber> lost;
  // To save space, the resource replaces old markers with a count. It does so
  // for all transactions below a number that it stores. The audit may raise
  // that stored number up to `advance_to`.
  TxnNumber advance_to;
  // If set, the call compares nothing. Instead it exempts the branches below
  // this number from all later audits.
  std::optional<TxnNumber> waive_below;
  // The last commit that the participant has applied. The resource must have a
  // marker for that commit.
  std::optional<TxnNumber> last_commit;
};

// What Resource::Audit has found.
struct AuditResult {
  // False if the statement is older than the data, and so proves nothing.
  bool is_conclusive = false;
  // The resource's data proves that the coordinator has issued all transaction
  // numbers below `seen`. If the data has more commits than the statement, the
  // coordinator's log is outdated. The audit then sets `seen` to the first
  // number of the next epoch. The coordinator has not issued that number, so it
  // notices its outdated log and stops.
  TxnNumber seen;
  // Describes the difference that the audit found. Empty if there is none.
  std::string finding;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_AUDIT_H_

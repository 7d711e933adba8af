// SPDX-License-Identifier: Apache-2.0
//
// The inputs and the result of an audit, which detects lost commits.
//
// An audit compares the number of a resource's markers with the number of
// commits in the coordinator's log. A difference means that the data or the log
// was restored to an earlier state, or that an operator has committed or rolled
// back a branch directly in the database.
//
// Only trivet's own resources keep markers. src/txn/DESIGN.md has the rules,
// under "Markers and audits".
//
// Thread safety: all types are plain values, and so thread-compatible.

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
  // The transaction number at which the coordinator began to count this
  // participant's commits. It changes when the coordinator restarts the count,
  // for example because its log has lost the count.
  TxnNumber origin;
  TxnNumber next;  // No transaction at or above this number has begun.
  std::vector<TxnNumber> undecided;
  // The committed transactions that the participant has not acknowledged.
  std::vector<TxnNumber> unacknowledged;
  // The number of commits since `origin` that the participant has acknowledged.
  uint64_t acknowledged = 0;
};

// What an audit compares with the resource's markers.
//
// All transaction numbers in one request belong to the same coordinator.
struct AuditRequest {
  // The coordinator needs no further vote or acknowledgement from this
  // participant for any transaction below this number.
  TxnNumber horizon;
  // The coordinator's statement. It is nullopt if the coordinator does not
  // answer, or runs a release without audits.
  std::optional<CommitStatement> statement;
  // The committed transactions for which Resource::Apply has returned
  // kDataLoss. That error means that the resource found neither the prepared
  // changes nor a marker.
  std::vector<TxnNumber> lost;
  // To save space, the resource may delete old markers and keep only their
  // count. This audit allows it to do so for transactions below `advance_to`.
  TxnNumber advance_to;
  // If this field is set, the audit compares nothing. It only exempts the
  // transactions below this number from all later audits.
  std::optional<TxnNumber> waive_below;
  // The last commit that the participant has applied. The resource must have a
  // marker for that commit.
  std::optional<TxnNumber> last_commit;
};

// What an audit has found.
struct AuditResult {
  // Whether the audit could compare the statement with the markers. It is false
  // if the statement is too old, that is, if the resource no longer keeps track
  // of single transactions as far back as AuditRequest::horizon.
  bool is_conclusive = false;
  // The resource's data proves that the coordinator has issued all transaction
  // numbers below `seen`. The participant sends `seen` to the coordinator. If
  // the coordinator's log does not show all of those numbers as issued, the log
  // has lost records, and the coordinator stops.
  //
  // If the data has more commits than the statement, the audit deliberately
  // makes the coordinator stop. To do so, it sets `seen` to a number in the
  // coordinator's next TxnNumber::epoch, which has not begun yet.
  TxnNumber seen;
  // Describes the difference that the audit found. Empty if there is none.
  std::string finding;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_AUDIT_H_

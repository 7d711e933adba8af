// SPDX-License-Identifier: Apache-2.0
//
// A transaction's decision is a row in the decision table that its id names. If
// that row is missing, RuleOn uses the rows of the transaction's span, and the
// generation of the table's database.

#include "src/parts/databases/decision_rule.h"

#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

Ruling RuleOn(const Evidence& evidence) {
  // If the transaction has a row, that row decides. This holds even if the
  // transaction's id names another table, because the table may have been
  // moved.
  if (evidence.row == Decision::kCommit) return Ruling::kCommit;
  if (evidence.row == Decision::kAbort) return Ruling::kAbort;
  if (evidence.generation_now != 0 &&
      evidence.generation_now < evidence.generation_then)
    return Ruling::kFormerPrimary;
  if (!evidence.is_own_table) return Ruling::kOtherTable;
  if (evidence.span == Evidence::kEnded) return Ruling::kDecisionDeleted;
  if (evidence.span != Evidence::kNoRows) return Ruling::kAbort;
  // The span's begin row was written, but is missing now. If the generation has
  // changed, assume that a failover has lost the begin row. A commit would
  // have been written after the begin row, so the failover has lost any commit
  // too. The transaction therefore counts as aborted. A server that hides its
  // generation may instead be the former primary.
  return evidence.generation_now > evidence.generation_then ? Ruling::kAbort
                                                            : Ruling::kRowsLost;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

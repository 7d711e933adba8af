// SPDX-License-Identifier: Apache-2.0

#include "src/databases/decision_rule.h"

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
  if (evidence.may_have_expired) return Ruling::kRowsLost;
  if (evidence.span != Evidence::kNoRows) return Ruling::kAbort;
  // The span has no rows, although its begin row was written. If the generation
  // has changed, assume that a fail-over has lost the begin row. The fail-over
  // has then also lost any commit row, which is written later. So the
  // transaction counts as aborted.
  return evidence.generation_now == evidence.generation_then ? Ruling::kRowsLost
                                                             : Ruling::kAbort;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Reads and writes the decisions of any number of transactions, in batches. To
// *settle* a transaction is to read its row, after inserting an abort row if it
// has none. If a transaction has no row, RuleOn in decision_rule.h says whether
// it is safe to abort the transaction.

#ifndef TRIVET_SRC_PARTS_DATABASES_DECISIONS_H_
#define TRIVET_SRC_PARTS_DATABASES_DECISIONS_H_

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Splits `items` into batches of up to `size`, and calls `use` with each batch.
template <typename T, typename Use>
void ForEachBatch(const std::vector<T>& items, Use use, ptrdiff_t size = 500) {
  for (auto next = items.begin(); next != items.end();) {
    const auto first = next;
    next += std::min(size, items.end() - next);
    use(std::vector<T>(first, next));
  }
}

// Settles the transactions, and returns the durable decision of each. If a
// transaction has no row and RuleOn returns kAbort, this function inserts an
// abort row. An element of the result is kFailedPrecondition if the table's
// rows do not show the outcome.
//
// Set `are_unfinished` if the caller has just seen that each transaction is
// unfinished: it is still prepared in a database, or its commit row is not
// marked as finished. An error then links to the runbook for the repair.
//
// REQUIRES: each id names a decision table in `commit_point` (see
// MayHoldDecision), or the caller has seen the transaction's row there.
TRIVET_EXPORT std::vector<absl::StatusOr<Database::DecisionRow>> SettleAll(
    Database* commit_point, const std::vector<TxnId>& ids,
    bool are_unfinished = false);

inline absl::StatusOr<Database::DecisionRow> SettleOne(Database* commit_point,
                                                       const TxnId& id) {
  return SettleAll(commit_point, {id}).front();
}

// Returns the decision of a transaction that may have ended long ago. Unlike
// SettleOne, it fails with kFailedPrecondition if a commit's row could have
// expired. Set `is_recent` if a commit's row is known to exist still.
absl::StatusOr<Decision> FindOutcome(Database* commit_point, const TxnId& id,
                                     bool is_recent);

// Helps to implement Database::SettleDecisionBatch. Returns the row of each id,
// in the order of `ids`. An id without a row gets the error `missing`.
TRIVET_EXPORT std::vector<absl::StatusOr<Database::DecisionRow>> InOrderOf(
    const std::vector<TxnId>& ids,
    const absl::StatusOr<std::vector<Database::DecisionRow>>& rows,
    const absl::Status& missing);

// Calls Database::SetRowRetention in batches, and stops at the first error.
absl::Status RetainAll(Database* commit_point, const std::vector<TxnId>& ids,
                       Database::RowRetention retention);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_DECISIONS_H_

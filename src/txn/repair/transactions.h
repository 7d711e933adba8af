// SPDX-License-Identifier: Apache-2.0
//
// Lists the transactions that a set of sources records, and lets an operator
// decide one of them.

#ifndef TRIVET_SRC_TXN_REPAIR_TRANSACTIONS_H_
#define TRIVET_SRC_TXN_REPAIR_TRANSACTIONS_H_

#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/repair/source.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

// Reads the sources. Returns the unfinished transactions, or exactly the one
// that is `wanted`.
TRIVET_EXPORT absl::StatusOr<TxnReports> Collect(const TxnSources& sources,
                                                 const TxnId* wanted);

// Whether the transaction has committed, but the branch is gone from a database
// that records each commit with a marker. Such a branch can no longer be
// committed, so the operator has to accept the loss.
bool IsLostCommit(const BranchReport& branch, std::optional<Decision> decision);

// Whether the transaction has committed, and one of its branches is gone from
// its database.
TRIVET_EXPORT bool LacksCommit(const TxnReport& report);

enum class Danger {
  kDecides,  // Prepared branches get the decision.
  // No branch is prepared in the sources, and recovery will stop waiting for
  // the remaining branches.
  kGivesUp,
};

// Called once, before anything is written. An error cancels the repair.
using Confirmation = absl::FunctionRef<absl::Status(const TxnReport&, Danger)>;

// Finishes the prepared branches of `id`, unless a source contradicts
// `decision`.
TRIVET_EXPORT absl::Status Resolve(const TxnSources& sources, const TxnId& id,
                                   Decision decision, const Advice& advice,
                                   Confirmation confirm);

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_TRANSACTIONS_H_

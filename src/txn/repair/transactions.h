// SPDX-License-Identifier: Apache-2.0
//
// Lists the transactions of some sources, and decides one by hand.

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

// Nothing can commit such a branch. Only `accept` ends it.
bool IsLostCommit(const BranchReport& branch, std::optional<Decision> decision);

// Whether it has committed, and one of its branches is gone.
TRIVET_EXPORT bool LacksCommit(const TxnReport& report);

enum class Danger {
  kDecides,  // Prepared branches get the decision.
  kGivesUp,  // None is prepared, and recovery stops waiting for the others.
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

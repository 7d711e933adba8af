// SPDX-License-Identifier: Apache-2.0
//
// Finds the elected roles whose log or data is in another database than at
// their last term, as after a dump or pg_upgrade, and records the new places.
// Files need none of this: a role accepts them once the original is gone.

#ifndef TRIVET_SRC_CLI_TXN_TXN_MOVES_H_
#define TRIVET_SRC_CLI_TXN_TXN_MOVES_H_

#include <vector>

#include "absl/status/statusor.h"
#include "src/txn/repair/losses.h"
#include "src/txn/repair/source.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// Returns one step for each such role. `sources` must outlive the steps.
absl::StatusOr<std::vector<internal::repair::Repair>> PlanMoves(
    const internal::repair::TxnSources& sources);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_TXN_MOVES_H_

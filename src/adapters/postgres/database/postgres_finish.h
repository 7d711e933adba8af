// SPDX-License-Identifier: Apache-2.0
//
// Finishes prepared branches through trivet's own connection.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_FINISH_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_FINISH_H_

#include <vector>

#include "absl/status/status.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Implements Database::FinishBranchBatch in a few round trips. Behind a pooler,
// each branch needs another round trip.
std::vector<absl::Status> FinishPostgresBranches(
    PostgresOwnConnection* own,
    const std::vector<Database::BranchToFinish>& branches);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_FINISH_H_

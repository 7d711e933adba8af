// SPDX-License-Identifier: Apache-2.0
//
// The statements that a PostgresResource runs around the user's function. They
// are few and planned once, because the server spends more time on parsing and
// starting a statement than on running it.
//
// Thread safety: constants.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_PLANS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_PLANS_H_

#include <cstddef>

#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct PostgresBranchPlans {
  static const PostgresBranchPlans& For(bool has_markers, bool has_key);

  // Parameters: lock_timeout, statement_timeout, the gid and the key.
  PostgresPlan lock;
  // The coordinator, epoch, sequence and key. Returns the BranchColumns.
  PostgresPlan read;
  // The same, and then the work and the result.
  PostgresPlan store;
};

// The last four need a key.
enum BranchColumn : size_t {
  kHasId,
  kIsPast,
  kHasKey,
  kKeyIsKnown,
  kKeyWork,
  kKeyResult
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_PLANS_H_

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

  // The parameters are lock_timeout, statement_timeout, the gid and the request
  // key.
  PostgresPlan lock;
  // The parameters are the coordinator, the epoch, the sequence number and the
  // request key. The result has the columns of BranchColumn.
  PostgresPlan read;
  // The parameters are those of `read`, followed by the payload and the result.
  PostgresPlan store;
  // Stores a refusal, if `lock` has taken the key's lock and the key is new.
  // The parameters are the key, the payload, the code and the reason. The first
  // column of the result says whether the refusal was stored.
  PostgresPlan refuse;
  // Continues a branch in a new, serializable transaction, without ever
  // releasing the locks of `lock`. It is text for
  // PostgresFencedConnection::Sql, with the parameters of `lock`.
  const char* serialize;
};

// The columns from kHasKey on exist only if the branch has a request key.
enum BranchColumn : size_t {
  kHasId,
  kIsPast,
  kHasKey,
  kHasCommitted,
  kCommittedWork,
  kCommittedResult,
  kRefusalCode,  // Empty unless the key was refused.
  kRefusedWork,
  kRefusalReason
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_PLANS_H_

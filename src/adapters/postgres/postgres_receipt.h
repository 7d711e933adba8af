// SPDX-License-Identifier: Apache-2.0
//
// The receipt of a PostgreSQL branch, which tells whether a branch that is no
// longer prepared has committed. It is the branch's xid.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_RECEIPT_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_RECEIPT_H_

#include <string>

#include "absl/status/status.h"
#include "src/adapters/postgres/postgres_own_connection.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// kDataLoss: the branch was rolled back, or the server has lost it.
absl::Status CheckCommitted(PostgresOwnConnection* own,
                            const std::string& receipt);

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_RECEIPT_H_

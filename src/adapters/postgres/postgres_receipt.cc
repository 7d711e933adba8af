// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_receipt.h"

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/postgres/postgres_own_connection.h"
#include "src/adapters/postgres/postgres_query.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// NULL means that the xid is too old to tell.
absl::Status CheckCommitted(PostgresOwnConnection* own,
                            const std::string& receipt) {
  const QueryReply reply =
      own->Read("SELECT pg_xact_status(" + SqlLiteral(receipt) + ")");
  const std::string state =
      reply.sqlstate == "22023" ? "unknown" : reply.Value(0);
  if (state.empty() || state == "committed") return reply.status;
  return absl::DataLossError(absl::StrCat(
      own->identity().name, ": the prepared branch is gone, and its xid ",
      receipt, " is ", state));
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

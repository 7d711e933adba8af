// SPDX-License-Identifier: Apache-2.0
//
// The receipt of a PostgreSQL branch, which tells whether a branch that is no
// longer prepared has committed.
//
//   version 1  XID
//   version 2  XID.LSN.TIMELINE.RUN.TIME
//
// A server that has lost the branch assigns its xid again, so version 2 places
// the branch in the server's history. LSN, with '-' for '/', precedes its
// PREPARE record. RUN is the server's start and TIME that of PREPARE, as
// hexadecimal timestamps. Servers that hide their WAL positions get version 1.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_RECEIPT_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_RECEIPT_H_

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "src/adapters/postgres/postgres_query.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the columns that a branch selects for its receipt, just before
// PREPARE.
const char* ReceiptColumns(const PostgresOwnConnection& own);
std::string ReceiptIn(const QueryReply& reply, size_t first_column);

// Returns a query from TryEachSql. Its only column is a refusal unless the
// server supports receipts of version 2.
std::string ProbeHistorySql();

// Returns the receipts whose branches have not committed: with kDataLoss if the
// branch was rolled back or lost, and with kUnavailable if its xid is in
// progress.
absl::StatusOr<std::map<std::string, absl::Status>> FindUncommitted(
    PostgresOwnConnection* own, const std::vector<std::string>& receipts);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_RECEIPT_H_

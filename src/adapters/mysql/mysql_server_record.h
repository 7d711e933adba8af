// SPDX-License-Identifier: Apache-2.0
//
// The *server record* is the row of trivet_lease with an empty name. It is
// replicated with the leases, so it tells a promoted replica about the previous
// primary:
//
//   token     a lower bound for new tokens
//   lease_id  the server_id of the server that the record describes
//   owner     "sync" if commits wait until another server has them, or ""
//   expires   minus the time at which the last grace period began (see
//             GracePeriod), or 0. The sign keeps the row from looking held.
//
// trivet_primary cannot serve here. That table is optional, and only a new
// connection updates it, but a connection to a proxy can outlive a failover.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_SERVER_RECORD_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_SERVER_RECORD_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "src/adapters/mysql/mysql_query.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kMysqlGraceBegin[] = "@trivet_grace_begin";

// Returns a statement that sets the variable kMysqlGraceBegin to the time at
// which the last grace period began. The value is NULL if RecordMysqlServer
// must run first. A grant cannot read the record itself, because MySQL forbids
// an UPDATE to select from its own table.
TRIVET_EXPORT std::string MysqlReadGraceSql();

// Brings the record up to date. After a promotion that may have lost leases,
// that begins a grace period. Returns the last reply of `run`.
MysqlReply RecordMysqlServer(
    absl::FunctionRef<MysqlReply(const std::string&)> run);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_SERVER_RECORD_H_

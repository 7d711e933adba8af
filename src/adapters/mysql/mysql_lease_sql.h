// SPDX-License-Identifier: Apache-2.0
//
// The statements of MysqlLockBackend. A grant reports its token as the
// statement's LAST_INSERT_ID, so it takes one round trip.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_SQL_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_SQL_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_query.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The LAST_INSERT_ID of a MysqlAcquireSql with a grace period, if another lease
// holds the lock and the server record is up to date.
inline constexpr uint64_t kMysqlHeldByOther = 1;

// Each of these statements changes the lock's row if the request succeeds, and
// otherwise changes no row. Unless `grace` is zero, MysqlReadGraceSql must
// precede the statement.
TRIVET_EXPORT std::string MysqlAcquireSql(const LeaseKey& key,
                                          absl::Duration ttl,
                                          absl::Duration grace);
std::string MysqlRenewSql(const LeaseKey& key, absl::Duration ttl);
TRIVET_EXPORT std::string MysqlReleaseSql(const LeaseKey& key);
std::string MysqlBreakSql(const std::string& lock, FencingToken token);

// Both statements select held locks. MysqlReadSql also selects a head row,
// which has the server's time, the value of the SQL expression `note`, and that
// of the variable kMysqlGraceBegin.
std::string MysqlReadSql(const std::set<std::string>& locks,
                         const std::string& note);
std::string MysqlListSql(const std::string& prefix);

// These parse the replies to MysqlReadSql and MysqlListSql.
struct MysqlReadHead {
  absl::Time now;
  std::string note;
  std::optional<absl::Time> grace_begin;
};
MysqlReadHead MysqlHeadIn(const MysqlReply& reply);
absl::StatusOr<std::vector<HeldLease>> MysqlHeldIn(const MysqlReply& reply);

// Inserts a row that shows the lock as free, unless the lock has a row.
std::string MysqlAddLockSql(const LeaseKey& key);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_SQL_H_

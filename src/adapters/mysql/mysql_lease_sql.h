// SPDX-License-Identifier: Apache-2.0
//
// The statements of MysqlLockBackend. A grant reports its token as the
// statement's LAST_INSERT_ID, so it takes one round trip.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_SQL_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_SQL_H_

#include <string>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// These change the lock's row if they succeed, and no row otherwise.
TRIVET_EXPORT std::string MysqlAcquireSql(const LeaseKey& key,
                                          absl::Duration ttl);
std::string MysqlRenewSql(const LeaseKey& key, absl::Duration ttl);
TRIVET_EXPORT std::string MysqlReleaseSql(const LeaseKey& key);
std::string MysqlBreakSql(const std::string& lock, FencingToken token);

// A row has: whether the lock is held, the owner, the token, the lease id, the
// remaining microseconds and the lock. A list has only held locks.
std::string MysqlInspectSql(const LeaseKey& key);
std::string MysqlListSql(const std::string& prefix);

// Adds the row of a free lock, unless there is one.
std::string MysqlAddLockSql(const LeaseKey& key);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_SQL_H_

// SPDX-License-Identifier: Apache-2.0
// The time limits on which the safety of XA branches depends. Each comment says
// what happens once its limit has passed. src/parts/databases and src/io have
// further limits, and mysql_prepared.h explains rows and receipts.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_ASSUMPTIONS_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_ASSUMPTIONS_H_

#include <chrono>
#include <cstdint>

#include "absl/time/time.h"
#include "src/parts/databases/assumptions.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Finished rows are deleted after this many microseconds. After that, a branch
// that was rolled back by hand is no longer reported as lost.
inline constexpr uint64_t kMysqlRetention =
    std::chrono::microseconds(kDecisionRetention).count();

// A transaction that is older than this many microseconds cannot commit. If a
// transaction could outlive kMysqlRetention, it could commit after recovery has
// aborted it, because the abort row would have expired.
inline constexpr uint64_t kMysqlTransactionAgeMax = kMysqlRetention / 2;
static_assert(kMysqlTransactionAgeMax < kMysqlRetention);

// A finished commit's receipt is checked for this many microseconds. The rest
// of the retention is a margin for a promoted replica whose clock is behind.
// Beyond that margin, a branch whose row has expired is reported as lost.
inline constexpr uint64_t kMysqlAuditedAgeMax = kMysqlRetention / 2;

// The server handles a disconnect within this time. Beyond it, MariaDB can
// answer OK to another connection's XA COMMIT, and yet keep the branch prepared
// until it restarts; see ReminderOf in mysql_prepared.cc.
inline constexpr absl::Duration kMysqlDisconnectTime = absl::Milliseconds(100);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_ASSUMPTIONS_H_

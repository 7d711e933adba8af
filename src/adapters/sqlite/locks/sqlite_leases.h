// SPDX-License-Identifier: Apache-2.0
// SqliteLeases: the table trivet_lease, and the rules for granting a lease.
//
// Thread safety: use it only on the worker's thread, inside a transaction.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_LEASES_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_LEASES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/locks/machine_clock.h"
#include "src/adapters/sqlite/locks/waiter_table.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A lock's row. Every write increments `version`, so an equal version means an
// unchanged row.
struct LeaseRow {
  int64_t token = 0;  // The token of the last grant.
  int64_t version = 0;
  std::string lease_id;  // Empty if the lock is free.
  int64_t ttl = 0;       // In ns.
  int64_t until = 0;     // In ns, on the clock named by `clock`.
  std::string clock;
  bool has_waiters = false;  // Whether trivet_waiter has rows for the lock.
};

class SqliteLeases {
 public:
  using Grant = std::optional<LeaseGrant>;

  // `clock` and `waiters` must outlive this object.
  SqliteLeases(const MachineClock* clock, WaiterTable* waiters)
      : clock_(clock), waiters_(waiters) {}

  // Creates the table if it is missing.
  absl::Status Open(SqliteConnection* database);

  // These work like the methods of LockBackend, except that a refused Acquire
  // does not join the queue.
  absl::StatusOr<Grant> Acquire(const LeaseKey& key, absl::Duration ttl);
  absl::StatusOr<Grant> Renew(const LeaseKey& key, absl::Duration ttl);
  absl::StatusOr<bool> Release(const LeaseKey& key);
  absl::StatusOr<std::optional<LeaseHolder>> Inspect(const LeaseKey& key);
  absl::StatusOr<std::vector<HeldLease>> ListHeld(const std::string& prefix);
  absl::StatusOr<bool> Break(const LeaseKey& key, FencingToken token);

  // Also returns false if the row cannot be read.
  bool IsFree(const std::string& lock);

 private:
  // When this process first read a given version of a row from another clock.
  struct Observation {
    int64_t version;
    absl::Duration since;
  };

  bool UsesLocalClock(const LeaseRow& row) const;
  bool IsHeldBy(const LeaseRow& row, const std::string& lease_id) const;
  bool HasExpired(const LeaseRow& row) const;
  bool HasEnded(const std::string& lock, const LeaseRow& row);
  absl::StatusOr<Grant> Extend(const LeaseKey& key, LeaseRow row,
                               absl::Duration ttl);

  const MachineClock* const clock_;
  const std::string clock_name_ = clock_->name();
  const std::optional<absl::Duration> clock_offset_ =
      OffsetFromUptime(clock_name_);
  WaiterTable* const waiters_;
  SqliteConnection* database_ = nullptr;
  std::map<std::string, Observation> observations_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_LEASES_H_

// SPDX-License-Identifier: Apache-2.0
// WaiterTable: the table trivet_waiter, a queue for each lock.
//
// A free lock goes to the first waiter. A waiter is dropped when its process
// dies or its ttl runs out. It is passed over if it does not take its turn in
// time, so that a stopped process does not block the queue.
//
// Thread safety: use it only on the worker's thread, inside a transaction.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_WAITER_TABLE_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_WAITER_TABLE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/locks/machine_clock.h"
#include "src/adapters/sqlite/locks/wait_file.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class WaiterTable {
 public:
  // `clock` must outlive the table.
  explicit WaiterTable(const MachineClock* clock) : clock_(*clock) {}

  // Creates the table and NAME-wait if they are missing.
  absl::Status Open(SqliteConnection* database);

  // Adds a waiter at the end of the queue. If the waiter is already queued, it
  // keeps its place for at least `ttl` from now.
  absl::Status Join(const LeaseKey& key, absl::Duration ttl);
  absl::Status Leave(const LeaseKey& key);

  // Returns the lease id of the waiter that may take the free `lock`, or "" if
  // anyone may. `is_present` says which waiters the caller serves itself. Those
  // are neither passed over nor woken.
  absl::StatusOr<std::string> NextWaiter(
      const std::string& lock,
      absl::FunctionRef<bool(const std::string&)> is_present);

  // Wakes the processes whose waiters NextWaiter has given a turn. Call this
  // after the commit.
  void WakeProcesses();

  WaitFile& file() { return *file_; }

 private:
  const MachineClock& clock_;
  const std::string clock_name_ = clock_.name();
  SqliteConnection* database_ = nullptr;
  std::unique_ptr<WaitFile> file_;
  std::vector<int64_t> slots_to_wake_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_WAITER_TABLE_H_

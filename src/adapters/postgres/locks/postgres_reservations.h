// SPDX-License-Identifier: Apache-2.0
// PostgresReservations: decides which requests need a statement that writes a
// reservation, so that requests for an uncontended lock need none. A
// reservation lets a long-waiting client have the next grant; see DESIGN.md.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_RESERVATIONS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_RESERVATIONS_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/locks/postgres_client.h"
#include "src/adapters/postgres/locks/postgres_sql.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresReservations {
 public:
  // The arguments must outlive this object.
  PostgresReservations(const PostgresSql* sql, PostgresClient* client)
      : sql_(*sql), client_(client) {}

  // These return the statement that an Acquire or a Release adds to the end of
  // its batch, if it needs one.
  std::optional<PostgresStatement> Reserve(const LeaseKey& key,
                                           absl::Duration waited);
  std::optional<PostgresStatement> Withdraw(const LeaseKey& key,
                                            int64_t channel);

  // Reports a grant, which ends the waiter's reservation without a write.
  void OnGranted(const LeaseKey& key) { Forget(key); }

 private:
  bool Forget(const LeaseKey& key);

  const PostgresSql& sql_;
  PostgresClient* const client_;

  Mutex mu_;
  // The lock and lease id of each waiter that may have a reservation.
  std::set<std::pair<std::string, std::string>> reservers_ ABSL_GUARDED_BY(mu_);
  MonotonicTime sweep_at_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_RESERVATIONS_H_

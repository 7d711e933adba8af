// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/locks/postgres_reservations.h"

#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "src/adapters/postgres/locks/postgres_client.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "src/store/reservation.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// Each process that makes reservations also deletes the ended ones, at this
// interval.
constexpr absl::Duration kReservationSweepInterval = absl::Seconds(10);

}  // namespace

std::optional<PostgresStatement> PostgresReservations::Reserve(
    const LeaseKey& key, absl::Duration waited) {
  if (waited < kReserveAfter) return std::nullopt;
  const MonotonicTime now = PollLoop::Now();
  bool sweeps = false;
  {
    const MutexLock lock(&mu_);
    sweeps =
        reservers_.emplace(key.lock, key.lease_id).second && now >= sweep_at_;
    if (sweeps) sweep_at_ = now + kReservationSweepInterval;
  }
  if (sweeps) {
    // The first statement only supplies the sort key.
    client_->Run({{sql_.clock.c_str(), {PostgresClient::LastSortKey()}}},
                 PostgresClient::Durability::kAsync, [](const auto&) {},
                 {std::nullopt, PostgresStatement{sql_.sweep.c_str(), {}}});
  }
  return PostgresStatement{
      sql_.reserve.c_str(),
      {key.lock, key.lease_id, absl::ToInt64Microseconds(waited)}};
}

std::optional<PostgresStatement> PostgresReservations::Withdraw(
    const LeaseKey& key, int64_t channel) {
  if (!Forget(key)) return std::nullopt;
  return PostgresStatement{sql_.withdraw.c_str(),
                           {key.lock, key.lease_id, channel}};
}

bool PostgresReservations::Forget(const LeaseKey& key) {
  const MutexLock lock(&mu_);
  return !reservers_.empty() && reservers_.erase({key.lock, key.lease_id}) > 0;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

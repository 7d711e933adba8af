// SPDX-License-Identifier: Apache-2.0
//
// Derives a lease's timeouts from its ttl. One silent connection must be
// replaced, and the renewal repeated, before the work is asked to stop:
//
//   0             ttl/3     +ttl/8             2 ttl/3            ttl
//   |---------------|---------|-------------------|----------------|
//   renewed     next renewal  its connection   earliest request  expiry
//               at the latest is replaced      to stop

#ifndef TRIVET_SRC_LOCK_LEASE_TIMING_H_
#define TRIVET_SRC_LOCK_LEASE_TIMING_H_

#include <algorithm>
#include <string_view>

#include "absl/time/time.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/config.h"
#include "trivet/lock/lease_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr absl::Duration kDefaultLeaseTtl = LeaseOptions().ttl;

// Returns how long before its lease expires the work is asked to stop. A margin
// above ttl / 3 could stop the work between two successful renewals.
inline absl::Duration StopMarginFor(absl::Duration ttl, absl::Duration wanted) {
  return std::min(wanted, ttl / 3);
}

// Returns how long a store's connection may be silent while a renewal is
// pending. The time has a minimum, because a busy machine would otherwise
// replace healthy connections.
inline absl::Duration RenewalTimeoutFor(std::string_view lock,
                                        absl::Duration ttl) {
  // The lease on a semaphore's line can be short, but losing it only changes
  // the order of the waiters. That does not justify closing a connection on
  // which other leases depend.
  if (IsLineName(lock)) ttl = std::max(ttl, kDefaultLeaseTtl);
  return std::max(ttl / 8, absl::Milliseconds(250));
}

// Returns options for a component whose users set only the ttl. The default
// timeouts are shortened until `polls` polls fit into `ttl`. A request may then
// take a little less than two polling intervals.
inline LeaseOptions LeaseOptionsFor(absl::Duration ttl, int polls) {
  const absl::Duration interval = ttl / polls;
  LeaseOptions lease;
  lease.ttl = ttl;
  lease.request_timeout = std::min(lease.request_timeout, interval * 5 / 3);
  lease.retry_min = std::min(lease.retry_min, interval / 2);
  lease.retry_max = std::min(lease.retry_max, interval);
  return lease;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_LEASE_TIMING_H_

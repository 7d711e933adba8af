// SPDX-License-Identifier: Apache-2.0
//
// Derives a lease's time-outs from its ttl, for callers whose users set only
// the ttl.

#ifndef TRIVET_SRC_LOCK_LEASE_TIMING_H_
#define TRIVET_SRC_LOCK_LEASE_TIMING_H_

#include <algorithm>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/lock/lease_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Shortens the default time-outs until `polls` polls fit into `ttl`. A request
// gets a little less than two of their intervals.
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

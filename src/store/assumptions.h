// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of locks in Kubernetes, S3 and etcd
// depends, each with what breaks beyond it.

#ifndef TRIVET_SRC_STORE_ASSUMPTIONS_H_
#define TRIVET_SRC_STORE_ASSUMPTIONS_H_

#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// An HTTP server rounds its times by at most this. Beyond it, a lease looks
// older than it is, and is taken over while it is valid.
inline constexpr absl::Duration kDateRounding = absl::Seconds(1);

// A Date that is this far ahead of another clock may still be right: the
// comparison takes time, and both clocks are rounded. A smaller lead goes
// unnoticed, and ends a lease early by as much as it exceeds clock_skew.
inline constexpr absl::Duration kDateError = absl::Seconds(3);
static_assert(kDateRounding < kDateError);

// One check of the Date serves a whole list of ended leases for this long. A
// Date that jumps ahead within this time ends valid leases.
inline constexpr absl::Duration kDateCheckLasts = absl::Seconds(10);

// The assumed ttl of a holder whose record was deleted or replaced: the default
// of client-go and of trivet. A contender raises it to its own ttl. A holder
// with a ttl beyond both may still run when the lock is granted again.
inline constexpr int64_t kUsualTtlSeconds = 15;

// S3: an object that arrives later than this after its time looks like a copy,
// and delays the next grant. A copy that is put back sooner can go unnoticed,
// so that a token is granted twice.
inline constexpr absl::Duration kWriteTimeMax = absl::Seconds(2);
static_assert(kDateRounding < kWriteTimeMax,
              "rounding alone must not make a write look like a copy");

// S3: a write that the store's probe delays for longer starts again with a new
// time. Beyond kWriteTimeMax, it would look like a copy.
inline constexpr absl::Duration kWriteDelayMax = absl::Seconds(1);
static_assert(kWriteDelayMax < kWriteTimeMax);

// etcd's clock runs at most this many times as fast as the local one. Beyond
// it, an etcd lease that several locks share can end while they are valid.
inline constexpr double kEtcdClockRate = 1.1;
static_assert(kEtcdClockRate >= 1);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_ASSUMPTIONS_H_

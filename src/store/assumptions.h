// SPDX-License-Identifier: Apache-2.0
//
// The timing assumptions on which the safety of locks in Kubernetes, S3 and
// etcd depends. Each comment says what breaks if its assumption is false.
// "Date" is the Date header of an HTTP reply.

#ifndef TRIVET_SRC_STORE_ASSUMPTIONS_H_
#define TRIVET_SRC_STORE_ASSUMPTIONS_H_

#include <cstdint>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// An HTTP server rounds its times by at most this much. With coarser rounding,
// a lease could look older than it is, and be taken over while still valid.
inline constexpr absl::Duration kDateRounding = absl::Seconds(1);

// A Date may be this far ahead of another clock and still count as correct,
// because the comparison takes time and both clocks are rounded. A Date that is
// wrong by less goes unnoticed, and ends a lease early by the part of its error
// that exceeds clock_skew.
inline constexpr absl::Duration kDateError = absl::Seconds(3);
static_assert(kDateRounding < kDateError);

// After a successful check, the Date is trusted for this long, so that a list
// of expired leases needs only one check. If the Date jumps ahead within this
// time, valid leases are treated as expired.
inline constexpr absl::Duration kDateCheckLasts = absl::Seconds(10);

// The ttl that is assumed for a holder whose record was deleted or replaced. It
// is the default of client-go and of trivet. A contender with a longer ttl
// assumes its own ttl instead. A holder whose ttl exceeds both values may still
// be running when the lock is granted again.
inline constexpr int64_t kUsualTtlSeconds = 15;

// S3: a lock's object records when it was written. If the server stored the
// object more than this much later, the object is taken for a copy (for
// example, from a backup), which delays the next grant. A copy that is restored
// sooner can go unnoticed, and a token can then be granted twice.
inline constexpr absl::Duration kWriteTimeMax = absl::Seconds(2);
static_assert(kDateRounding < kWriteTimeMax,
              "rounding alone must not make a write look like a copy");

// S3: if the probe, which tests the server's conditional writes, delays a write
// for longer than this, the write starts again with a new timestamp. A write
// that is delayed beyond kWriteTimeMax would look like a copy.
inline constexpr absl::Duration kWriteDelayMax = absl::Seconds(1);
static_assert(kWriteDelayMax < kWriteTimeMax);

// etcd's clock runs at most this many times as fast as the local clock. If it
// runs faster, an etcd lease that several locks share can expire while their
// holders still consider those locks valid.
inline constexpr double kEtcdClockRate = 1.1;
static_assert(kEtcdClockRate >= 1);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_ASSUMPTIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// LeaseOptions: a lease's duration and its renewal and retry schedule.
//
// The picture starts when the request for the lease is sent. `rate` stands for
// clock_rate_bound.
//
//   sent   renew_after        2 * renew_after            ttl / rate - margin
//     |---------|-------------------|--------------------------|
//     held      first renewal       second, if that failed     Lost
//
// Thread safety: thread-compatible value type.

#ifndef TRIVET_LOCK_LEASE_OPTIONS_H_
#define TRIVET_LOCK_LEASE_OPTIONS_H_

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct TRIVET_EXPORT LeaseOptions {
  // The lease duration to request from the backend. If this process dies, other
  // clients wait for the lease to expire. By default, a lease outlasts an
  // outage of 7 s. With a ttl of 60 s and a renew_after of 20 s, it outlasts 35
  // s. A ttl below 1 s leaves no time to reconnect, and a ttl below 160 ms
  // needs a shorter retry_min.
  absl::Duration ttl = absl::Seconds(15);

  // A lease is renewed this long after its grant or its last renewal. If a
  // third of the granted ttl is shorter than this value, the lease is renewed
  // after that third.
  absl::Duration renew_after = absl::Seconds(5);

  // A request is retried if the backend hears nothing from its store for this
  // long (see LockBackend::Progress). Progress restarts this timeout up to 14
  // times. While the lease is held, this timeout is capped at the interval
  // between renewals.
  absl::Duration request_timeout = absl::Seconds(2);

  // Bounds of the jittered exponential backoff between retries, and between
  // polls of a lock that another client holds.
  absl::Duration retry_min = absl::Milliseconds(50);
  absl::Duration retry_max = absl::Seconds(2);

  // The largest factor by which the backend's clock may run faster than this
  // process's clock. The holder divides the ttl by this factor, so that it
  // stops relying on the lease before the backend ends the lease.
  double clock_rate_bound = 1.01;

  // The holder treats its lease as ending this much earlier than computed,
  // because a backend may round times to milliseconds.
  absl::Duration margin = absl::Milliseconds(1);

  // Returns kInvalidArgument unless all of these conditions hold:
  // - Every duration is positive and finite, except that margin may be zero.
  // - retry_min is at most retry_max.
  // - clock_rate_bound is in [1, 2].
  // - Two attempts to renew fit into the time for which a lease is valid. That
  //   is, 2 * min(renew_after, ttl / 3) + retry_min is less than
  //   ttl / clock_rate_bound - margin.
  absl::Status Validate() const;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_LEASE_OPTIONS_H_

// SPDX-License-Identifier: Apache-2.0
//
// SessionLife: a lower bound on the time at which a ZooKeeper session expires.
//
// The leader expires a session that has been silent for its timeout. It learns
// of a client's activity only from the client's server, which reports twice per
// tick. If client and server are partitioned from the leader just after a
// response, the leader counts from the previous report:
//
//   client  --a--------------b-|      a and b succeed, then the partition
//   server      \ reports a    |
//   leader       a ----------------- timeout -----> expired, too early for b
//
// A request therefore counts as known to the leader only once another request,
// sent at least a quarter of the timeout later, has passed through the leader.
// This relies on messages between the two servers staying in order. A new
// connection is reported to the leader at once, so it confirms all earlier
// responses. The connection itself counts as activity once a quorum has
// acknowledged a request on it, which proves that this leader was not deposed.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_SESSION_LIFE_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_SESSION_LIFE_H_

#include <deque>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT SessionLife {
 public:
  // Starts tracking a session that is requested at `now`.
  void Begin(MonotonicTime now, absl::Duration timeout);

  // Records a new connection, the timeout that it negotiated, and a time before
  // its handshake was sent.
  void Connected(absl::Duration timeout,
                 MonotonicTime dialed_at = MonotonicTime::InfinitePast());

  // Records that a quorum acknowledged the request sent at `sent_at`.
  // REQUIRES: `sent_at` does not decrease.
  void AckedByQuorum(MonotonicTime sent_at);

  // Records a response from the connected server alone. It counts once a quorum
  // has acknowledged a later request.
  // REQUIRES: `sent_at` does not decrease.
  void AckedLocally(MonotonicTime sent_at) { unconfirmed_.push_back(sent_at); }

  // The earliest time at which the session can expire, if it was established.
  MonotonicTime Until() const;

  // Quorum heartbeats at this interval keep Until() more than half of the
  // timeout ahead.
  absl::Duration HeartbeatInterval() const { return timeout_ / 12; }

  absl::Duration timeout() const { return timeout_; }

 private:
  absl::Duration timeout_;
  MonotonicTime known_;  // The leader has seen activity at or after this.
  MonotonicTime dialed_at_ = MonotonicTime::InfinitePast();
  std::deque<MonotonicTime> unconfirmed_;  // Later send times, in order.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_SESSION_LIFE_H_

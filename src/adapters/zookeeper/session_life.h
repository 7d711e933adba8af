// SPDX-License-Identifier: Apache-2.0
//
// SessionLife: how long a ZooKeeper session surely lives, as far as its client
// can know.
//
// The leader ends a session that was silent for its timeout. But it hears of a
// client only through the server that the client talks to, and that one tells
// it twice a tick whom it has heard. If client and server are cut off just
// after an answer, the leader counts from what it was told before:
//
//   client  --a--------------b-|      a, b answered, then both are cut off
//   server      \ tells of a   |
//   leader       a ----------------- timeout -----> ended: too early for b
//
// So a question counts as known to the leader when a later one, asked a quarter
// of the timeout after it, has gone through the leader as well: messages
// between the two servers stay in order. A new connection is told to the leader
// at once, and is later than what was answered before it.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_SESSION_LIFE_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_SESSION_LIFE_H_

#include <deque>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class TRIVET_EXPORT SessionLife {
 public:
  // A session that is asked for at `now`.
  void Begin(MonotonicTime now, absl::Duration timeout);

  // There is a new connection, which gives the session this timeout.
  void Connected(absl::Duration timeout);

  // A majority of the servers has answered what was asked at that time.
  // REQUIRES: does not decrease.
  void Answered(MonotonicTime asked_at);

  // Our server alone has answered what was asked at that time. It counts once a
  // later request has gone through a majority. REQUIRES: does not decrease.
  void AnsweredLocally(MonotonicTime asked_at) {
    answered_.push_back(asked_at);
  }

  // Until then the session lives, if it ever lived.
  MonotonicTime Until() const;

  // If a majority answers a question that often, it always lives for more than
  // half of its timeout.
  absl::Duration AskEvery() const { return timeout_ / 12; }

  absl::Duration timeout() const { return timeout_; }

 private:
  absl::Duration timeout_;
  MonotonicTime known_;  // The leader has heard of it since then.
  std::deque<MonotonicTime> answered_;  // Later than that, in order.
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_SESSION_LIFE_H_

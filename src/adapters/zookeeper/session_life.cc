// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/session_life.h"

#include <algorithm>

#include "absl/time/time.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void SessionLife::Begin(MonotonicTime now, absl::Duration timeout) {
  timeout_ = timeout;
  known_ = now;
  unconfirmed_.clear();
}

void SessionLife::Connected(absl::Duration timeout, MonotonicTime dialed_at) {
  timeout_ = timeout;
  dialed_at_ = dialed_at;
  if (unconfirmed_.empty()) return;
  known_ = unconfirmed_.back();
  unconfirmed_.clear();
}

void SessionLife::AckedByQuorum(MonotonicTime sent_at) {
  unconfirmed_.push_back(sent_at);
  while (unconfirmed_.front() <= sent_at - timeout_ / 4) {
    known_ = unconfirmed_.front();
    unconfirmed_.pop_front();
  }
  known_ = std::max(known_, dialed_at_);
}

// Allows the leader's clock to run 1% fast.
MonotonicTime SessionLife::Until() const { return known_ + 0.99 * timeout_; }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

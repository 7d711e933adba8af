// SPDX-License-Identifier: Apache-2.0
//
// Reminder: decides when to resend an unanswered message. It uses exponential
// backoff, so that a slow node can work off its backlog.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_CHANGE_REMINDER_H_
#define TRIVET_SRC_PARTS_CLUSTER_CHANGE_REMINDER_H_

#include <algorithm>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class Reminder {
 public:
  explicit Reminder(MonotonicTime asked_at = {})
      : asked_at_(asked_at), due_at_(asked_at) {}

  MonotonicTime asked_at() const { return asked_at_; }

  // Returns true if the caller must send the message now, and then schedules
  // the next resend.
  bool TakeTurn(MonotonicTime now) {
    if (now < due_at_) return false;
    due_at_ = now + std::min(now - asked_at_, kGapMax);
    return true;
  }

 private:
  static constexpr absl::Duration kGapMax = absl::Seconds(1);

  MonotonicTime asked_at_;
  MonotonicTime due_at_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_CHANGE_REMINDER_H_

// SPDX-License-Identifier: Apache-2.0
//
// Patience: decides when the elected process (the leader) resigns, so that a
// waiting process (a standby) can take over. The leader resigns if it has a
// lasting *obstacle*, such as a failing database.
//
// The leader cannot know whether a standby exists, or whether the standby has
// the same obstacle. Resigning may therefore not help, so the leader waits
// twice as long before each further resignation. The wait is reset once the
// leader has served for a while without an obstacle.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_ROLES_PATIENCE_H_
#define TRIVET_SRC_PARTS_ROLES_PATIENCE_H_

#include <algorithm>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Patience {
 public:
  explicit Patience(absl::Duration least) : least_(least), wait_(least) {}

  void BeginTerm(MonotonicTime now) {
    since_ = now;
    has_obstacle_ = false;
  }

  // Returns true if the obstacle has lasted so long that the leader should
  // resign. Call RunsOut at intervals well below the constructor's `least`,
  // which is the shortest wait before a resignation.
  bool RunsOut(bool has_obstacle, MonotonicTime now) {
    if (has_obstacle != has_obstacle_) since_ = now;
    has_obstacle_ = has_obstacle;
    if (!has_obstacle && now - since_ >= kCalmFactor * least_) wait_ = least_;
    if (!has_obstacle || now - since_ < wait_) return false;
    wait_ = std::min(2 * wait_, kFactorMax * least_);
    return true;
  }

 private:
  static constexpr int kCalmFactor = 4;
  static constexpr int kFactorMax = 256;

  absl::Duration least_;
  absl::Duration wait_;
  MonotonicTime since_;  // When `has_obstacle_` was last changed.
  bool has_obstacle_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_PATIENCE_H_

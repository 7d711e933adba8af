// SPDX-License-Identifier: Apache-2.0
//
// LineLookout: notices that the first caller in a shared lock's line has died,
// for a caller behind it (G6).
//
// A look finds out whether there is room, and then who is first in line. A live
// caller takes a free slot within retry_max. So if two looks, that far apart,
// find room and the same caller, that caller may be passed. A wrong guess costs
// only order.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_SHARED_LINE_LOOKOUT_H_
#define TRIVET_SRC_LOCK_SHARED_LINE_LOOKOUT_H_

#include <map>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "src/lock/lease_group.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LineLookout {
 public:
  using PartId = LeaseGroup::PartId;

  explicit LineLookout(int limit) : limit_(limit) {}

  // Ends the current look, and forgets the earlier ones.
  void Reset(LeaseGroup* group);

  // These ignore the replies to other requests.
  void OnFound(LeaseGroup* group, PartId part,
               const absl::StatusOr<std::vector<int>>& held);
  void OnInspected(LeaseGroup* group, PartId part, FencingToken holder);

  // Call it in each step while the caller is in line.
  bool MayPass(LeaseGroup* group);

 private:
  void LookForRoom(LeaseGroup* group);
  void StartProbes(LeaseGroup* group);
  void CheckProbes(LeaseGroup* group);
  void OnRoom(LeaseGroup* group, bool has_room);
  void DropProbes(LeaseGroup* group);

  int limit_;
  bool can_read_ = true;
  int next_slot_ = 0;
  int unprobed_ = 0;              // In this look.
  std::map<PartId, int> probes_;  // Single tries of slots, in place of a read.
  PartId room_request_ = LeaseGroup::kWhole;
  PartId line_request_ = LeaseGroup::kWhole;
  MonotonicTime look_at_;  // Infinite during a look.
  std::optional<FencingToken> suspect_;
  bool may_pass_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_SHARED_LINE_LOOKOUT_H_

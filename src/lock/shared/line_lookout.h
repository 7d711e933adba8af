// SPDX-License-Identifier: Apache-2.0
//
// LineLookout: lets a caller that waits in a shared lock's line notice that the
// first caller in that line has died (G6).
//
// A *look* finds out which caller is first in line, and then whether there is
// *room*, which means a free slot, or for readers a free gate. A live caller
// takes a free slot within retry_max. So if a look finds room, and the same
// caller is still first that much later, it may be passed. The client then
// remembers that caller, so that its other calls need only one look. A wrong
// guess only changes the order of the callers.
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_LOCK_SHARED_LINE_LOOKOUT_H_
#define TRIVET_SRC_LOCK_SHARED_LINE_LOOKOUT_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/lock/lease_group.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The waiting callers that one client presumes dead and has overtaken, at most
// one for each line. A caller is identified by the fencing token of its place
// in the line.
class PassedCallers {
 public:
  void Add(MonotonicTime now, const std::string& line, FencingToken token);
  void Forget(const std::string& line) { by_line_.erase(line); }
  std::optional<FencingToken> Find(MonotonicTime now,
                                   const std::string& line) const;

 private:
  struct Entry {
    FencingToken token;
    MonotonicTime forget_at;
  };
  std::map<std::string, Entry> by_line_;
};

class LineLookout {
 public:
  using PartId = LeaseGroup::PartId;

  enum class Verdict {
    kWait,
    kMayPass,    // The first in line seems dead.
    kHasPassed,  // This client has already passed the first in line.
  };

  // Does not own `passed`.
  LineLookout(const std::string& lock, int limit, PassedCallers* passed);

  // Ends the current look, and forgets the earlier ones.
  void Reset(LeaseGroup* group);

  // These ignore the replies to other requests.
  void OnFound(LeaseGroup* group, PartId part,
               const absl::StatusOr<std::vector<int>>& held);
  void OnInspected(LeaseGroup* group, PartId part, FencingToken holder);

  // Call this method in each step while the caller is in line.
  Verdict Advance(LeaseGroup* group);

  // Call this method when the caller has got the gate after kMayPass. The free
  // gate shows that the first in line was not merely waiting for the gate.
  void OnPassed(MonotonicTime now);

  // Call this method when the caller has become the first in line.
  void OnLineTaken() { passed_->Forget(line_); }

 private:
  void OnFirstInLine(LeaseGroup* group, FencingToken first);
  void EndLook(LeaseGroup* group, bool has_room);

  std::string line_;
  int limit_;
  PassedCallers* passed_;
  PartId line_request_ = LeaseGroup::kWhole;
  PartId room_request_ = LeaseGroup::kWhole;
  MonotonicTime look_at_;  // When the next look begins. Infinite during a look.
  // What the previous look has found.
  std::optional<FencingToken> first_;
  bool had_room_ = false;

  Verdict verdict_ = Verdict::kWait;
  FencingToken suspect_;  // The first in line at the latest kMayPass.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_SHARED_LINE_LOOKOUT_H_

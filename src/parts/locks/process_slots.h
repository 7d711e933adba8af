// SPDX-License-Identifier: Apache-2.0
//
// ProcessSlots: finds the live processes that have called Partitions::Start
// with the same name, and registers this process as one of them. A slot is a
// numbered lock. Each process takes the lowest slot that is free, and holds
// that slot's lease for as long as the process runs. The lease's owner field
// holds the process's *label*, which states the process's name and its number
// of partitions.
//
// The slots only determine which partitions' locks a process asks for. Mutual
// exclusion does not depend on them.
//
// Thread safety: thread-compatible. Its methods block, except view.

#ifndef TRIVET_SRC_PARTS_LOCKS_PROCESS_SLOTS_H_
#define TRIVET_SRC_PARTS_LOCKS_PROCESS_SLOTS_H_

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ProcessSlots {
 public:
  struct View {
    // The slots that live processes hold.
    std::set<int> live;
    // This process's slot, which is also in `live`. Empty if this process has
    // no slot.
    std::optional<int> own;
  };

  ProcessSlots(const Locks* locks, const std::string& name, int count);

  // Creates the lock clients that take the slots. Call Open before the other
  // methods, with the options of the constructor's `locks`.
  absl::Status Open(const LocksOptions& options);

  // Reads the slots from the store, tries to take a slot if this process has
  // none, and updates view(). After an error, the view stays as it was.
  absl::Status Poll();
  const View& view() const { return view_; }

  void Leave();
  // Gives up this process's slot, and keeps Poll from taking a slot before
  // `until`. The pause ends early once HasWorkingPeer returns false.
  void StayAway(MonotonicTime until);

  // Tells the other processes whether this process's work keeps failing.
  void ShowFailing(bool is_failing);

  // Whether there is another live process that has not reported failing work
  // through ShowFailing. Reads the store.
  bool HasWorkingPeer() const;

 private:
  absl::Status Read();
  void Erase(int slot) const;
  absl::StatusOr<std::set<int>> FindHeld(const std::string& prefix,
                                         int count) const;
  absl::StatusOr<std::map<int, std::string>> LabelsOf(
      const std::string& prefix, const std::set<int>& slots) const;
  absl::Status Join();
  bool MustWaitToJoin() const;
  absl::Status CheckSameCount();

  const Locks& locks_;
  std::unique_ptr<LockClient> client_;
  // The client with which Erase briefly takes a slot, to remove the slot's
  // expired lease from the store. This client uses a special label (see
  // kCountOfEraser), so that it is not mistaken for a live process.
  std::unique_ptr<LockClient> eraser_;
  const std::string prefix_;
  const std::string failing_prefix_;
  const int count_;
  const MonotonicTime started_;
  std::string label_;
  absl::Duration ttl_;
  MonotonicTime away_until_ = MonotonicTime::InfinitePast();

  View view_;
  std::optional<Lease> lease_;
  int slot_ = 0;                  // The slot of lease_.
  std::optional<Lease> failing_;  // Held while the work keeps failing.

  // `live_` has the slots of the processes that the latest Read found alive.
  // `departed_` has the slots that were live at the Read before, but no longer
  // are.
  std::set<int> live_;
  std::set<int> departed_;
  // The slots in `live_` whose holder is a dead predecessor of this process,
  // such as the same program before a restart. Their leases have not expired
  // yet.
  std::set<int> predecessors_;
  // The label of a process that uses a different number of partitions, if the
  // latest Read has found such a process.
  std::optional<std::string> stranger_;

  // Most reads cover only this many slots, starting at slot 0. Reading all
  // slots would be slow on stores that need one request for each slot.
  int window_ = 0;
  MonotonicTime read_all_at_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_LOCKS_PROCESS_SLOTS_H_

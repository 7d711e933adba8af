// SPDX-License-Identifier: Apache-2.0
//
// ProcessSlots: finds the live processes of a Partitions, and makes this
// process one of them. A slot is a numbered lock. Each process takes the lowest
// slot that is free, and holds that slot's lease for as long as the process
// runs.
//
// The slots only determine which partitions' locks a process asks for. Mutual
// exclusion does not depend on them.
//
// Thread safety: thread-compatible. Poll and Leave block.

#ifndef TRIVET_SRC_FACADES_LOCKS_PROCESS_SLOTS_H_
#define TRIVET_SRC_FACADES_LOCKS_PROCESS_SLOTS_H_

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ProcessSlots {
 public:
  struct View {
    std::set<int> live;
    // This process's slot, which is in `live`. Empty if it has no slot.
    std::optional<int> own;
  };

  ProcessSlots(const Locks* locks, const std::string& name, int count);
  ~ProcessSlots();

  // Call it before the other methods, with the options of `locks`.
  absl::Status Open(const LocksOptions& options);

  // Updates view(). After an error, the view stays as it was.
  absl::Status Poll();
  const View& view() const { return view_; }

  void Leave();
  // Gives up this process's slot. Before `until`, Poll takes a slot again only
  // if it has seen that no process has one.
  void StayAway(MonotonicTime until);

 private:
  class KeyKeeper;

  absl::Status ReleaseLostSlot();
  absl::Status Read();
  void Erase(int slot) const;
  absl::StatusOr<std::set<int>> FindHeld(int count) const;
  absl::StatusOr<std::map<int, std::string>> LabelsOf(
      const std::set<int>& slots) const;
  absl::Status Join();
  bool MustWaitToJoin() const;
  absl::Status CheckSameCount();

  const Locks& locks_;
  const std::unique_ptr<KeyKeeper> backend_;
  std::unique_ptr<LockClient> client_;
  std::unique_ptr<LockClient> eraser_;  // See kCountOfEraser.
  const std::string prefix_;
  const int count_;
  const MonotonicTime started_;
  std::string label_;
  absl::Duration ttl_;
  MonotonicTime away_until_ = MonotonicTime::InfinitePast();

  View view_;
  std::optional<Lease> lease_;
  int slot_ = 0;  // The slot of lease_.
  // The key of a slot's lease that this process has lost, but that the store
  // may still hold.
  std::optional<LeaseKey> lost_;

  // The slots that the latest Read found held, and the slots that had been
  // freed since the Read before it.
  std::set<int> live_;
  std::set<int> departed_;
  // The slots in `live_` that are still held by a dead process which this
  // process replaces.
  std::set<int> predecessors_;
  // The label of a process that uses another number of partitions.
  std::optional<std::string> stranger_;

  // Most reads cover only this many slots, starting at slot 0. Reading all
  // slots would be slow on stores that need one request for each slot.
  int window_ = 0;
  MonotonicTime read_all_at_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_LOCKS_PROCESS_SLOTS_H_

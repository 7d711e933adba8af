// SPDX-License-Identifier: Apache-2.0
//
// ProcessSlots: finds the live processes of a Partitions, and makes this
// process one of them. Each holds the lease of the lowest slot that was free.
//
// Slots decide only which locks a process asks for, so no exclusion depends on
// them.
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
    std::optional<int> own;  // One of `live`, unless this process stands by.
  };

  ProcessSlots(const Locks* locks, const std::string& name, int count);
  ~ProcessSlots();

  // Call it first, with the options of `locks`.
  absl::Status Open(const LocksOptions& options);

  // Updates the view, which stays as it is while the store fails.
  absl::Status Poll();
  const View& view() const { return view_; }

  void Leave();
  // Leaves, and joins before `until` only if no other process is left.
  void StayAway(MonotonicTime until);

 private:
  class KeyKeeper;

  absl::Status ReleaseLostSlot();
  absl::Status Read();
  absl::StatusOr<std::set<int>> FindHeld(int count) const;
  absl::StatusOr<std::map<int, std::string>> LabelsOf(
      const std::set<int>& slots) const;
  absl::StatusOr<std::optional<Lease>> TryToTake(int slot) const;
  absl::Status Join();
  bool MustWaitToJoin() const;
  absl::Status CheckSameCount();

  const Locks& locks_;
  const std::unique_ptr<KeyKeeper> backend_;
  std::unique_ptr<LockClient> client_;
  const std::string prefix_;
  const int count_;
  const MonotonicTime started_;
  std::string label_;
  absl::Duration ttl_;
  MonotonicTime away_until_ = MonotonicTime::InfinitePast();

  View view_;
  std::optional<Lease> lease_;
  int slot_ = 0;                  // Of lease_.
  std::optional<LeaseKey> lost_;  // The store may still have this lease.

  // From the latest Read.
  std::set<int> live_;
  std::set<int> departed_;
  std::set<int> predecessors_;  // Those of live_ whose process has died here.
  std::optional<std::string> stranger_;  // A label with another count.

  // Some stores need a request for each slot, so most reads cover only this
  // many.
  int window_ = 0;
  MonotonicTime read_all_at_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_LOCKS_PROCESS_SLOTS_H_

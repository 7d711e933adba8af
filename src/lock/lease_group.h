// SPDX-License-Identifier: Apache-2.0
//
// LeaseGroup: the base of the machines whose acquisition takes several leases.
//
// Each lease is a *part*, with a LeaseMachine and a key of its own. The derived
// machine starts parts and drops them, and in the end keeps one or gives up. To
// its LeaseTable the group looks like one LeaseMachine:
//
//   kAcquiring --Hold--> kHeld, as long as the kept part is --> kLost
//       | GiveUp           | release
//       v                  v
//      kReleasing, until all parts have ended --> kReleased
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_LOCK_LEASE_GROUP_H_
#define TRIVET_SRC_LOCK_LEASE_GROUP_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LeaseGroup {
 public:
  using PartId = uint64_t;
  // Addresses an event to the whole group, and not to one part.
  static constexpr PartId kWhole = 0;

  // --- Events ----------------------------------------------------------------
  struct Inspected {
    uint64_t request;
    absl::StatusOr<std::optional<LeaseHolder>> reply;
  };
  struct Found {
    uint64_t request;
    absl::StatusOr<std::vector<int>> reply;
  };
  struct ClockRead {
    uint64_t request;
    absl::StatusOr<absl::Time> reply;
  };
  struct MarkDoneRequested {
    std::string failure = {};  // Empty: the work has succeeded.
  };
  using Event = std::variant<LeaseMachine::Event, Inspected, Found, ClockRead,
                             MarkDoneRequested>;

  // --- Effects ---------------------------------------------------------------
  // What a request of a group has in addition to that of a plain lease.
  struct Target {
    PartId part = kWhole;
    std::shared_ptr<const LeaseKey> key = nullptr;
    absl::Duration ttl = {};
    // For kFindHeld: the number of locks. `key->lock` is their prefix.
    int count = 0;
    std::optional<AcquireIntent> intent = {};  // For kAcquire.
  };
  // LeaseMachine's methods, and those that only a group needs.
  enum class Method {
    kAcquire,
    kRenew,
    kRelease,
    kAwaitRelease,
    kInspect,
    kFindHeld,
    kReadClock
  };
  struct Call {
    TRIVET_EXPORT static Call Of(const LeaseMachine::Request& request);

    uint64_t id;
    Method method;
    MonotonicTime deadline;
  };
  struct Request {
    Call request;
    Target target;
  };
  struct Effects {
    std::vector<Request> requests;
    absl::Status why;  // Why the wait or the lease ended.
    std::optional<absl::Status> marked_done;  // Answers MarkDoneRequested.
    std::vector<uint64_t> woken;  // Other sessions that must be stepped now.
  };

  // These methods work like those of LeaseMachine.
  LeaseState state() const { return state_; }
  FencingToken fencing_token() const { return token_; }
  MonotonicTime valid_until() const;
  absl::Status renewal_status() const;
  MonotonicTime NextWakeup() const;
  bool Finished() const;
  void NoteProgress(uint64_t progress) { progress_ = progress; }
  void NoteRenewal(LeaseMachine::Answered latest) { latest_renewal_ = latest; }

  // The group's session in its LeaseTable.
  uint64_t session() const { return session_; }
  void set_session(uint64_t session) { session_ = session; }

  PartId kept() const { return kept_; }
  int slot() const { return slot_; }

  // Returns the keys of all parts whose leases the store may still have.
  std::vector<std::shared_ptr<const LeaseKey>> Keys() const;

 protected:
  struct Part {
    bool IsWaiting() const;
    bool IsHeld() const { return machine.state() == LeaseState::kHeld; }

    std::shared_ptr<const LeaseKey> key;
    LeaseMachine machine;
    absl::Duration ttl;
    absl::Status why = {};     // Why its wait or its lease ended.
    bool awaits_hint = false;  // An AwaitRelease is outstanding.
  };

  LeaseGroup(LeaseKey key, const LeaseOptions& options, uint64_t jitter_seed);

  // A step is BeginStep, then Deliver, then the derived machine's decisions,
  // then EndStep. BeginStep fires the parts' timers, so that a part which
  // IsHeld is valid now. A part that has just ended still exists until EndStep.
  void BeginStep(MonotonicTime now, Effects* effects);
  void Deliver(PartId part, Event&& event);
  void EndStep();

  // Starts a part that waits for its lock until `give_up_at`, and makes at
  // least one attempt. If `poll` is set, the part waits about that long between
  // attempts, unless it gets a hint. `ttl` overrides LeaseOptions::ttl.
  PartId StartPart(std::string lock, std::string owner,
                   MonotonicTime give_up_at, absl::Duration poll = {},
                   std::optional<absl::Duration> ttl = std::nullopt);
  void Hint(PartId part);  // Makes a waiting part try again now.
  // Asks the store for another hint, after the group has handled one itself
  // instead of passing it to the part.
  void AwaitNextHint(PartId part);
  const Part& Of(PartId part) const { return parts_.at(part); }
  void Drop(PartId part);

  // Both methods end the acquisition, and drop every part that is not kept.
  // REQUIRES: IsPending().
  void Hold(PartId part, FencingToken token, int slot = kNoSlot);
  void GiveUp(absl::Status why);

  // These methods serve single requests that belong to no LeaseMachine.
  PartId NewPartId() { return ++last_part_; }
  std::string LeaseIdOf(PartId part) const;
  PartId Ask(Method method, LeaseKey key, absl::Duration ttl = {},
             int count = 0);
  void WakeAt(MonotonicTime when) { wakeup_ = std::min(wakeup_, when); }

  // Returns whether LockBackend::Progress differs from `*seen`, and stores its
  // current value there.
  bool HasProgressed(uint64_t* seen) const {
    return std::exchange(*seen, progress_) != progress_;
  }

  // Returns the deadline of the wait, but at least a second from now. Use it
  // for a lock that other callers hold only briefly, so that a caller with a
  // timeout of zero does not fail because of them.
  MonotonicTime PatientDeadline() const;

  bool IsPending() const { return state_ == LeaseState::kAcquiring; }
  bool HasTimeLeft() const { return now_ < give_up_at_; }
  MonotonicTime give_up_at() const { return give_up_at_; }
  MonotonicTime now() const { return now_; }
  const LeaseKey& key() const { return key_; }
  const LeaseOptions& options() const { return options_; }
  Effects& effects() { return *effects_; }
  uint64_t Random() { return random_.Next(); }

 private:
  // These send requests for a OnceMachine or a SharedMachine.
  friend class JobExchange;
  friend class LineLookout;
  friend class SlotReader;
  friend class SlotSweep;

  void OnWhole(const LeaseMachine::Event& event);
  void StepPart(PartId id, Part* part, LeaseMachine::Event&& event);
  void DropAllBut(PartId kept);

  LeaseKey key_;
  LeaseOptions options_;
  SplitMix64 random_;
  uint64_t session_ = 0;

  LeaseState state_ = LeaseState::kAcquiring;
  std::map<PartId, Part> parts_;
  PartId last_part_ = kWhole;
  PartId kept_ = kWhole;
  FencingToken token_;
  int slot_ = kNoSlot;
  absl::Status released_;  // How the kept part's release ended.
  MonotonicTime give_up_at_;
  MonotonicTime wakeup_ = MonotonicTime::InfiniteFuture();

  // These members describe the current step.
  MonotonicTime now_;
  uint64_t progress_ = 0;
  LeaseMachine::Answered latest_renewal_;
  Effects* effects_ = nullptr;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_LEASE_GROUP_H_

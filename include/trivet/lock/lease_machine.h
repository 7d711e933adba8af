// SPDX-License-Identifier: Apache-2.0
//
// LeaseMachine: the lifecycle of one lease, as a pure state machine.
//
//               granted
//   kAcquiring ---------> kHeld (renews periodically)
//     ^    | refused,      |  |
//     |    v error         |  | validity ended, or renewal refused
//    kWaiting              |  v
//     | gives up           | kLost (terminal)
//     v           release  |
//   kReleasing <-----------+
//     | reply, or the ttl has passed
//     v
//   kReleased (terminal)
//
// Invariants, asserted where possible. Test names carry these labels.
//
//   L1  Validity counts from the moment a request was *sent*. It ends at sent +
//       granted_ttl / clock_rate_bound - margin. If an earlier request with an
//       unknown outcome may have created the grant, a renewal confirms the
//       grant before the lease counts as held.
//   L2  Any step at or after the end of validity first enters kLost, which is
//       final.
//   L3  One machine is one acquisition. All its retries use the same lease id.
//   L4  An unknown outcome counts as neither "free" nor "held": the machine
//       retries or releases. Giving up also releases.
//   L5  If a grant or a place in the store's queue arrives after the machine
//       has given up, released or lost the lease, the machine releases it. A
//       late reply never revives a lost lease. A held lease keeps its first
//       token.
//   L6  Hints (MaybeFreed) may be lost, late, duplicated or spurious.
//   L7  The machine renews after min(renew_after, granted_ttl / 3), so two
//       attempts fit into the validity. A renewal never shortens the validity.
//       A renewal that returns a different token loses the lease.
//   L8  A refused renewal leads to kLost, and a refused release to kReleased.
//
// No I/O, no clock, no threads, no virtual calls. Thread-compatible.

#ifndef TRIVET_LOCK_LEASE_MACHINE_H_
#define TRIVET_LOCK_LEASE_MACHINE_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

enum class LeaseState {
  kAcquiring,
  kWaiting,
  kHeld,
  kReleasing,
  kReleased,
  kLost,
};

// "acquiring", "waiting", ...
TRIVET_EXPORT std::string_view ToString(LeaseState state);

class TRIVET_EXPORT LeaseMachine {
 public:
  // --- Events ----------------------------------------------------------------
  // The client asks for the lock.
  struct Started {  // REQUIRES: is the first event, and occurs once.
    MonotonicTime give_up_at;
    bool wait = true;  // If false, makes one attempt only.
    // If true, the first attempt is finished even if it outlasts `give_up_at`.
    bool finish_first_attempt = false;
    // Raises LeaseOptions::retry_min and retry_max to at least this value while
    // the machine waits for the lock.
    absl::Duration poll = {};
  };
  struct Cancelled {};         // Stops acquiring; keeps a held lease.
  struct ReleaseRequested {};  // Stops acquiring, or releases.
  // Time has passed. Deliver it at NextWakeup().
  struct Ticked {};
  // The backend's reply to Acquire.
  struct Acquired {
    uint64_t request;
    absl::StatusOr<std::optional<LeaseGrant>> reply;
  };
  // The backend's reply to Renew.
  struct Renewed {
    uint64_t request;
    absl::StatusOr<std::optional<LeaseGrant>> reply;
  };
  // The backend's reply to Release.
  struct Released {
    uint64_t request;
    absl::StatusOr<bool> reply;
  };
  // AwaitRelease has completed, so the lock may be free.
  struct MaybeFreed {};
  using Event = std::variant<Started, Cancelled, ReleaseRequested, Ticked,
                             Acquired, Renewed, Released, MaybeFreed>;

  // --- Effects ---------------------------------------------------------------
  enum class Method { kAcquire, kRenew, kRelease, kAwaitRelease };
  // A call of the backend to make. Its reply must carry `id`.
  struct Request {
    uint64_t id;
    Method method;
    MonotonicTime deadline;  // The deadline to pass to the backend.
  };
  // What the driver must do after a step.
  struct Effects {
    std::vector<Request> requests;      // Pass to the backend.
    std::optional<LeaseState> entered;  // The new state, if it changed.
    absl::Status why;                   // Why the wait or the lease ended.

    void Clear();
  };

  // REQUIRES: options.Validate().ok().
  LeaseMachine(const LeaseOptions& options, uint64_t jitter_seed);

  // Processes one event. The caller may perform the effects in any order, or
  // lose them in a crash, without affecting safety.
  // REQUIRES: `now` does not decrease from step to step.
  void Step(MonotonicTime now, Event&& event, Effects* effects);

  // Optional. Pass the value of LockBackend::Progress before each Step. If that
  // value has changed when an attempt to acquire times out, the attempt gets
  // another request_timeout. This happens at most 14 times for one attempt.
  void NoteProgress(uint64_t progress) { progress_ = progress; }

  // Returns when the next Ticked event is due, or InfiniteFuture if none is.
  MonotonicTime NextWakeup() const;

  LeaseState state() const { return state_; }
  FencingToken fencing_token() const { return token_; }

  // While the machine waits for the lock, returns why its latest attempt
  // failed. The machine would report this error if it gave up now. OK before
  // the first attempt has ended.
  absl::Status wait_status() const {
    return IsPending() && attempts_ > 0 ? last_error_ : absl::OkStatus();
  }

  // While the lease is held, returns why its latest renewal failed, or OK.
  absl::Status renewal_status() const {
    return state_ == LeaseState::kHeld ? last_error_ : absl::OkStatus();
  }

  // Returns the time at which the lease stops being valid, or InfinitePast if
  // the lease is not held.
  MonotonicTime valid_until() const { return valid_until_; }

  // Returns true if the state is terminal and every request has had its reply.
  // The machine can then be discarded.
  bool Finished() const { return IsTerminal() && unanswered_ == 0; }

 private:
  struct Sent {
    uint64_t request;
    MonotonicTime at;
  };
  struct Reply;
  bool IsPending() const;  // Not held yet, and not given up.
  bool IsTerminal() const;

  void HandleTimers(Effects* effects);
  void On(Started&& event, Effects* effects);
  void On(Cancelled&& event, Effects* effects);
  void On(ReleaseRequested&& event, Effects* effects);
  void On(Ticked&& event, Effects* effects);
  void On(Acquired&& event, Effects* effects);
  void On(Renewed&& event, Effects* effects);
  void On(Released&& event, Effects* effects);
  void On(MaybeFreed&& event, Effects* effects);
  void OnAcquireReply(const Reply& reply, Effects* effects);
  void OnConfirmReply(const Reply& reply, Effects* effects);
  void OnRenewReply(const Reply& reply, Effects* effects);

  uint64_t Send(Method method, MonotonicTime deadline, Effects* effects);
  void SendNext(Effects* effects);
  MonotonicTime CompleteRequest(uint64_t request);
  void HandleError(const absl::Status& error, Effects* effects);
  void ScheduleRetry(Effects* effects);
  MonotonicTime ValidUntil(const Reply& reply) const;
  bool IsUsable(const Reply& reply) const;
  void Hold(const Reply& reply, Effects* effects);
  void Extend(const Reply& reply);
  void StartRelease(absl::Status why, Effects* effects);
  void SendRelease(Effects* effects);
  void Lose(absl::Status why, Effects* effects);
  void Enter(LeaseState state, absl::Status why, Effects* effects);

  LeaseOptions options_;
  uint64_t jitter_seed_;

  LeaseState state_ = LeaseState::kAcquiring;
  FencingToken token_;
  MonotonicTime valid_until_ = MonotonicTime::InfinitePast();
  absl::Duration renew_every_;
  absl::Status last_error_;  // Reported if the wait or the lease ends now.
  // The status of the latest reply to an Acquire or a Renew, even if it was
  // late.
  absl::Status last_reply_;

  MonotonicTime now_ = MonotonicTime::InfinitePast();
  // When to send the next request, or to time out the awaited one.
  MonotonicTime act_at_ = MonotonicTime::InfiniteFuture();
  // When the current state ends at the latest.
  MonotonicTime limit_at_ = MonotonicTime::InfiniteFuture();

  bool wait_ = true;
  bool in_doubt_ = false;      // An Acquire had an unknown outcome.
  bool confirming_ = false;    // Confirming a grant with Renew (L1).
  bool awaiting_ = false;      // An AwaitRelease is outstanding.
  uint32_t attempts_ = 0;      // Consecutive failures, for the backoff.
  uint32_t unanswered_ = 0;    // Requests that have had no reply.
  uint64_t last_request_ = 0;  // Request ids count from 1.
  uint64_t current_ = 0;       // The awaited request, or 0.
  uint64_t held_from_ = 0;     // The request that led to kHeld.
  uint64_t release_from_ = 0;  // Earlier releases do not count (L5).
  MonotonicTime give_up_at_;
  absl::Duration poll_;
  std::vector<Sent> sent_;  // The newest unanswered requests.
  uint64_t progress_ = 0;
  // The value of progress_ when the awaited request's timer was set.
  uint64_t progress_before_ = 0;
  int extensions_ = 0;  // How often that timer was extended.
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_LEASE_MACHINE_H_

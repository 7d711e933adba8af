// SPDX-License-Identifier: Apache-2.0
//
// LeaseMachine is the lifecycle of one lease, as a pure state machine.
// LockClient runs this machine for you, so use it directly only to write your
// own driver.
//
// The machine does no I/O. Its *driver* passes events to Step, and carries out
// the effects that Step returns. The main effects are requests to a
// LockBackend: Acquire, Renew, Release and AwaitRelease. A request has an
// *unknown outcome* if it fails or times out, because the backend may still
// have executed it.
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
// The machine keeps the following invariants, and asserts them where possible.
// The names of tests contain the labels L1 to L8.
//
//   L1  A lease's *validity* is the time for which its holder may rely on it.
//       Validity counts from the moment a request was *sent*, and ends at
//       sent + granted_ttl / clock_rate_bound - margin. LeaseOptions supplies
//       clock_rate_bound and margin. A grant may stem from an earlier request
//       whose outcome was unknown, and the start of its validity is then
//       unknown too. In that case, the machine renews the lease before the
//       lease counts as held.
//   L2  If a step runs at or after the end of the validity, the machine enters
//       kLost before it handles the step's event. kLost is final.
//   L3  One machine handles one acquisition of a lock. All its retries use the
//       same lease id.
//   L4  If a request has an unknown outcome, the machine assumes neither that
//       the lock is free nor that it holds the lock. It retries, or sends a
//       Release. It also sends a Release when it gives up waiting, in order to
//       leave the store's queue of waiters.
//   L5  A reply to an Acquire may arrive after the machine has given up,
//       released or lost the lease. The machine then sends a Release, because
//       the Acquire may have left a grant or an entry in the store's queue. A
//       late reply never revives a lost lease. If a late reply arrives while
//       the lease is held, the lease keeps its fencing token.
//   L6  The event MaybeFreed is only a hint that the lock may be free. The
//       machine stays correct if hints are lost, late, duplicated or spurious.
//   L7  The machine renews after min(renew_after, granted_ttl / 3), so two
//       attempts to renew fit into the validity. A renewal never shortens the
//       validity. If a renewal returns a different token, the lease is lost.
//   L8  A refused renewal or the event Revoked leads to kLost, and a refused
//       release to kReleased.
//
// The machine reads no clock, starts no thread and makes no virtual calls. It
// is thread-compatible.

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

// Returns the state's name, such as "acquiring".
TRIVET_EXPORT std::string_view ToString(LeaseState state);

class TRIVET_EXPORT LeaseMachine {
 public:
  // --- Events ----------------------------------------------------------------
  // The client asks for the lock.
  struct Started {             // REQUIRES: is the first event, and occurs once.
    MonotonicTime give_up_at;  // When to stop waiting for the lock.
    bool wait = true;          // If false, makes one attempt only.
    // If true, the first attempt is finished even if it outlasts `give_up_at`.
    bool finish_first_attempt = false;
    // Slows down the polling of a lock. While the machine waits for the lock,
    // it raises the bounds of its backoff, LeaseOptions::retry_min and
    // retry_max, to at least this value.
    absl::Duration poll = {};
  };
  // Stops waiting for the lock. A lease that is already held stays held.
  struct Cancelled {};
  // Stops waiting for the lock, or releases the lease if it is held.
  struct ReleaseRequested {};
  // Time has passed. Deliver this event at NextWakeup().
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
  // The backend's AwaitRelease has completed, so the lock may be free.
  struct MaybeFreed {};
  // The backend's AwaitLoss has completed, so a held lease is lost.
  struct Revoked {
    absl::Status why;
  };
  using Event = std::variant<Started, Cancelled, ReleaseRequested, Ticked,
                             Acquired, Renewed, Released, MaybeFreed, Revoked>;

  // --- Effects ---------------------------------------------------------------
  enum class Method { kAcquire, kRenew, kRelease, kAwaitRelease };
  // A call that the driver must make on the backend. When the driver passes the
  // reply to Step, it must set the event's field `request` to `id`.
  struct Request {
    uint64_t id;
    Method method;
    MonotonicTime deadline;  // The deadline to pass to the backend.
  };
  // What the driver must do after a step.
  struct Effects {
    std::vector<Request> requests;      // The calls to make on the backend.
    std::optional<LeaseState> entered;  // The new state, if it changed.
    absl::Status why;                   // Why the wait or the lease ended.

    // Empties the effects, so that the next step can reuse this object.
    void Clear();
  };

  // REQUIRES: options.Validate().ok().
  LeaseMachine(const LeaseOptions& options, uint64_t jitter_seed);

  // Processes one event. The caller may perform the effects in any order, or
  // lose them in a crash, without affecting safety.
  // REQUIRES: `now` does not decrease from step to step.
  void Step(MonotonicTime now, Event&& event, Effects* effects);

  // Keeps an attempt to acquire from timing out while the backend is still
  // working. The driver may pass the value of LockBackend::Progress before each
  // Step. That value changes whenever the backend hears from a server. If it
  // has changed when the attempt would time out, the machine extends the
  // attempt by another LeaseOptions::request_timeout, up to 14 times.
  void NoteProgress(uint64_t progress) { progress_ = progress; }

  // When a renewal was sent, and when the backend answered it.
  struct Answered {
    MonotonicTime sent_at = MonotonicTime::InfinitePast();
    MonotonicTime at = MonotonicTime::InfinitePast();
  };

  // Keeps the machine from repeating a renewal that is only waiting in a queue,
  // because the repeats would make that queue longer. The driver may pass the
  // latest renewal of any lease that the backend has answered.
  void NoteRenewal(Answered latest) { latest_renewal_ = latest; }

  // Returns when the next Ticked event is due, or InfiniteFuture if none is.
  MonotonicTime NextWakeup() const;

  // Returns the state after the latest step.
  LeaseState state() const { return state_; }

  // Returns the lease's fencing token, once the lease has been granted.
  FencingToken fencing_token() const { return token_; }

  // While the machine waits for the lock, returns why its latest attempt
  // failed. The machine would report this error if it gave up now. Returns OK
  // before the first attempt has ended.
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
  // The machine can then be discarded. If the lock was granted or refused, a
  // failing release is retried for up to 40 ttls before this returns true.
  bool Finished() const {
    return IsTerminal() && unanswered_ == 0 &&
           act_at_ == MonotonicTime::InfiniteFuture();
  }

 private:
  struct Sent {
    uint64_t request;
    MonotonicTime at;
  };
  struct Reply;
  // Returns true while the machine is still trying to acquire the lock.
  bool IsPending() const;
  bool IsTerminal() const;

  absl::Duration RenewalTimeout() const;
  bool IsRenewalQueued() const;

  void HandleTimers(Effects* effects);
  void On(Started&& event, Effects* effects);
  void On(Cancelled&& event, Effects* effects);
  void On(ReleaseRequested&& event, Effects* effects);
  void On(Ticked&& event, Effects* effects);
  void On(Acquired&& event, Effects* effects);
  void On(Renewed&& event, Effects* effects);
  void On(Released&& event, Effects* effects);
  void On(MaybeFreed&& event, Effects* effects);
  void On(Revoked&& event, Effects* effects);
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
  void RepeatReleaseLater();
  void Enter(LeaseState state, absl::Status why, Effects* effects);

  LeaseOptions options_;
  uint64_t jitter_seed_;

  LeaseState state_ = LeaseState::kAcquiring;
  FencingToken token_;
  MonotonicTime valid_until_ = MonotonicTime::InfinitePast();
  absl::Duration renew_every_;
  // Why the latest request has failed or was refused. The machine reports this
  // cause if it gives up the wait, or if the lease runs out.
  absl::Status last_error_;
  // The status of the latest reply to an Acquire or a Renew, even if that reply
  // came after its request had timed out. The errors of later timeouts quote
  // this status, because it may name their cause.
  absl::Status last_reply_;

  MonotonicTime now_ = MonotonicTime::InfinitePast();
  // If current_ is 0, the time at which to send the next request. Otherwise the
  // time at which the request current_ times out.
  MonotonicTime act_at_ = MonotonicTime::InfiniteFuture();
  // The time at which the machine gives up the wait, loses the held lease, or
  // stops retrying the release, depending on its state.
  MonotonicTime limit_at_ = MonotonicTime::InfiniteFuture();

  bool wait_ = true;  // Started::wait.
  // True once an Acquire has had an unknown outcome. A later grant may stem
  // from that Acquire, so the machine must confirm the grant with a Renew (L1).
  bool in_doubt_ = false;
  // True if the machine has a grant that it must confirm with a Renew before
  // the lease counts as held (L1).
  bool confirming_ = false;
  // True while a call of AwaitRelease has not completed.
  bool awaiting_ = false;
  // The number of consecutive failed attempts, which sets the backoff.
  uint32_t attempts_ = 0;
  // The number of requests that have had no reply yet.
  uint32_t unanswered_ = 0;
  // The id of the latest request. Ids count from 1.
  uint64_t last_request_ = 0;
  // The id of the request whose reply the machine is waiting for, or 0.
  uint64_t current_ = 0;
  // The id of the request whose reply made the machine enter kHeld. A reply to
  // an older Renew may refer to an earlier grant, so such a reply cannot end
  // the lease.
  uint64_t held_from_ = 0;
  // Only the reply to a Release with at least this id ends kReleasing. An
  // earlier Release may have reached the backend before a delayed Acquire, and
  // would then not have undone that Acquire (L5).
  uint64_t release_from_ = 0;
  MonotonicTime give_up_at_;
  absl::Duration poll_;
  // The ids and send times of the newest requests that have had no reply.
  std::vector<Sent> sent_;
  uint64_t progress_ = 0;    // The latest argument of NoteProgress.
  Answered latest_renewal_;  // The latest argument of NoteRenewal.
  // The value that progress_ had when the timeout of the request current_ was
  // last set.
  uint64_t progress_before_ = 0;
  // How often the timeout of the request current_ has been extended.
  int extensions_ = 0;
  // Until then, a terminal machine repeats a release that has failed.
  MonotonicTime repeat_until_ = MonotonicTime::InfinitePast();
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_LEASE_MACHINE_H_

// SPDX-License-Identifier: Apache-2.0
//
// LockQueues: the top-level state machine of a LockClient. It queues the
// callers of each exclusive lock in front of the LeaseTable, so that the store
// sees only one acquisition for all of them.
//
//   callers --> Queue, one for each name --> contender --> holder --> release
//               first come, first served     acquisitions in the LeaseTable
//
// The contender is an acquisition without a deadline. It has the session and
// the key of the caller that was first when it began, and may outlast that
// caller. Shared locks and jobs go straight to the table. A *try* is a caller
// with a timeout of zero, and every other caller is a *waiter*.
//
//   Q1  A grant goes to the first caller that still waits, and to no other. A
//       grant that has no caller is released.
//   Q2  While callers wait and the client does not hold the lock, there is one
//       contender. A new one follows each release or loss, so tokens are fresh.
//   Q3  A try is refused only by this client's valid lease, or by an attempt
//       that began after the try, and after the client's earlier releases had
//       ended. If none can begin for request_timeout, it gets kUnavailable.
//   Q4  An error of the store reaches every caller, and never reads as "held".
//   Q5  After its last waiter has timed out, the contender keeps its place for
//       as long as that one waited, up to a second. It does so only if that
//       waiter had followed another as closely, because a place without a
//       caller wastes a grant.
//   Q6  A waiter ends after its timeout, or after request_timeout if that is
//       longer, even if its attempt is still under way. A try's attempt is
//       never cut short.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_LOCK_LOCK_QUEUES_H_
#define TRIVET_SRC_LOCK_LOCK_QUEUES_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "src/internal/hash_tables.h"
#include "src/lock/lease_table.h"
#include "src/lock/observation.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LockQueues {
 public:
  using SessionId = LeaseTable::SessionId;
  using Event = LeaseTable::Event;
  using Ticked = LeaseTable::Ticked;

  // Ends a caller's wait with `error`. If `error` is OK, the caller instead
  // gets the lease of `contender`, which is another caller's session.
  struct Answer {
    SessionId caller;
    absl::Status error;
    SessionId contender = 0;
  };
  struct Effects : LeaseTable::Effects {
    // The client must perform these answers before the changes.
    std::vector<Answer> answers;

    void Clear();
  };

  LockQueues(const LeaseOptions& options, const LockBackend* backend)
      : options_(options),
        traits_(backend->Traits()),
        backend_(backend),
        table_(options, backend) {}

  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;

  // These methods work like those of LeaseTable.
  absl::Status WaitStatus(SessionId session) const;
  std::vector<Observation> FinalObservations(MonotonicTime now) const;

  const LeaseTable& table() const { return table_; }

 private:
  static constexpr SessionId kNone = 0;
  static constexpr MonotonicTime kNever = MonotonicTime::InfiniteFuture();

  struct Queue;
  struct Caller {
    SessionId id;
    Queue* queue;
    uint64_t jitter_seed;
    bool is_try;
    MonotonicTime since;
    MonotonicTime give_up_at;
    bool is_observed;  // If false, only a grant is reported.
    // The number of the first attempt whose refusal counts for this caller
    // (Q3). It is 0 once the caller has an answer.
    uint64_t first_attempt = 0;
    MonotonicTime timer = kNever;
    uint64_t progress = 0;  // LockBackend::Progress when the caller arrived.
  };
  // The state of a queue's one acquisition. Earlier ones may still be
  // releasing.
  //
  //   from                 event                           to
  //   kFree                a caller's attempt is due       kAsking
  //   kAsking              a refusal or an error           kWaiting
  //   kWaiting             a hint, a retry or a new try    kAsking
  //   kAsking, kWaiting    a grant                         kHeld, or kUnclaimed
  //   kAsking, kWaiting    the contender gives up          kFree
  //   kHeld, kUnclaimed    a release or a loss             kFree
  enum class State {
    kFree,
    kAsking,   // The contender's attempt is under way.
    kWaiting,  // The contender is between two attempts.
    kHeld,
    kUnclaimed,  // The grant has found no caller, and is about to be released.
  };

  struct Contender {
    // The contender's standing in the store. It only tries the lock until a
    // waiter arrives, and then joins the store's queue.
    enum Place { kTries, kQueued, kAwaitsHint };

    MonotonicTime since;
    Place place = kTries;
    // True if the latest attempt began while one of this client's releases was
    // under way, so that a refusal may be due to the client's own lease.
    bool may_meet_release = false;
  };

  struct Queue {
    bool Contends() const {
      return state == State::kAsking || state == State::kWaiting;
    }
    bool Holds() const {
      return state == State::kHeld || state == State::kUnclaimed;
    }
    bool IsContender(SessionId id) const { return Contends() && session == id; }
    void BecomeFree() {
      state = State::kFree;
      session = kNone;
    }

    std::string lock;
    uint64_t serial = 0;  // Orders timers that are due at the same time.
    std::list<Caller> callers;
    size_t waiters = 0;  // The number of callers that are not tries.
    // The callers that no attempt has answered yet. The list may still contain
    // callers that have left.
    std::vector<SessionId> unanswered;

    State state = State::kFree;
    SessionId session = kNone;  // The session of the contender or the holder.
    Contender contender;        // Valid while Contends().
    uint64_t attempts = 0;
    size_t releases = 0;  // The number of releases that are under way.
    absl::Status status;  // The error for a caller that gives up now.

    MonotonicTime last_arrival;
    MonotonicTime attempt_ended;
    // When this client's current series of consecutive grants began.
    MonotonicTime turn_began = kNever;
    MonotonicTime linger_until = MonotonicTime::InfinitePast();
    MonotonicTime yield_until = MonotonicTime::InfinitePast();
    MonotonicTime timer = kNever;
    // Q5: true if the latest waiter arrived while another was waiting, or soon
    // afterwards.
    bool is_busy = false;
    bool is_dirty = false;
  };
  using Timer = std::pair<MonotonicTime, uint64_t>;

  void RunTimers();
  void Arrive(const LeaseTable::Opened& opened);
  // Returns whether to pass the event on to the table.
  bool OnSessionEvent(const LeaseTable::SessionEvent& routed);

  // Reacts to the table's new effects, until no queue has anything to do.
  void Settle();
  void OnChange(const LeaseTable::Change& change, Queue* queue);
  void OnAttemptBegun(Queue* queue);
  void OnAttemptFailed(Queue* queue);
  void OnGrant(const LeaseTable::Change& change, Queue* queue);
  void OnLeaseEnded(Queue* queue);
  // Returns false to drop the request.
  bool OnRequest(LeaseTable::Request* request, Queue* queue) const;

  // Steps the table at most once. May destroy `queue`.
  void Advance(Queue* queue);
  void StartContender(Queue* queue);
  MonotonicTime NextAttempt(const Queue& queue) const;

  // Lets the callers that `attempt` has answered give up at their timeouts. The
  // other callers wait for an answer for at least request_timeout.
  void AnswerCallers(uint64_t attempt, Queue* queue);
  void GiveUpAt(MonotonicTime when, Caller* caller);
  void RefuseUnanswered(Caller* caller);
  void Refuse(Caller* caller, absl::Status why, bool is_store_busy = false);
  void Remove(Caller* caller);

  void Send(SessionId session, LeaseMachine::Event event);
  void MarkDirty(Queue* queue);
  void WakeAt(MonotonicTime when, Queue* queue);
  Caller* FindCaller(SessionId session) const;
  Queue* QueueOf(SessionId acquisition) const;

  LeaseOptions options_;
  LockBackendTraits traits_;
  const LockBackend* backend_;
  LeaseTable table_;
  HashMap<std::string_view, std::unique_ptr<Queue>> queues_;
  HashMap<SessionId, std::list<Caller>::iterator> callers_;
  // The queue of each session that is a contender, a holder, or a release that
  // is counted in Queue::releases.
  HashMap<SessionId, Queue*> acquisitions_;
  std::map<Timer, Caller*> caller_timers_;
  std::map<Timer, Queue*> queue_timers_;
  std::vector<Queue*> dirty_;
  absl::Status held_here_ = absl::DeadlineExceededError(
      "another call in this process holds the lock");
  absl::Status released_here_ = absl::DeadlineExceededError(
      "another call in this process has released the lock, and the store has "
      "not answered since");

  // These members describe the current step.
  MonotonicTime now_;
  Effects* effects_ = nullptr;
  size_t next_change_ = 0;
  size_t next_request_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_LOCK_QUEUES_H_

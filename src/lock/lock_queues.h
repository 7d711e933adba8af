// SPDX-License-Identifier: Apache-2.0
//
// LockQueues: a client's whole machine. It queues the callers of each exclusive
// lock in front of the LeaseTable, so that the store sees one of them.
//
//   callers --> Line, one for each name --> contender --> holder --> release
//               first come, first served    acquisitions in the LeaseTable
//
// The contender is an acquisition without a deadline. It has the session and
// the key of the caller that was first when it began, and may outlast that
// caller. Shared locks and jobs go straight to the table.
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

  // Ends a caller's wait with `error`. Without one, the caller gets the lease
  // of the session `contender`, which is not its own.
  struct Answer {
    SessionId caller;
    absl::Status error;
    SessionId contender = 0;
  };
  struct Effects : LeaseTable::Effects {
    std::vector<Answer> answers;  // Perform them before the changes.

    void Clear();
  };

  LockQueues(const LeaseOptions& options, const LockBackend* backend)
      : options_(options),
        traits_(backend->Traits()),
        backend_(backend),
        table_(options, backend) {}

  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;

  // As in LeaseTable.
  absl::Status WaitStatus(SessionId session) const;
  std::vector<Observation> FinalObservations(MonotonicTime now) const;

  const LeaseTable& table() const { return table_; }

 private:
  static constexpr SessionId kNone = 0;
  static constexpr MonotonicTime kNever = MonotonicTime::InfiniteFuture();

  struct Line;
  struct Caller {
    SessionId id;
    Line* line;
    uint64_t jitter_seed;
    bool is_try;
    MonotonicTime since;
    MonotonicTime give_up_at;
    // The first attempt whose refusal answers it. 0 once it has an answer.
    uint64_t first_attempt = 0;
    MonotonicTime timer = kNever;
    uint64_t progress = 0;  // LockBackend::Progress at its arrival.
  };
  // The state of a line's one acquisition. Earlier ones may still be releasing.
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
    // How far it has gone in the store. It stays a try until a waiter arrives.
    enum Place { kTries, kQueued, kAwaitsHint };

    MonotonicTime since;
    Place place = kTries;
    bool may_meet_release = false;  // Its latest attempt began during one.
  };

  struct Line {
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
    uint64_t serial = 0;  // Orders timers.
    std::list<Caller> callers;
    size_t waiters = 0;  // The callers that are no tries.
    // The callers that may not give up yet. Some may have left.
    std::vector<SessionId> unanswered;

    State state = State::kFree;
    SessionId session = kNone;  // Of the contender or the holder.
    Contender contender;        // Valid while Contends().
    uint64_t attempts = 0;
    size_t releases = 0;  // Under way.
    absl::Status status;  // What a caller gets that gives up now.

    MonotonicTime last_arrival;
    MonotonicTime attempt_ended;
    MonotonicTime turn_began = kNever;  // Of grants in a row.
    MonotonicTime linger_until = MonotonicTime::InfinitePast();
    MonotonicTime yield_until = MonotonicTime::InfinitePast();
    MonotonicTime timer = kNever;
    bool is_busy = false;  // Q5: its latest waiter followed another closely.
    bool is_dirty = false;
  };
  using Timer = std::pair<MonotonicTime, uint64_t>;

  void RunTimers();
  void Arrive(const LeaseTable::Opened& opened);
  // Returns whether to pass the event on to the table.
  bool OnSessionEvent(const LeaseTable::SessionEvent& routed);

  // Reacts to the table's new effects, until no line has anything to do.
  void Settle();
  void OnChange(const LeaseTable::Change& change, Line* line);
  void OnAttemptBegun(Line* line);
  void OnAttemptFailed(Line* line);
  void OnGrant(const LeaseTable::Change& change, Line* line);
  void OnLeaseEnded(Line* line);
  // Returns false to drop the request.
  bool OnRequest(LeaseTable::Request* request, Line* line) const;

  // Steps the table at most once. May destroy `line`.
  void Advance(Line* line);
  void StartContender(Line* line);
  MonotonicTime NextAttempt(const Line& line) const;

  // Lets the callers give up that `attempt` has answered, and limits the
  // further wait of the others.
  void AnswerCallers(uint64_t attempt, Line* line);
  void GiveUpAt(MonotonicTime when, Caller* caller);
  void RefuseUnanswered(Caller* caller);
  void Refuse(Caller* caller, absl::Status why, bool is_store_busy = false);
  void Remove(Caller* caller);

  void Send(SessionId session, LeaseMachine::Event event);
  void MarkDirty(Line* line);
  void WakeAt(MonotonicTime when, Line* line);
  Caller* FindCaller(SessionId session) const;
  Line* LineOf(SessionId acquisition) const;

  LeaseOptions options_;
  LockBackendTraits traits_;
  const LockBackend* backend_;
  LeaseTable table_;
  HashMap<std::string_view, std::unique_ptr<Line>> lines_;
  HashMap<SessionId, std::list<Caller>::iterator> callers_;
  // Contenders, holders, and the releases that a line counts.
  HashMap<SessionId, Line*> acquisitions_;
  std::map<Timer, Caller*> caller_timers_;
  std::map<Timer, Line*> line_timers_;
  std::vector<Line*> dirty_;
  absl::Status held_here_ = absl::DeadlineExceededError(
      "another call in this process holds the lock");
  absl::Status released_here_ = absl::DeadlineExceededError(
      "another call in this process has released the lock, and the store has "
      "not answered since");

  // Of the current step.
  MonotonicTime now_;
  Effects* effects_ = nullptr;
  size_t next_change_ = 0;
  size_t next_request_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_LOCK_QUEUES_H_

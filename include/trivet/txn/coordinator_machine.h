// SPDX-License-Identifier: Apache-2.0
//
// CoordinatorMachine is the coordinator's half of presumed-abort two-phase
// commit, as a state machine without I/O. Coordinator runs this machine for
// you, so use it directly only to write your own driver; see txn_effects.h.
//
// CommitDecided and Ended are log records (txn_record.h).
//
// Each transaction has these states:
//
//   Begun ----> Preparing --every vote in, none no--> Deciding
//                   |                                     | CommitDecided
//        a no, or   |                                     v durable <-- the
//        deadline   v                                Committing         commit
//                aborted, forgotten at once               | last ack     point
//                                                         v
//                                             Ended, forgotten
//
// A transaction commits if and only if every participant votes yes or read-only
// in time. A read-only vote means that the branch has nothing to commit.
//
// A transaction with an idempotency key has one more condition: the votes must
// be all yes, or all read-only. With a key, a read-only vote means that the
// request has committed before. A second commit could then repeat the work at
// the participants that voted yes.
//
// Invariants (C4 holds by construction; assertions check the others):
//   C1  After a transaction's CommitDecided record is durable, and until its
//       Ended record, no abort is sent to a participant that voted yes.
//   C2  No DecisionNotice(kCommit) is sent before CommitDecided is durable.
//   C3  The machine presumes that an unknown transaction has aborted only when
//       it replies to a participant, and only after it has replayed the log. It
//       never presumes so for a transaction number that it has yet to issue, or
//       that belongs to a later epoch.
//   C4  No message is sent under an epoch before LogStore::Claim has returned
//       that epoch.
//   C5  Only the first vote of a participant counts.
//
//   CoordinatorMachine machine({"bank-1#9f3c", self, epoch}, {}, seed, {});
//   machine.Step(now, CoordinatorMachine::Begun{call, deadline, shares},
//                &todo);
//   // append todo.writes, send todo.messages, report todo.finished; then
//   machine.Step(now, Appended{ticket, index}, &todo);    // and so on
//
// src/txn/DESIGN.md has the full state table, and tests/txn/scripts has an
// example of each row of that table.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TXN_COORDINATOR_MACHINE_H_
#define TRIVET_TXN_COORDINATOR_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class EventLog;  // In trivet/host/event_log.h.

// A coordinator's epoch, timeouts and limits.
struct TRIVET_EXPORT CoordinatorOptions {
  // The epoch at which to claim the log. nullopt means the last epoch plus one.
  //
  // If several processes share the log and are elected with a lease, pass
  // FencingToken::value of that lease. Each token can be used for only one
  // Coordinator::Open. The values must never decrease, so the lock backend must
  // have FenceStrength::kMonotonic, and FencingToken::generation must be 0.
  // Tokens from etcd or Redis have other generations, so leave `epoch` unset
  // with those stores.
  std::optional<Epoch> epoch;

  // A transaction aborts if a vote is still missing after this long.
  absl::Duration prepare_timeout = absl::Seconds(5);
  // The shortest and longest pause of the backoff with which the coordinator
  // resends prepare requests and commit decisions.
  absl::Duration resend_min = absl::Milliseconds(100);
  absl::Duration resend_max = absl::Seconds(10);
  // The most transactions that may be unfinished at once, 1 to 2^24.
  size_t max_in_flight = 65536;
  // The size limit of Branch::work; at most 2^30.
  size_t max_work_bytes = 1 << 20;

  // The most branches in one transaction, 1 to 65536. A commit record names all
  // participants that voted yes, so Coordinator::Open requires a
  // LogStore::RecordSizeMax of at least max_branches * 514 + 1024 bytes. If the
  // log rejects a record, the coordinator stops.
  size_t max_branches = 1024;

  // `event_log` receives diagnostic messages, and `observer` is told of each
  // transaction's progress. Both pointers are optional and not owned. The
  // objects must outlive the coordinator. If `event_log` is null and an
  // ElectedCoordinator or a Node runs the coordinator, the messages go to
  // ProcessLog().
  const EventLog* event_log = nullptr;
  TxnObserver* observer = nullptr;

  // Optional. Coordinator::Open calls this function for each unfinished commit
  // that it finds in the log, and an ElectedCoordinator does so at the start of
  // each term. The earlier process may not have told its caller of such a
  // commit. Only a caller of TryCommit needs this function, because a caller of
  // Commit repeats its request instead. After a crash, the same id can be
  // passed again.
  std::function<void(const TxnId&)> on_untold = nullptr;

  // Returns kInvalidArgument if a field is invalid. The message names the
  // field, its value and the limit.
  absl::Status Validate() const;
};

class TRIVET_EXPORT CoordinatorMachine {
 public:
  // One branch of a transaction. It is like Branch, but identifies the
  // participant by a number, not by its name.
  struct Share {
    PeerId participant{};
    std::string work;
  };

  // --- Events ---------------------------------------------------------------
  // A caller starts a transaction.
  struct Begun {
    // An id that the caller chooses. The machine copies the id into the
    // Finished or Refused effect that answers this event.
    uint64_t call = 0;
    MonotonicTime deadline;
    std::vector<Share> shares;
    // `key`, `is_look_up` and `trace` are as in PrepareRequest.
    std::string key = {};
    bool is_look_up = false;
    std::string trace = {};
    // Whether to report the transaction's progress in Effects::observed.
    bool is_observed = false;
    // Until when the caller would wait for the acks of a commit. The machine
    // also limits that wait to 2.5 s; see Finished::is_awaited.
    MonotonicTime await_until = MonotonicTime::InfinitePast();
  };
  // A caller asks to abort its transaction.
  //
  // The machine ignores this event if all votes have already arrived. Handling
  // the event takes time linear in the number of transactions.
  struct AbortRequested {
    uint64_t call = 0;
  };
  // Lets the machine forget a commit that it has recovered from the log. The
  // machine keeps such a commit until this event, because the transaction's
  // caller may not have learned the outcome. Send it for each entry of Untold.
  struct ForgetRequested {
    TxnNumber number;
  };
  using Ticked = ::trivet::Ticked;
  using Event = std::variant<Begun, AbortRequested, ForgetRequested, Received,
                             Appended, Ticked>;

  // --- Effects --------------------------------------------------------------
  // The outcome to report to a caller. `call` is the id from Begun.
  struct Finished {
    uint64_t call = 0;
    TxnNumber number;
    std::optional<Decision> decision;  // nullopt if the decision is unknown.
    std::string reason;                // Why the transaction did not commit.
    // After a timeout: the participants whose votes were missing.
    std::vector<PeerId> silent = {};
    // After a commit: each Vote::result, in the order of Begun::shares.
    std::vector<std::string> results = {};
    bool is_refusal = false;
    // The participant whose no vote gave `reason`, if there is one.
    std::optional<PeerId> no_voter = std::nullopt;
    // Whether an earlier transaction has used the key, so that this transaction
    // changed nothing. After a commit, the earlier transaction has committed
    // the same branches. After a refusal, it had other branches.
    bool key_has_committed = false;
    // These three fields are copied from the vote of `no_voter`.
    Vote::Obstacle obstacle = Vote::kNoObstacle;
    absl::StatusCode refusal_code = absl::StatusCode::kFailedPrecondition;
    Vote::Cause cause = Vote::kNoCause;
    // If true, the caller waits for the acks of this commit. This step or a
    // later one lists `call` in Effects::released.
    bool is_awaited = false;
  };
  // The machine has rejected a Begun event, so the transaction never began.
  struct Refused {
    uint64_t call = 0;
    absl::Status status;  // Why it never began; see Coordinator::TryCommit.
  };
  // A transaction's progress, which the driver reports to a TxnObserver. `kind`
  // says which method of the observer to call.
  struct Observed {
    enum Kind { kBegin, kVote, kDecision, kApplied, kEnd };
    Kind kind = kBegin;
    TxnNumber number;
    std::string key;  // `key` and `trace` are set for kBegin.
    std::string trace;
    PeerId participant{};  // For kVote and kApplied.
    Vote vote;
    // `decision` and `reason` are set for kDecision.
    std::optional<Decision> decision;
    std::string reason;
  };
  // What the driver must do after a call of Step.
  struct TRIVET_EXPORT Effects : TxnEffects {
    std::vector<Finished> finished;
    std::vector<Refused> refused;
    std::vector<Observed> observed = {};
    // The awaited calls whose wait has ended; see Finished::is_awaited.
    std::vector<uint64_t> released = {};

    void Clear();  // Keeps the vectors' capacity.
  };

  // `recovered` holds the records that LogStore::Claim has read from the log,
  // oldest first. It is empty for a new log. The first Step, with any event,
  // resends every commit that has not been acknowledged. For a new log, the
  // first Step writes the LogIdentity record, which stores the log's id.
  // REQUIRES: options.Validate().ok(), and self.name has the form
  // "ADDRESS#LOG_ID".
  CoordinatorMachine(RoleIdentity self, CoordinatorOptions options,
                     uint64_t jitter_seed,
                     absl::Span<const LoggedRecord> recovered);
  ~CoordinatorMachine();
  CoordinatorMachine(CoordinatorMachine&&) noexcept;
  CoordinatorMachine& operator=(CoordinatorMachine&&) noexcept;

  // Handles one event and appends the resulting effects to `effects`. Once the
  // machine has set Effects::stopped, it emits only answers to callers.
  // REQUIRES: `now` does not decrease from step to step.
  void Step(MonotonicTime now, Event&& event, Effects* effects);

  // Returns when Step(Ticked{}) is next due: InfinitePast before the first
  // Step, and InfiniteFuture if no timer is pending.
  MonotonicTime NextWakeup() const;

  // Returns the number of transactions that are undecided, or committed but not
  // yet acknowledged by every participant that voted yes.
  size_t in_flight() const;

  // Returns kCommit if the machine still remembers the commit of `number`,
  // nullopt if the transaction is undecided, and kNotFound otherwise. kNotFound
  // does not prove an abort, because the machine forgets finished commits too.
  absl::StatusOr<std::optional<Decision>> OutcomeOf(TxnNumber number) const;

  // Returns the commits that the machine has recovered from the log and has
  // reported to no caller; see CoordinatorOptions::on_untold.
  std::vector<TxnNumber> Untold() const;

  // Returns the branches of committed transactions whose participants have not
  // acknowledged the commit, in the order of the transactions' ids.
  std::vector<PendingBranch> Unfinished() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_COORDINATOR_MACHINE_H_

// SPDX-License-Identifier: Apache-2.0
//
// ParticipantMachine is the participant's half of presumed-abort two-phase
// commit, as a state machine without I/O. Participant runs this machine for
// you, so use it directly only to write your own driver; see txn_effects.h.
//
// txn_record.h describes the log records, and txn_message.h describes the
// messages and the horizon.
//
// Each branch has these states:
//
//   PrepareRequest --> Voting -- resource votes no or read-only --> forgotten
//                        | resource votes yes
//                        v
//                     Logging -- Prepared durable --> InDoubt
//                                      VoteReply(yes)   | ^ + inquire,
//                                                       | +-- backing off
//                         DecisionNotice, or an         |
//                         operator's durable decision   v
//                                                   Applying
//                                Apply has succeeded    |
//                                                       v
//        forgotten <-- a horizon above it durable --  Done    DecisionAck once
//                                                             Resolved(commit)
//                                                             is durable
//
// Invariants (P5 holds by construction; assertions check P1 to P4 and P6):
//   P1  VoteReply(kYes) is sent only after Prepared is durable.
//   P2  While a branch is in doubt, the machine never decides it without the
//       coordinator or an operator, however long the wait.
//   P3  DecisionAck is sent only after Apply has returned OK and Resolved is
//       durable. The coordinator forgets a commit after the acks. If the
//       participant acked earlier and then crashed, it would ask for the
//       decision again, and the coordinator would wrongly answer with an abort.
//   P4  The machine never asks the resource to prepare a transaction that is
//       below the coordinator's horizon, or whose decision the machine knows.
//   P5  A Resolved record is deleted from the log only after a horizon above
//       its transaction's number is durable.
//   P6  A branch is not forgotten before Apply has returned OK.
//   P7  Once a process has taken over as this participant, no call from an
//       earlier process changes the resource. The driver ensures this by
//       calling Resource::Fence before the first Step.
//
// src/txn/DESIGN.md has the full state table, and tests/txn/scripts has an
// example of each row of that table.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TXN_PARTICIPANT_MACHINE_H_
#define TRIVET_TXN_PARTICIPANT_MACHINE_H_

#include <cstddef>
#include <cstdint>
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
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class EventLog;  // In trivet/host/event_log.h.

// A participant's retry intervals and limits.
struct TRIVET_EXPORT ParticipantOptions {
  // The shortest and longest pause of the backoff with which the participant
  // asks a coordinator for a decision or a horizon. A branch keeps rows locked
  // until its decision arrives, so the pause between inquiries for a decision
  // is at most twice inquire_min. A failed Resource::ListPrepared is also
  // retried within twice inquire_min.
  absl::Duration inquire_min = absl::Milliseconds(500);
  absl::Duration inquire_max = absl::Seconds(30);
  // Bounds of the backoff for retrying a failed Resource::Apply. If Apply has
  // failed with kUnavailable, the pause is at most 20 * apply_retry_min.
  absl::Duration apply_retry_min = absl::Milliseconds(50);
  absl::Duration apply_retry_max = absl::Seconds(10);
  // How long a coordinator's new horizon may wait to be written to the log. To
  // save a disk sync, the participant adds the horizon to the next append that
  // is synced anyway. If no such append comes within this time, the participant
  // makes a separate append for the horizon.
  absl::Duration horizon_delay = absl::Seconds(1);
  // The interval between calls of Resource::ListPrepared. These calls find
  // *orphans*: branches that are prepared in the resource but unknown to the
  // participant.
  absl::Duration orphan_scan = absl::Seconds(30);
  // The limit on unfinished branches, 1 to 2^24. At the limit, the participant
  // votes no on new branches.
  size_t max_in_flight = 65536;

  // The size limit for Branch::work and Vote::result together; at most 2^30. A
  // larger branch gets a no vote. Participant::Open requires a
  // LogStore::RecordSizeMax of at least max_work_bytes + 1024 bytes. If the log
  // rejects a record, the participant stops.
  size_t max_work_bytes = 1 << 20;

  // `event_log` receives diagnostic messages, and `observer` is told of each
  // transaction's progress. Both pointers are optional and not owned. The
  // objects must outlive the participant. If `event_log` is null and an
  // ElectedParticipant or a Node runs the participant, the messages go to
  // ProcessLog().
  const EventLog* event_log = nullptr;
  TxnObserver* observer = nullptr;

  // The limit on the memory for finished branches, at least 1 MiB. A branch
  // takes about 512 bytes until all earlier transactions of its coordinator
  // have finished, so one stuck commit makes this memory grow. Status() warns
  // from an eighth of the limit on. At the limit, the participant votes no.
  size_t max_remembered_bytes = size_t{1} << 30;

  // Returns kInvalidArgument if a field is invalid. The message names the
  // field, its value and the limit.
  absl::Status Validate() const;
};

class TRIVET_EXPORT ParticipantMachine {
 public:
  // --- Events ---------------------------------------------------------------
  struct Voted {  // The result of a Prepare effect.
    TxnKey txn;
    Vote vote;
    // If the transport cannot carry the vote's result, set this to the reason.
    // The machine then votes no, and aborts the branch.
    std::string undeliverable = {};
  };
  // The result of an Apply effect. OK means that the resource has applied the
  // decision durably.
  struct ApplyReturned {
    TxnKey txn;
    absl::Status status;
  };
  // The result of an Audit effect. It is not an event of its own: pass it to
  // Step in the field `audited` of a Listed event.
  struct Audited {
    PeerId coordinator{};
    absl::StatusOr<AuditResult> result;
  };
  // The result of Resource::ListPrepared (see Effects::list_prepared), or of an
  // Audit effect.
  struct Listed {
    absl::StatusOr<std::vector<TxnKey>> prepared;
    // If set, this event carries the result of an Audit, not a list of prepared
    // branches.
    std::optional<Audited> audited = std::nullopt;
  };
  // An operator decides a branch without the coordinator (a heuristic
  // decision).
  struct ResolveRequested {
    // The event is ignored unless InDoubt() lists this transaction.
    TxnKey txn;
    Decision decision = Decision::kAbort;
  };
  // An operator removes an earlier heuristic decision from Verdicts().
  struct ForgetRequested {
    // The event is ignored until the coordinator's decision for this
    // transaction has arrived.
    TxnKey txn;
  };
  using Ticked = ::trivet::Ticked;
  using Event =
      std::variant<Received, Voted, ApplyReturned, Listed, ResolveRequested,
                   ForgetRequested, Appended, Ticked>;

  // --- Effects --------------------------------------------------------------
  // A call of Resource::Prepare to make.
  struct Prepare {
    TxnKey txn;
    std::string work;
    // The transaction's idempotency key. If it is not empty, call
    // Resource::PrepareOnce in place of Prepare.
    std::string key = {};
    // If true, prepare nothing, and only look up `key` with Resource::FindKey;
    // see PrepareRequest::is_look_up.
    bool is_look_up = false;
    std::string trace = {};       // See CommitOptions.
    bool stores_refusal = false;  // See Resource::KeyedWork.
  };
  // A call of Resource::Apply to make.
  struct Apply {
    TxnKey txn;
    Decision decision = Decision::kAbort;
    // The work that was prepared. Empty if the call aborts a transaction of
    // which the machine has no record.
    std::string work;
  };
  // An audit of the resource to make; see audit.h. The machine emits this
  // effect only if RoleIdentity::has_markers is true.
  struct Audit {
    PeerId coordinator{};
    AuditRequest request;
  };
  // What the driver must do after a step.
  struct TRIVET_EXPORT Effects : TxnEffects {
    std::vector<Prepare> prepares;  // See Resource::Prepare.
    std::vector<Apply> applies;     // See Resource::Apply.
    bool list_prepared = false;     // See Resource::ListPrepared.
    std::vector<Audit> audits = {};
    // The branches that were aborted while the resource was still preparing
    // them. Call Resource::InterruptAbortedBranch for each. These calls are
    // only hints, so a driver may skip them.
    std::vector<TxnKey> interrupts = {};
    // If the machine has stopped because its log lacks a commit, that commit.
    std::optional<TxnKey> unlogged_commit = std::nullopt;

    void Clear();  // Keeps the vectors' capacity.
  };

  // `recovered` holds the records that LogStore::Claim has read from the log,
  // oldest first. The first Step, with any event, asks the coordinators for the
  // missing decisions, and repeats every Apply that may not have finished. For
  // a new log, the first Step writes a LogOwner record, which stores the
  // participant's name.
  // REQUIRES: options.Validate().ok(). Unless `recovered` is empty, it contains
  // a LogOwner, and every LogOwner in it names self.name.
  ParticipantMachine(const RoleIdentity& self, ParticipantOptions options,
                     uint64_t jitter_seed,
                     absl::Span<const LoggedRecord> recovered);
  ~ParticipantMachine();
  ParticipantMachine(ParticipantMachine&&) noexcept;
  ParticipantMachine& operator=(ParticipantMachine&&) noexcept;

  // Handles one event, and appends the resulting effects to `effects`, as in
  // CoordinatorMachine. Once the machine has set Effects::stopped, it ignores
  // all events.
  void Step(MonotonicTime now, Event&& event, Effects* effects);

  // Returns when Step(Ticked{}) is next due, as in CoordinatorMachine.
  MonotonicTime NextWakeup() const;

  // A transaction that is in doubt.
  struct Doubt {
    TxnKey txn;
    // The time of the vote. For a transaction that was recovered from the log,
    // the time of the first Step.
    MonotonicTime since;
    // Whether an operator can commit the branch. It is false if Resource::Apply
    // needs the branch's work, and the log has no record of the branch.
    bool can_commit = true;
  };

  // Returns the prepared transactions whose decision is not yet known.
  std::vector<Doubt> InDoubt() const;

  // Returns whether InDoubt() lists `txn`.
  bool IsInDoubt(const TxnKey& txn) const;

  // An operator's decision that is durable and has not been removed. If
  // `answer` differs from `decision`, the outcome is mixed: this branch did the
  // opposite of its transaction.
  struct Verdict {
    TxnKey txn;
    Decision decision = Decision::kAbort;  // The operator's decision.
    std::optional<Decision> answer;        // The coordinator's decision.
  };

  // Returns the operators' decisions; see Participant::Verdicts.
  std::vector<Verdict> Verdicts() const;

  // Returns the branches that are in doubt, are decided but not yet applied, or
  // have a mixed outcome. The list is sorted by TxnKey.
  std::vector<PendingBranch> Unfinished() const;
  // Returns the error of the latest Resource::ListPrepared, or OK.
  absl::Status scan_error() const;
  // Returns the coordinators whose latest audit has failed, with the error.
  // The error is kDeadlineExceeded if the coordinator does not answer.
  std::vector<Audited> FailedAudits() const;
  // Returns whether the machine is waiting for the result of a log write, of
  // Resource::ListPrepared or of an audit.
  bool awaits_host() const;

  // Returns the number of unfinished branches: those that have not reached the
  // state Done.
  size_t in_flight() const;
  // Returns the number of finished branches that the machine still remembers.
  // It forgets a branch once the coordinator's horizon is above the branch's
  // transaction number.
  size_t remembered() const;
  // Returns the value of remembered() at which the machine begins to vote no.
  size_t remembered_max() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_PARTICIPANT_MACHINE_H_

// SPDX-License-Identifier: Apache-2.0
//
// ParticipantMachine: the participant's half of presumed-abort two-phase
// commit, as a state machine without I/O.
//
//   PrepareRequest --> Voting -- host votes no or read-only --> forgotten
//                        | host votes yes
//                        v
//                     Logging -- Prepared durable --> InDoubt
//                                      VoteReply(yes)   | ^ + inquire,
//                                                       | +-- backing off
//                         DecisionNotice, or an         |
//                         operator's durable decision   v
//                                                   Applying
//                                    host applied it    |
//                                                       v
//        forgotten <-- a horizon above it durable --  Done    DecisionAck once
//                                                             Resolved(commit)
//                                                             is durable
//
// PrepareRequest, in txn_message.h, explains the horizon.
//
// Invariants (P5 holds by construction; P1 to P4 and P6 are asserted):
//   P1  VoteReply(kYes) is sent only after Prepared is durable.
//   P2  While a branch is in doubt, the machine never decides it without the
//       coordinator or an operator, however long the wait.
//   P3  DecisionAck is sent only after Apply has returned OK and Resolved is
//       durable. The coordinator forgets the commit after the ack. Without this
//       rule, a participant could then ask about the branch after a crash, and
//       be told that it has aborted.
//   P4  The machine never asks the host to prepare a transaction whose number
//       is below the coordinator's horizon, or that is already resolved.
//   P5  A Resolved record is trimmed only after a horizon above its number is
//       durable.
//   P6  A branch is not forgotten before Apply has returned OK.
//   P7  Once the resource is fenced at an epoch, no call from a participant
//       with an older epoch changes the resource. The host ensures this by
//       calling Resource::Fence before the first Step.
//
// src/txn/DESIGN.md has the full state table, and tests/txn/scripts has an
// example of each row.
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
  // asks a coordinator for a decision or a horizon. A branch in doubt keeps
  // rows locked, so the pause between the inquiries about such a branch is at
  // most twice inquire_min. A failed Resource::ListPrepared is also retried
  // within twice inquire_min.
  absl::Duration inquire_min = absl::Milliseconds(500);
  absl::Duration inquire_max = absl::Seconds(30);
  // Bounds of the backoff for retrying a failed Resource::Apply. After
  // kUnavailable, the pause is at most 20 * apply_retry_min.
  absl::Duration apply_retry_min = absl::Milliseconds(50);
  absl::Duration apply_retry_max = absl::Seconds(10);
  // The participant logs a coordinator's new horizon together with the next
  // forced append. If no such append comes within this time, the participant
  // makes a separate append for the horizon.
  absl::Duration horizon_delay = absl::Seconds(1);
  // The interval between calls of Resource::ListPrepared.
  absl::Duration orphan_scan = absl::Seconds(30);
  // The limit on unfinished branches, 1 to 2^24. At the limit, the participant
  // votes no.
  size_t max_in_flight = 65536;

  // The size limit for a branch's work and result together; at most 2^30. A
  // larger branch gets a no vote. Open requires a RecordSizeMax of at least
  // max_work_bytes + 1024 bytes. If the log rejects a record, the participant
  // stops.
  size_t max_work_bytes = 1 << 20;

  // Both pointers are optional and not owned. The objects must outlive the
  // participant. If `event_log` is null, an ElectedParticipant and a
  // participant of a Node use ProcessLog().
  const EventLog* event_log = nullptr;
  TxnObserver* observer = nullptr;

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
  };
  // The result of an Apply effect. OK means that the resource has applied the
  // decision durably.
  struct ApplyReturned {
    TxnKey txn;
    absl::Status status;
  };
  // The result of an Audit effect. Deliver it in Listed::audited.
  struct Audited {
    PeerId coordinator{};
    absl::StatusOr<AuditResult> result;
  };
  // The result of the effect `list_prepared`, or of an Audit effect.
  struct Listed {
    absl::StatusOr<std::vector<TxnKey>> prepared;
    // If set, this event carries the result of an Audit, not a list of prepared
    // branches.
    std::optional<Audited> audited = std::nullopt;
  };
  struct ResolveRequested {  // An operator's heuristic decision.
    // The event is ignored unless this transaction is in doubt.
    TxnKey txn;
    Decision decision = Decision::kAbort;
  };
  struct ForgetRequested {  // Removes an entry from Verdicts().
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
    // If not empty, call Resource::PrepareOnce with this key instead.
    std::string key = {};
    // If true, run no work; see RunOptions::is_look_up.
    bool is_look_up = false;
    std::string trace = {};  // See RunOptions.
  };
  // A call of Resource::Apply to make.
  struct Apply {
    TxnKey txn;
    Decision decision = Decision::kAbort;
    // The work that was prepared. Empty if the call aborts a transaction of
    // which the machine has no record.
    std::string work;
  };
  // A call of Resource::Audit to make.
  // The machine emits this effect only if RoleIdentity::has_markers is true.
  struct Audit {
    PeerId coordinator{};
    AuditRequest request;
  };
  // What the driver must do after a step.
  struct TRIVET_EXPORT Effects : TxnEffects {
    std::vector<Prepare> prepares;   // See Resource::Prepare.
    std::vector<Apply> applies;      // See Resource::Apply.
    bool list_prepared = false;      // See Resource::ListPrepared.
    std::vector<Audit> audits = {};  // See Resource::Audit.
    // The branches for which to call Resource::InterruptAbortedBranch. A driver
    // may skip these calls.
    std::vector<TxnKey> interrupts = {};

    void Clear();  // Keeps the vectors' capacity.
  };

  // `recovered` holds the records that Claim visited, oldest first. The first
  // Step, with any event, inquires about in-doubt transactions and repeats
  // every Apply that may not have finished. For a new log, the first Step
  // writes the LogOwner record instead.
  // REQUIRES: options.Validate().ok(). Unless `recovered` is empty, it contains
  // a LogOwner, and every LogOwner in it names self.name.
  ParticipantMachine(const RoleIdentity& self, ParticipantOptions options,
                     uint64_t jitter_seed,
                     absl::Span<const LoggedRecord> recovered);
  ~ParticipantMachine();
  ParticipantMachine(ParticipantMachine&&) noexcept;
  ParticipantMachine& operator=(ParticipantMachine&&) noexcept;

  // Step and NextWakeup work as in CoordinatorMachine. A stopped machine
  // ignores all events.
  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;

  // A transaction on which this participant has voted yes, and whose decision
  // it has not learned.
  struct Doubt {
    TxnKey txn;
    // The time of the vote. For a transaction that was recovered from the log,
    // the time of the first Step.
    MonotonicTime since;
    // False if the log lacks the work that Apply needs.
    bool can_commit = true;
  };
  std::vector<Doubt> InDoubt() const;
  bool IsInDoubt(const TxnKey& txn) const;

  // An operator's decision that is durable and has not been removed. If
  // `answer` differs from `decision`, the outcome is mixed: this branch did the
  // opposite of its transaction.
  struct Verdict {
    TxnKey txn;
    Decision decision = Decision::kAbort;  // The operator's decision.
    std::optional<Decision> answer;        // The coordinator's decision.
  };
  std::vector<Verdict> Verdicts() const;

  // Returns the branches that are in doubt, unapplied or mixed, sorted by
  // TxnKey.
  std::vector<PendingBranch> Unfinished() const;
  // Returns the error of the last Listed event, or OK.
  absl::Status scan_error() const;
  // Returns the coordinators whose latest audit has failed, with the error.
  // The error is kDeadlineExceeded if the coordinator does not answer.
  std::vector<Audited> FailedAudits() const;
  // Returns whether the machine is waiting for an Appended or Listed event.
  bool awaits_host() const;

  // Returns the number of branches that the host has not finished.
  size_t in_flight() const;
  // Returns the number of finished branches that the machine still remembers.
  // It forgets a branch once the coordinator's horizon is above the branch's
  // transaction number.
  size_t remembered() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_PARTICIPANT_MACHINE_H_

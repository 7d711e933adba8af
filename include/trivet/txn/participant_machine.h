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
//   P2  In doubt, the machine never decides by itself, however long it takes.
//   P3  DecisionAck is sent only after Apply has returned OK and Resolved is
//       durable. Otherwise a committed branch could ask a coordinator that has
//       forgotten it, and presume abort.
//   P4  A PrepareRequest below the coordinator's horizon, or for an id already
//       resolved, is never passed to the host.
//   P5  A Resolved record is trimmed only after a horizon above its number is
//       durable.
//   P6  A branch is not forgotten before Apply has returned OK.
//   P7  No call of an older epoch changes a fenced resource. The host ensures
//       this by calling Resource::Fence before the first Step.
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
  // Bounds of the backoff for asking a coordinator for a decision or a horizon.
  // A branch in doubt keeps rows locked, so the pause between its inquiries is
  // at most twice inquire_min. A failed Resource::ListPrepared is retried
  // within that time too.
  absl::Duration inquire_min = absl::Milliseconds(500);
  absl::Duration inquire_max = absl::Seconds(30);
  // Bounds of the backoff for retrying a failed Resource::Apply. After
  // kUnavailable, the pause is at most 20 * apply_retry_min.
  absl::Duration apply_retry_min = absl::Milliseconds(50);
  absl::Duration apply_retry_max = absl::Seconds(10);
  // The participant logs a coordinator's new horizon together with the next
  // forced append. If no such append comes within this time, the horizon gets
  // an append of its own.
  absl::Duration horizon_delay = absl::Seconds(1);
  // The interval between calls of Resource::ListPrepared.
  absl::Duration orphan_scan = absl::Seconds(30);
  // The limit on unfinished branches, 1 to 2^24. At the limit, the participant
  // votes no.
  size_t max_in_flight = 65536;

  // The size limit for a branch's work and result together; at most 2^30. A
  // larger branch gets a no vote. Open requires a RecordSizeMax of at least
  // max_work_bytes + 1024 bytes. A log that rejects a record stops the
  // participant.
  size_t max_work_bytes = 1 << 20;

  // Both pointers are optional and not owned. The objects must outlive the
  // participant. If `event_log` is null, an ElectedParticipant and a
  // participant of a Node use ProcessLog().
  const EventLog* event_log = nullptr;
  TxnObserver* observer = nullptr;

  // Returns kInvalidArgument with the invalid field, its value and the limit.
  absl::Status Validate() const;
};

class TRIVET_EXPORT ParticipantMachine {
 public:
  // --- Events ---------------------------------------------------------------
  struct Voted {  // The host answered Prepare.
    TxnKey txn;
    Vote vote;
  };
  struct ApplyReturned {  // The host answered Apply. OK means durable.
    TxnKey txn;
    absl::Status status;
  };
  // The host answered Audit.
  struct Audited {
    PeerId coordinator{};
    absl::StatusOr<AuditResult> result;
  };
  struct Listed {  // The host answered list_prepared.
    absl::StatusOr<std::vector<TxnKey>> prepared;
    // If set, the host answered an Audit instead.
    std::optional<Audited> audited = std::nullopt;
  };
  struct ResolveRequested {  // An operator's heuristic decision.
    TxnKey txn;              // Ignored unless in doubt.
    Decision decision = Decision::kAbort;
  };
  struct ForgetRequested {  // Removes an entry from Verdicts().
    TxnKey txn;             // Ignored until the coordinator has answered.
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
    std::string key = {};     // If not empty, see Resource::PrepareOnce.
    bool is_look_up = false;  // Run no work; see RunOptions.
    std::string trace = {};   // See RunOptions.
  };
  // A call of Resource::Apply to make.
  struct Apply {
    TxnKey txn;
    Decision decision = Decision::kAbort;
    std::string work;  // As prepared; empty when aborting an unknown id.
  };
  // A call of Resource::Audit to make.
  struct Audit {  // Only with RoleIdentity::has_markers.
    PeerId coordinator{};
    AuditRequest request;
  };
  // What the driver must do after a step.
  struct TRIVET_EXPORT Effects : TxnEffects {
    std::vector<Prepare> prepares;   // See Resource::Prepare.
    std::vector<Apply> applies;      // See Resource::Apply.
    bool list_prepared = false;      // See Resource::ListPrepared.
    std::vector<Audit> audits = {};  // See Resource::Audit.
    // See Resource::InterruptAbortedBranch. A driver may ignore these.
    std::vector<TxnKey> interrupts = {};

    void Clear();  // Keeps the vectors' capacity.
  };

  // `recovered` holds the records that Claim visited, oldest first. The first
  // Step, with any event, inquires about in-doubt transactions and repeats
  // every Apply that may not have finished. For a new log, it writes the
  // LogOwner record instead.
  // REQUIRES: options.Validate().ok(). Unless `recovered` is empty, it contains
  // a LogOwner, and every LogOwner in it names self.name.
  ParticipantMachine(const RoleIdentity& self, ParticipantOptions options,
                     uint64_t jitter_seed,
                     absl::Span<const LoggedRecord> recovered);
  ~ParticipantMachine();
  ParticipantMachine(ParticipantMachine&&) noexcept;
  ParticipantMachine& operator=(ParticipantMachine&&) noexcept;

  // See CoordinatorMachine. A stopped machine ignores all events.
  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;

  // A transaction that voted yes here and still awaits the decision.
  struct Doubt {
    TxnKey txn;
    MonotonicTime since;  // The time of the vote, or of the first Step.
    // False if the log lacks the work that Apply needs.
    bool can_commit = true;
  };
  std::vector<Doubt> InDoubt() const;
  bool IsInDoubt(const TxnKey& txn) const;

  // A durable heuristic decision that has not been removed. If `answer` differs
  // from `decision`, the outcome is mixed.
  struct Verdict {
    TxnKey txn;
    Decision decision = Decision::kAbort;  // The operator's decision.
    std::optional<Decision> answer;        // The coordinator's decision.
  };
  std::vector<Verdict> Verdicts() const;

  // Returns the branches that are in doubt, unapplied or mixed, sorted by key.
  std::vector<PendingBranch> Unfinished() const;
  // Returns the error of the last Listed event, or OK.
  absl::Status scan_error() const;
  // Returns the coordinators whose latest audit has failed, with the error.
  // The error is kDeadlineExceeded if the coordinator does not answer.
  std::vector<Audited> FailedAudits() const;
  // Returns whether an Appended or Listed event is outstanding.
  bool awaits_host() const;

  // Returns the number of branches that the host has not finished.
  size_t in_flight() const;
  // Returns the number of finished branches that the machine still remembers.
  // It forgets a branch once the coordinator's horizon is above its number.
  size_t remembered() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_PARTICIPANT_MACHINE_H_

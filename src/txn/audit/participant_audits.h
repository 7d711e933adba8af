// SPDX-License-Identifier: Apache-2.0
//
// ParticipantAudits: decides when a participant with markers audits each
// coordinator, and holds back the requests and verdicts that must wait for an
// audit. An audit compares the resource's markers with the coordinator's
// *statement* of its commits. The resource makes that comparison; see tally.h.
//
//   due --> asked for a statement --> running in the resource --> idle
//            (again, with backoff)
//                 ^
//                 '--> checking the last commit, if no statement comes
//
// Contract:
//
//   * A coordinator is open once a scan and one of its audits have passed in
//     this term. Only Distrust closes it again.
//   * Each coordinator has at most one call of Markers::Audit in progress. It
//     begins in RunDue or OnStatement, and ends in OnAudited.
//   * A verdict is applied only after the resource has stored its waiver.
//   * Without markers, every coordinator is open, and nothing is due or waits.
//
// This class does not track branches, and neither sends nor writes anything.
// ParticipantMachine reports events to it, acts on the results, and calls
// RunDue at the end of each step.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_AUDIT_PARTICIPANT_AUDITS_H_
#define TRIVET_SRC_TXN_AUDIT_PARTICIPANT_AUDITS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/backoff.h"
#include "src/internal/hash_tables.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ParticipantAudits {
 public:
  using Requests = absl::btree_map<TxnNumber, PrepareRequest>;

  // Does not own `options` and `jitter`.
  ParticipantAudits(bool has_markers, const ParticipantOptions* options,
                    SplitMix64* jitter)
      : has_markers_(has_markers), options_(*options), jitter_(*jitter) {}

  bool has_markers() const { return has_markers_; }

  // --- What waits (PA-43, PA-46) --------------------------------------------

  // Whether the coordinator's requests and aborts may reach the resource.
  bool IsOpenTo(PeerId coordinator) const;
  // Makes IsOpenTo false until a new audit has passed. An audit that is already
  // running does not count.
  void Distrust(PeerId coordinator, MonotonicTime now);

  // Holds `request` back, unless max_in_flight requests are held already. Drops
  // the held requests below `horizon`. If the awaited scan or audit has failed,
  // holds nothing and returns that error.
  absl::Status Hold(PrepareRequest request, TxnNumber horizon,
                    const absl::Status& scan_error);
  void DropHeld(const TxnKey& txn);
  Requests TakeHeld(PeerId coordinator);

  // Returns whether an operator's verdict on `txn` must wait until the resource
  // has stored a waiver, which exempts the branch from audits. If so, OnAudited
  // returns `txn` once the waiver is stored.
  bool HoldVerdict(const TxnKey& txn, MonotonicTime now);
  void OnBranchDropped(const TxnKey& txn) { waived_.erase(txn); }

  // --- Scans ----------------------------------------------------------------

  // Each scan starts an audit of every known coordinator, but stops asking
  // those that are `gone`. Other methods that take a coordinator also make it
  // known.
  void AddCoordinator(PeerId coordinator);
  void OnScanBegun(MonotonicTime now, const std::set<PeerId>& gone);
  void OnScanPassed();
  bool awaits_scan() const { return has_markers_ && !has_scanned_; }

  // --- Evidence from the log (PA-41, PA-52) ---------------------------------

  // For each coordinator, the commit that was applied last.
  void SetLastCommit(const TxnKey& txn);
  std::vector<TxnKey> LastCommits() const;

  // A passed commit is one that the replay has dropped for being below the
  // horizon. It is remembered until a scan has succeeded, in case the resource
  // still has its branch prepared (PA-41).
  void AddPassedCommit(const TxnKey& txn);
  bool IsPassedCommit(const TxnKey& txn) const {
    return passed_commits_.count(txn) > 0;
  }

  // --- Audits (PA-42) -------------------------------------------------------

  // Schedules an audit of `coordinator` for `when` or earlier. A running audit
  // does not count, because its statement may predate this call.
  void Want(PeerId coordinator, MonotonicTime when);
  MonotonicTime next_wakeup() const { return next_wakeup_; }

  // Starts the audits that are due. Those that need no statement are added to
  // `calls`. For the others, returns the coordinators to which the caller must
  // send the message from RequestTo.
  std::vector<PeerId> RunDue(MonotonicTime now,
                             std::vector<ParticipantMachine::Audit>* calls);
  // Skips the backoff, because a message from the coordinator shows that it is
  // up and waiting. Returns whether the caller must send the message from
  // RequestTo.
  bool Hurry(PeerId coordinator, MonotonicTime now);
  HorizonRequest RequestTo(PeerId coordinator, TxnNumber horizon) const;

  // PA-54: notes that a coordinator awaits an audit of its term, whose first
  // transaction number is `first`. Returns true if such an audit has passed, or
  // if the resource has no markers. Otherwise schedules an audit, and
  // TakePassedTerm returns `first` once that audit has passed.
  bool WantForTerm(PeerId coordinator, TxnNumber first, MonotonicTime now);
  std::optional<TxnNumber> TakePassedTerm(PeerId coordinator);

  // Returns the request for Markers::Audit, or nullopt if no statement was
  // asked for. The caller must add its unapplied branches to the request, and
  // pass it to the resource.
  std::optional<AuditRequest> OnStatement(HorizonNotice notice);

  bool IsInResource(PeerId coordinator) const;
  bool IsAnyInResource() const;
  // Whether the resource has seen transaction numbers that, according to the
  // last statement, the coordinator has not issued yet. See AuditResult::seen.
  bool IsAheadOfStatement(PeerId coordinator, TxnNumber seen) const;

  // Returns the verdicts that may now be applied, in order.
  // REQUIRES: IsInResource, and `result` has no finding.
  std::vector<TxnKey> OnAudited(PeerId coordinator,
                                const absl::StatusOr<AuditResult>& result,
                                MonotonicTime now);

  std::vector<ParticipantMachine::Audited> Failed() const;

 private:
  // The state for one coordinator.
  struct Auditor {
    enum class Phase { kIdle, kAsked, kRunning, kWaiving, kChecking };

    // After this many unanswered requests, the coordinator counts as silent.
    static constexpr uint32_t kAsksWithoutAnswer = 5;

    bool IsInResource() const {
      return phase != Phase::kIdle && phase != Phase::kAsked;
    }

    Phase phase = Phase::kIdle;
    // When to ask for a statement (in kIdle), or to ask again (in kAsked).
    MonotonicTime due = MonotonicTime::InfiniteFuture();
    MonotonicTime due_afterwards = MonotonicTime::InfiniteFuture();
    MonotonicTime asked_at = MonotonicTime::InfinitePast();
    uint32_t asks = 0;   // Requests sent since the last statement.
    uint32_t tries = 0;  // Failed or inconclusive audits, for the backoff.

    // An audit has passed in this term, and Distrust has not been called since.
    bool has_passed = false;
    // Distrust was called during the running audit, so that audit does not
    // count.
    bool is_outrun = false;
    // A scan has begun, so the next audit may advance the tally's horizon. An
    // audit that is already running must not use that up, because under a
    // steady load one always is.
    bool may_advance = false;
    bool was_to_advance = false;  // The same for the latest audit.
    TxnNumber seen;               // See AuditResult.
    // The `next` of the statement that the latest audit was given.
    std::optional<TxnNumber> stated_next;
    absl::Status error;  // The result of the last call of Markers::Audit.
    // The `next` of the last statement that agreed with the resource's data.
    TxnNumber agreed_next;
    std::optional<TxnNumber> awaited_term;  // See WantForTerm.

    // The commit that was applied last. Audits check that it has a marker,
    // which reveals a restore even if there is no count to compare (PA-52).
    std::optional<TxnNumber> last_commit;

    // An upper bound of the verdicts that wait. The next waiver reaches up to
    // it.
    std::optional<TxnNumber> waiver;
    TxnNumber waived;  // The bound of the last waiver passed to the resource.
    // The verdicts that wait for a waiver.
    absl::btree_set<TxnNumber> verdicts;

    // The requests that are held until a scan and an audit have passed.
    Requests requests;
  };

  const Auditor* Find(PeerId coordinator) const;
  void NoteAsked(Auditor* auditor, MonotonicTime now);
  std::vector<TxnKey> EndWaiver(PeerId coordinator, Auditor* auditor);

  const bool has_markers_;
  const ParticipantOptions& options_;
  SplitMix64& jitter_;
  std::map<PeerId, Auditor> auditors_;  // Empty without markers.
  // No auditor is due before this time.
  MonotonicTime next_wakeup_ = MonotonicTime::InfiniteFuture();
  bool has_scanned_ = false;  // ListPrepared has succeeded in this term.
  HashSet<TxnKey> passed_commits_;
  // The verdicts whose waiver the resource has stored.
  absl::btree_set<TxnKey> waived_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_AUDIT_PARTICIPANT_AUDITS_H_

// SPDX-License-Identifier: Apache-2.0
//
// ParticipantAudits: decides when a participant with markers audits each
// coordinator, and holds back what must wait for that. The resource makes the
// comparison; see tally.h.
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
//   * Each coordinator has at most one call of Resource::Audit in progress. It
//     begins in RunDue or OnStatement, and ends in OnAudited.
//   * A verdict is applied only after the resource has stored its waiver.
//   * Without markers, every coordinator is open, and nothing is due or waits.
//
// It knows no branch, and sends and writes nothing. ParticipantMachine reports
// events to it, acts on the results, and calls RunDue at the end of each step.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_AUDIT_PARTICIPANT_AUDITS_H_
#define TRIVET_SRC_TXN_AUDIT_PARTICIPANT_AUDITS_H_

#include <cstdint>
#include <map>
#include <optional>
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
  // Closes the coordinator until an audit that begins from now on has passed.
  void Distrust(PeerId coordinator, MonotonicTime now);

  // Keeps `request`, up to max_in_flight of them, and drops those below
  // `horizon`. If the awaited scan or audit has failed, returns its error
  // instead.
  absl::Status Hold(PrepareRequest request, TxnNumber horizon,
                    const absl::Status& scan_error);
  void DropHeld(const TxnKey& txn);
  Requests TakeHeld(PeerId coordinator);

  // Whether the verdict on `txn` must wait. OnAudited then returns it later.
  bool HoldVerdict(const TxnKey& txn, MonotonicTime now);
  void OnBranchDropped(const TxnKey& txn) { waived_.erase(txn); }

  // --- Scans ----------------------------------------------------------------

  // Each scan audits the coordinators that any method has been given.
  void AddCoordinator(PeerId coordinator);
  void OnScanBegun(MonotonicTime now);
  void OnScanPassed();
  bool awaits_scan() const { return has_markers_ && !has_scanned_; }

  // --- Evidence from the log (PA-41, PA-52) ---------------------------------

  // For each coordinator, the commit that was applied last.
  void SetLastCommit(const TxnKey& txn);
  std::vector<TxnKey> LastCommits() const;

  // The commits that replay has dropped. They are kept until a scan has passed.
  void AddPassedCommit(const TxnKey& txn);
  bool IsPassedCommit(const TxnKey& txn) const {
    return passed_commits_.count(txn) > 0;
  }

  // --- Audits (PA-42) -------------------------------------------------------

  // Schedules an audit whose statement is requested after this call.
  void Want(PeerId coordinator, MonotonicTime when);
  MonotonicTime next_wakeup() const { return next_wakeup_; }

  // Adds the calls that need no statement. Returns the coordinators to which
  // the caller must send RequestTo.
  std::vector<PeerId> RunDue(MonotonicTime now,
                             std::vector<ParticipantMachine::Audit>* calls);
  // For a coordinator that is up and waiting, which a backoff would only delay.
  // Returns whether the caller must send RequestTo.
  bool Hurry(PeerId coordinator, MonotonicTime now);
  HorizonRequest RequestTo(PeerId coordinator, TxnNumber horizon) const;

  // PA-54: a coordinator awaits an audit of the term that begins at `first`.
  // Returns true if that has passed, or none is possible. Otherwise it asks for
  // a statement, and TakePassedTerm returns `first` after that audit.
  bool WantForTerm(PeerId coordinator, TxnNumber first, MonotonicTime now);
  std::optional<TxnNumber> TakePassedTerm(PeerId coordinator);

  // Returns nullopt unless a statement was asked for. The caller adds its
  // unapplied branches to the request, and must pass that to the resource.
  std::optional<AuditRequest> OnStatement(HorizonNotice notice);

  bool IsInResource(PeerId coordinator) const;
  bool IsAnyInResource() const;
  // Whether the data has `seen` numbers that the last statement has not issued.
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

    // After as many, the coordinator counts as silent.
    static constexpr uint32_t kAsksWithoutAnswer = 5;

    bool IsInResource() const {
      return phase != Phase::kIdle && phase != Phase::kAsked;
    }

    Phase phase = Phase::kIdle;
    // Idle: when to ask. Asked: when to ask again.
    MonotonicTime due = MonotonicTime::InfiniteFuture();
    MonotonicTime due_afterwards = MonotonicTime::InfiniteFuture();
    MonotonicTime asked_at = MonotonicTime::InfinitePast();
    uint32_t asks = 0;   // Since the last statement.
    uint32_t tries = 0;  // Since the last conclusive audit.

    bool has_passed = false;  // In this term, since the last unrecorded branch.
    bool is_outrun = false;   // Such a branch appeared during this audit.
    bool may_advance = false;  // A scan has come since the last audit.
    TxnNumber seen;            // See AuditResult.
    std::optional<TxnNumber> stated_next;  // Of the running audit's statement.
    absl::Status error;                    // Of the last call of the resource.
    TxnNumber agreed_next;  // Of the last statement that the data agreed with.
    std::optional<TxnNumber> awaited_term;  // See WantForTerm.

    // The commit that was applied last. It stands in for a missing count.
    std::optional<TxnNumber> last_commit;

    std::optional<TxnNumber>
        waiver;        // Verdicts below it wait for their waiver.
    TxnNumber waived;  // The last one that the resource was given.
    absl::btree_set<TxnNumber> verdicts;  // Those that wait.

    // They wait until an audit has passed.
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
  absl::btree_set<TxnKey> waived_;  // The data no longer audits these verdicts.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_AUDIT_PARTICIPANT_AUDITS_H_

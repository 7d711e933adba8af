// SPDX-License-Identifier: Apache-2.0
//
// Labels such as PA-1 refer to rows of the state table in src/txn/DESIGN.md. An
// *answer* is the coordinator's decision, and a *verdict* is an operator's.

#include "trivet/txn/participant_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/internal/invariant.h"
#include "src/internal/runbooks.h"
#include "src/txn/audit/tally.h"
#include "src/txn/participant/local_branch.h"
#include "src/txn/participant/participant_state.h"
#include "src/txn/vote_cause.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::LocalBranch;
using internal::ParticipantWriteTag;
using internal::Peer;

class ParticipantMachine::Impl : private internal::ParticipantState {
 public:
  Impl(const RoleIdentity& self, ParticipantOptions options,
       uint64_t jitter_seed, absl::Span<const LoggedRecord> recovered)
      : ParticipantState(self, options, jitter_seed, recovered),
        has_fence_(self.has_fence || self.has_markers) {
    TRIVET_INVARIANT(options.Validate().ok(), "REQUIRES of the constructor");
  }

  void Step(MonotonicTime now, Event&& event, Effects* effects) {
    if (stopped_) return;  // PA-32
    BeginStep(now, effects);
    out_ = effects;
    if (!data_loss_.ok()) return AwaitProbe(event);
    if (!std::exchange(started_, true)) Start();
    std::visit(
        [this](auto&& alternative) {
          On(std::forward<decltype(alternative)>(alternative));
        },
        std::move(event));
    if (stopped_ || !data_loss_.ok()) return;
    RunQueue(&out_->prepares);
    RunLookUps(&out_->prepares);
    for (const PeerId coordinator : audits_.RunDue(now_, &out_->audits))
      SendHorizonRequest(coordinator);
    EndStep();
  }

  MonotonicTime NextWakeup() {
    if (!started_) return MonotonicTime::InfinitePast();
    if (stopped_ || !data_loss_.ok()) return MonotonicTime::InfiniteFuture();
    return std::min({timers_.Earliest(IsCurrent()), NextHorizonWakeup(),
                     scan_at_, audits_.next_wakeup(), queue_at_});
  }

  using ParticipantState::InDoubt;
  using ParticipantState::IsInDoubt;
  using ParticipantState::Unfinished;
  using ParticipantState::Verdicts;

  const absl::Status& scan_error() const { return scan_error_; }
  bool awaits_host() const {
    return listing_ || log_.has_writes_in_flight() || audits_.IsAnyInResource();
  }

  std::vector<Audited> FailedAudits() const { return audits_.Failed(); }
  size_t in_flight() const { return in_flight_; }
  using ParticipantState::remembered;
  using ParticipantState::remembered_max;

 private:
  using State = LocalBranch::State;

  // PA-25: resumes the branches that the replay has found in the log.
  void Start() {
    if (owner_ticket_ == 0) {  // PA-33
      Write(Durability::kLazy, owner_, {}, &owner_ticket_);
    }
    Scan();
    for (const TxnKey& key : SortedKeys()) {
      LocalBranch* const branch = Find(key);
      branch->since = now_;
      // An unanswered branch in the log may have voted yes, so ask its
      // coordinator.
      if (!branch->answer) Inquire(key, branch);
      if (branch->state() == State::kDecided) Apply(key, branch);
    }
    for (auto& [coordinator, peer] : peers_)
      ArmHorizonRequest(coordinator, &peer);
  }

  // --- Requests and votes --------------------------------------------------

  void On(Received received) {
    OnHeardFrom(received.from);
    std::visit([&](auto& m) { OnMessage(received.from, m); }, received.message);
  }

  void OnMessage(PeerId from, PrepareRequest& request) {
    const TxnKey& txn = request.txn;
    if (from != txn.coordinator) return;
    Peer* const peer = ObserveHorizon(from, request.horizon);
    if (LocalBranch* const branch = Find(txn); branch != nullptr) {
      branch->was_requested_again = true;
      return OnDuplicatePrepare(request, *branch);
    }
    if (txn.number < peer->durable) {  // PA-18
      return SendVote(txn, internal::VoteBecause(Vote::kPastThisId));
    }
    if (txn.number < peer->received) {  // PA-19
      peer->refused = true;
      return ArmHorizonWrite(*peer);
    }
    if (peer->voted_slowly.erase(txn.number) > 0) return;  // PA-57
    if (std::optional<Vote> no = VoteOnLimits(request))    // PA-2
      return SendVote(txn, *std::move(no));
    if (!audits_.IsOpenTo(from)) return Hold(std::move(request), *peer);
    // P4: no Prepare reaches the host below the horizon or for a resolved id.
    TRIVET_INVARIANT(txn.number >= peer->received, "P4");
    LocalBranch* const branch = Add(txn);  // PA-1
    branch->work = request.work;
    branch->since = now_;
    if (request.is_look_up) return QueueLookUp(std::move(request));
    if (request.key.empty()) {
      out_->prepares.push_back({txn, std::move(request.work),
                                std::move(request.key), request.is_look_up,
                                std::move(request.trace)});
      return;
    }
    for (const TxnNumber number : request.after) {  // PA-49
      const LocalBranch* const earlier = Find({from, number});
      if (earlier != nullptr && earlier->answer != Decision::kCommit &&
          data_loss_.ok())
        OnMessage(from, DecisionNotice{{from, number}, Decision::kCommit});
    }
    Queue(std::move(request));  // PA-37
  }

  void On(Voted voted) {
    const TxnKey& txn = voted.txn;
    LocalBranch* const branch = Find(txn);
    if (branch == nullptr || branch->state() != State::kVoting) return;
    ScreenVote(branch, &voted);
    if (voted.vote.kind != Vote::kYes) {  // PA-5
      if (voted.vote.kind == Vote::kNo) ScanSoon();
      if (!branch->answer) SendVote(txn, std::move(voted.vote));
      if (branch->was_requested_again) NoteSlowVote(txn);
      return Drop(txn, branch);
    }
    if (branch->answer) return Apply(txn, branch);        // PA-6
    branch->BecomeLogging(std::move(voted.vote.result));  // PA-3, PA-38
    Write(Durability::kForced, Prepared{txn, branch->work, branch->result},
          {ParticipantWriteTag::kPrepared, txn}, &branch->prepared_ticket);
  }

  // PA-36: scans soon, to find out whether this process is deposed. A fenced
  // resource answers Prepare with an ordinary no vote. Such votes would keep
  // aborting the successor's transactions until a scan notices the fence.
  void ScanSoon() {
    if (has_fence_ && !listing_) {
      scan_at_ = std::min(scan_at_, now_ + options_.inquire_min);
    }
  }

  // --- Decisions -----------------------------------------------------------

  void OnMessage(PeerId from, const DecisionNotice& notice) {
    if (from != notice.txn.coordinator) return;
    LocalBranch* const branch = Find(notice.txn);
    if (branch == nullptr)
      return OnUnknownDecision(notice.txn, notice.decision);
    branch->is_awaited = branch->is_awaited || notice.is_awaited;
    if (branch->answer) return OnRepeatedDecision(notice, branch);
    switch (branch->state()) {
      case State::kQueued:
      case State::kVoting:
      case State::kLogging:
        // PA-6: an abort is only noted here, and is carried out once the
        // resource or the log has responded. A commit is ignored, because it is
        // resent (PA-31).
        if (notice.decision == Decision::kAbort) {
          SetAnswer(branch, Decision::kAbort);
          if (branch->state() == State::kVoting)
            out_->interrupts.push_back(notice.txn);
        }
        return;
      case State::kInDoubt:
        if (notice.decision == Decision::kCommit && !CanCommit(*branch))
          return Probe(notice.txn);
        if (notice.decision == Decision::kAbort && !audits_.IsOpenTo(from))
          return Hurry(from);  // PA-43
        if (notice.decision == Decision::kAbort && audits_.has_markers() &&
            branch->inquiries > 1)
          return CheckClaim(notice.txn, branch);
        SetAnswer(branch, notice.decision);
        return Apply(notice.txn, branch);  // PA-9, PA-10
      case State::kOverriding:
        // PA-13: OnVerdictDurable logs the answer, after the verdict.
        return SetAnswer(branch, notice.decision);
      case State::kDecided:
      case State::kApplying:
      case State::kDone:
        SetAnswer(branch, notice.decision);
        WriteResolved(notice.txn, branch);  // PA-13
        return CheckFinished(notice.txn, branch);
    }
  }

  // PA-53: before an abort is applied, an append checks that this process still
  // owns the log. The coordinator may have lost the commit, and during the long
  // wait an operator may have committed the branch with `trivet txn resolve`.
  // That command claims the log, so the append then fails.
  void CheckClaim(const TxnKey& txn, LocalBranch* branch) {
    if (!std::exchange(branch->doubt.checks_claim, true))
      Write(Durability::kForced, owner_, {ParticipantWriteTag::kClaim, txn},
            nullptr);
  }

  void OnClaimChecked(const TxnKey& txn, LocalBranch* branch) {
    if (branch == nullptr || branch->state() != State::kInDoubt) return;
    SetAnswer(branch, Decision::kAbort);
    Apply(txn, branch);
  }

  // Logs the coordinator's decision, if it is known. An abort is written
  // lazily, because a new inquiry yields abort again if the record is lost.
  void WriteResolved(const TxnKey& txn, LocalBranch* branch) {
    if (!branch->answer) return;
    const bool commit = branch->answer == Decision::kCommit;
    Write(commit ? Durability::kForced : Durability::kLazy,
          Resolved{txn, *branch->answer},
          {commit ? ParticipantWriteTag::kResolved : ParticipantWriteTag::kNone,
           txn},
          &branch->resolved_ticket);
    out_->writes.back().is_awaited = branch->is_awaited;  // PA-60
  }

  void OnRepeatedDecision(const DecisionNotice& notice, LocalBranch* branch) {
    // PA-17: a repeated abort needs no action, and one after a commit is stale.
    if (notice.decision == Decision::kAbort) return;
    if (branch->answer == Decision::kCommit)
      return AcknowledgeIfDone(notice.txn, *branch);  // PA-15
    if (!audits_.has_markers() || !branch->IsDone() || branch->verdict) return;
    // PA-44: a commit has arrived for an aborted branch. Either the abort was
    // stale and the branch had already committed, or the commit is lost. Apply
    // finds out which from the branch's marker.
    log_.Retire(&branch->resolved_ticket);
    SetAnswer(branch, Decision::kCommit);
    ApplyAgain(notice.txn, branch);
  }

  void OnUnknownDecision(const TxnKey& txn, Decision decision) {
    if (decision == Decision::kAbort) return audits_.DropHeld(txn);  // PA-22
    if (txn.number < peers_[txn.coordinator].durable) {
      return Acknowledge(txn, true);  // PA-20
    }
    if (!audits_.has_markers()) return Probe(txn);
    LocalBranch* const branch = Add(txn);  // PA-44
    branch->is_recorded = false;
    SetAnswer(branch, Decision::kCommit);
    Apply(txn, branch);
  }

  void Probe(const TxnKey& txn) {
    // PA-21: the log has no yes vote for this commit. Either the log was lost,
    // or a successor cast the vote. A successor would have fenced the log, so
    // writing the LogOwner record again tells which.
    data_loss_ = absl::DataLossError(absl::StrCat(
        "transaction ", txn.number.epoch, ".", txn.number.sequence,
        " was committed with this participant's vote, but its log has no "
        "record of it; the log was lost or replaced"));
    Write(Durability::kForced, owner_, {ParticipantWriteTag::kProbe, txn},
          nullptr);
  }

  void AwaitProbe(const Event& event) {  // PA-34
    const auto* const appended = std::get_if<Appended>(&event);
    if (appended == nullptr) return;
    const absl::Status& status = appended->index.status();
    const std::optional<ParticipantWriteTag> tag =
        log_.TakeAppended(appended->ticket, appended->index.value_or(0));
    if (tag && !status.ok()) return Stop(status);
    if (!tag || tag->kind != ParticipantWriteTag::kProbe) return;
    out_->unlogged_commit = tag->txn;
    out_->loss = std::string(data_loss_.message());
    Stop(absl::DataLossError(internal::WithRunbook(
        internal::runbook::kParticipantDataLost,
        out_->loss + ". Put the current log back, or call RestoreCommit")));
  }

  // --- Applying ------------------------------------------------------------

  void Apply(const TxnKey& txn, LocalBranch* branch) {
    const bool matches_answer = branch->answer == branch->decision();
    // P2: the coordinator or an operator decided, or no yes vote was sent.
    TRIVET_INVARIANT(matches_answer || branch->HasDurableVerdict(), "P2");
    branch->BecomeDecided();
    if (branch->verdict && audits_.HoldVerdict(txn, now_)) return;  // PA-46
    branch->BecomeApplying();
    out_->applies.push_back({txn, branch->decision(), branch->work});
  }

  // REQUIRES: the branch is kDone, and Apply does not need its work.
  void ApplyAgain(const TxnKey& txn, LocalBranch* branch) {
    peers_[txn.coordinator].finished.erase(txn.number);
    log_.Retire(&branch->prepared_ticket);
    branch->since = now_;
    ++in_flight_;
    Apply(txn, branch);
  }

  void On(const ApplyReturned& returned) {
    const TxnKey& txn = returned.txn;
    LocalBranch* const branch = Find(txn);
    if (branch == nullptr || branch->state() != State::kApplying) return;
    if (IsDeposedBy(returned.status)) return Stop(returned.status);
    branch->apply_error = returned.status;
    if (absl::IsDataLoss(returned.status)) audits_.Want(txn.coordinator, now_);
    if (!returned.status.ok()) {  // PA-14
      branch->BecomeDecided();
      branch->retry_at =
          AfterBackoff(options_.apply_retry_min, ApplyPauseMax(returned.status),
                       branch->retries++);
      return timers_.Arm(branch->retry_at, txn, IsCurrent());
    }
    if (listing_) finished_during_scan_.insert(txn);
    branch->BecomeDone();
    log_.MarkSpent(branch->prepared_ticket);
    --in_flight_;
    if (branch->verdict || branch->answer == Decision::kCommit) {
      if (branch->resolved_ticket == 0) WriteResolved(txn, branch);  // PA-9
      Write(Durability::kLazy, Applied{txn}, {}, nullptr);
      AcknowledgeIfDone(txn, *branch);
      audits_.Want(txn.coordinator, now_ + options_.inquire_min);
      if (!branch->verdict) audits_.SetLastCommit(txn);
    } else if (branch->prepared_ticket != 0) {  // PA-10
      WriteResolved(txn, branch);
    }
    CheckFinished(txn, branch);
  }

  // The pause is shorter during an outage of the resource, so that the branch
  // releases its locks soon after the outage has ended.
  absl::Duration ApplyPauseMax(const absl::Status& error) const {
    return absl::IsUnavailable(error) ? std::min(options_.apply_retry_max,
                                                 20 * options_.apply_retry_min)
                                      : options_.apply_retry_max;
  }
  absl::Duration DoubtPauseMax() const {
    return std::min(options_.inquire_max, 2 * options_.inquire_min);
  }

  // --- In doubt ------------------------------------------------------------

  void Inquire(const TxnKey& txn, LocalBranch* branch) {  // PA-11
    Send(txn.coordinator, DecisionInquiry{txn});
    ArmInquiry(txn, branch);
  }

  void ArmInquiry(const TxnKey& txn, LocalBranch* branch) {
    branch->inquire_at = AfterBackoff(options_.inquire_min, DoubtPauseMax(),
                                      branch->inquiries++);
    timers_.Arm(branch->inquire_at, txn, IsCurrent());
  }

  void On(ResolveRequested resolve) {  // PA-12
    LocalBranch* const branch = Find(resolve.txn);
    if (branch == nullptr || branch->state() != State::kInDoubt) return;
    if (resolve.decision == Decision::kCommit && !CanCommit(*branch)) return;
    branch->BecomeOverriding(now_, resolve.decision);
    Write(Durability::kForced, Heuristic{resolve.txn, resolve.decision},
          {ParticipantWriteTag::kHeuristic, resolve.txn},
          &branch->heuristic_ticket);
  }

  void On(ForgetRequested forget) {  // PA-28
    LocalBranch* const branch = Find(forget.txn);
    const bool answered = branch != nullptr && branch->HasDurableVerdict() &&
                          branch->answer && !branch->forgotten;
    if (!answered) return;
    branch->forgotten = true;
    Write(Durability::kLazy, Forgotten{forget.txn}, {},
          &branch->forgotten_ticket);
    CheckFinished(forget.txn, branch);
  }

  // --- Log completions ------------------------------------------------------

  // A branch is never dropped while its Prepared or Heuristic is in flight.
  void On(const Appended& appended) {
    const std::optional<ParticipantWriteTag> tag =
        log_.TakeAppended(appended.ticket, appended.index.value_or(0));
    if (!tag) return;
    if (!appended.index.ok()) {
      // PA-24: the record may or may not be in the log.
      return Stop(appended.index.status());
    }
    switch (tag->kind) {
      case ParticipantWriteTag::kPrepared:
        return OnPreparedDurable(tag->txn, Find(tag->txn));
      case ParticipantWriteTag::kResolved:
        return OnResolvedAppended(tag->txn, Find(tag->txn));
      case ParticipantWriteTag::kHeuristic:
        return OnVerdictDurable(tag->txn, Find(tag->txn));
      case ParticipantWriteTag::kHorizon:
        return OnHorizonDurable(*tag);
      case ParticipantWriteTag::kClaim:
        return OnClaimChecked(tag->txn, Find(tag->txn));
      case ParticipantWriteTag::kProbe:
      case ParticipantWriteTag::kNone:
        return;
    }
  }

  void OnPreparedDurable(const TxnKey& txn, LocalBranch* branch) {
    if (branch->answer) return Apply(txn, branch);       // PA-7
    branch->BecomeInDoubt(now_, /*may_vote_yes=*/true);  // PA-4
    SendYes(txn, *branch);
    ArmInquiry(txn, branch);
  }

  void OnResolvedAppended(const TxnKey& txn, LocalBranch* branch) {
    branch->answer_durable = true;
    AcknowledgeIfDone(txn, *branch);  // PA-9
    CheckFinished(txn, branch);
  }

  void OnVerdictDurable(const TxnKey& txn, LocalBranch* branch) {  // PA-12
    branch->BecomeDecided();
    Apply(txn, branch);
    WriteResolved(txn, branch);  // PA-13
  }

  // PA-35: a resource with a fence reports a successor with kAborted. From any
  // other resource, kAborted is an ordinary error.
  bool IsDeposedBy(const absl::Status& resource_status) const {
    return has_fence_ && absl::IsAborted(resource_status);
  }

  void Stop(absl::Status why) {
    if (absl::IsAborted(why)) {
      why = absl::AbortedError(absl::StrCat(
          "deposed by a later Open of this participant: ", why.message()));
    }
    stopped_ = true;
    out_->stopped = std::move(why);
  }

  // --- Scans ---------------------------------------------------------------

  void Scan() {
    out_->list_prepared = true;
    listing_ = true;
    scan_at_ = MonotonicTime::InfiniteFuture();
    for (const auto& [coordinator, peer] : peers_)
      audits_.AddCoordinator(coordinator);
    audits_.OnScanBegun(now_, FindGoneCoordinators());
  }

  void On(Listed listed) {
    if (listed.audited) return OnAudited(*listed.audited);
    if (!std::exchange(listing_, false)) return;
    scan_error_ = listed.prepared.status();
    if (IsDeposedBy(scan_error_)) return Stop(scan_error_);
    const bool holds_requests = audits_.awaits_scan();
    if (listed.prepared.ok()) {
      for (const TxnKey& txn : *listed.prepared) {
        if (finished_during_scan_.count(txn) == 0) OnListed(txn);
      }
      audits_.OnScanPassed();
    }
    finished_during_scan_.clear();
    scan_at_ = now_ + (audits_.awaits_scan() ? options_.inquire_min
                                             : options_.orphan_scan);
    if (!scan_error_.ok())
      scan_at_ = std::min(scan_at_, now_ + DoubtPauseMax());
    if (!holds_requests) return;
    for (const auto& [coordinator, peer] : peers_) Release(coordinator, peer);
  }

  void OnListed(const TxnKey& txn) {
    if (LocalBranch* const known = Find(txn)) {
      // PA-41: the resource still has a finished branch prepared. Either its
      // data was restored from a backup, or the process crashed before it had
      // applied an operator's verdict.
      if (known->IsDone() &&
          (audits_.has_markers() || known->decision() == Decision::kAbort))
        ApplyAgain(txn, known);
      return;
    }
    LocalBranch* const branch = Add(txn);
    branch->is_recorded = false;
    if (audits_.IsPassedCommit(txn)) {  // PA-41
      SetAnswer(branch, Decision::kCommit);
      return Apply(txn, branch);
    }
    // PA-23: the branch may have voted yes before the log lost its record, so
    // only the coordinator can decide it.
    branch->BecomeInDoubt(now_, /*may_vote_yes=*/false);
    audits_.Distrust(txn.coordinator, now_);
    Inquire(txn, branch);
  }

  // --- Audits --------------------------------------------------------------

  // PA-43: holds `request` back until a scan and an audit have passed, or votes
  // no if one of them has failed.
  void Hold(PrepareRequest request, const Peer& peer) {
    const TxnKey txn = request.txn;
    Hurry(txn.coordinator);
    const absl::Status held =
        audits_.Hold(std::move(request), peer.received, scan_error_);
    if (!held.ok()) SendVote(txn, {Vote::kNo, std::string(held.message())});
  }

  void Hurry(PeerId coordinator) {
    if (audits_.Hurry(coordinator, now_)) SendHorizonRequest(coordinator);
  }

  // Handles the held requests again, after a scan or an audit has returned. If
  // the coordinator is now trusted, also repeats the inquiries for the branches
  // in doubt. Their earlier aborts were ignored, because those could have come
  // from an outdated log.
  void Release(PeerId coordinator, const Peer& peer) {
    for (auto& [number, request] : audits_.TakeHeld(coordinator)) {
      if (number >= peer.received) OnMessage(coordinator, request);
    }
    if (!audits_.IsOpenTo(coordinator)) return;
    for (const Doubt& doubt : InDoubt()) {
      if (doubt.txn.coordinator == coordinator)
        Send(coordinator, DecisionInquiry{doubt.txn});
    }
  }

  void OnAudited(const Audited& audited) {
    const PeerId coordinator = audited.coordinator;
    if (!audits_.IsInResource(coordinator)) return;
    if (IsDeposedBy(audited.result.status()))
      return Stop(audited.result.status());
    if (audited.result.ok() && !audited.result->finding.empty()) {  // PA-45
      // If the coordinator's log has lost commits, make the coordinator stop
      // (CO-35). It would otherwise abort their branches at other participants.
      const TxnNumber seen = audited.result->seen;
      if (audits_.IsAheadOfStatement(coordinator, seen))
        Send(coordinator, HorizonRequest{coordinator, seen});
      out_->loss = audited.result->finding;
      return Stop(internal::ErrorOfFinding(out_->loss, /*own_remedy=*/nullptr));
    }
    const bool was_open = audits_.IsOpenTo(coordinator);
    for (const TxnKey& waived :
         audits_.OnAudited(coordinator, audited.result, now_))
      Apply(waived, Find(waived));
    if (!was_open) Release(coordinator, peers_[coordinator]);
    if (const auto term = audits_.TakePassedTerm(coordinator))
      Send(coordinator, HorizonNotice{coordinator, *term});  // PA-54
  }

  void RunAudit(PeerId coordinator, AuditRequest request) {
    for (const auto& [txn, branch] : branches_) {
      if (txn.coordinator != coordinator || branch->IsDone()) continue;
      request.advance_to = std::min(request.advance_to, txn.number);
      if (absl::IsDataLoss(branch->apply_error))
        request.lost.push_back(txn.number);
    }
    std::sort(request.lost.begin(), request.lost.end());
    out_->audits.push_back({coordinator, std::move(request)});
  }

  // --- Horizons ------------------------------------------------------------

  void OnMessage(PeerId from, HorizonNotice& notice) {
    if (from != notice.coordinator) return;
    ObserveHorizon(from, notice.horizon);
    if (auto request = audits_.OnStatement(std::move(notice)))
      RunAudit(from, *std::move(request));
  }

  void OnMessage(PeerId from, const HorizonRequest& request) {  // PA-54
    if (from != request.coordinator || !request.seen.has_value()) return;
    if (audits_.WantForTerm(from, *request.seen, now_))
      Send(from, HorizonNotice{from, *request.seen});
  }

  // Messages meant for coordinators are ignored.
  void OnMessage(PeerId, const VoteReply&) {}
  void OnMessage(PeerId, const DecisionAck&) {}
  void OnMessage(PeerId, const DecisionInquiry&) {}

  // --- Time ----------------------------------------------------------------

  void On(Ticked) {
    TxnKey txn;
    while (timers_.PopDue(now_, IsCurrent(), &txn)) {
      LocalBranch* const branch = Find(txn);
      if (branch->retry_at <= now_) Apply(txn, branch);
      if (branch->inquire_at <= now_) {
        Inquire(txn, branch);
      }
    }
    TickHorizons();
    if (scan_at_ <= now_) Scan();
  }

  // --- Effects -------------------------------------------------------------

  void AcknowledgeIfDone(const TxnKey& txn, const LocalBranch& branch) {
    if (branch.answer_durable && branch.IsDone())
      Acknowledge(txn, branch.answer_durable && branch.IsDone());
  }

  void Acknowledge(const TxnKey& txn, bool is_done) {
    // P3: an ack is sent only after Apply has returned OK, and Resolved or a
    // horizon above it is durable.
    TRIVET_INVARIANT(is_done, "P3");
    Send(txn.coordinator, DecisionAck{txn});
  }

  const bool has_fence_;
  bool started_ = false;
  bool stopped_ = false;
  // The error with which the participant stops, unless the append of Probe
  // shows that it was deposed instead (PA-21).
  absl::Status data_loss_;
  absl::Status scan_error_;
  MonotonicTime scan_at_ = MonotonicTime::InfiniteFuture();
  Effects* out_ = nullptr;  // Valid during Step.
};

void TxnEffects::Clear() {
  writes.clear();
  messages.clear();
  trim_before = 0;
  stopped.reset();
  loss.clear();
}

void ParticipantMachine::Effects::Clear() {
  TxnEffects::Clear();
  prepares.clear();
  applies.clear();
  list_prepared = false;
  audits.clear();
  interrupts.clear();
  unlogged_commit.reset();
}

ParticipantMachine::ParticipantMachine(const RoleIdentity& self,
                                       ParticipantOptions options,
                                       uint64_t jitter_seed,
                                       absl::Span<const LoggedRecord> recovered)
    : impl_(std::make_unique<Impl>(self, options, jitter_seed, recovered)) {}
ParticipantMachine::~ParticipantMachine() = default;
ParticipantMachine::ParticipantMachine(ParticipantMachine&&) noexcept = default;
ParticipantMachine& ParticipantMachine::operator=(
    ParticipantMachine&&) noexcept = default;

void ParticipantMachine::Step(MonotonicTime now, Event&& event,
                              Effects* effects) {
  impl_->Step(now, std::move(event), effects);
}
MonotonicTime ParticipantMachine::NextWakeup() const {
  return impl_->NextWakeup();
}
std::vector<ParticipantMachine::Doubt> ParticipantMachine::InDoubt() const {
  return impl_->InDoubt();
}
bool ParticipantMachine::IsInDoubt(const TxnKey& txn) const {
  return impl_->IsInDoubt(txn);
}
std::vector<ParticipantMachine::Verdict> ParticipantMachine::Verdicts() const {
  return impl_->Verdicts();
}
std::vector<PendingBranch> ParticipantMachine::Unfinished() const {
  return impl_->Unfinished();
}
absl::Status ParticipantMachine::scan_error() const {
  return impl_->scan_error();
}
std::vector<ParticipantMachine::Audited> ParticipantMachine::FailedAudits()
    const {
  return impl_->FailedAudits();
}
bool ParticipantMachine::awaits_host() const { return impl_->awaits_host(); }
size_t ParticipantMachine::in_flight() const { return impl_->in_flight(); }
size_t ParticipantMachine::remembered() const { return impl_->remembered(); }
size_t ParticipantMachine::remembered_max() const {
  return impl_->remembered_max();
}

TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Labels such as CO-1 refer to rows of the state table in src/txn/DESIGN.md.

#include "trivet/txn/coordinator_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/internal/backoff.h"
#include "src/internal/invariant.h"
#include "src/txn/assumptions.h"
#include "src/txn/audit/audit_round.h"
#include "src/txn/below_horizon.h"
#include "src/txn/coordinator/coordinator_state.h"
#include "src/txn/request_checks.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::BackoffDelay;
using internal::CoordinatorTxn;
using internal::CoordinatorWriteTag;
using internal::Member;

class CoordinatorMachine::Impl : private internal::CoordinatorState {
 public:
  Impl(RoleIdentity self, CoordinatorOptions options, uint64_t jitter_seed,
       absl::Span<const LoggedRecord> recovered)
      : CoordinatorState(std::move(self), options.max_in_flight, recovered),
        options_(std::move(options)),
        random_(jitter_seed),
        audit_round_(counts_.participants()) {
    TRIVET_INVARIANT(options_.Validate().ok(), "REQUIRES of the constructor");
  }

  void Step(MonotonicTime now, Event&& event, Effects* effects) {
    now_ = now;
    out_ = effects;
    if (!std::exchange(started_, true)) Start();
    std::visit(
        [this](auto&& alternative) {
          On(std::forward<decltype(alternative)>(alternative));
        },
        std::move(event));
    if (stopped_) return;  // CO-26
    if (audit_round_.is_running()) AdvanceAuditRound();
    if (log_.CompactionIsDue(/*piggyback=*/false)) Compact();
    if (const LogIndex trim = log_.TrimBefore(); trim > trimmed_) {
      trimmed_ = out_->trim_before = trim;
    }
  }

  MonotonicTime NextWakeup() {
    if (!started_) return MonotonicTime::InfinitePast();
    if (stopped_) return MonotonicTime::InfiniteFuture();
    return std::min(timers_.Earliest(IsCurrent()), audit_round_.next_wakeup());
  }

  size_t in_flight() const { return in_flight_; }

  absl::StatusOr<std::optional<Decision>> OutcomeOf(TxnNumber number) const {
    const CoordinatorTxn* const txn = table_.Find(number);
    if (txn == nullptr) {
      return absl::NotFoundError(absl::StrCat("transaction ", number.epoch, ".",
                                              number.sequence,
                                              " is not retained"));
    }
    if (!txn->decided_durable) return std::optional<Decision>();
    return std::optional<Decision>(Decision::kCommit);
  }

  std::vector<TxnNumber> Untold() const {
    std::vector<TxnNumber> untold;
    table_.ForEach([&](TxnNumber number, const CoordinatorTxn& txn) {
      if (txn.decided_durable && !txn.ReportedOrForgotten())
        untold.push_back(number);
    });
    return untold;
  }

  std::vector<PendingBranch> Unfinished() const {
    std::vector<PendingBranch> pending;
    table_.ForEach([&](TxnNumber number, const CoordinatorTxn& txn) {
      if (txn.state != State::kCommitting) return;
      for (const Member& member : txn.members) {
        if (member.vote != Vote::kYes || member.acked) continue;
        pending.push_back({Key(number), UnfinishedBranch::kUnacknowledged,
                           member.participant, txn.committing_since});
      }
    });
    return pending;
  }

 private:
  using State = CoordinatorTxn::State;

  // --- Beginning -----------------------------------------------------------

  void Start() {
    if (identity_ticket_ == 0) {  // CO-20
      Write(Durability::kForced, LogIdentity{LogId()},
            {CoordinatorWriteTag::kLogIdentity, {}}, &identity_ticket_);
    }
    table_.ForEach([this](TxnNumber number, CoordinatorTxn& txn) {  // CO-19
      BeginCommitting(number, &txn);
    });
  }

  void On(Begun begun) {
    if (absl::Status refusal = Admit(begun); !refusal.ok()) {
      out_->refused.push_back({begun.call, std::move(refusal)});
      return;
    }
    const TxnNumber number = table_.Next();
    CoordinatorTxn* const txn = table_.Begin();  // CO-1
    ++in_flight_;
    txn->call = begun.call;
    txn->key = std::move(begun.key);
    txn->is_look_up = begun.is_look_up;
    if (!begun.trace.empty()) txn->trace = std::move(begun.trace);
    txn->is_observed = begun.is_observed;
    if (Observed* const step = Observe(Observed::kBegin, number, *txn)) {
      step->key = txn->key;
      step->trace = txn->trace;
    }
    txn->deadline = begun.deadline;
    txn->await_until = begun.await_until;
    txn->missing_votes = begun.shares.size();
    txn->members.reserve(begun.shares.size());
    for (Share& share : begun.shares) {
      Member& member = txn->members.emplace_back();
      member.participant = share.participant;
      member.bytes = std::move(share.work);
      Pin(share.participant, number);
    }
    RequestVotes(number, txn);
  }

  absl::Status Admit(const Begun& begun) {  // CO-25
    if (stopped_) {
      return absl::FailedPreconditionError(
          absl::StrCat("the coordinator has stopped: ", stopped_->ToString()));
    }
    absl::Status valid =
        internal::CheckBranchCount(begun.shares.size(), options_.max_branches);
    absl::InlinedVector<PeerId, 8> names;
    names.reserve(begun.shares.size());
    for (size_t i = 0; i < begun.shares.size() && valid.ok(); ++i) {
      names.push_back(begun.shares[i].participant);
      valid = internal::CheckWorkSize(i, begun.shares[i].work.size(),
                                      options_.max_work_bytes);
    }
    if (!valid.ok()) return valid;
    std::sort(names.begin(), names.end());
    if (std::adjacent_find(names.begin(), names.end()) != names.end()) {
      return absl::InvalidArgumentError(
          absl::StrCat("branches has ", names.size(),
                       " entries with a duplicate participant; merge its work "
                       "into one branch"));
    }
    if (in_flight_ >= options_.max_in_flight) {
      return absl::ResourceExhaustedError(absl::StrCat(
          in_flight_, " transactions are in flight; max_in_flight is ",
          options_.max_in_flight));
    }
    return absl::OkStatus();
  }

  // Requests the missing votes and arms the resend timer. Sends nothing until
  // the log id is durable: a crash could otherwise leave participants in doubt
  // about a coordinator name that no longer exists.
  void RequestVotes(TxnNumber number, CoordinatorTxn* txn) {
    MonotonicTime resend_at = MonotonicTime::InfiniteFuture();
    if (identity_durable_) {
      for (const Member& member : txn->members) {
        if (member.vote) continue;
        PrepareRequest request{Key(number), Horizon(member.participant),
                               member.bytes, txn->key,
                               txn->is_look_up};  // CO-29
        if (!txn->key.empty() && !txn->is_look_up)
          request.after = UnackedAt(member.participant);  // CO-36
        if (!txn->trace.empty()) request.trace = txn->trace;
        Send(member.participant, std::move(request));
      }
      resend_at = NextResend(txn);
    }
    Arm(number, txn, std::min(txn->deadline, resend_at));
  }

  // --- Votes ---------------------------------------------------------------

  void On(const Received& received) {
    if (stopped_) return;
    std::visit([&](const auto& m) { OnMessage(received.from, m); },
               received.message);
  }

  void OnMessage(PeerId from, const VoteReply& reply) {
    if (reply.txn.coordinator != self_.self) return;
    const TxnNumber number = reply.txn.number;
    CoordinatorTxn* const txn = table_.Find(number);
    Member* const member = txn == nullptr ? nullptr : txn->Find(from);
    if (txn != nullptr && txn->state == State::kPreparing) {
      const bool first = member != nullptr && !member->vote;
      // CO-6: the deadline's timer may be late, as after a suspension.
      if (first && reply.vote.kind != Vote::kNo && now_ >= txn->deadline)
        return TimeOut(number, txn);
      if (first) CountVote(number, txn, member, reply.vote);
    } else if (reply.vote.kind == Vote::kYes) {
      AnswerInquiry(from, number, txn, member);
    }
  }

  void CountVote(TxnNumber number, CoordinatorTxn* txn, Member* member,
                 const Vote& vote) {
    // C5: only the first vote of a participant counts.
    TRIVET_INVARIANT(!member->vote, "C5");
    member->vote = vote.kind;
    if (Observed* const step = Observe(Observed::kVote, number, *txn)) {
      step->participant = member->participant;
      step->vote = vote;
    }
    if (vote.kind == Vote::kNo && vote.cause == Vote::kPastThisId) {
      return OnBelowHorizon(number, txn);
    }
    const bool is_no = vote.kind == Vote::kNo;
    // CO-33: a refusal does not abort the transaction yet, because another
    // participant's vote may show that the key has already committed.
    const bool may_hide_commit =
        vote.is_refusal && !txn->key.empty() && vote.cause != Vote::kOtherWork;
    if (is_no && !may_hide_commit) {
      return AbortForVote(number, txn, member->participant, vote);  // CO-4
    }
    member->bytes = is_no ? vote.reason : vote.result;
    member->refusal_code = vote.refusal_code;
    member->cause = vote.cause;
    --txn->missing_votes;  // CO-2
    if (txn->missing_votes == 0) Decide(number, txn);
  }

  void AbortForVote(TxnNumber number, CoordinatorTxn* txn, PeerId voter,
                    const Vote& no) {
    const bool key_has_committed =
        no.is_refusal && !txn->key.empty() &&
        (no.cause == Vote::kOtherWork ||
         std::any_of(
             txn->members.begin(), txn->members.end(),
             [](const Member& m) { return m.vote == Vote::kReadOnly; }));
    // A refusal keeps the handler's own message, even an empty one.
    const bool is_unexplained = no.reason.empty() && !no.is_refusal;
    Abort(number, txn, is_unexplained ? "a participant voted no" : no.reason);
    out_->finished.back().is_refusal = no.is_refusal;  // CO-32
    out_->finished.back().no_voter = voter;
    out_->finished.back().obstacle = no.obstacle;
    out_->finished.back().refusal_code = no.refusal_code;
    out_->finished.back().cause = no.cause;
    out_->finished.back().key_has_committed = key_has_committed;
  }

  // Handles a no vote that says that the participant is already past this id.
  // This machine never sends a horizon above a Preparing transaction, so some
  // other term of the coordinator has used the id.
  void OnBelowHorizon(TxnNumber number, CoordinatorTxn* txn) {
    Abort(number, txn,
          "a participant is past this id: the coordinator was deposed, or its "
          "log is outdated");
    Probe(number);
  }

  // CO-27: another term of this coordinator has issued `number`. It is either a
  // successor, or an earlier term whose records the log has lost. An append
  // tells which, because a successor would have fenced the log. If the append
  // succeeds, its record keeps the coordinator from restarting on this log.
  void Probe(TxnNumber number) {
    if (std::exchange(probing_, true)) return;
    Write(Durability::kForced, HorizonPassed{self_.self, number},
          {CoordinatorWriteTag::kOutdated, number}, nullptr);
  }

  static CommitDecided CommitOf(const TxnKey& key, const CoordinatorTxn& txn) {
    CommitDecided record{key, {}};
    record.yes_voters.reserve(txn.members.size());
    for (const Member& member : txn.members) {
      if (member.vote == Vote::kYes) {
        record.yes_voters.push_back(member.participant);
      }
    }
    return record;
  }

  // REQUIRES: every member has voted.
  void Decide(TxnNumber number, CoordinatorTxn* txn) {
    if (const Member* const member = txn->FindRefuser()) {  // CO-33
      Vote refusal = Vote::Refusal(member->bytes, member->refusal_code);
      refusal.cause = member->cause;
      return AbortForVote(number, txn, member->participant, refusal);
    }
    CommitDecided record = CommitOf(Key(number), *txn);
    txn->unacked = record.yes_voters.size();
    if (txn->unacked == 0) {  // CO-3: all voted read-only.
      ReportOutcome(number, txn, Decision::kCommit, "");
      out_->finished.back().key_has_committed = !txn->key.empty();
      return Drop(number, txn);
    }
    // CO-30: with a key, read-only means that the work was done before.
    if (!txn->key.empty() && txn->unacked < txn->members.size()) {
      Abort(
          number, txn,
          "only some participants have committed this key: it was used for "
          "other branches, has begun to expire, or a participant has lost it");
      out_->finished.back().is_refusal = true;
      out_->finished.back().key_has_committed = true;
      return;
    }
    txn->state = State::kDeciding;  // CO-9
    Disarm(txn);
    counts_.Add(record);
    Write(Durability::kForced, std::move(record),
          {CoordinatorWriteTag::kCommitDecided, number}, &txn->decided_ticket);
  }

  // --- Aborts --------------------------------------------------------------

  void On(AbortRequested abort) {
    std::optional<TxnNumber> found;
    table_.ForEach([&](TxnNumber number, const CoordinatorTxn& txn) {
      const bool in_time = txn.state == State::kPreparing;
      if (txn.call == abort.call && in_time) {
        found = number;
      }
    });
    if (stopped_ || !found) return;                         // CO-10: too late.
    Abort(*found, table_.Find(*found), "abort requested");  // CO-5
  }

  // An abort is not logged, because a transaction without a record counts as
  // aborted. Each participant that may have voted yes is notified only once,
  // since it sends an inquiry if the notice is lost.
  void Abort(TxnNumber number, CoordinatorTxn* txn, std::string reason) {
    ReportOutcome(number, txn, Decision::kAbort, std::move(reason));
    if (identity_durable_) {
      // No PrepareRequest is sent before the log's id is durable, so until then
      // no participant needs the abort.
      for (const Member& member : txn->members) {
        if (!member.vote || member.vote == Vote::kYes) {
          SendAbort(member.participant, number, txn, &member);
        }
      }
    }
    Drop(number, txn);
  }

  // --- Log completions ------------------------------------------------------

  void On(const Appended& appended) {
    const std::optional<CoordinatorWriteTag> tag =
        log_.TakeAppended(appended.ticket, appended.index.value_or(0));
    if (!tag) return;
    // A transaction stays in kDeciding until its CommitDecided completes.
    CoordinatorTxn* const deciding =
        tag->kind == CoordinatorWriteTag::kCommitDecided
            ? table_.Find(tag->number)
            : nullptr;
    if (!appended.index.ok() || stopped_) {
      return OnAppendFailed(appended.index.status(), tag->number, deciding);
    }
    if (tag->kind == CoordinatorWriteTag::kLogIdentity) OnIdentityDurable();
    if (tag->kind == CoordinatorWriteTag::kOutdated) {  // CO-28
      out_->loss = internal::DescribeOutdatedLog(tag->number);
      Stop(internal::OutdatedLogError(tag->number));
    }
    if (deciding != nullptr) OnDecisionDurable(tag->number, deciding);
  }

  void OnIdentityDurable() {
    identity_durable_ = true;
    table_.ForEach([this](TxnNumber number, CoordinatorTxn& txn) {
      if (txn.state == State::kPreparing) RequestVotes(number, &txn);
    });
  }

  // CO-11: the transaction has committed, now that its record is durable.
  void OnDecisionDurable(TxnNumber number, CoordinatorTxn* txn) {
    txn->state = State::kCommitting;
    txn->decided_durable = true;
    txn->await_until = std::min(txn->await_until, now_ + internal::kAckWaitMax);
    txn->is_awaited = now_ < txn->await_until;  // CO-38
    ReportOutcome(number, txn, Decision::kCommit, "");
    for (const Member& member : txn->members) {
      if (member.vote == Vote::kReadOnly) Unpin(member.participant, number);
    }
    BeginCommitting(number, txn);
  }

  // `txn` is the transaction waiting for this append, or null.
  void OnAppendFailed(const absl::Status& status, TxnNumber number,
                      CoordinatorTxn* txn) {
    if (!stopped_) Stop(status);
    if (txn == nullptr) return;
    if (absl::IsAborted(status)) {  // CO-12: fenced, so never written.
      ReportOutcome(number, txn, Decision::kAbort,
                    "the coordinator was deposed");
      Drop(number, txn);
    } else {  // CO-13: the record may have been written.
      ReportOutcome(number, txn, std::nullopt,
                    "the log failed; the outcome is unknown");
    }
  }

  // Aborts the transactions in kPreparing, which have issued no CommitDecided.
  // Those in kDeciding are reported when their own append completes.
  void Stop(const absl::Status& why) {
    stopped_ = why;
    out_->stopped = why;
    std::vector<TxnNumber> preparing;
    table_.ForEach([&](TxnNumber number, CoordinatorTxn& txn) {
      if (txn.state == State::kPreparing) preparing.push_back(number);
      ReleaseCaller(&txn);
    });
    for (const TxnNumber number : preparing) {
      CoordinatorTxn* const txn = table_.Find(number);
      ReportOutcome(number, txn, Decision::kAbort, "the coordinator stopped");
      Drop(number, txn);
    }
  }

  // --- Committing ----------------------------------------------------------

  void BeginCommitting(TxnNumber number, CoordinatorTxn* txn) {
    txn->committing_since = now_;
    for (const Member& member : txn->members) {
      if (member.vote == Vote::kYes)
        AddLatest(number, &unacked_[member.participant]);
    }
    ResendCommit(number, txn);
  }

  // Notifies the yes-voters that have not acknowledged, and arms the timer.
  void ResendCommit(TxnNumber number, CoordinatorTxn* txn) {
    for (const Member& member : txn->members) {
      if (member.vote == Vote::kYes && !member.acked) {
        SendCommit(member.participant, number, *txn);
      }
    }
    const MonotonicTime due = NextResend(txn);
    Arm(number, txn, txn->is_awaited ? std::min(due, txn->await_until) : due);
  }

  // CO-38: ends the caller's wait for the acks, if the caller is waiting.
  void ReleaseCaller(CoordinatorTxn* txn) {
    if (std::exchange(txn->is_awaited, false))
      out_->released.push_back(txn->call);
  }

  void OnMessage(PeerId from, const DecisionAck& ack) {
    if (ack.txn.coordinator != self_.self) return;
    const TxnNumber number = ack.txn.number;
    CoordinatorTxn* const txn = table_.Find(number);
    if (txn == nullptr || txn->state != State::kCommitting) return;
    Member* const member = txn->Find(from);
    if (member == nullptr || member->vote != Vote::kYes || member->acked) {
      return;
    }
    member->acked = true;  // CO-14
    if (Observed* const step = Observe(Observed::kApplied, number, *txn))
      step->participant = from;
    Unpin(from, number);
    unacked_[from].erase(number);
    if (--txn->unacked == 0) {
      --in_flight_;
      Disarm(txn);
      ReleaseCaller(txn);
      EndIfDone(number, txn);
    }
  }

  void EndIfDone(TxnNumber number, CoordinatorTxn* txn) {
    if (txn->unacked > 0 || !txn->ReportedOrForgotten()) return;
    Write(Durability::kLazy, Ended{Key(number)}, {}, nullptr);
    Drop(number, txn);
  }

  void On(ForgetRequested forget) {
    if (stopped_) return;
    CoordinatorTxn* const txn = table_.Find(forget.number);
    if (txn == nullptr || txn->state != State::kCommitting) return;  // CO-22
    if (std::exchange(txn->forgotten, true)) return;
    if (txn->unacked > 0) {  // CO-21
      Write(Durability::kLazy, Forgotten{Key(forget.number)}, {},
            &txn->forgotten_ticket);
    }
    EndIfDone(forget.number, txn);
  }

  // --- Inquiries ------------------------------------------------------------

  void OnMessage(PeerId from, const DecisionInquiry& inquiry) {
    if (inquiry.txn.coordinator != self_.self) return;
    const TxnNumber number = inquiry.txn.number;
    CoordinatorTxn* const txn = table_.Find(number);
    AnswerInquiry(from, number, txn,
                  txn == nullptr ? nullptr : txn->Find(from));
  }

  // A late yes vote counts as an inquiry.
  void AnswerInquiry(PeerId to, TxnNumber number, const CoordinatorTxn* txn,
                     const Member* member) {
    if (txn == nullptr) {
      // CO-18: the number is a successor's, or has not been used yet.
      if (number >= table_.Next()) return;
      // Do not presume an abort while the log may have lost commits.
      if (probing_) return;
      if (number.epoch < self_.epoch && audit_round_.Hold(to, number, now_))
        return;                                     // CO-37
      SendAbort(to, number, nullptr, nullptr);      // CO-17
    } else if (txn->state != State::kCommitting) {  // CO-8
      // Undecided, so there is no answer yet.
    } else if (member != nullptr && member->vote == Vote::kYes) {
      SendCommit(to, number, *txn);  // CO-15
    } else {  // CO-16: the sender has no part in the commit.
      SendAbort(to, number, txn, member);
    }
  }

  // CO-37: asks the participants for their audits. Once the round is over,
  // answers the inquiries that were held back.
  void AdvanceAuditRound() {
    for (const PeerId participant : audit_round_.Advance(now_))
      Send(participant, HorizonRequest{self_.self, FirstOfEpoch()});
    for (const auto& [from, number] : audit_round_.TakeIfOver())
      AnswerInquiry(from, number, nullptr, nullptr);
  }

  void OnMessage(PeerId from, const HorizonNotice& notice) {
    if (notice.coordinator == self_.self && notice.horizon == FirstOfEpoch())
      audit_round_.NoteAuditPassed(from);
  }

  TxnNumber FirstOfEpoch() const { return {self_.epoch, 1}; }

  void OnMessage(PeerId from, const HorizonRequest& request) {
    if (request.coordinator != self_.self) return;
    if (!request.seen.has_value()) {
      return Send(from, HorizonNotice{self_.self, Horizon(from)});  // CO-23
    }
    if (*request.seen > table_.Next()) Probe(*request.seen);  // CO-35
    if (probing_ || !identity_durable_) return;
    audit_round_.NoteAuditBegun(from);
    if (!counts_.origin().has_value()) Compact();
    Send(from, HorizonNotice{self_.self, Horizon(from),
                             StatementFor(from)});  // CO-34
  }

  // Messages meant for participants are ignored.
  void OnMessage(PeerId, const PrepareRequest&) {}
  void OnMessage(PeerId, const DecisionNotice&) {}

  // --- Time ----------------------------------------------------------------

  void On(Ticked) {
    if (stopped_) return;
    TxnNumber number;
    while (timers_.PopDue(now_, IsCurrent(), &number)) {
      CoordinatorTxn* const txn = table_.Find(number);
      if (txn->state == State::kCommitting) {
        if (now_ >= txn->await_until) ReleaseCaller(txn);
        ResendCommit(number, txn);  // CO-15
      } else if (now_ < txn->deadline) {
        RequestVotes(number, txn);  // CO-7
      } else {
        TimeOut(number, txn);  // CO-6
      }
    }
  }

  void TimeOut(TxnNumber number, CoordinatorTxn* txn) {
    std::vector<PeerId> silent;
    for (const Member& member : txn->members) {
      if (!member.vote) silent.push_back(member.participant);
    }
    Abort(number, txn,
          absl::StrCat("timed out: ", txn->missing_votes, " of ",
                       txn->members.size(), " votes are missing"));
    out_->finished.back().silent = std::move(silent);
  }

  MonotonicTime NextResend(CoordinatorTxn* txn) {
    return now_ + BackoffDelay(options_.resend_min, options_.resend_max,
                               txn->attempt++, random_.Next());
  }

  void Arm(TxnNumber number, CoordinatorTxn* txn, MonotonicTime due) {
    txn->due = due;
    timers_.Arm(due, number, IsCurrent());
  }

  // --- Effects -------------------------------------------------------------

  template <typename Message>
  void Send(PeerId to, Message&& message) {
    // The message is built in place, because g++ 14 falsely warns that the
    // variant in a temporary is uninitialized.
    auto& outgoing = out_->messages.emplace_back();
    outgoing.to = to;
    outgoing.message = std::forward<Message>(message);
  }

  void SendCommit(PeerId to, TxnNumber number, const CoordinatorTxn& txn) {
    // C2: no commit notice before CommitDecided is durable.
    TRIVET_INVARIANT(txn.decided_durable, "C2");
    Send(to, DecisionNotice{Key(number), Decision::kCommit, txn.is_awaited});
  }

  // `txn` and `member` may be null.
  void SendAbort(PeerId to, TxnNumber number, const CoordinatorTxn* txn,
                 const Member* member) {
    const bool yes_voter = member != nullptr && member->vote == Vote::kYes;
    // C1: from CommitDecided durable until Ended, no abort goes to a yes-voter.
    TRIVET_INVARIANT(txn == nullptr || !txn->decided_durable || !yes_voter,
                     "C1");
    // C3: an abort is presumed only for a number that is from an earlier epoch,
    // or that this epoch has already issued.
    TRIVET_INVARIANT(txn != nullptr || number < table_.Next(), "C3");
    Send(to, DecisionNotice{Key(number), Decision::kAbort});
  }

  void Write(Durability durability, TxnRecord record, CoordinatorWriteTag tag,
             uint64_t* live_ticket) {
    uint64_t ticket = log_.Issue(tag);
    out_->writes.push_back({ticket, durability, std::move(record)});
    if (live_ticket != nullptr) {
      *live_ticket = ticket;
    } else {
      log_.Retire(&ticket);
    }
  }

  void Compact() {  // CO-24
    const bool restarts_counts = counts_.MustRestart();
    if (restarts_counts) counts_.Restart(table_.Next());
    log_.BeginCopies();
    Write(Durability::kForced, LogIdentity{LogId()}, {}, &identity_ticket_);
    table_.ForEach([&](TxnNumber number, CoordinatorTxn& txn) {
      if (txn.decided_ticket == 0) return;
      CommitDecided copy = CommitOf(Key(number), txn);
      if (restarts_counts) counts_.Add(copy);
      Write(Durability::kForced, std::move(copy), {}, &txn.decided_ticket);
      if (txn.forgotten_ticket == 0) return;
      Write(Durability::kForced, Forgotten{Key(number)}, {},
            &txn.forgotten_ticket);
    });
    // A participant's name and count take at most twice the room of its name
    // alone. So a record of counts with half of max_branches fits into the log.
    for (TxnRecord& record :
         counts_.ToRecords(self_.self, (options_.max_branches + 1) / 2)) {
      uint64_t until_next_compaction = 0;
      const bool is_live = std::holds_alternative<CommitDecided>(record);
      Write(Durability::kForced, std::move(record), {},
            is_live ? &until_next_compaction : nullptr);
    }
    log_.EndCopies();
  }

  // Adds a step for the observer, and returns it so that the caller can fill in
  // the details. Returns null if `txn` is not observed.
  Observed* Observe(Observed::Kind kind, TxnNumber number,
                    const CoordinatorTxn& txn) {
    if (!txn.is_observed) return nullptr;
    Observed& step = out_->observed.emplace_back();
    step.kind = kind;
    step.number = number;
    return &step;
  }

  // Called exactly once for each transaction that this machine began.
  void ReportOutcome(TxnNumber number, CoordinatorTxn* txn,
                     std::optional<Decision> decision, std::string reason) {
    txn->reported = true;
    if (Observed* const step = Observe(Observed::kDecision, number, *txn)) {
      step->decision = decision;
      step->reason = reason;
    }
    out_->finished.push_back({txn->call, number, decision, std::move(reason)});
    if (decision != Decision::kCommit) return;
    out_->finished.back().is_awaited = txn->is_awaited;
    std::vector<std::string>& results = out_->finished.back().results;  // CO-31
    results.reserve(txn->members.size());
    for (Member& member : txn->members)
      results.push_back(std::move(member.bytes));
  }

  // Erases the transaction and retires its log records.
  void Drop(TxnNumber number, CoordinatorTxn* txn) {
    Observe(Observed::kEnd, number, *txn);
    for (const Member& member : txn->members) {
      Unpin(member.participant, number);
    }
    log_.Retire(&txn->decided_ticket);
    log_.Retire(&txn->forgotten_ticket);
    if (txn->state != State::kCommitting) --in_flight_;
    table_.Erase(number);
  }

  CoordinatorOptions options_;
  internal::SplitMix64 random_;
  internal::AuditRound audit_round_;
  bool started_ = false;
  bool probing_ = false;  // Whether Probe has issued its append (CO-27).
  std::optional<absl::Status> stopped_;
  LogIndex trimmed_ = 1;

  // Valid during Step.
  MonotonicTime now_;
  Effects* out_ = nullptr;
};

void CoordinatorMachine::Effects::Clear() {
  TxnEffects::Clear();
  finished.clear();
  refused.clear();
  observed.clear();
  released.clear();
}

CoordinatorMachine::CoordinatorMachine(RoleIdentity self,
                                       CoordinatorOptions options,
                                       uint64_t jitter_seed,
                                       absl::Span<const LoggedRecord> recovered)
    : impl_(std::make_unique<Impl>(std::move(self), std::move(options),
                                   jitter_seed, recovered)) {}
CoordinatorMachine::~CoordinatorMachine() = default;
CoordinatorMachine::CoordinatorMachine(CoordinatorMachine&&) noexcept = default;
CoordinatorMachine& CoordinatorMachine::operator=(
    CoordinatorMachine&&) noexcept = default;

void CoordinatorMachine::Step(MonotonicTime now, Event&& event,
                              Effects* effects) {
  impl_->Step(now, std::move(event), effects);
}
MonotonicTime CoordinatorMachine::NextWakeup() const {
  return impl_->NextWakeup();
}
size_t CoordinatorMachine::in_flight() const { return impl_->in_flight(); }
absl::StatusOr<std::optional<Decision>> CoordinatorMachine::OutcomeOf(
    TxnNumber number) const {
  return impl_->OutcomeOf(number);
}
std::vector<TxnNumber> CoordinatorMachine::Untold() const {
  return impl_->Untold();
}
std::vector<PendingBranch> CoordinatorMachine::Unfinished() const {
  return impl_->Unfinished();
}

TRIVET_NAMESPACE_END
}  // namespace trivet

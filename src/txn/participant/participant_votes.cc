// SPDX-License-Identifier: Apache-2.0
//
// The votes that a participant sends: its own no votes, and its checks of the
// resource's vote. Labels such as PA-2 refer to rows of the state table in
// src/txn/DESIGN.md.

#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "absl/container/btree_set.h"
#include "absl/strings/str_cat.h"
#include "src/internal/invariant.h"
#include "src/txn/participant/local_branch.h"
#include "src/txn/participant/participant_state.h"
#include "src/txn/vote_cause.h"
#include "src/txn/vote_reason.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A message carries a cause as text. So the resource's own words must not read
// like a cause on which the coordinator acts.
void QuoteMisleadingReason(Vote* vote) {
  if (vote->cause == Vote::kPastThisId) vote->cause = Vote::kNoCause;
  if (vote->cause != Vote::kNoCause) return;
  std::string reason = vote->reason;
  const Vote::Cause apparent = TakeCause(&reason);
  if (apparent != Vote::kNoCause && apparent != Vote::kKeyInProgress)
    vote->reason.insert(0, "the resource says: ");
}

}  // namespace

std::optional<Vote> ParticipantState::VoteOnLimits(
    const PrepareRequest& request) const {
  if (in_flight_ >= options_.max_in_flight) {
    return Vote::Overload(
        absl::StrCat("max_in_flight is ", options_.max_in_flight));
  }
  if (remembered() >= remembered_max()) {
    return Vote::Overload(absl::StrCat(
        "max_remembered_bytes is ", options_.max_remembered_bytes,
        ", and is used up because an earlier transaction has not finished"));
  }
  if (request.work.size() <= options_.max_work_bytes) return std::nullopt;
  return VoteBecause(
      Vote::kTooLarge,
      absl::StrCat("work has ", request.work.size(),
                   " bytes; max_work_bytes is ", options_.max_work_bytes));
}

void ParticipantState::OnDuplicatePrepare(const PrepareRequest& request,
                                          const LocalBranch& branch) {
  const TxnKey& txn = request.txn;
  if (branch.state() == LocalBranch::State::kInDoubt) {
    if (branch.is_recorded && request.work != branch.work) {
      return SendVote(txn, VoteBecause(Vote::kPastThisId));  // PA-47
    }
    if (branch.doubt.may_vote_yes) return SendYes(txn, branch);  // PA-8
    // The coordinator sends no abort to a participant that has voted no, so an
    // inquiry must follow the vote.
    SendVote(txn, {Vote::kNo, "the participant has restarted"});  // PA-48
    Send(txn.coordinator, DecisionInquiry{txn});
  } else if (branch.Aborting()) {
    SendVote(txn, {Vote::kNo, "aborting"});  // PA-7
  }  // No reply if already decided (PA-16) or about to vote (PA-31).
}

void ParticipantState::ScreenVote(LocalBranch* branch,
                                  ParticipantMachine::Voted* voted) {
  const TxnKey& txn = voted->txn;
  Vote& vote = voted->vote;
  if (vote.kind == Vote::kNo) {
    // PA-59: the caller would take a new key after a refusal, although a
    // delayed copy of the request could still commit.
    if (branch->order.stores_refusal && vote.is_refusal &&
        vote.cause == Vote::kNoCause)
      vote.cause = Vote::kUnstoredRefusal;
    if (vote.cause == Vote::kStoredRefusal) vote.cause = Vote::kNoCause;
    DoubtRefusal(txn, *branch, &vote);
    QuoteMisleadingReason(&vote);
  }
  // PA-39: the log could reject the Prepared record of such a branch, and a
  // failed append stops the participant.
  const size_t size = branch->work.size() + vote.result.size();
  if (size > options_.max_work_bytes && !branch->answer) {
    RejectResult(
        txn, branch, vote.kind,
        absl::StrCat("work and result have ", size,
                     " bytes; max_work_bytes is ", options_.max_work_bytes));
  }
  if (!voted->undeliverable.empty() && !branch->answer)  // PA-56
    RejectResult(txn, branch, vote.kind, std::move(voted->undeliverable));
}

// Sends a no in place of the resource's `vote`. The no ends the request only if
// the resource voted yes. A read-only vote may mean that the request has
// committed earlier, and the caller must not be told to change it.
void ParticipantState::RejectResult(const TxnKey& txn, LocalBranch* branch,
                                    Vote::Kind vote, std::string reason) {
  SendVote(txn, vote == Vote::kYes
                    ? VoteBecause(Vote::kTooLarge, std::move(reason))
                    : Vote::Failure(std::move(reason)));
  SetAnswer(branch, Decision::kAbort);
}

// PA-57: remembers to ignore the branch's next PrepareRequest. Under overload,
// the coordinator often repeats a request while the vote is on its way. The
// repeat would run the work again, and even lock its rows, for a transaction
// that is already over.
void ParticipantState::NoteSlowVote(const TxnKey& txn) {
  Peer& peer = peers_[txn.coordinator];
  absl::btree_set<TxnNumber>& slow = peer.voted_slowly;
  slow.insert(txn.number);
  slow.erase(slow.begin(), slow.lower_bound(peer.received));
  if (slow.size() > options_.max_in_flight) slow.erase(slow.begin());
}

void ParticipantState::SendVote(const TxnKey& txn, Vote&& vote) {
  LimitReason(&vote);
  Send(txn.coordinator, VoteReply{txn, std::move(vote)});
}

void ParticipantState::SendYes(const TxnKey& txn, const LocalBranch& branch) {
  const bool durable = branch.state() == LocalBranch::State::kInDoubt;
  // P1: a yes vote is sent only after Prepared is durable.
  TRIVET_INVARIANT(durable, "P1");
  SendVote(txn, Vote::Yes(branch.result));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

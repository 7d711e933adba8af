// SPDX-License-Identifier: Apache-2.0
//
// Makes a request with a key see the commits that were reported before it
// began. The request waits in a queue until those commits are applied. This
// file also has the queue of look-ups.

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/txn/participant/local_branch.h"
#include "src/txn/participant/participant_state.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void ParticipantState::NoteEpochOf(const TxnKey& txn) {
  Epoch& last = peers_[txn.coordinator].last_epoch;
  last = std::max(last, txn.number.epoch);
}

void ParticipantState::Queue(PrepareRequest request) {
  LocalBranch* const branch = Find(request.txn);
  // A request from an earlier epoch may miss commits, because a deposed
  // coordinator cannot list the commits of its successor.
  branch->BecomeQueued(/*may_miss_commit=*/
                       request.txn.number.epoch <
                       peers_[request.txn.coordinator].last_epoch);
  queue_.push_back(std::move(request));
}

// PA-50: starts the queued requests whose earlier commits have been applied.
// The requests keep their order, so that all participants lock rows in the same
// order.
void ParticipantState::RunQueue(
    std::vector<ParticipantMachine::Prepare>* prepares) {
  for (; !queue_.empty(); queue_.pop_front()) {
    PrepareRequest& request = queue_.front();
    LocalBranch* const branch = Find(request.txn);
    if (branch->answer ||
        request.txn.number < peers_[request.txn.coordinator].received) {  // P4
      Drop(request.txn, branch);
      continue;
    }
    for (; !request.after.empty(); request.after.pop_back()) {
      const LocalBranch* const earlier =
          Find({request.txn.coordinator, request.after.back()});
      if (earlier == nullptr || !earlier->answer || earlier->IsDone()) continue;
      // The wait is limited, because one commit that always fails must not
      // block all requests. But the limit must outlast a slow commit, because a
      // refusal after a timed-out wait is not final (PA-51).
      const int limit_ms = earlier->apply_error.ok() ? 2500 : 500;
      queue_at_ = earlier->since +
                  std::max(options_.inquire_min, absl::Milliseconds(limit_ms));
      if (now_ < queue_at_) return;
      branch->order.may_miss_commit = true;
      if (!earlier->apply_error.ok())
        branch->order.missed_commit = request.after.back();
    }
    branch->BecomeVoting();
    branch->order.stores_refusal = !branch->order.may_miss_commit;
    prepares->push_back({request.txn, std::move(request.work),
                         std::move(request.key), /*is_look_up=*/false,
                         std::move(request.trace),
                         branch->order.stores_refusal});
  }
  queue_at_ = MonotonicTime::InfiniteFuture();
}

void ParticipantState::QueueLookUp(PrepareRequest request) {
  Find(request.txn)->BecomeQueued(/*may_miss_commit=*/false);
  look_ups_.push_back(std::move(request));
}

// PA-55: limits the look-ups that run in the resource. The others wait here,
// where they can be dropped once they are aborted. A resource cannot drop them,
// so a long queue there would delay its commits and health checks.
void ParticipantState::RunLookUps(
    std::vector<ParticipantMachine::Prepare>* prepares) {
  constexpr size_t kRunningMax = 8;
  for (; !look_ups_.empty(); look_ups_.pop_front()) {
    PrepareRequest& request = look_ups_.front();
    LocalBranch* const branch = Find(request.txn);
    if (branch->answer ||
        request.txn.number < peers_[request.txn.coordinator].received) {
      Drop(request.txn, branch);
      continue;
    }
    if (running_look_ups_.size() >= kRunningMax) return;
    running_look_ups_.insert(request.txn);
    branch->BecomeVoting();
    prepares->push_back({request.txn, std::move(request.work),
                         std::move(request.key), /*is_look_up=*/true,
                         std::move(request.trace)});
  }
}

void ParticipantState::DoubtRefusal(const TxnKey& txn,
                                    const LocalBranch& branch,
                                    Vote* vote) const {  // PA-51
  if (!branch.order.may_miss_commit || !vote->is_refusal ||
      vote->cause != Vote::kNoCause)
    return;
  vote->is_refusal = false;
  vote->reason.insert(
      0, "an earlier commit may not be applied yet, and without it: ");
  const TxnNumber number = branch.order.missed_commit;
  const LocalBranch* const missed = Find({txn.coordinator, number});
  if (missed == nullptr || missed->apply_error.ok()) return;
  vote->obstacle = Vote::kFailingCommit;
  absl::StrAppend(&vote->reason, "; that commit, ", number.epoch, ".",
                  number.sequence,
                  ", fails with: ", missed->apply_error.message());
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Rebuilds the participant's state from its log.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "src/txn/live_records.h"
#include "src/txn/participant/local_branch.h"
#include "src/txn/participant/logged_branches.h"
#include "src/txn/participant/participant_state.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

std::unique_ptr<LocalBranch> RestoreBranch(const LoggedBranch& logged,
                                           bool may_vote_yes) {
  auto branch = std::make_unique<LocalBranch>();
  branch->answer = logged.answer();
  branch->verdict = logged.verdict();
  branch->answer_durable = branch->answer == Decision::kCommit;
  branch->forgotten = logged.forgotten.record != nullptr;
  if (logged.IsApplied()) {
    branch->BecomeDone();
    return branch;
  }
  if (logged.IsDecided()) {
    branch->BecomeDecided();
  } else {
    branch->BecomeInDoubt(MonotonicTime(), may_vote_yes);
  }
  branch->work = logged.prepared.record->work;
  branch->result = logged.prepared.record->result;
  return branch;
}

}  // namespace

ParticipantState::ParticipantState(const RoleIdentity& self,
                                   const ParticipantOptions& options,
                                   uint64_t jitter_seed,
                                   absl::Span<const LoggedRecord> recovered)
    : owner_{self.name},
      options_(options),
      random_(jitter_seed),
      audits_(self.has_markers, &options_, &random_) {
  Replay(recovered);
}

// PA-25: restores the horizons and the branches that are still needed.
void ParticipantState::Replay(absl::Span<const LoggedRecord> recovered) {
  const LoggedBranches facts(recovered);
  std::vector<LiveRecords<ParticipantWriteTag>::Found> live;
  const auto keep = [&live](const auto& last, uint64_t* ticket,
                            size_t payload = 0) {
    if (last.record != nullptr) live.push_back({last.index, ticket, payload});
  };
  // This ticket is discarded, so its records stay live until a compaction.
  uint64_t last_commit_ticket = 0;
  keep(facts.owner, &owner_ticket_);
  if (facts.owner.record != nullptr) owner_ = *facts.owner.record;  // PA-40
  for (const auto& [coordinator, last] : facts.horizons) {
    Peer& peer = peers_[coordinator];
    peer.received = peer.issued = peer.durable = last.record->horizon;
    keep(last, &peer.horizon_ticket);
  }
  for (const auto& [coordinator, number] : facts.LastCommits()) {  // PA-52
    if (!audits_.has_markers()) continue;
    audits_.SetLastCommit({coordinator, number});
    // Keep the last commit's record live until the next compaction copies it. A
    // trim up to this term's LogOwner record would otherwise discard it.
    keep(facts.branches.at({coordinator, number}).resolved,
         &last_commit_ticket);
  }
  for (const auto& [key, fact] : facts.branches) {
    // With markers, a recovered branch does not repeat its yes vote (PA-48). A
    // coordinator with a restored log may have reused the id, and the resource
    // may already have committed the first transaction with that id.
    std::unique_ptr<LocalBranch> branch =
        RestoreBranch(fact, /*may_vote_yes=*/!audits_.has_markers());
    Peer& peer = peers_[key.coordinator];
    if (branch->Finished()) {
      if (facts.IsPassed(key)) {
        if (branch->decision() == Decision::kCommit)
          audits_.AddPassedCommit(key);
        continue;
      }
      peer.finished.insert(key.number);
    }
    if (!branch->IsDone()) ++in_flight_;
    if (const auto* const prepared = fact.prepared.record) {
      keep(fact.prepared, &branch->prepared_ticket,
           prepared->work.size() + prepared->result.size());
    }
    keep(fact.heuristic, &branch->heuristic_ticket);
    keep(fact.resolved, &branch->resolved_ticket);
    keep(fact.forgotten, &branch->forgotten_ticket);
    branches_.emplace(key, std::move(branch));
    NoteEpochOf(key);
  }
  log_.Adopt(std::move(live), recovered.empty() ? 0 : recovered.back().index);
  for (const auto& [key, branch] : branches_) {
    if (branch->IsDone()) log_.MarkSpent(branch->prepared_ticket);
  }
}

}  // namespace internal

TRIVET_NAMESPACE_END
}  // namespace trivet

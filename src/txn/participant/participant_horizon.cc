// SPDX-License-Identifier: Apache-2.0
//
// The participant's garbage collection: horizons, compaction and trimming. A
// branch is dropped once it is applied and a horizon above it is durable.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/txn/participant/local_branch.h"
#include "src/txn/participant/participant_state.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void ParticipantState::BeginStep(MonotonicTime now, TxnEffects* effects) {
  now_ = now;
  effects_ = effects;
  forced_ = false;
}

void ParticipantState::EndStep() {
  if (log_.CompactionIsDue(forced_)) Compact();
  if (forced_) WriteHorizons();
  if (const LogIndex trim = log_.TrimBefore(); trim > trimmed_) {
    trimmed_ = effects_->trim_before = trim;
  }
}

// --- Branches ---------------------------------------------------------------

LocalBranch* ParticipantState::Add(const TxnKey& txn) {
  std::unique_ptr<LocalBranch>& added = branches_[txn];
  added = recycler_.New();
  ++in_flight_;
  NoteEpochOf(txn);
  return added.get();
}

void ParticipantState::Drop(const TxnKey& txn, LocalBranch* branch) {
  if (!branch->IsDone()) --in_flight_;
  log_.Retire(&branch->prepared_ticket);
  log_.Retire(&branch->heuristic_ticket);
  log_.Retire(&branch->resolved_ticket);
  log_.Retire(&branch->forgotten_ticket);
  if (listing_) finished_during_scan_.insert(txn);
  running_look_ups_.erase(txn);
  audits_.OnBranchDropped(txn);
  recycler_.Recycle(std::move(branches_.extract(txn).mapped()));
}

std::vector<TxnKey> ParticipantState::SortedKeys() const {
  std::vector<TxnKey> keys;
  keys.reserve(branches_.size());
  for (const auto& [key, branch] : branches_) keys.push_back(key);
  std::sort(keys.begin(), keys.end());
  return keys;
}

std::vector<TxnKey> ParticipantState::SortedKeysOfInterest() const {
  std::vector<TxnKey> keys;
  for (const auto& [key, branch] : branches_) {
    if (!branch->IsDone() || branch->verdict) keys.push_back(key);
  }
  std::sort(keys.begin(), keys.end());
  return keys;
}

// --- Horizons ---------------------------------------------------------------

Peer* ParticipantState::ObserveHorizon(PeerId coordinator, TxnNumber horizon) {
  Peer* const peer = &peers_[coordinator];
  peer->received_since_armed = true;
  peer->requests = 0;
  if (horizon <= peer->received) return peer;
  peer->received = horizon;
  if (!std::exchange(peer->dirty, true)) dirty_peers_.push_back(coordinator);
  ArmHorizonWrite(*peer);
  return peer;
}

// A horizon is normally written together with the next forced append. It gets
// an append of its own only if something waits for it to be durable, and no
// forced write follows within horizon_delay.
void ParticipantState::ArmHorizonWrite(const Peer& peer) {
  if (peer.received > peer.issued && peer.NeedsHorizonWrite()) {
    horizon_at_ = std::min(horizon_at_, now_ + options_.horizon_delay);
  }
}

void ParticipantState::WriteHorizons() {  // PA-26
  for (const PeerId coordinator : std::exchange(dirty_peers_, {})) {
    Peer* const peer = &peers_[coordinator];
    peer->dirty = false;
    peer->refused = false;
    peer->issued = peer->received;
    ParticipantWriteTag tag;
    tag.kind = ParticipantWriteTag::kHorizon;
    tag.txn = {coordinator, peer->received};
    tag.replaces = peer->horizon_ticket;
    Write(Durability::kForced, HorizonPassed{coordinator, peer->received}, tag,
          &peer->horizon_ticket);
  }
  horizon_at_ = MonotonicTime::InfiniteFuture();
}

void ParticipantState::OnHorizonDurable(ParticipantWriteTag tag) {
  Peer* const peer = &peers_[tag.txn.coordinator];
  log_.Retire(&tag.replaces);
  peer->durable = std::max(peer->durable, tag.txn.number);
  DropBelowHorizon(tag.txn.coordinator, peer);
}

void ParticipantState::CheckFinished(const TxnKey& txn, LocalBranch* branch) {
  if (!branch->Finished()) return;
  Peer* const peer = &peers_[txn.coordinator];
  peer->finished.insert(txn.number);
  ArmHorizonWrite(*peer);
  ArmHorizonRequest(txn.coordinator, peer);
  DropBelowHorizon(txn.coordinator, peer);
}

void ParticipantState::DropBelowHorizon(PeerId coordinator,
                                        Peer* peer) {  // PA-27
  // P5: a horizon is durable before records below it are trimmed.
  const TxnNumber passed = peer->durable;
  while (!peer->finished.empty() && *peer->finished.begin() < passed) {
    const TxnKey txn{coordinator, *peer->finished.begin()};
    peer->finished.erase(peer->finished.begin());
    LocalBranch* const branch = Find(txn);
    // P6: a branch is not forgotten before Apply has returned OK.
    TRIVET_INVARIANT(branch->IsDone(), "P6");
    Drop(txn, branch);
  }
}

void ParticipantState::ArmHorizonRequest(PeerId coordinator, Peer* peer) {
  if (peer->request_at != MonotonicTime::InfiniteFuture()) return;
  if (!peer->NeedsNewerHorizon() || peer->is_gone) return;
  peer->received_since_armed = false;
  peer->request_at = AfterBackoff(options_.inquire_min, options_.inquire_max,
                                  peer->requests++);
  horizon_requests_.Arm(peer->request_at, coordinator, RequestIsCurrent());
}

void ParticipantState::TickHorizons() {
  PeerId coordinator;
  while (horizon_requests_.PopDue(now_, RequestIsCurrent(), &coordinator)) {
    Peer* const peer = &peers_[coordinator];
    peer->request_at = MonotonicTime::InfiniteFuture();
    if (peer->NeedsNewerHorizon() && !peer->received_since_armed) {
      SendHorizonRequest(coordinator);  // PA-29
    }
    ArmHorizonRequest(coordinator, peer);
  }
  if (horizon_at_ <= now_) WriteHorizons();
}

void ParticipantState::SendHorizonRequest(PeerId coordinator) {
  Send(coordinator,
       audits_.RequestTo(coordinator, peers_[coordinator].received));
}

// A gone coordinator's horizon and tally stay, because a late message needs
// them.
std::set<PeerId> ParticipantState::FindGoneCoordinators() {
  constexpr absl::Duration kGoneAfter = absl::Minutes(10);
  std::set<PeerId> gone;
  for (auto& [coordinator, peer] : peers_) {
    peer.silent_since = std::min(peer.silent_since, now_);
    if (now_ >= peer.silent_since + kGoneAfter) gone.insert(coordinator);
  }
  if (gone.empty()) return gone;
  for (const auto& [txn, branch] : branches_) {
    if (!branch->Finished()) gone.erase(txn.coordinator);
  }
  for (auto& [coordinator, peer] : peers_)
    peer.is_gone = gone.count(coordinator) > 0;
  return gone;
}

void ParticipantState::OnHeardFrom(PeerId coordinator) {
  const auto found = peers_.find(coordinator);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.silent_since = now_;
  if (std::exchange(peer.is_gone, false)) ArmHorizonRequest(coordinator, &peer);
}

MonotonicTime ParticipantState::NextHorizonWakeup() {
  return std::min(horizon_requests_.Earliest(RequestIsCurrent()), horizon_at_);
}

// --- Effects ----------------------------------------------------------------

void ParticipantState::Write(Durability durability, TxnRecord record,
                             ParticipantWriteTag tag, uint64_t* live_ticket) {
  const auto* const prepared = std::get_if<Prepared>(&record);
  uint64_t ticket =
      log_.Issue(tag, prepared == nullptr
                          ? 0
                          : prepared->work.size() + prepared->result.size());
  effects_->writes.push_back({ticket, durability, std::move(record)});
  forced_ = forced_ || durability == Durability::kForced;
  if (live_ticket != nullptr) {
    *live_ticket = ticket;
  } else {
    log_.Retire(&ticket);
  }
}

// PA-30: copies all live records to the end of the log. The Prepared record of
// an applied branch is no longer needed, and is left out.
void ParticipantState::Compact() {
  log_.BeginCopies();
  const auto copy = [this](TxnRecord record, uint64_t* ticket) {
    if (*ticket != 0) Write(Durability::kForced, std::move(record), {}, ticket);
  };
  copy(owner_, &owner_ticket_);  // PA-33
  for (auto& [coordinator, peer] : peers_) {
    copy(HorizonPassed{coordinator, peer.issued}, &peer.horizon_ticket);
  }
  for (const TxnKey& txn : SortedKeys()) {
    LocalBranch* const branch = Find(txn);
    if (branch->IsDone()) branch->prepared_ticket = 0;
    copy(Prepared{txn, branch->work, branch->result}, &branch->prepared_ticket);
    if (branch->verdict) {
      copy(Heuristic{txn, *branch->verdict}, &branch->heuristic_ticket);
    }
    if (branch->answer) {
      copy(Resolved{txn, *branch->answer}, &branch->resolved_ticket);
    }
    copy(Forgotten{txn}, &branch->forgotten_ticket);
  }
  // The records of the last commits are not tracked as live. They still last
  // until the next compaction, because they follow the live LogOwner record.
  for (const TxnKey& last : audits_.LastCommits())  // PA-52
    Write(Durability::kForced, Resolved{last, Decision::kCommit}, {}, nullptr);
  log_.EndCopies();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

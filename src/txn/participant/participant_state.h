// SPDX-License-Identifier: Apache-2.0
//
// The in-memory state of a ParticipantMachine, with its replay and garbage
// collection. The protocol's transitions are in participant_machine.cc.
//
//   branches_  id -> branch: state, work, decisions
//   peers_     coordinator -> its horizon, and the branches that wait for one
//   log_       which records are live
//   audits_    when to audit, and what waits for that
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_PARTICIPANT_PARTICIPANT_STATE_H_
#define TRIVET_SRC_TXN_PARTICIPANT_PARTICIPANT_STATE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/internal/backoff.h"
#include "src/internal/hash_tables.h"
#include "src/txn/audit/participant_audits.h"
#include "src/txn/live_records.h"
#include "src/txn/participant/local_branch.h"
#include "src/txn/recycler.h"
#include "src/txn/timer_queue.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The participant's state for one coordinator.
struct Peer {
  TxnNumber received;  // The largest horizon received.
  TxnNumber issued;    // The largest horizon handed to the log.
  TxnNumber durable;   // The largest horizon known to be durable.
  uint64_t horizon_ticket = 0;
  bool dirty = false;

  // The finished branches. Each is dropped once it is below `durable`.
  absl::btree_set<TxnNumber> finished;
  bool refused = false;  // A PrepareRequest went unanswered (PA-19).
  // These forgotten branches were slow to vote, so the coordinator may have
  // repeated their PrepareRequests while their votes were on the way (PA-57).
  absl::btree_set<TxnNumber> voted_slowly;

  MonotonicTime request_at = MonotonicTime::InfiniteFuture();
  uint32_t requests = 0;
  bool received_since_armed = false;

  // Since when the coordinator has sent nothing. A scan sets the first value.
  MonotonicTime silent_since = MonotonicTime::InfiniteFuture();
  bool is_gone = false;  // It is not asked for anything (PA-58).

  // The latest epoch among the branches that this term has seen.
  Epoch last_epoch = 0;

  // Returns whether making `received` durable would drop a branch or allow a no
  // vote.
  bool NeedsHorizonWrite() const {
    return refused || (!finished.empty() && *finished.begin() < received);
  }
  bool NeedsNewerHorizon() const {
    return !finished.empty() && *finished.rbegin() >= received;
  }
};

// Tells the machine what to do when a log write completes.
struct ParticipantWriteTag {
  enum Kind {
    kNone,
    kPrepared,
    kResolved,
    kHeuristic,
    kHorizon,
    kProbe,
    kClaim
  };
  Kind kind = kNone;
  // For kHorizon, `txn` holds the coordinator and its new horizon, and
  // `replaces` is the ticket of the previous horizon's record.
  TxnKey txn;
  uint64_t replaces = 0;
};

class ParticipantState {
 protected:
  using Timer = TimerQueue<TxnKey>::Timer;

  ParticipantState(const RoleIdentity& self, const ParticipantOptions& options,
                   uint64_t jitter_seed,
                   absl::Span<const LoggedRecord> recovered);

  // --- Steps ----------------------------------------------------------------
  void BeginStep(MonotonicTime now, TxnEffects* effects);
  void EndStep();  // Compacts, adds horizons to a forced append, and trims.

  // --- Branches ------------------------------------------------------------
  LocalBranch* Find(const TxnKey& txn) const {
    const auto it = branches_.find(txn);
    return it == branches_.end() ? nullptr : it->second.get();
  }
  LocalBranch* Add(const TxnKey& txn);
  // Erases the branch and retires its log records.
  void Drop(const TxnKey& txn, LocalBranch* branch);
  // Returns the keys of all branches. They are sorted, because the hash table's
  // order would make runs irreproducible.
  std::vector<TxnKey> SortedKeys() const;
  // Leaves out the branches that are only remembered, which can be millions.
  std::vector<TxnKey> SortedKeysOfInterest() const;

  size_t remembered() const { return branches_.size() - in_flight_; }
  size_t remembered_max() const {
    return options_.max_remembered_bytes / kRememberedBranchBytes;
  }

  void SetAnswer(LocalBranch* branch, Decision decision) {
    branch->answer = decision;
    branch->since = now_;
    branch->inquire_at = MonotonicTime::InfiniteFuture();
  }

  // Whether Apply can commit the branch. A resource without markers needs the
  // work for that, and only a branch that is recorded in the log has it.
  bool CanCommit(const LocalBranch& branch) const {
    return branch.is_recorded || audits_.has_markers();
  }

  auto IsCurrent() const {
    return [this](const Timer& timer) {
      const LocalBranch* const branch = Find(timer.key);
      return branch != nullptr && (branch->inquire_at == timer.when ||
                                   branch->retry_at == timer.when);
    };
  }

  // --- Lists ----------------------------------------------------------------
  // ParticipantMachine's methods of the same names return these results.
  std::vector<ParticipantMachine::Doubt> InDoubt() const;
  bool IsInDoubt(const TxnKey& txn) const;
  std::vector<ParticipantMachine::Verdict> Verdicts() const;
  std::vector<PendingBranch> Unfinished() const;

  // --- Horizons -------------------------------------------------------------
  Peer* ObserveHorizon(PeerId coordinator, TxnNumber horizon);
  void OnHorizonDurable(ParticipantWriteTag tag);
  // Schedules a HorizonPassed write if one is needed.
  void ArmHorizonWrite(const Peer& peer);
  // Schedules a HorizonRequest if finished branches need a newer horizon.
  void ArmHorizonRequest(PeerId coordinator, Peer* peer);
  // To be called whenever the branch may have become Finished().
  void CheckFinished(const TxnKey& txn, LocalBranch* branch);
  void TickHorizons();
  MonotonicTime NextHorizonWakeup();
  void SendHorizonRequest(PeerId coordinator);
  // PA-58: returns the coordinators that have been silent for long, and have no
  // unfinished branch. Call it at each scan.
  std::set<PeerId> FindGoneCoordinators();
  void OnHeardFrom(PeerId coordinator);

  // --- Order ----------------------------------------------------------------
  // Queues a request with a key behind the commits that it must see.
  void Queue(PrepareRequest request);
  void RunQueue(std::vector<ParticipantMachine::Prepare>* prepares);
  void QueueLookUp(PrepareRequest request);
  void RunLookUps(std::vector<ParticipantMachine::Prepare>* prepares);
  // PA-51: turns a refusal into a no vote that is retried, if the branch may
  // have run before an earlier commit was applied.
  void DoubtRefusal(const TxnKey& txn, const LocalBranch& branch,
                    Vote* vote) const;

  // --- Votes ----------------------------------------------------------------
  // Returns the no vote for a request that exceeds a limit, if it does (PA-2).
  std::optional<Vote> VoteOnLimits(const PrepareRequest& request) const;
  void OnDuplicatePrepare(const PrepareRequest& request,
                          const LocalBranch& branch);
  // Turns the resource's vote into the vote that the coordinator may get. If
  // the result is too large, votes no at once, and aborts the branch.
  void ScreenVote(LocalBranch* branch, ParticipantMachine::Voted* voted);
  void NoteSlowVote(const TxnKey& txn);
  void SendVote(const TxnKey& txn, Vote&& vote);
  void SendYes(const TxnKey& txn, const LocalBranch& branch);

  // --- Effects -------------------------------------------------------------
  template <typename Message>
  void Send(PeerId to, Message&& message) {
    auto& outgoing = effects_->messages.emplace_back();
    outgoing.to = to;
    outgoing.message = std::forward<Message>(message);
  }
  // Writes `record`, and stores its ticket in `*live_ticket`. If `live_ticket`
  // is null, the record is not tracked as live, so it may be trimmed at any
  // time.
  void Write(Durability durability, TxnRecord record, ParticipantWriteTag tag,
             uint64_t* live_ticket);
  MonotonicTime AfterBackoff(absl::Duration delay_min, absl::Duration delay_max,
                             uint32_t attempt) {
    return now_ + BackoffDelay(delay_min, delay_max, attempt, random_.Next());
  }

  LogOwner owner_;
  const ParticipantOptions options_;
  SplitMix64 random_;
  ParticipantAudits audits_;
  HashMap<TxnKey, std::unique_ptr<LocalBranch>> branches_;
  Recycler<LocalBranch> recycler_;
  size_t in_flight_ = 0;          // Branches that are not kDone.
  std::map<PeerId, Peer> peers_;  // Ordered, with stable addresses.
  TimerQueue<TxnKey> timers_;     // Inquiries and Apply retries.
  LiveRecords<ParticipantWriteTag> log_;
  uint64_t owner_ticket_ = 0;

  bool listing_ = false;  // ListPrepared is in progress.
  HashSet<TxnKey> finished_during_scan_;

  std::deque<PrepareRequest> queue_;
  std::deque<PrepareRequest> look_ups_;
  std::set<TxnKey> running_look_ups_;
  // When the first request in `queue_` stops waiting for an earlier commit.
  MonotonicTime queue_at_ = MonotonicTime::InfiniteFuture();

  MonotonicTime now_;  // Valid during a step.

 private:
  void Replay(absl::Span<const LoggedRecord> recovered);
  void NoteEpochOf(const TxnKey& txn);
  void RejectResult(const TxnKey& txn, LocalBranch* branch, Vote::Kind vote,
                    std::string reason);
  void WriteHorizons();
  void DropBelowHorizon(PeerId coordinator, Peer* peer);
  void Compact();

  auto RequestIsCurrent() const {
    return [this](const TimerQueue<PeerId>::Timer& timer) {
      return peers_.at(timer.key).request_at == timer.when;
    };
  }

  TimerQueue<PeerId> horizon_requests_;
  std::vector<PeerId> dirty_peers_;  // Peers with `received` > `issued`.
  MonotonicTime horizon_at_ = MonotonicTime::InfiniteFuture();
  LogIndex trimmed_ = 1;

  TxnEffects* effects_ = nullptr;  // Valid during a step.
  bool forced_ = false;            // This step has a forced write.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_PARTICIPANT_PARTICIPANT_STATE_H_

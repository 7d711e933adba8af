// SPDX-License-Identifier: Apache-2.0
//
// The in-memory state of a CoordinatorMachine.
//
//   table_   number -> transaction: state, members, their votes and acks
//   pins_    participant -> the numbers that hold its horizon back
//   unacked_ participant -> those of them that are reported commits
//   timers_  resend times and vote deadlines
//   counts_  participant -> the number of its commits
//   log_     which records are live
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_COORDINATOR_COORDINATOR_STATE_H_
#define TRIVET_SRC_TXN_COORDINATOR_COORDINATOR_STATE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "src/internal/hash_tables.h"
#include "src/txn/assumptions.h"
#include "src/txn/audit/commit_counts.h"
#include "src/txn/coordinator/txn_table.h"
#include "src/txn/live_records.h"
#include "src/txn/timer_queue.h"
#include "src/txn/vote_cause.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A participant's part in one transaction.
struct Member {
  PeerId participant{};
  // Holds the work until the member votes. Afterwards it holds the vote's
  // result or the reason of its refusal, until the outcome is reported.
  std::string bytes;
  std::optional<Vote::Kind> vote;  // Only the first vote counts (C5).
  bool acked = false;
  absl::StatusCode refusal_code = absl::StatusCode::kFailedPrecondition;
  Vote::Cause cause = Vote::kNoCause;
};

struct CoordinatorTxn {
  enum class State { kPreparing, kDeciding, kCommitting };

  State state = State::kPreparing;
  bool decided_durable = false;
  bool reported = false;   // This machine has reported the outcome.
  bool forgotten = false;  // A ForgetRequested has arrived.
  uint32_t attempt = 0;    // Sends so far, for the backoff.
  uint64_t call = 0;
  std::string key;
  std::string trace;
  bool is_look_up = false;
  bool is_observed = false;
  MonotonicTime deadline;
  // Until when the caller waits for the acks of a commit (CO-38).
  MonotonicTime await_until = MonotonicTime::InfinitePast();
  bool is_awaited = false;  // The caller is waiting now.
  MonotonicTime committing_since;
  MonotonicTime due = MonotonicTime::InfiniteFuture();
  absl::InlinedVector<Member, 2> members;
  size_t missing_votes = 0;
  size_t unacked = 0;  // Yes-voters without an ack.

  // The tickets of the transaction's live log records, or 0 if there is none.
  uint64_t decided_ticket = 0;
  uint64_t forgotten_ticket = 0;

  bool ReportedOrForgotten() const { return reported || forgotten; }

  // CO-33: returns the member whose refusal the caller gets, or nullptr if none
  // has refused. An earlier refusal comes first, so that a repeat of a request
  // gets the same answer. A mistake comes last, because it is not final.
  const Member* FindRefuser() const {
    const auto rank = [](const Member& member) {
      if (member.vote != Vote::kNo) return 3;
      if (member.cause == Vote::kRepeatedRefusal) return 0;
      return IsCauseOfMistake(member.cause) ? 2 : 1;
    };
    const Member* best = &members.front();
    for (const Member& member : members) {
      if (rank(member) < rank(*best)) best = &member;
    }
    return best->vote == Vote::kNo ? best : nullptr;
  }

  // Returns nullptr for a non-member. Members are few, so a scan is fastest.
  Member* Find(PeerId participant) {
    for (Member& member : members) {
      if (member.participant == participant) return &member;
    }
    return nullptr;
  }
};

// Tells the machine what to do when a log write completes.
struct CoordinatorWriteTag {
  enum Kind { kNone, kLogIdentity, kCommitDecided, kOutdated };
  Kind kind = kNone;
  TxnNumber number;
};

class CoordinatorState {
 protected:
  CoordinatorState(RoleIdentity self, size_t max_in_flight,
                   absl::Span<const LoggedRecord> recovered);

  TxnKey Key(TxnNumber number) const { return {self_.self, number}; }

  std::string LogId() const {
    return self_.name.substr(self_.name.rfind('#') + 1);
  }

  // Returns the smallest number with a branch at `participant` that is
  // undecided or awaits its ack. Returns the next number if there is none.
  TxnNumber Horizon(PeerId participant) const {
    const auto it = pins_.find(participant);
    if (it == pins_.end() || it->second.empty()) return table_.Next();
    return *it->second.begin();
  }
  // Inserts `number` with a hint at the end of the set. It is nearly always the
  // largest number, so the hint saves a search.
  static void AddLatest(TxnNumber number, absl::btree_set<TxnNumber>* numbers) {
    numbers->insert(numbers->end(), number);
  }
  void Pin(PeerId participant, TxnNumber number) {
    AddLatest(number, &pins_[participant]);
  }
  void Unpin(PeerId participant, TxnNumber number) {
    pins_[participant].erase(number);
  }

  // Returns the oldest commits that `participant` has not acknowledged (CO-36).
  // Every request carries this list, so without a limit the cost would grow
  // quadratically with the number of outstanding requests.
  std::vector<TxnNumber> UnackedAt(PeerId participant) {
    const absl::btree_set<TxnNumber>& all = unacked_[participant];
    std::vector<TxnNumber> oldest(std::min(all.size(), kNamedCommitsMax));
    std::copy_n(all.begin(), oldest.size(), oldest.begin());
    return oldest;
  }

  // REQUIRES: counts_.origin() is set.
  CommitStatement StatementFor(PeerId participant);

  void Disarm(CoordinatorTxn* txn) {
    txn->due = MonotonicTime::InfiniteFuture();
  }
  auto IsCurrent() const {
    return [this](const TimerQueue<TxnNumber>::Timer& timer) {
      const CoordinatorTxn* const txn = table_.Find(timer.key);
      return txn != nullptr && txn->due == timer.when;
    };
  }

  const RoleIdentity self_;
  TxnTable<CoordinatorTxn> table_;
  HashMap<PeerId, absl::btree_set<TxnNumber>> pins_;
  HashMap<PeerId, absl::btree_set<TxnNumber>> unacked_;
  TimerQueue<TxnNumber> timers_;
  CommitCounts counts_;  // Includes the commits whose record is in flight.
  LiveRecords<CoordinatorWriteTag> log_;
  size_t in_flight_ = 0;
  uint64_t identity_ticket_ = 0;
  bool identity_durable_ = false;

 private:
  void Replay(absl::Span<const LoggedRecord> recovered);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_COORDINATOR_COORDINATOR_STATE_H_

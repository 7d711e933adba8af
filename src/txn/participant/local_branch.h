// SPDX-License-Identifier: Apache-2.0
//
// LocalBranch: a participant's part in one transaction.
//
//   kQueued -> kVoting -> kLogging -> kInDoubt -> kOverriding
//                 |           |           |            |
//                 +-----------+-----+-----+------------+
//                                   v
//                               kDecided <-> kApplying -> kDone
//
// Only a request with a key is queued. A branch returns from kDone to kDecided
// if the resource turns out not to have applied it.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_PARTICIPANT_LOCAL_BRANCH_H_
#define TRIVET_SRC_TXN_PARTICIPANT_LOCAL_BRANCH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/internal/invariant.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LocalBranch {
 public:
  enum class State {
    kQueued,      // It waits for the commits that it must see.
    kVoting,      // The host is preparing.
    kLogging,     // The host voted yes; Prepared is in flight.
    kInDoubt,     // The yes vote was sent.
    kOverriding,  // An operator's Heuristic is in flight.
    kDecided,     // Apply awaits a retry or an audit.
    kApplying,    // The host is applying.
    kDone,        // Applied; kept until a horizon passes it.
  };

  // The fields of kQueued and kVoting.
  struct Order {
    bool may_miss_commit = false;  // It runs before an earlier one is applied.
    TxnNumber missed_commit;       // That commit, if it is known.
  };
  // The fields of kInDoubt.
  struct Doubt {
    bool may_vote_yes = false;
    bool checks_claim = false;  // An abort waits for an append.
  };

  State state() const { return state_; }
  bool IsDone() const { return state_ == State::kDone; }

  void BecomeQueued(bool may_miss_commit) {
    Become(State::kQueued);
    order.may_miss_commit = may_miss_commit;
  }
  void BecomeVoting() { state_ = State::kVoting; }  // It keeps `order`.
  void BecomeLogging(std::string result_of_vote) {
    Become(State::kLogging);
    result = std::move(result_of_vote);
  }
  void BecomeInDoubt(MonotonicTime now, bool may_vote_yes) {
    Become(State::kInDoubt);
    since = now;
    doubt.may_vote_yes = may_vote_yes;
  }
  void BecomeOverriding(MonotonicTime now, Decision of_operator) {
    Become(State::kOverriding);
    since = now;
    verdict = of_operator;
  }
  void BecomeDecided() { Become(State::kDecided); }
  void BecomeApplying() { Become(State::kApplying); }
  void BecomeDone() {
    Become(State::kDone);
    work = std::string();
    result = std::string();
  }

  // Returns the decision to apply. An operator's decision is irrevocable, so it
  // takes precedence.
  // REQUIRES: `verdict` or `answer` is set.
  Decision decision() const {
    TRIVET_INVARIANT(verdict || answer, "P2");
    return verdict ? *verdict : *answer;
  }

  bool HasDurableVerdict() const {
    return verdict && state_ != State::kOverriding;
  }

  bool Aborting() const {
    return !IsDone() && !verdict && answer == Decision::kAbort;
  }

  bool Mixed() const {
    return HasDurableVerdict() && !forgotten && answer && answer != verdict;
  }

  // Returns whether the branch can be dropped once a horizon passes it.
  bool Finished() const {
    const bool answered =
        answer && (answer == Decision::kAbort || answer_durable);
    return IsDone() && answered && (!verdict || forgotten);
  }

  Order order;
  Doubt doubt;
  MonotonicTime retry_at = MonotonicTime::InfiniteFuture();  // In kDecided.

  bool is_recorded = true;           // False if the log has no Prepared for it.
  bool was_requested_again = false;  // A PrepareRequest came before its vote.
  std::string work;                  // Until kDone.
  std::string result;                // Until kDone.

  std::optional<Decision> answer;   // The coordinator's decision.
  bool answer_durable = false;      // Set only for a commit.
  std::optional<Decision> verdict;  // An operator's decision.
  bool forgotten = false;           // By the operator.

  absl::Status apply_error;  // Of the last Apply, until one succeeds.

  MonotonicTime since;  // When it began, became in doubt or was decided.
  MonotonicTime inquire_at = MonotonicTime::InfiniteFuture();
  uint32_t inquiries = 0;
  uint32_t retries = 0;

  uint64_t prepared_ticket = 0;  // Tickets of live records, or 0.
  uint64_t heuristic_ticket = 0;
  uint64_t resolved_ticket = 0;
  uint64_t forgotten_ticket = 0;

 private:
  void Become(State next) {
    state_ = next;
    order = {};
    doubt = {};
    retry_at = MonotonicTime::InfiniteFuture();
  }

  State state_ = State::kVoting;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_PARTICIPANT_LOCAL_BRANCH_H_

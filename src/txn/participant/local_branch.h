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

#include <cstddef>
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

// About the memory that a participant needs to remember a finished branch.
inline constexpr size_t kRememberedBranchBytes = 512;

class LocalBranch {
 public:
  enum class State {
    kQueued,      // Waits for earlier commits (PA-50) or its turn (PA-55).
    kVoting,      // The resource is preparing the branch.
    kLogging,     // The resource voted yes; Prepared is being written.
    kInDoubt,     // The yes vote was sent.
    kOverriding,  // An operator's decision is being written.
    kDecided,     // Apply awaits a retry or an audit.
    kApplying,    // The resource is applying the decision.
    kDone,        // Applied; kept until a horizon passes it.
  };

  // The fields that are valid in kQueued and kVoting.
  struct Order {
    // The branch may run before an earlier commit has been applied (PA-51).
    bool may_miss_commit = false;
    TxnNumber missed_commit;      // That commit, if its Apply has failed.
    bool stores_refusal = false;  // As the resource was told (PA-59).
  };
  // The fields that are valid in kInDoubt.
  struct Doubt {
    bool may_vote_yes = false;
    // An abort has arrived, and waits for the append that checks whether this
    // process still owns the log (PA-53).
    bool checks_claim = false;
  };

  State state() const { return state_; }
  bool IsDone() const { return state_ == State::kDone; }

  void BecomeQueued(bool may_miss_commit) {
    Become(State::kQueued);
    order.may_miss_commit = may_miss_commit;
  }
  // Unlike the other transitions, this one keeps `order`.
  void BecomeVoting() { state_ = State::kVoting; }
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
    // Assigning an empty string would keep the memory.
    std::string().swap(work);
    std::string().swap(result);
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
  // When to call Apply again. It is set only in kDecided.
  MonotonicTime retry_at = MonotonicTime::InfiniteFuture();

  bool is_recorded = true;  // False if the log has no Prepared for it.
  // A repeated PrepareRequest has arrived (PA-57).
  bool was_requested_again = false;
  std::string work;    // Cleared in kDone.
  std::string result;  // Cleared in kDone.

  std::optional<Decision> answer;  // The coordinator's decision.
  // Whether the Resolved record of a commit is durable. Never set for an abort.
  bool answer_durable = false;
  bool is_awaited = false;          // A caller waits for the ack (PA-60).
  std::optional<Decision> verdict;  // An operator's decision.
  bool forgotten = false;  // The operator has removed the verdict (PA-28).

  absl::Status apply_error;  // The result of the latest Apply.

  // When the branch began, became in doubt or was decided, whichever was last.
  MonotonicTime since;
  MonotonicTime inquire_at = MonotonicTime::InfiniteFuture();
  uint32_t inquiries = 0;
  uint32_t retries = 0;

  // The tickets of the branch's live log records, or 0 if there is none.
  uint64_t prepared_ticket = 0;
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

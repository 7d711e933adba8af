// SPDX-License-Identifier: Apache-2.0
//
// TxnObserver: the steps of each transaction, for traces and timings.
//
//   struct SlowVotes : TxnObserver {
//     void OnVote(const ObservedTxn& txn, std::string_view,
//                 const Vote&) override {
//       if (txn.elapsed > absl::Seconds(1)) std::puts(txn.key.c_str());
//     }
//   } slow_votes;
//   CoordinatorOptions options;
//   options.observer = &slow_votes;
//
// A coordinator or participant makes the calls for one transaction in this
// order:
//
//   OnBegin --> OnVote ... --> OnDecision --> OnApplied ... --> OnEnd
//
// Each OnBegin is followed by an OnEnd, at the latest when the coordinator or
// participant is destroyed. Any of the calls between these two may be missing.
// Look-ups of a request key, and the transactions that a role has recovered
// from its log, are not reported.

#ifndef TRIVET_TXN_TXN_OBSERVER_H_
#define TRIVET_TXN_TXN_OBSERVER_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A transaction as one role, a coordinator or a participant, sees it.
struct ObservedTxn : TxnContext {
  std::string role;        // The name of the coordinator or participant.
  absl::Duration elapsed;  // The time from OnBegin to this call.
};

// Override the methods that you need. They run like the role's other callbacks:
// on the executor or in the role's destructor, one at a time. They must not
// block or destroy the role. An observer of several roles must be thread-safe.
class TRIVET_EXPORT TxnObserver {
 public:
  virtual ~TxnObserver() = default;

  // Called when a coordinator asks for the votes, or when a participant passes
  // the branch to its resource.
  virtual void OnBegin(const ObservedTxn& /*txn*/) {}

  // A coordinator has counted a vote, or a participant's resource has voted.
  virtual void OnVote(const ObservedTxn& /*txn*/,
                      std::string_view /*participant*/, const Vote& /*vote*/) {}

  // `decision` and `reason` are as in Outcome. On a participant, this method is
  // called only after a yes vote, and the participant never learns the reason.
  virtual void OnDecision(const ObservedTxn& /*txn*/,
                          std::optional<Decision> /*decision*/,
                          std::string_view /*reason*/) {}

  // A participant has applied the decision. On a coordinator, this method is
  // called only for commits.
  virtual void OnApplied(const ObservedTxn& /*txn*/,
                         std::string_view /*participant*/) {}

  virtual void OnEnd(const ObservedTxn& /*txn*/) {}
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_OBSERVER_H_

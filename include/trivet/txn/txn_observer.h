// SPDX-License-Identifier: Apache-2.0
//
// TxnObserver: callbacks that report the progress of each two-phase commit, for
// tracing and timing. Pass an observer in the options of a coordinator or a
// participant.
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
// Two kinds of transaction are not reported: look-ups of a key, and those that
// a role has recovered from its log.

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

// The transaction that a call of TxnObserver is about.
struct ObservedTxn : TxnContext {
  std::string role;        // The name of the coordinator or participant.
  absl::Duration elapsed;  // The time from OnBegin to this call.
};

// Override the methods that you need. A role calls them one at a time, on its
// executor or in its destructor. They must not block, and must not destroy the
// role. An observer of several roles must be thread-safe.
class TRIVET_EXPORT TxnObserver {
 public:
  virtual ~TxnObserver() = default;

  // Called when a coordinator asks for the votes, or when a participant asks
  // its Resource to prepare the transaction.
  virtual void OnBegin(const ObservedTxn& /*txn*/) {}

  // A coordinator has counted a vote, or a participant's resource has voted.
  virtual void OnVote(const ObservedTxn& /*txn*/,
                      std::string_view /*participant*/, const Vote& /*vote*/) {}

  // The role has made or learned the decision. `decision` is nullopt if the log
  // failed while writing it, and `reason` says why the transaction did not
  // commit. A participant calls this method only if it has voted yes, and it
  // never learns the reason for an abort.
  virtual void OnDecision(const ObservedTxn& /*txn*/,
                          std::optional<Decision> /*decision*/,
                          std::string_view /*reason*/) {}

  // A participant has applied the decision. A coordinator calls this method
  // only for commits, because participants do not acknowledge aborts.
  virtual void OnApplied(const ObservedTxn& /*txn*/,
                         std::string_view /*participant*/) {}

  // The role's last call for this transaction.
  virtual void OnEnd(const ObservedTxn& /*txn*/) {}
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_OBSERVER_H_

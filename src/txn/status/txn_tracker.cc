// SPDX-License-Identifier: Apache-2.0

#include "src/txn/status/txn_tracker.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void TxnTracker::Report(MonotonicTime now, const TxnId& id,
                        const std::string& participant, const TxnStep& step) {
  if (step.kind == TxnStep::kBegin)
    open_[id] = {{{id, step.key, step.trace}, role_, {}}, now};
  const auto found = open_.find(id);
  if (found == open_.end()) return;
  ObservedTxn& txn = found->second.txn;
  txn.elapsed = now - found->second.began;
  // The reasons of votes and decisions are not logged, because they may quote
  // the work, which is user data.
  switch (step.kind) {
    case TxnStep::kBegin:
      Log("begin", txn, "it begins");
      return observer_->OnBegin(txn);
    case TxnStep::kVote:
      Log("vote", txn,
          Quoted(participant) + (step.vote.kind == Vote::kYes ? " votes yes"
                                 : step.vote.kind == Vote::kNo
                                     ? " votes no"
                                     : " votes read-only"));
      return observer_->OnVote(txn, participant, step.vote);
    case TxnStep::kDecision:
      if (std::exchange(found->second.is_decided, true)) return;
      Log("decision", txn,
          step.decision == Decision::kCommit  ? "commit"
          : step.decision == Decision::kAbort ? "abort"
                                              : "unknown");
      return observer_->OnDecision(txn, step.decision, step.reason);
    case TxnStep::kApplied:
      Log("applied", txn, Quoted(participant) + " has applied the decision");
      return observer_->OnApplied(txn, participant);
    case TxnStep::kEnd:
      return observer_->OnEnd(open_.extract(found).mapped().txn);
  }
}

void TxnTracker::EndAll(MonotonicTime now) {
  for (auto& [id, open] : std::exchange(open_, {})) {
    open.txn.elapsed = now - open.began;
    observer_->OnEnd(open.txn);
  }
}

void TxnTracker::Log(const char* name, const ObservedTxn& txn,
                     const std::string& what) const {
  if (log_ == nullptr) return;
  log_->Write(
      {LogEvent::Level::kDebug, "txn", name,
       absl::StrCat(
           "role ", Quoted(role_), ": ", txn.id.ToString(), " at ",
           absl::FormatDuration(
               absl::Trunc(txn.elapsed, absl::Microseconds(1))),
           ": ", what,
           txn.key.empty() ? "" : "; key " + Quoted(txn.key, txn.key.size()),
           txn.trace.empty()
               ? ""
               : "; trace " + Quoted(txn.trace, txn.trace.size()))});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

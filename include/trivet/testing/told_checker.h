// SPDX-License-Identifier: Apache-2.0
//
// ToldChecker: checks that the outcome reported to a caller is the final
// outcome of the transaction. Its violations have the property name "CL". The
// table shows what the checker requires for each outcome that callers were
// told.
//
//   Reported  Requirement
//   commit    No participant aborts after its vote has reached the coordinator,
//             and every participant eventually commits. Participants that voted
//             read-only have nothing to commit, and are exempt.
//   abort     No participant commits.
//   both      Always a violation.
//   neither   No participant has committed at the end of the run.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTING_TOLD_CHECKER_H_
#define TRIVET_TESTING_TOLD_CHECKER_H_

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "trivet/config.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT ToldChecker {
 public:
  explicit ToldChecker(Violations* violations);

  // Records that a caller learned `decision` from the result of its call, or
  // from CoordinatorOptions::on_untold.
  void Told(const TxnId& id, Decision decision);

  // Registers a transaction's participants, as in AtomicityChecker.
  void Knows(const TxnId& id, const std::vector<std::string>& participants);

  // Records a vote. A participant that has voted read-only need not commit,
  // unless Counted reports a different vote from that participant.
  void Voted(const TxnId& id, std::string_view participant, Vote::Kind vote);

  // Records that a vote has reached the coordinator.
  void Counted(const TxnId& id, std::string_view participant, Vote::Kind vote);

  // Records that the participant has committed the transaction.
  void Committed(const TxnId& id, std::string_view participant);

  // Records that the participant has aborted the prepared transaction.
  void Aborted(const TxnId& id, std::string_view participant);

  using Excused =
      absl::FunctionRef<bool(const TxnId& id, std::string_view participant)>;

  // Call Finish at the end of a run, when all transactions have ended.
  //
  // Finish calls your function `excused` before it reports that a participant
  // has never committed. Return true to suppress the report if the participant
  // is permanently lost. Also return true if the coordinator is permanently
  // lost, and the participant is still prepared and waiting for the decision.
  //
  // Finish calls `excused` with an empty `participant` if a transaction has
  // committed, but no caller was told. Return true if the coordinator was lost
  // and therefore could not report the outcome.
  void Finish(Excused excused = [](const TxnId&, std::string_view) {
    return false;
  });

 private:
  struct Transaction {
    std::optional<Decision> told;
    std::set<std::string, std::less<>> participants;
    std::set<std::string, std::less<>> left;
    std::set<std::string, std::less<>> counted;
    std::set<std::string, std::less<>> committed;
    // The participants that have aborted, and have not prepared the transaction
    // again.
    std::set<std::string, std::less<>> aborted;
  };
  void Report(const TxnId& id, std::string_view what);

  Violations* const violations_;
  std::map<TxnId, Transaction> transactions_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_TOLD_CHECKER_H_

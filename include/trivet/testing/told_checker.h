// SPDX-License-Identifier: Apache-2.0
//
// ToldChecker: checks that the outcome reported to a caller is the final
// outcome of the transaction. It reports violations as "CL".
//
//   Reported  Requirement
//   commit    No participant aborts after its counted vote, and every
//             participant eventually commits. Participants that left with a
//             read-only vote are exempt.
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

  // Records that a caller learned `decision` from an Outcome, OutcomeOf or
  // Untold.
  void Told(const TxnId& id, Decision decision);

  // These methods are as in AtomicityChecker. A read-only vote exempts the
  // participant, unless a different vote of that participant is counted.
  void Knows(const TxnId& id, const std::vector<std::string>& participants);
  void Voted(const TxnId& id, std::string_view participant, Vote::Kind vote);
  void Counted(const TxnId& id, std::string_view participant, Vote::Kind vote);
  void Committed(const TxnId& id, std::string_view participant);
  void Aborted(const TxnId& id, std::string_view participant);

  // Call Finish at the end of a run, when all transactions have settled.
  //
  // `excused` returns true for a participant that need not commit. That applies
  // if the participant is permanently lost, or if its coordinator is
  // permanently lost and the branch is still prepared. The participant ""
  // stands for the coordinator: return true if the coordinator was lost and so
  // could not report the outcome.
  using Excused =
      absl::FunctionRef<bool(const TxnId& id, std::string_view participant)>;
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
    std::set<std::string, std::less<>> aborted;  // Not prepared again since.
  };
  void Report(const TxnId& id, std::string_view what);

  Violations* const violations_;
  std::map<TxnId, Transaction> transactions_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_TOLD_CHECKER_H_

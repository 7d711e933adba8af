// SPDX-License-Identifier: Apache-2.0
//
// AtomicityChecker: checks that all participants of a transaction reach the
// same valid decision.
//
//   AC1  No participant commits a transaction that another one aborts.
//   AC2  A commit or abort is never undone, and only a prepared transaction
//        commits.
//   AC3  A transaction commits only if every participant voted yes or
//        read-only.
//   P4   No participant is asked to prepare a transaction it has committed.
//
// Report the actual effects of each Resource to the checker. A participant that
// voted read-only has left the transaction, so a later abort there does not
// constrain the others.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTING_ATOMICITY_CHECKER_H_
#define TRIVET_TESTING_ATOMICITY_CHECKER_H_

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT AtomicityChecker {
 public:
  explicit AtomicityChecker(Violations* violations);

  // Registers the participants of a transaction. Call it wherever the id is
  // first seen. Idempotent.
  void Knows(const TxnId& id, const std::vector<std::string>& participants);

  // Asked records a call of Resource::Prepare, and Voted records its result.
  // After a no vote the participant is not prepared.
  void Asked(const TxnId& id, std::string_view participant);
  void Voted(const TxnId& id, std::string_view participant, Vote::Kind vote);

  // Records that a vote reached the coordinator that began the transaction.
  // Only the first call for each participant has an effect. A counted yes or
  // read-only vote must have been reported through Voted; a no vote need not.
  //
  // A participant that votes read-only and crashes may vote differently when
  // asked again. If you call Counted, the checker judges the participant by the
  // counted vote. If you do not, a read-only vote exempts the participant from
  // all later checks of that transaction.
  void Counted(const TxnId& id, std::string_view participant, Vote::Kind vote);

  // Records that Resource::Apply resolved a prepared transaction. Do not report
  // the abort of an unknown id, which changes nothing.
  void Committed(const TxnId& id, std::string_view participant);
  void Aborted(const TxnId& id, std::string_view participant);

 private:
  struct Branch {
    bool voted_yes = false;
    bool voted_read_only = false;
    bool left = false;  // Voted read-only, and no other vote was counted.
    std::optional<Vote::Kind> counted;
    bool prepared = false;
    bool committed = false;
    bool aborted = false;  // Aborted and not prepared again since.
  };
  using Branches = std::map<std::string, Branch, std::less<>>;

  void Report(std::string_view property, const TxnId& id,
              std::string_view participant, std::string_view what);
  Branch& Find(const TxnId& id, std::string_view participant);

  Violations* const violations_;
  std::map<TxnId, Branches> transactions_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_ATOMICITY_CHECKER_H_

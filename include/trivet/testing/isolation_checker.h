// SPDX-License-Identifier: Apache-2.0
//
// IsolationChecker: checks that no reader sees part of a transaction. It
// reports violations as "IS".
//
// trivet guarantees this if each resource holds its locks from its yes vote in
// Resource::Prepare until Resource::Apply has taken effect. trivet cannot
// prevent partial reads from a resource that exposes prepared changes or
// unlocks early.
//
//   IsolationChecker isolation(&violations);
//   isolation.Knows(id, {"shard-a", "shard-b"});
//   // A reader that waits for locks, and holds them all at one moment:
//   isolation.Read(id, {{"shard-a", true}, {"shard-b", true}});
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTING_ISOLATION_CHECKER_H_
#define TRIVET_TESTING_ISOLATION_CHECKER_H_

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT IsolationChecker {
 public:
  explicit IsolationChecker(Violations* violations);

  // These methods are as in AtomicityChecker. A participant that voted
  // read-only is not expected to show any effect.
  void Knows(const TxnId& id, const std::vector<std::string>& participants);
  void Voted(const TxnId& id, std::string_view participant, Vote::Kind vote);
  void Counted(const TxnId& id, std::string_view participant, Vote::Kind vote);

  // Records a read during which the reader held all of its locks at once.
  // `shows` maps each participant that was read to whether the transaction's
  // effect was visible there. Names that are not part of the transaction are
  // ignored.
  void Read(const TxnId& id, const std::map<std::string, bool>& shows);

 private:
  struct Branch {
    bool left = false;     // Voted read-only.
    bool counted = false;  // A vote was counted, so `left` is final.
  };
  Violations* const violations_;
  std::map<TxnId, std::map<std::string, Branch, std::less<>>> transactions_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_ISOLATION_CHECKER_H_

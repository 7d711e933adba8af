// SPDX-License-Identifier: Apache-2.0
//
// BranchTrace: sets the result of TraceOfBranch on this thread, while it
// exists.
//
// The trace is no argument of a new method of Resource, because that method
// would bypass, or stop at, the wrappers that hosts have already written.

#ifndef TRIVET_SRC_TXN_PARTICIPANT_BRANCH_TRACE_H_
#define TRIVET_SRC_TXN_PARTICIPANT_BRANCH_TRACE_H_

#include <string>

#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT BranchTrace {
 public:
  // Both arguments must outlive this object.
  BranchTrace(const TxnId* id, const std::string* trace);
  ~BranchTrace();
  BranchTrace(const BranchTrace&) = delete;
  BranchTrace& operator=(const BranchTrace&) = delete;

  std::string Of(const TxnId& id) const { return id == *id_ ? *trace_ : ""; }

 private:
  const TxnId* const id_;
  const std::string* const trace_;
  const BranchTrace* const outer_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_PARTICIPANT_BRANCH_TRACE_H_

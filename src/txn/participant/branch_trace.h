// SPDX-License-Identifier: Apache-2.0
//
// BranchTrace: while an instance exists, it provides the result of
// TraceOfBranch on the current thread.
//
// The trace is passed this way instead of through a new method of Resource,
// because the wrappers that hosts have already written would not handle a new
// method.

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

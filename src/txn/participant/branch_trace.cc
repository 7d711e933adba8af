// SPDX-License-Identifier: Apache-2.0

#include "src/txn/participant/branch_trace.h"

#include <string>
#include <utility>

#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

thread_local const internal::BranchTrace* innermost_trace = nullptr;

}  // namespace

internal::BranchTrace::BranchTrace(const TxnId* id, const std::string* trace)
    : id_(id), trace_(trace), outer_(std::exchange(innermost_trace, this)) {}

internal::BranchTrace::~BranchTrace() { innermost_trace = outer_; }

std::string TraceOfBranch(const TxnId& id) {
  return innermost_trace == nullptr ? "" : innermost_trace->Of(id);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

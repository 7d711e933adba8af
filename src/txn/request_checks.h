// SPDX-License-Identifier: Apache-2.0
//
// The checks of what a caller asks a coordinator to run. Each returns OK or
// kInvalidArgument, and depends on nothing but its arguments. So every entry
// point can run them before a request waits for anything (RQ-9).

#ifndef TRIVET_SRC_TXN_REQUEST_CHECKS_H_
#define TRIVET_SRC_TXN_REQUEST_CHECKS_H_

#include <cstddef>
#include <limits>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The limits from a coordinator's CoordinatorOptions. The defaults are for a
// front end, which does not know those options.
struct RequestLimits {
  size_t max_branches = std::numeric_limits<size_t>::max();
  size_t max_work_bytes = std::numeric_limits<size_t>::max();
};

// Checks a call of Commit or LookUp to the coordinator named `coordinator`.
absl::Status CheckRequest(const std::string& coordinator,
                          const RunOptions& options,
                          const std::vector<Branch>& branches,
                          const RequestLimits& limits);

// The part of CheckRequest that needs no branches.
absl::Status CheckRequestOptions(const RunOptions& options);

// The checks below also apply to a single transaction (Coordinator::TryCommit),
// whose key is optional and which ignores RunOptions::line.
absl::Status CheckTransactionOptions(const RunOptions& options);
absl::Status CheckParticipants(const std::vector<Branch>& branches);
absl::Status CheckBranchCount(size_t count, size_t max_branches);
absl::Status CheckWorkSize(size_t branch, size_t size, size_t max_work_bytes);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REQUEST_CHECKS_H_

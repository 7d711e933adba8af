// SPDX-License-Identifier: Apache-2.0
//
// Turns the result of a run into one that is OK only for a commit.

#ifndef TRIVET_SRC_TXN_RESULTS_H_
#define TRIVET_SRC_TXN_RESULTS_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline absl::StatusOr<std::vector<std::string>> ResultsOf(
    absl::StatusOr<Outcome> outcome) {
  // In the result, this code means a refusal.
  if (absl::IsFailedPrecondition(outcome.status()))
    return absl::UnavailableError(outcome.status().message());
  if (!outcome.ok()) return outcome.status();
  if (absl::Status status = outcome->ToStatus(); !status.ok()) return status;
  return std::move(outcome->results);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_RESULTS_H_

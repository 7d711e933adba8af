// SPDX-License-Identifier: Apache-2.0
//
// Converts the Outcome of a run into the results that Commit and LookUp return.

#ifndef TRIVET_SRC_TXN_REQUESTS_RESULTS_H_
#define TRIVET_SRC_TXN_REQUESTS_RESULTS_H_

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/runbooks.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Says why a run has not committed.
inline std::string CauseOf(const absl::StatusOr<Outcome>& outcome) {
  if (!outcome.ok()) return std::string(outcome.status().message());
  return outcome->Explanation();
}

// Joins the latest cause of a failure with an earlier one. Either may be empty.
inline std::string JoinCauses(const std::string& last,
                              const std::string& earlier) {
  return WithRunbookLast(
      last + (last.empty() || earlier.empty() ? "" : "; before that: ") +
      earlier);
}

// Converts the final outcome of a look-up at one participant into the stored
// result, or into nullopt if the participant does not have the key.
inline absl::StatusOr<std::optional<std::string>> LookUpResultOf(
    absl::StatusOr<Outcome> outcome) {
  if (!outcome.ok()) return outcome.status();
  if (!outcome->is_refusal) return std::move(outcome->results.front());
  if (outcome->cause == Vote::kKeyNotFound) return std::nullopt;
  return absl::UnimplementedError(CauseOf(outcome));
}

// Returns the branches' results after a commit, and an error in all other
// cases.
inline CommitResult ResultsOf(absl::StatusOr<Outcome> outcome) {
  // Callers take kFailedPrecondition to mean a refusal, so an error with that
  // code, as from a stopped coordinator, becomes kUnavailable.
  if (absl::IsFailedPrecondition(outcome.status()))
    return absl::UnavailableError(outcome.status().message());
  if (!outcome.ok()) return outcome.status();
  if (absl::Status status = outcome->ToStatus(); !status.ok()) return status;
  return std::move(outcome->results);
}

// Returns a callback that passes the ResultsOf its outcome to `done`.
inline RunDone PassResultsTo(CommitDone done) {
  return [reply = std::move(done)](absl::StatusOr<Outcome> outcome) mutable {
    std::move(reply)(ResultsOf(std::move(outcome)));
  };
}

// The error of a blocking call on a thread of the executor.
inline absl::Status WouldBlock() {
  return absl::InvalidArgumentError(
      "Commit, TryCommit and LookUp would block the executor's thread, which "
      "must run the request; call CommitAsync, TryCommitAsync or LookUpAsync "
      "there");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REQUESTS_RESULTS_H_

// SPDX-License-Identifier: Apache-2.0
//
// Matchers for a CommitResult, or for its status.

#ifndef TRIVET_TESTS_SUPPORT_COMMIT_MATCHERS_H_
#define TRIVET_TESTS_SUPPORT_COMMIT_MATCHERS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "trivet/txn/transaction.h"

namespace trivet {

inline absl::Status StatusOfCall(const absl::Status& status) { return status; }
template <typename T>
absl::Status StatusOfCall(const absl::StatusOr<T>& result) {
  return result.status();
}

inline bool IsRepeatedRefusal(const absl::Status& error) {
  return absl::StrContains(error.message(), "repeats an earlier refusal");
}

MATCHER(HasCommitted, "") {
  *result_listener << "whose status is " << StatusOfCall(arg);
  return StatusOfCall(arg).ok();
}

// `reason` is a text or a matcher for the handler's own message.
MATCHER_P(IsRefusal, reason, "") {
  const absl::Status error = StatusOfCall(arg);
  *result_listener << "whose status is " << error;
  const absl::Status refusal = RefusalOf(error);
  return absl::IsFailedPrecondition(error) && !refusal.ok() &&
         ::testing::Value(std::string(refusal.message()), reason);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_COMMIT_MATCHERS_H_

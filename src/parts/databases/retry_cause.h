// SPDX-License-Identifier: Apache-2.0
//
// Payloads for the absl::Status with which a branch fails. The payloads tell
// whether a retry of the transaction may succeed, and whether the branch may
// have been prepared.

#ifndef TRIVET_SRC_PARTS_DATABASES_RETRY_CAUSE_H_
#define TRIVET_SRC_PARTS_DATABASES_RETRY_CAUSE_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kRetryCausePayload[] = "trivet/retry-cause";

inline absl::Status WithRetryCause(absl::Status error, RetryCause cause) {
  // `byte` must not be a temporary, because clang 19 and g++ give Cord's
  // constructor for rvalue strings different symbol names.
  const std::string byte(1, static_cast<char>(cause));
  error.SetPayload(kRetryCausePayload, absl::Cord(byte));
  return error;
}

inline RetryCause RetryCauseOf(const absl::Status& error) {
  const auto cause = error.GetPayload(kRetryCausePayload);
  if (cause.has_value()) return static_cast<RetryCause>((*cause)[0]);
  return absl::IsUnavailable(error) ? RetryCause::kUnavailable
                                    : RetryCause::kNone;
}

// This payload on an error says that a retry may succeed, although no value of
// RetryCause describes the error.
inline constexpr char kNoRefusalPayload[] = "trivet/no-refusal";

// This payload on an error says that a resource has voted Vote::kOverload.
inline constexpr char kOverloadPayload[] = "trivet/overload";

// This payload on the error of a try names the database that has failed.
// RunTransaction removes the payload before it returns.
inline constexpr char kBlamedPayload[] = "trivet/blamed";

inline bool IsOverload(const absl::Status& error) {
  return error.GetPayload(kOverloadPayload).has_value();
}

inline bool MaySucceedLater(const absl::Status& error) {
  return RetryCauseOf(error) != RetryCause::kNone ||
         error.GetPayload(kNoRefusalPayload).has_value();
}

// This payload on an error of DatabaseBranch::AwaitPrepare says that the branch
// is not prepared and never will be. So the branch leaves nothing that crash
// recovery would have to roll back.
inline constexpr char kNotPreparedPayload[] = "trivet/not-prepared";

inline absl::Status NeverPrepared(absl::Status error) {
  error.SetPayload(kNotPreparedPayload, absl::Cord());
  return error;
}

inline bool MayHavePrepared(const absl::Status& error) {
  const RetryCause cause = RetryCauseOf(error);
  return (cause == RetryCause::kNone || cause == RetryCause::kUnavailable) &&
         !error.GetPayload(kNotPreparedPayload).has_value();
}

// Converts an error of DatabaseBranch::CheckStatements into the reason for an
// abort. A conflict without a cause counts as a lock timeout.
inline absl::Status FailedStatement(const absl::Status& error) {
  RetryCause cause = RetryCauseOf(error);
  if (cause == RetryCause::kNone && absl::IsAborted(error))
    cause = RetryCause::kLockTimeout;
  std::string text = "a statement has failed before the commit: " +
                     std::string(error.message());
  if (cause == RetryCause::kNone) {
    text +=
        "; return after an error, or avoid an expected error with ON CONFLICT "
        "or INSERT IGNORE";
  }
  return WithRetryCause(absl::AbortedError(text), cause);
}

// The result of DatabaseBranch::InspectAfterFunction that prevents a retry.
inline absl::Status CommittedByFunction() {
  return absl::FailedPreconditionError(
      "the function has ended this transaction by itself, and may have "
      "committed changes, so it is not run again, and the rest is rolled back; "
      "remove its COMMIT or ROLLBACK, and only return a status");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RETRY_CAUSE_H_

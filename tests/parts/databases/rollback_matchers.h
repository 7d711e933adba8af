// SPDX-License-Identifier: Apache-2.0
//
// A matcher for the result of DatabaseTransaction::CommitOrError.

#ifndef TRIVET_TESTS_PARTS_DATABASES_ROLLBACK_MATCHERS_H_
#define TRIVET_TESTS_PARTS_DATABASES_ROLLBACK_MATCHERS_H_

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// Whether the commit itself has rolled the transaction back. That excludes the
// error of a Begin, and of a commit that has found no decision table.
inline bool IsRollback(const absl::Status& error) {
  if (absl::IsFailedPrecondition(error)) return !RefusalOf(error).ok();
  return absl::IsAborted(error) &&
         absl::StartsWith(error.message(), "rolled back");
}

MATCHER(HasRolledBack, "") { return IsRollback(arg); }

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_DATABASES_ROLLBACK_MATCHERS_H_

// SPDX-License-Identifier: Apache-2.0
//
// RuleOn: derives a transaction's decision from the rows in its commit point.
// All other code calls this function to interpret those rows.

#ifndef TRIVET_SRC_DATABASES_DECISION_RULE_H_
#define TRIVET_SRC_DATABASES_DECISION_RULE_H_

#include <cstdint>
#include <optional>

#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// What a decision table shows about one transaction.
struct Evidence {
  std::optional<Decision> row;
  bool is_own_table = true;  // Whether the transaction's id names this table.

  // Which rows the transaction's span has; see commit_spans.h.
  enum Span { kNoSpan, kNoRows, kBegun, kEnded };
  Span span = kNoSpan;

  // The commit point's Database::generation when the transaction began, and its
  // present generation. 0 means unknown.
  uint64_t generation_then = 0;
  uint64_t generation_now = 0;

  // Whether the transaction's span began over a day ago, and no branch is known
  // to be prepared. A process of release 0.8 may then have finished the
  // transaction as a commit, and deleted the commit row.
  bool may_have_expired = false;
};

enum class Ruling {
  kCommit,
  // The abort is final only after Database::Settle has returned an abort row.
  kAbort,
  // Each of the following values means that the decision is unknown, and says
  // why.
  kFormerPrimary,
  kOtherTable,
  kDecisionDeleted,
  kRowsLost,
};

TRIVET_EXPORT Ruling RuleOn(const Evidence& evidence);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_DECISION_RULE_H_

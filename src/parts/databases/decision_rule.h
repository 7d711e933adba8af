// SPDX-License-Identifier: Apache-2.0
//
// RuleOn: derives a transaction's decision from the rows of a decision table.
// All other code calls this function to interpret those rows.
//
// A missing row usually means an abort, but the row may also have been deleted
// or lost. The rows of the transaction's span tell these cases apart; see
// commit_spans.h.

#ifndef TRIVET_SRC_PARTS_DATABASES_DECISION_RULE_H_
#define TRIVET_SRC_PARTS_DATABASES_DECISION_RULE_H_

#include <cstdint>
#include <optional>

#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// What a decision table shows about one transaction.
struct Evidence {
  // The decision in the transaction's own row, if the table has that row.
  std::optional<Decision> row;
  bool is_own_table = true;  // Whether the transaction's id names this table.

  // Which rows the transaction's span has: none (kNoRows), only the begin row
  // (kBegun), or the end row (kEnded). kNoSpan means that the transaction
  // belongs to no span.
  enum Span { kNoSpan, kNoRows, kBegun, kEnded };
  Span span = kNoSpan;

  // The commit point's Database::generation when the transaction began, and its
  // present generation. The generation rises with each failover, and is 0 if
  // it is unknown.
  uint64_t generation_then = 0;
  uint64_t generation_now = 0;
};

enum class Ruling {
  kCommit,
  // The transaction has aborted, or it is safe to abort it. The abort is final
  // only once it is stored in the decision table; see Database::Settle.
  kAbort,
  // Each of the following values means that the decision is unknown, and says
  // why.
  kFormerPrimary,    // The transaction began on a newer primary server.
  kOtherTable,       // The transaction's id names another decision table.
  kDecisionDeleted,  // The span has ended, so the row may have been deleted.
  kRowsLost,         // The table may have lost the row, or let it expire.
};

TRIVET_EXPORT Ruling RuleOn(const Evidence& evidence);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_DECISION_RULE_H_

// SPDX-License-Identifier: Apache-2.0
//
// The SQL of an account. The work is the amount to add. Until the decision, a
// debit is `held`, and a credit is `due`.

#ifndef TRIVET_EXAMPLES_10_THREE_PROCESSES_ACCOUNT_SQL_H_
#define TRIVET_EXAMPLES_10_THREE_PROCESSES_ACCOUNT_SQL_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "trivet/service.h"

// The result is what would be left to spend.
inline absl::StatusOr<std::string> Reserve(trivet::SqlSession& sql,
                                           const std::string& work) {
  int32_t amount = 0;
  if (!absl::SimpleAtoi(work, &amount))
    return absl::InvalidArgumentError("not a 32-bit amount: " + work);
  const auto rows = sql.Run(
      "UPDATE account SET held = held - min($1, 0), due = due + max($1, 0) "
      "WHERE balance - held + $1 >= 0 RETURNING balance - held + max($1, 0)",
      {amount});
  if (!rows.empty()) return rows[0][0].text;

  // A refusal is final, so it is only for a debit that fails however the
  // pending requests end. After kAborted, trivet tries again.
  const auto at_best =
      sql.Run("SELECT 1 FROM account WHERE balance + due + $1 >= 0", {amount});
  if (at_best.empty())
    return absl::FailedPreconditionError("insufficient funds");
  return absl::AbortedError("the funds depend on pending requests");
}

inline void Cancel(trivet::SqlSession& sql, const std::string& work) {
  sql.Run("UPDATE account SET held = held + min($1, 0), due = due - max($1, 0)",
          {std::stoi(work)});
}

inline void Confirm(trivet::SqlSession& sql, const std::string& work) {
  Cancel(sql, work);
  sql.Run("UPDATE account SET balance = balance + $1", {std::stoi(work)});
}

inline trivet::SqliteResourceOptions AccountOptions(bool create) {
  return {create,
          "CREATE TABLE IF NOT EXISTS account AS "
          "SELECT 100000 AS balance, 0 AS held, 0 AS due",
          Reserve, Confirm, Cancel};
}

#endif  // TRIVET_EXAMPLES_10_THREE_PROCESSES_ACCOUNT_SQL_H_

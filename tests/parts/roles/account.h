// SPDX-License-Identifier: Apache-2.0
//
// An account on either database. The work is "REQUEST AMOUNT", and the result
// is the balance that it leaves. Each commit adds a row to `entry`.

#ifndef TRIVET_TESTS_PARTS_ROLES_ACCOUNT_H_
#define TRIVET_TESTS_PARTS_ROLES_ACCOUNT_H_

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_split.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/parts/databases/sql_session.h"

namespace trivet {

inline constexpr char kAccountSchema[] =
    "CREATE TABLE IF NOT EXISTS account AS SELECT 100000 AS cents;"
    "CREATE TABLE IF NOT EXISTS entry (request text, cents int)";

inline SqlSession::Row EntryOf(const std::string& work) {
  const std::pair<std::string, std::string> words = absl::StrSplit(work, ' ');
  return {words.first, SqlValue::Numeric(words.second)};
}

inline absl::StatusOr<std::string> ChangeBalance(SqlSession& sql,
                                                 const std::string& work) {
  const auto rows = sql.Run(
      "UPDATE account SET cents = cents + $1 WHERE cents + $1 >= 0 RETURNING "
      "cents",
      {EntryOf(work)[1]});
  if (rows.empty()) return absl::FailedPreconditionError("no funds");
  return rows[0][0].text;
}

inline void AddEntry(SqlSession& sql, const std::string& work) {
  sql.Run("INSERT INTO entry VALUES ($1, $2)", EntryOf(work));
}

inline absl::StatusOr<std::string> PostgresAccount(SqlSession& sql,
                                                   const std::string& work) {
  AddEntry(sql, work);
  return ChangeBalance(sql, work);
}

inline SqliteResourceOptions SqliteAccount() {
  return {/*create=*/true, kAccountSchema, ChangeBalance, AddEntry,
          [](SqlSession& sql, const std::string& work) {
            sql.Run("UPDATE account SET cents = cents - $2", EntryOf(work));
          }};
}

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_ROLES_ACCOUNT_H_

// SPDX-License-Identifier: Apache-2.0
//
// Blocking calls of a Resource, and checks that every SqlSession must pass.

#ifndef TRIVET_TESTS_SUPPORT_RESOURCE_CALLS_H_
#define TRIVET_TESTS_SUPPORT_RESOURCE_CALLS_H_

#include <cstddef>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {

inline TxnId Txn(uint64_t number) { return {"bank#1", {1, number}}; }

inline Vote VoteOf(Resource& resource, uint64_t txn, const std::string& work,
                   const std::string& key = "") {
  Awaiter<Vote> vote;
  if (key.empty()) {
    resource.Prepare(Txn(txn), work, vote.Done());
  } else {
    resource.PrepareOnce(Txn(txn), {key, work}, vote.Done());
  }
  return vote.Wait();
}

// Such as "yes: RESULT", "repeat: RESULT", "refusal: REASON" or "retry:
// REASON".
inline std::string Shown(const Vote& vote) {
  if (vote.kind == Vote::kNo)
    return (vote.is_refusal ? "refusal: " : "retry: ") + vote.reason;
  return (vote.kind == Vote::kYes ? "yes: " : "repeat: ") + vote.result;
}

inline absl::Status Finish(Resource& resource, uint64_t txn,
                           Decision decision = Decision::kCommit) {
  Awaiter<absl::Status> applied;
  resource.Apply(Txn(txn), decision, "", applied.Done());
  return applied.Wait();
}

inline absl::StatusOr<std::vector<TxnId>> PreparedOf(Resource& resource) {
  Awaiter<absl::StatusOr<std::vector<TxnId>>> listed;
  resource.ListPrepared(listed.Done());
  return listed.Wait();
}

inline std::string GoldenSql(const std::string& name) {
  std::ifstream file("tests/golden/" + name);
  return {std::istreambuf_iterator<char>(file), {}};
}

// An SqlWork whose work is one statement. Its result is the first value, and it
// refuses if there is none.
inline absl::StatusOr<std::string> RunAsSql(SqlSession& sql,
                                            const std::string& work) {
  const auto rows = sql.Run(work);
  if (rows.empty()) return absl::FailedPreconditionError("no rows");
  return rows[0][0].text;
}

// REQUIRES: a table `kinds` with an integer, a real, a text and a blob column.
inline void ExpectValuesStayValues(SqlSession& sql) {
  std::string every_byte;
  for (int byte = 0; byte < 256; ++byte) every_byte += static_cast<char>(byte);
  const std::vector<SqlSession::Row> rows = {
      {std::numeric_limits<int64_t>::min(), 0.1 + 0.2,
       "'); DROP TABLE kinds; -- \\ $2 \xC3\xA9", SqlValue::Blob(every_byte)},
      {0, -1e300, "", SqlValue::Blob("")},
      {nullptr, std::optional<double>(), static_cast<const char*>(nullptr), {}},
      {true, std::optional<float>(2.5F), std::numeric_limits<uint64_t>::max(),
       SqlValue::Blob("\\x41")}};
  for (const SqlSession::Row& row : rows) {
    sql.Run(
        "INSERT INTO kinds (b, t, r, i) VALUES ($4, $3, $2, $1); -- Reversed.",
        row);
    const auto read = sql.Run("DELETE FROM kinds RETURNING i, r, t, b");
    ASSERT_EQ(read.size(), 1U) << sql.status();
    for (size_t i = 0; i < row.size(); ++i) {
      EXPECT_EQ(read[0][i].type, row[i].type) << i;
      EXPECT_EQ(read[0][i].text, row[i].text);
      EXPECT_EQ(read[0][i].number(), row[i].number());
      EXPECT_EQ(read[0][i].real(), row[i].real());
    }
  }
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_RESOURCE_CALLS_H_

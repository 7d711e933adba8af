// SPDX-License-Identifier: Apache-2.0
//
// `trivet txn` on a DatabaseTransaction that is halfway.

#include <libpq-fe.h>

#include <functional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/databases/servers/two_servers.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/servers/postgres_server.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace database_tool_test {
namespace {

using ::testing::HasSubstr;

struct DatabaseToolTest : TwoServers {
  static std::string Source(const PostgresServer& server) {
    return absl::StrCat("postgres://app@127.0.0.1:", server.port(),
                        "/postgres?sslmode=disable");
  }

  // Runs `act` with the transaction's id before the statement `step`.
  Outcome MoveWith(const char* step,
                   const std::function<void(const std::string&)>& act) {
    Service service(east.port(), west.port());
    int calls = 0;
    SetStatementHook([&](PGconn*, const std::string& sql, int) {
      if (!absl::StrContains(sql, step) || calls++ > 0) return;
      const std::string list = TxnTool({both});
      EXPECT_THAT(list, ::testing::ContainsRegex("prepared +for "));
      act(list.substr(0, list.find('\n')));
      EXPECT_EQ(PreparedIn(west), 0);
    });
    Outcome outcome = service.Move().value();
    SetStatementHook(nullptr);
    EXPECT_GT(calls, 0);
    EXPECT_EQ(MoneyIn(east) + MoneyIn(west), total);
    return outcome;
  }

  const std::vector<std::string> both = {Source(east), Source(west)};
  const int total = MoneyIn(east) + MoneyIn(west);
};

TEST_F(DatabaseToolTest, AnAbortAlsoStopsTheCommitPoint) {
  const Outcome outcome = MoveWith("INSERT INTO", [&](const std::string& id) {
    EXPECT_THAT(TxnTool({both, id, Decision::kCommit}, "commit"),
                HasSubstr("recorded no commit"));
    EXPECT_THAT(TxnTool({both, id, Decision::kAbort}, "abort"),
                HasSubstr("resolved: abort"));
    EXPECT_THAT(TxnTool({both, id}), HasSubstr("aborted"));
  });
  EXPECT_EQ(outcome.decision, Decision::kAbort);
}

TEST_F(DatabaseToolTest, ACommitCannotBeAborted) {
  const Outcome outcome =
      MoveWith("COMMIT PREPARED", [&](const std::string& id) {
        EXPECT_THAT(TxnTool({both, id, Decision::kAbort}, "abort"),
                    HasSubstr("the recorded decision is commit"));
        EXPECT_THAT(TxnTool({{Source(west)}, id, Decision::kCommit}, "commit"),
                    HasSubstr("resolved: commit"));
      });
  EXPECT_EQ(outcome.decision, Decision::kCommit);
}

}  // namespace
}  // namespace database_tool_test
}  // namespace trivet

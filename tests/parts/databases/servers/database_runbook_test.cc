// SPDX-License-Identifier: Apache-2.0
//
// An operator follows the runbooks for transactions across databases. They need
// PostgreSQL, because SQLite cannot prepare a branch.

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/runbook.h"

namespace trivet {
namespace database_runbook_test {
namespace {

struct DatabaseRunbookTest : TwoServers {
  static std::string Source(const PostgresServer& server) {
    return absl::StrCat("postgres://app@127.0.0.1:", server.port(),
                        "/postgres?sslmode=disable");
  }

  // Ignores ids, ports and ages.
  Runbook Open(const std::string& name) const {
    return {TRIVET_TOOL,
            name,
            {{"EAST", Source(east)}, {"WEST", Source(west)}},
            R"(\S+/\d+\.\d+|[\w.]+:\d+|for \d\w+)"};
  }
};

TEST_F(DatabaseRunbookTest, FinishesTheBranchOfACrashedService) {
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  Runbook book = Open("database-branch-stuck");
  book.Set("ID", book.Run("list"));
  book.Run("resolve");
  ExpectMoved(1);
  EXPECT_EQ(New().all.Recover(), absl::OkStatus());
  book.Run("list");
}

TEST_F(DatabaseRunbookTest, ResolvesABranchWithoutItsCommitPoint) {
  CrashBefore(kDecision, [&] { New().Move().IgnoreError(); });
  east.Kill();
  Runbook book = Open("commit-point-lost");
  book.Set("ID", book.Run("list"));
  book.Run("resolve");
  book.Run("list");
  EXPECT_EQ(PreparedIn(west), 0);
  EXPECT_EQ(MoneyIn(west), 0);
}

TEST_F(DatabaseRunbookTest, GivesUpTheBranchOfALostDatabase) {
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  west.Kill();
  Runbook book = Open("database-lost");
  book.Set("ID", book.Run("list"));
  book.Run("resolve");
  book.Run("list");
  west.Start();  // The page warns that the branch commits if it returns.
  EXPECT_EQ(New().all.Recover(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseRunbookTest, FindsTheCommitThatAFailOverHasLost) {
  PostgresServer standby({"max_prepared_transactions=4"});
  standby.Follow(&west);
  standby.Kill();
  Service service = New();
  ASSERT_EQ(service.Move(), absl::OkStatus());
  const std::string id = service.last_id.ToString();
  ASSERT_EQ(service.all.Recover(), absl::OkStatus());
  west.Kill();
  standby.Start();
  ASSERT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  Runbook book = Open("database-fail-over");
  book.Set("WEST", Source(standby));
  EXPECT_EQ(book.Run("list"), id);
  book.Set("ID", id);
  book.Run("resolve");
  book.Run("list");
  EXPECT_EQ(Service(east.port(), standby.port()).all.Recover(),
            absl::OkStatus());
}

}  // namespace
}  // namespace database_runbook_test
}  // namespace trivet

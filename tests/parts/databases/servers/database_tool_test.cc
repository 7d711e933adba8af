// SPDX-License-Identifier: Apache-2.0
//
// `trivet txn` on a DatabaseTransaction that is halfway.

#include <libpq-fe.h>

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/cli/txn/txn_command.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace database_tool_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

struct DatabaseToolTest : TwoServers {
  static std::string Source(const PostgresServer& server,
                            const char* user = "app") {
    return absl::StrCat("postgres://", user, "@127.0.0.1:", server.port(),
                        "/postgres?sslmode=disable");
  }

  std::string FirstId() const {
    const std::string list = TxnTool({both});
    return list.substr(0, list.find('\n'));
  }

  // Runs `act` with the transaction's id before the statement `step`.
  absl::Status MoveWith(const char* step,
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
    absl::Status status = service.Move();
    SetStatementHook(nullptr);
    EXPECT_GT(calls, 0);
    EXPECT_EQ(MoneyIn(east) + MoneyIn(west), total);
    return status;
  }

  const std::vector<std::string> both = {Source(east), Source(west)};
  const int total = MoneyIn(east) + MoneyIn(west);
};

TEST_F(DatabaseToolTest, AnAbortAlsoStopsTheCommitPoint) {
  const absl::Status status = MoveWith(kDecision, [&](const std::string& id) {
    EXPECT_THAT(TxnTool({both, id, Decision::kCommit}, "commit"),
                HasSubstr("recorded no commit"));
    EXPECT_THAT(TxnTool({both, id, Decision::kAbort}, "abort"),
                HasSubstr("resolved: abort"));
    EXPECT_THAT(TxnTool({both, id}), HasSubstr("aborted"));
  });
  EXPECT_THAT(status, HasRolledBack());
}

TEST_F(DatabaseToolTest, ACommitCannotBeAborted) {
  const absl::Status status =
      MoveWith("COMMIT PREPARED", [&](const std::string& id) {
        EXPECT_THAT(TxnTool({both, id, Decision::kAbort}, "abort"),
                    HasSubstr("the recorded decision is commit"));
        EXPECT_THAT(TxnTool({{Source(west)}, id, Decision::kCommit}, "commit"),
                    HasSubstr("resolved: commit"));
      });
  EXPECT_EQ(status, absl::OkStatus());
}

TEST_F(DatabaseToolTest, ShowsTheCommittedBranchOfAnUnfinishedCommit) {
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  EXPECT_THAT(TxnTool({{Source(west)}, FirstId(), Decision::kCommit}, "commit"),
              HasSubstr("resolved: commit"));
  EXPECT_THAT(TxnTool({both}),
              AllOf(HasSubstr(absl::StrCat(west.port(), ")  committed")),
                    HasSubstr("1 unfinished")));
}

TEST_F(DatabaseToolTest, ListsAndResolvesTheBranchesOfOtherRoles) {
  CrashBefore(kDecision, [&] { New().Move().IgnoreError(); });
  const std::vector<std::string> as_superuser = {Source(east, "postgres"),
                                                 Source(west, "postgres")};
  const std::string list = TxnTool({as_superuser});
  EXPECT_THAT(list, HasSubstr(absl::StrCat("postgres (PostgreSQL at 127.0.0.1:",
                                           west.port(), ")  prepared")));
  EXPECT_THAT(TxnTool({as_superuser, FirstId(), Decision::kAbort}, "abort"),
              HasSubstr("resolved: abort"));
  ExpectMoved(0);
}

TEST_F(DatabaseToolTest, ListsAndGivesUpAFinishedCommitThatAFailOverHasLost) {
  PostgresServer standby({"max_prepared_transactions=4"});
  standby.Follow(&west);
  standby.Kill();
  Service service = New();
  ASSERT_EQ(service.Move(), absl::OkStatus());
  const std::string id = service.last_id.ToString();
  ASSERT_TRUE(service.all.Recover().ok());
  EXPECT_THAT(TxnTool({both}), HasSubstr("0 unfinished"));
  west.Kill();
  standby.Start();
  ASSERT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  const std::vector<std::string> now = {Source(east), Source(standby)};
  EXPECT_THAT(TxnTool({now}), AllOf(HasSubstr(id), HasSubstr(")  lost")));
  EXPECT_THAT(TxnTool({now, id, Decision::kCommit}, "commit"),
              HasSubstr("gives up"));
  EXPECT_THAT(TxnTool({now}), HasSubstr("0 unfinished"));
}

TEST_F(DatabaseToolTest, GivesUpALostBranchButCommitsItIfItReturns) {
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  Service service = New();
  west.Kill();
  Databases survivor({service.east_db.get()}, {absl::InfiniteDuration()});
  survivor.Recover().IgnoreError();
  EXPECT_EQ(survivor.Recover(), absl::OkStatus());
  EXPECT_THAT(survivor.Status().unfinished.at(0).last_error.ToString(),
              HasSubstr("trivet txn resolve"));
  const cli::TxnCommand give_up = {
      {Source(east)}, survivor.Stuck().at(0), Decision::kCommit};
  EXPECT_THAT(TxnTool(give_up, "no"), HasSubstr("not confirmed"));
  EXPECT_THAT(TxnTool(give_up, "commit"), HasSubstr("gives up"));
  EXPECT_TRUE(survivor.Recover().ok() && survivor.Stuck().empty());
  EXPECT_EQ(Session(east).Run(
                "SELECT finished FROM trivet_decision WHERE parts IS NOT NULL"),
            "infinity");
  west.Start();
  EXPECT_TRUE(service.all.Recover().ok());
  ExpectMoved(1);
}

TEST_F(DatabaseToolTest, FindsTheDecisionInAnotherSchema) {
  Session(east).Run(
      "CREATE SCHEMA shop AUTHORIZATION app; SET ROLE app; CREATE "
      "TABLE shop.trivet_decision (LIKE trivet_decision INCLUDING ALL)");
  CrashBefore("COMMIT PREPARED", [&] {
    Service(east.port(), west.port(), kPatience, {absl::InfiniteDuration()},
            "shop")
        .Move()
        .IgnoreError();
  });
  const std::string id = FirstId();
  EXPECT_THAT(TxnTool({both, id, Decision::kAbort}, "abort"),
              HasSubstr("the recorded decision is commit"));
  Session(east).Run("ALTER SCHEMA shop OWNER TO postgres");
  EXPECT_THAT(TxnTool({both, id, Decision::kAbort}, "abort"),
              HasSubstr("PERMISSION_DENIED"));
  EXPECT_THAT(
      TxnTool({{Source(east, "postgres"), Source(west)}, id, Decision::kCommit},
              "commit"),
      HasSubstr("resolved: commit"));
  ExpectMoved(1);
}

TEST_F(DatabaseToolTest, NamesWhatItDidNotRead) {
  EXPECT_EQ(TxnTool({both}), "0 unfinished\n");
  ASSERT_TRUE(CreatePostgresLog(At(east), "bank").ok());
  const std::string url = Source(east, "postgres");
  EXPECT_EQ(TxnTool({{url}}), "0 unfinished\n");
  const std::string elsewhere = url + "&schema=elsewhere";
  EXPECT_THAT(TxnTool({{elsewhere}}),
              HasSubstr("add its URL with ?log=bank\nnone "));
  EXPECT_EQ(TxnTool({{elsewhere, url + "&log=bank"}}), "0 unfinished\n");

  Session(east).Run(
      "CREATE SCHEMA shop; CREATE TABLE shop.trivet_decision (LIKE "
      "trivet_decision)");
  Session(east).Run("CREATE DATABASE other");
  Session(UrlOf(east.port()) + " dbname=other")
      .Run("BEGIN; PREPARE TRANSACTION 'trivet:1:x#y/0.1'");
  EXPECT_THAT(
      TxnTool({both}),
      AllOf(HasSubstr("may not read trivet_log"),
            HasSubstr("permission denied for schema shop"),
            HasSubstr("the database other"), Not(HasSubstr("0 unfinished"))));
}

TEST_F(DatabaseToolTest, ListsWithoutRightsOnAnotherServicesTable) {
  ASSERT_EQ(Session(west).Run("CREATE TABLE trivet_decision (txn text PRIMARY "
                              "KEY, parts text, finished timestamptz)"),
            "");
  EXPECT_THAT(TxnTool({both}), AllOf(HasSubstr("not read: the decision table"),
                                     HasSubstr("none unfinished in what")));
}

}  // namespace
}  // namespace database_tool_test
}  // namespace trivet

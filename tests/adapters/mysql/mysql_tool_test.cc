// SPDX-License-Identifier: Apache-2.0
//
// The tool on MySQL and MariaDB.

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_and_postgres.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/servers/mysql_server.h"
#include "tests/support/process.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace mysql_tool_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

struct MysqlToolTest : ::testing::TestWithParam<MysqlServer::Product>,
                       MysqlAndPostgres {
  MysqlToolTest() : MysqlAndPostgres(GetParam()) {}
};
INSTANTIATE_TEST_SUITE_P(On, MysqlToolTest, BothProducts(), NameOfProduct);

TEST_P(MysqlToolTest, TheToolListsAndResolves) {
  const std::vector<std::string> both = {
      mysql.Url(), absl::StrCat("postgres://postgres@127.0.0.1:",
                                postgres.port(), "/postgres?sslmode=disable")};
  EXPECT_THAT(TxnTool({both}), HasSubstr("no table trivet_identity"));
  EXPECT_EQ(Root("SHOW TABLES"), "account");
  const auto resolve = [&](Decision decision, const std::string& word) {
    const std::string list = TxnTool({both});
    EXPECT_THAT(list, HasSubstr("shop (MySQL at"));
    EXPECT_THAT(
        TxnTool({both, list.substr(0, list.find('\n')), decision}, word),
        HasSubstr("resolved: " + word));
  };
  CrashBefore("XA COMMIT", MysqlRole::kBranch);
  resolve(Decision::kCommit, "commit");
  CrashBefore("XA COMMIT", MysqlRole::kCommitPoint);
  resolve(Decision::kAbort, "abort");
  ExpectMoved(1);
}

TEST_P(MysqlToolTest, TheToolNamesADatabaseThatItDidNotRead) {
  MysqlSession(mysql).Must(
      "CREATE DATABASE other; GRANT ALL ON other.* TO app");
  MysqlOptions other = OptionsFor(mysql);
  other.database = "other";
  ASSERT_TRUE(MysqlDatabase::Open(other).ok());
  CrashBefore("XA COMMIT");
  const std::string url =
      absl::StrReplaceAll(mysql.Url(), {{"/shop", "/other"}});
  EXPECT_THAT(TxnTool({{url}}), HasSubstr("not read: the database shop next"));
  EXPECT_THAT(TxnTool({{url, mysql.Url()}}), Not(HasSubstr("not read: ")));
}

TEST_P(MysqlToolTest, TheToolListsNoLocksWithoutTheirTable) {
  Process tool({TRIVET_TOOL, "lock", "list", "--backend", mysql.Url()});
  EXPECT_EQ(tool.Status(), 0) << tool.said();
  EXPECT_THAT(tool.said(), HasSubstr("there is no such store"));
}

// libmariadb ignores SIGPIPE, which a command would inherit.
TEST_P(MysqlToolTest, TheToolsCommandGetsTheDefaultSigpipe) {
  Process tool({TRIVET_TOOL, "lock", "run", "--backend", mysql.Url(), "job",
                "--", "/bin/sh", "-c", "kill -PIPE $$; echo ignored"});
  EXPECT_EQ(tool.Status(), 128 + 13) << tool.said();
}

TEST_P(MysqlToolTest, TheToolListsAReplicaAndChangesNothingThere) {
  CrashBefore("XA COMMIT");
  EXPECT_EQ(Root("SET GLOBAL read_only = 1"), "");
  const std::vector<std::string> both = {
      mysql.Url(), absl::StrCat("postgres://postgres@127.0.0.1:",
                                postgres.port(), "/postgres?sslmode=disable")};
  const std::string list = TxnTool({both});
  EXPECT_THAT(list, HasSubstr("a replica"));
  EXPECT_THAT(
      TxnTool({both, list.substr(0, list.find('\n')), Decision::kCommit},
              "commit"),
      HasSubstr("read-only"));
  EXPECT_EQ(Root("XA RECOVER"), "1");
}

}  // namespace
}  // namespace mysql_tool_test
}  // namespace trivet

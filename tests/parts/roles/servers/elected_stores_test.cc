// SPDX-License-Identifier: Apache-2.0
//
// Elected roles with their lease and log in PostgreSQL.

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/cli/txn/txn_command.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/parts/roles/account.h"
#include "tests/parts/roles/commit_ids.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace elected_stores_test {
namespace {

using ::testing::HasSubstr;

std::unique_ptr<PostgresResource> OpenAccount(const std::string& url) {
  // [postgres]
  const SqlWork add =
      [](SqlSession& sql,
         const std::string& cents) -> absl::StatusOr<std::string> {
    // The UPDATE waits for any branch that has changed the row.
    const auto row = sql.RunForOneRow(
        "UPDATE account SET cents = cents + $1 RETURNING cents", {cents});
    if (!row.ok()) return row.status();
    if (row->front().number().value() < 0)
      return absl::FailedPreconditionError("no funds");
    return row->front().text;  // The result.
  };
  PostgresResourceOptions tuning;
  tuning.connections = 8;  // `add` is thread-safe.
  auto east = PostgresResource::Open({url}, add, tuning).value();
  // [/postgres]
  return east;
}

struct ElectedStoresTest : ::testing::Test {
  struct Account {
    std::unique_ptr<PostgresResource> data;
    std::unique_ptr<ElectedParticipant> role;
  };

  std::string Url(const std::string& database) const {
    return absl::StrCat("postgres://postgres@127.0.0.1:", server.port(),
                        more_hosts, "/", database);
  }
  Account Start(const std::string& name, const std::string& database) const {
    Session(server).Run("CREATE DATABASE " + database);
    Session(Url(database)).Run(kAccountSchema);
    Account account = {OpenAccount(Url(database)), nullptr};
    account.role =
        ElectedParticipant::Start(net, name, account.data.get(), options)
            .value();
    return account;
  }
  static std::vector<std::string> Pay(ElectedCoordinator& bank,
                                      const std::string& key,
                                      const CommitOptions& how = {}) {
    return bank.Commit(key, {{"east", "-1"}, {"west", "1"}}, kPatience, how)
        .value();
  }

  PostgresServer server{{"max_prepared_transactions=8"}};
  std::string more_hosts;  // Listed after `server` in each URL.
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
  ElectedOptions options = {Url("postgres"), /*create=*/true};
};

TEST_F(ElectedStoresTest, ARoleOpensAgainAfterAFailedWrite) {
  const Account east = Start("east", "east");
  const Account west = Start("west", "west");
  CommitIds ids;
  const auto bank =
      ElectedCoordinator::Start(net, "bank", options, ids.Options()).value();
  Pay(*bank, "a");
  // As a deposed candidate does that wakes between its lease and its claim.
  for (const char* const role : {"bank", "east"}) {
    const auto claimed = OpenPostgresLog(At(server), role)
                             .value()
                             ->Claim(0, [](LogIndex, std::string_view) {
                               return absl::OkStatus();
                             });
    ASSERT_TRUE(claimed.ok());
  }
  EXPECT_THAT(Pay(*bank, "b"), ::testing::ElementsAre("99998", "100002"));
  EXPECT_EQ(ids.Of("b").number.epoch, ids.Of("a").number.epoch + 2);
}

TEST_F(ElectedStoresTest, TheGuidesAccountRefusesOnlyWhatCannotSucceed) {
  Session(server).Run(kAccountSchema);
  const auto account = OpenAccount(Url("postgres"));
  ASSERT_EQ(account->Fence("east", 1), absl::OkStatus());
  ASSERT_EQ(VoteOf(*account, 1, "500").kind, Vote::kYes);
  const Vote early = VoteOf(*account, 2, "-100500");
  EXPECT_EQ(early.kind, Vote::kNo);
  EXPECT_FALSE(early.is_refusal) << early.reason;

  ASSERT_EQ(Finish(*account, 1, Decision::kCommit), absl::OkStatus());
  EXPECT_TRUE(VoteOf(*account, 3, "-100501").is_refusal);
  EXPECT_EQ(VoteOf(*account, 4, "-100500").result, "0");
}

TEST_F(ElectedStoresTest, RequestsApplyOnceAcrossASynchronousFailOver) {
  PostgresServer standby({"max_prepared_transactions=8"});
  Session(server).Run("ALTER SYSTEM SET synchronous_standby_names = '*'");
  standby.Follow(&server);
  Eventually([&] {
    return Session(server).Run("SELECT sync_state FROM pg_stat_replication") ==
           "sync";
  });
  more_hosts = absl::StrCat(",127.0.0.1:", standby.port());
  options.store = Url("postgres");
  options.lease_ttl = absl::Seconds(2);
  const Account east = Start("east", "east");
  const Account west = Start("west", "west");
  const auto bank = ElectedCoordinator::Start(net, "bank", options).value();
  CommitOptions at_decision;
  at_decision.await_apply = false;
  const std::vector<std::string> first = Pay(*bank, "a", at_decision);

  // That commit has not been awaited, so its branches may still be prepared.
  server.Kill();
  ASSERT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  EXPECT_THAT(Pay(*bank, "b"), ::testing::ElementsAre("99998", "100002"));
  EXPECT_EQ(Pay(*bank, "a"), first);
}

TEST_F(ElectedStoresTest, AReaderThatLocksNeverSeesHalfATransfer) {
  const Account east = Start("east", "east");
  const Account west = Start("west", "west");
  const auto bank = ElectedCoordinator::Start(net, "bank", options).value();
  std::atomic<bool> is_over{false};
  std::thread payer([&] {
    for (int i = 0; i < 100; ++i) Pay(*bank, std::to_string(i));
    is_over = true;
  });
  Session in_east(Url("east"));
  Session in_west(Url("west"));
  constexpr char kRead[] = "BEGIN; SELECT cents FROM account FOR SHARE NOWAIT";
  int reads = 0;
  Eventually([&] {
    const std::string left = in_east.Run(kRead);
    const std::string right = in_west.Run(kRead);
    if (left != "55P03" && right != "55P03") {  // Neither row is locked.
      EXPECT_EQ(std::stoi(left) + std::stoi(right), 200'000);
      ++reads;
    }
    in_east.Run("ROLLBACK");
    in_west.Run("ROLLBACK");
    return is_over && reads > 0;
  });
  payer.join();
}

TEST_F(ElectedStoresTest, TheStoreOfAnotherInstallationIsRefused) {
  ASSERT_TRUE(Start("east", "staging").role->AwaitServing(kPatience).ok());
  EXPECT_THAT(
      Start("east", "production").role->AwaitServing(kPatience).ToString(),
      HasSubstr("the log belongs to another resource"));
  EXPECT_TRUE(Start("east", "staging").role->AwaitServing(kPatience).ok());
}

TEST_F(ElectedStoresTest, CopiesOfTheLogAndOfTheDataAreRefused) {
  Session(server).Run("CREATE DATABASE logs");
  options.store = Url("logs");
  ASSERT_TRUE(Start("east", "east").role->AwaitServing(kPatience).ok());
  Session(server).Run("CREATE DATABASE logs2 TEMPLATE logs");
  Session(server).Run("CREATE DATABASE east2 TEMPLATE east");
  const auto health = [&](const char* logs, const char* data) {
    options.store = Url(logs);
    return Start("east", data).role->AwaitServing(kPatience).ToString();
  };
  EXPECT_THAT(health("logs2", "east"), HasSubstr("its log in 'postgres:"));
  const std::string refusal = health("logs", "east2");
  EXPECT_THAT(refusal, HasSubstr("its data in 'postgres:"));
  options.moved_to = absl::StrSplit(refusal, '\'');  // Includes the new place.
  EXPECT_EQ(health("logs", "east2"), "OK");
  options.moved_to = {};
  EXPECT_THAT(health("logs", "east"), HasSubstr("is a copy"));
}

TEST_F(ElectedStoresTest, OneCommandRecordsAMoveOfTheLogAndTheData) {
  Session(server).Run("CREATE DATABASE logs");
  options.store = Url("logs");
  ASSERT_TRUE(Start("east", "east").role->AwaitServing(kPatience).ok());
  Session(server).Run("CREATE DATABASE logs2 TEMPLATE logs");
  Session(server).Run("CREATE DATABASE east2 TEMPLATE east");
  options.store = Url("logs2");
  const auto health = [&](const char* data) {
    return Start("east", data).role->AwaitServing(kPatience).ToString();
  };
  EXPECT_THAT(health("east2"), HasSubstr("trivet txn move"));
  cli::TxnCommand command = {{Url("logs2"), Url("east2")}};
  EXPECT_THAT(TxnTool(command), HasSubstr("1 for `trivet txn move`"));
  command.moves = true;
  EXPECT_THAT(TxnTool(command, "no"), ::testing::Not(HasSubstr("recorded")));
  EXPECT_THAT(TxnTool(command, "move"), HasSubstr("recorded: "));
  EXPECT_THAT(TxnTool(command), HasSubstr("No role has moved"));
  EXPECT_EQ(health("east2"), "OK");
  EXPECT_THAT(health("east"), HasSubstr("is a copy"));
}

TEST_F(ElectedStoresTest, ALogInEtcdHasItsClusterAndPrefixAsItsPlace) {
  const EtcdServer etcd;
  options.store = absl::StrCat("etcd://127.0.0.1:", etcd.ports()[0]);
  ASSERT_TRUE(Start("east", "east").role->AwaitServing(kPatience).ok());
  EXPECT_THAT(Start("east", "other").role->AwaitServing(kPatience).ToString(),
              ::testing::ContainsRegex("etcd:[0-9a-f]{8,}/.*/log/east/"));
}

TEST_F(ElectedStoresTest, ALeaderThatCannotReachItsDataGivesWay) {
  options.lease_ttl = absl::Seconds(2);
  Session(server).Run("CREATE DATABASE east");
  const auto data = OpenAccount(Url("east"));
  const auto leader =
      ElectedParticipant::Start(net, "east", data.get(), options).value();
  ASSERT_TRUE(leader->AwaitServing(kPatience).ok());
  // Only the leader's URL stops working.
  Session(server).Run("ALTER DATABASE east ALLOW_CONNECTIONS false");
  Session(server).Run(
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
      "WHERE datname = 'east'");
  EXPECT_EQ(Session(server).Run("ALTER DATABASE east RENAME TO moved"), "");
  Session(server).Run("ALTER DATABASE moved ALLOW_CONNECTIONS true");
  EXPECT_TRUE(Start("east", "moved").role->AwaitServing(kPatience).ok());
  Eventually([&] {
    return absl::StrContains(leader->Health().message(), "its resource");
  });
}

TEST_F(ElectedStoresTest, StartTellsAMissingLogFromAnUnreachableStore) {
  options.create = false;
  EXPECT_TRUE(absl::IsNotFound(
      ElectedCoordinator::Start(net, "bank", options).status()));
  ASSERT_TRUE(CreatePostgresLog(At(server), "bank").ok());
  server.Kill();
  const auto bank = ElectedCoordinator::Start(net, "bank", options).value();
  EXPECT_THAT(bank->Health().ToString(), HasSubstr("127.0.0.1"));
  EXPECT_FALSE(bank->IsStandby());
  server.Start();
  EXPECT_TRUE(bank->AwaitServing(kPatience).ok());
}

TEST_F(ElectedStoresTest, ASharedLogNeedsAResourceWithAFence) {
  const TempDir folder;
  FileResource unfenced(folder.Sub("a"));
  EXPECT_THAT(ElectedParticipant::Start(net, "a", &unfenced, options)
                  .status()
                  .ToString(),
              HasSubstr("must implement Resource::Fence"));
}

}  // namespace
}  // namespace elected_stores_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// What an operator's `trivet lock` does to a server.

#include <libpq-fe.h>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/store_at_url.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/lease_calls.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace lock_tool_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

std::unique_ptr<Process> StartTool(const std::string& url, Words words) {
  words.insert(words.begin(), {"/usr/bin/env", "TRIVET_LOCK_BACKEND=" + url,
                               TRIVET_TOOL, "lock"});
  return std::make_unique<Process>(std::move(words));
}

std::string RunTool(const std::string& url, Words words) {
  const std::unique_ptr<Process> tool = StartTool(url, std::move(words));
  EXPECT_EQ(tool->Status(), 0) << tool->said();
  return tool->said();
}

void ExpectListBesideManyJobs(const std::string& url) {
  const auto locks = Locks::Open(url).value();
  LockBackend* const backend = locks->backend();
  for (size_t job = 0; job <= LockBackend::kListedMax;) {
    std::deque<std::pair<LeaseKey, Awaiter<Granted>>> marks(200);
    for (auto& [key, answer] : marks) {
      key = {absl::StrCat("invoice/", job++, "#once.86400s.0"), "id",
             "once1 1 1 id 0 5-5"};
      backend->Acquire(key, absl::Hours(1),
                       locks->executor()->Now() + kPatience, answer.Done());
    }
    for (auto& [key, answer] : marks) EXPECT_GT(TokenOf(answer.Wait()), 0U);
  }
  EXPECT_GT(TokenOf(Acquire(backend, {"invoice/stuck", "id", "host"},
                            absl::Hours(1))),
            0U);
  EXPECT_THAT(RunTool(url, {"list"}), HasSubstr("invoice/stuck"));
}

TEST(LockToolOnRedisTest, ListWorksBesideManyJobs) {
  const RedisServer server;
  ExpectListBesideManyJobs(absl::StrCat("redis://127.0.0.1:", server.port()));
}

TEST(LockToolOnRedisTest, StatusAndResetNeedNoRightToScan) {
  const RedisServer server(
      {"--user", "default", "on", "nopass", "~*", "&*", "+@all", "-scan"});
  const std::string url = absl::StrCat("redis://127.0.0.1:", server.port());
  for (const char* const schedule : {"--at-most-every", "--once-per"}) {
    RunTool(url, {"run", schedule, "1d", "job", "true"});
    EXPECT_THAT(RunTool(url, {"status", "job"}),
                AllOf(HasSubstr(", and succeeded"), HasSubstr("+scan")));
    EXPECT_THAT(RunTool(url, {"reset", "--yes", "job"}),
                HasSubstr("its runs are forgotten"));
  }
  RunTool(url, {"run", "--once-per", "77s", "job", "true"});
  const auto reset = StartTool(url, {"reset", "--yes", "job"});
  EXPECT_EQ(reset->Status(), 1);
  EXPECT_THAT(reset->said(), HasSubstr("+scan"));
}

TEST(LockToolOnRedisTest, ResetClearsARecordThatAnEvictionHasDamaged) {
  const RedisServer server;
  const std::string url = absl::StrCat("redis://127.0.0.1:", server.port());
  const Words job = {"run", "--at-most-every", "1d", "job", "echo", "has run"};
  RunTool(url, job);
  const std::string fence = "trivet:fence:job#once.0s.";
  ASSERT_NE(Connection(server.port())
                .Run({"DEL", fence + "0", fence + "1", fence + "2"}),
            "0");
  const auto failed = StartTool(url, job);
  EXPECT_NE(failed->Status(), 0);
  EXPECT_THAT(failed->said(), HasSubstr("trivet lock reset"));
  EXPECT_THAT(RunTool(url, {"reset", "--yes", "job"}),
              HasSubstr("its runs are forgotten"));
  EXPECT_THAT(RunTool(url, job), HasSubstr("has run"));
}

TEST(LockToolOnRedisTest, ATryAndAWaitNameTheRestart) {
  RedisServer server;
  const std::string url = absl::StrCat("redis://127.0.0.1:", server.port());
  RunTool(url, {"run", "job", "true"});
  Connection(server.port()).Run({"SAVE"});
  server.ShowRealUptime();
  server.Kill();
  server.Start();
  const auto tried =
      StartTool(url, {"run", "-n", "--ttl", "1h", "job", "true"});
  EXPECT_EQ(tried->Status(), 75);
  EXPECT_THAT(tried->said(), HasSubstr("Redis has restarted"));
  StartTool(url, {"run", "--ttl", "1h", "job", "true"})
      ->AwaitSaying("Redis has restarted");
}

// Beside 20,000 keys, a whole scan has 40 round trips of at least 100 ms.
TEST(LockToolOnRedisTest, StatusDoesNotScanALargeDatabaseToItsEnd) {
  const RedisServer server;
  const std::string url = absl::StrCat("redis://127.0.0.1:", server.port());
  ExpectListBesideManyJobs(url);
  RunTool(url, {"run", "--once-per", "1d", "job", "true"});
  const TcpProxy proxy(server.port(), std::chrono::milliseconds(50));
  EXPECT_THAT(
      RunTool(absl::StrCat("redis://127.0.0.1:", proxy.port()),
              {"status", "job"}),
      AllOf(HasSubstr(", and succeeded"), HasSubstr("scan of all keys")));
}

TEST(LockToolOnMariaDbTest, ListWorksBesideManyJobs) {
  const MysqlServer server;
  ExpectListBesideManyJobs(server.Url());
}

TEST(LockToolOnMariaDbTest, ABackFillLeavesAFreeLockToAScheduledRun) {
  const MysqlServer server;
  const auto start = [&](Words more) {
    more.insert(more.begin(), {"run", "--ttl", "10m", "--once-per", "1d"});
    return StartTool(server.Url(), std::move(more));
  };
  const auto first = start(
      {"--at", "2020-01-01", "job", "sh", "-c", "echo began; exec sleep 1000"});
  first->AwaitSaying("began");
  const Words token = {"job", "sh", "-c", "echo ${TRIVET_FENCING_TOKEN#*.}"};
  const auto scheduled = start(token);
  ASSERT_TRUE(Eventually([&] {
    return absl::StrContains(
        RunTool(server.Url(), {"status", "job#once.86400s.3"}), "wait1");
  }));
  first->Send(SIGTERM);
  EXPECT_EQ(first->Status(), 128 + SIGTERM);
  Words next = {"--at", "2020-01-02"};
  next.insert(next.end(), token.begin(), token.end());
  const auto second = start(next);
  ASSERT_EQ(second->Status(), 0);
  ASSERT_EQ(scheduled->Status(), 0);
  EXPECT_LT(std::stoull(scheduled->said()), std::stoull(second->said()));
}

TEST(LockToolOnZooKeeperTest, ALongTtlNamesTheFlagAndTheOptionOfTheUrl) {
  const auto tool = StartTool(absl::StrCat("zk://127.0.0.1:", FreePort()),
                              {"run", "--ttl", "60s", "job", "true"});
  EXPECT_NE(tool->Status(), 0);
  EXPECT_THAT(tool->said(),
              HasSubstr("--ttl is 1m; it must be 1ms to 20s, half of "
                        "session_timeout; raise that option in the URL"));
}

TEST(LockToolOnZooKeeperTest, AJobRunsOnceUntilItIsReset) {
  const ZooKeeperServers server;
  const std::string url = absl::StrCat("zk://127.0.0.1:", server.port());
  const auto run = [](Words command) {
    command.insert(command.begin(), {"run", "--at-most-every", "1d",
                                     "--until-success", "billing/report"});
    return command;
  };
  EXPECT_EQ(StartTool(url, run({"false"}))->Status(), 1);
  EXPECT_THAT(RunTool(url, {"status", "billing/report"}),
              HasSubstr(", and failed"));
  EXPECT_EQ(RunTool(url, run({"echo", "ran"})), "ran\n");
  EXPECT_EQ(RunTool(url, run({"echo", "ran"})), "");
  EXPECT_THAT(RunTool(url, {"list", "--jobs"}),
              AllOf(HasSubstr("billing/report"), HasSubstr("succeeded")));
  EXPECT_THAT(RunTool(url, {"reset", "--yes", "billing/report"}),
              HasSubstr("its runs are forgotten"));
  EXPECT_EQ(RunTool(url, run({"echo", "ran"})), "ran\n");
}

struct LockToolOnPostgresTest : ::testing::Test {
  std::string Select(const std::string& sql) const {
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(
        PQexec(own.get(), ("SELECT " + sql).c_str()), &PQclear);
    return PQntuples(result.get()) == 1 ? PQgetvalue(result.get(), 0, 0)
                                        : PQerrorMessage(own.get());
  }

  const PostgresServer server;
  const std::string url = absl::StrCat(
      "postgres://postgres@127.0.0.1:", server.port(), "/postgres");
  const std::unique_ptr<PGconn, void (*)(PGconn*)> own{PQconnectdb(url.c_str()),
                                                       &PQfinish};
};

TEST_F(LockToolOnPostgresTest, ListWorksBesideManyJobs) {
  ExpectListBesideManyJobs(url);
}

TEST_F(LockToolOnPostgresTest, LookingCreatesNoSchema) {
  for (const Words& words : {Words{"list"}, Words{"status", "job"},
                             Words{"break", "--yes", "job"}}) {
    EXPECT_THAT(RunTool(url + "?schema=typo", words),
                HasSubstr("there is no such store"));
  }
  EXPECT_EQ(Select("count(*) FROM pg_namespace WHERE nspname = 'typo'"), "0");
}

TEST_F(LockToolOnPostgresTest, AWaitingToolUsesOneConnection) {
  const auto holder = StartTool(url, {"run", "--limit", "1", "a#shared", "sh",
                                      "-c", "echo began; exec sleep 1000"});
  holder->AwaitSaying("began");
  const auto waiter =
      StartTool(url + "?application_name=waiter",
                {"run", "--ttl", "3s", "--limit", "1", "a#shared", "true"});
  // It has waited for long enough to renew its place in the line.
  Eventually([&] {
    return Select(
               "count(*) FROM pg_stat_activity WHERE application_name = "
               "'waiter' AND query_start > backend_start + interval '2s'") !=
           "0";
  });
  EXPECT_EQ(
      Select(
          "count(*) FROM pg_stat_activity WHERE application_name = 'waiter'"),
      "1");
}

TEST_F(LockToolOnPostgresTest, TheErrorForAMissingDatabaseHasNoPayload) {
  EXPECT_THAT(ErrorOfWait(url + "x").message(), HasSubstr("does not exist"));
}

}  // namespace
}  // namespace lock_tool_test
}  // namespace trivet

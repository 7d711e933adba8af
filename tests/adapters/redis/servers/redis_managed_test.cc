// SPDX-License-Identifier: Apache-2.0
//
// Managed services, imitated by a real Redis behind a proxy.

#include <atomic>
#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/redis/redis_keys.h"
#include "tests/adapters/redis/servers/redis_groups.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/rewriting_proxy.h"
#include "tests/servers/server_process.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace redis_managed_test {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using Code = absl::StatusCode;
using Words = std::vector<std::string>;

constexpr absl::Duration kLong = absl::Minutes(5);

// Removes a command from the front of `unread`. Empty: it is incomplete.
Words TakeCommand(std::string* unread) {
  size_t at = 0;
  const auto number = [&]() -> size_t {
    const size_t end = unread->find("\r\n", at);
    if (end == std::string::npos) return unread->size() + 1;
    return std::stoul(unread->substr(std::exchange(at, end + 2) + 1));
  };
  Words words;
  const size_t count = number();
  while (words.size() < count) {
    const size_t size = number();
    if (at + size + 2 > unread->size()) return {};
    words.push_back(unread->substr(at, size));
    at += size + 2;
  }
  unread->erase(0, at);
  return words;
}

RewritingProxy::Rewrite EachCommand(std::function<Words(Words)> replace) {
  return [replace = std::move(replace)](std::string* unread) -> std::string {
    Words words = TakeCommand(unread);
    if (words.empty()) return "";
    words = replace(std::move(words));
    std::string command = absl::StrCat("*", words.size(), "\r\n");
    for (const std::string& word : words)
      absl::StrAppend(&command, "$", word.size(), "\r\n", word, "\r\n");
    return command;
  };
}

// A command whose reply is this error.
Words Failing(const std::string& error) {
  return {"EVAL", "return {err = ARGV[1]}", "0", error};
}

// ElastiCache Serverless: one virtual node, a short INFO, and no WAIT.
class RedisServerlessTest : public ::testing::Test {
 protected:
  RedisServerlessTest() { port_ = proxy_.port(); }

  Words Replace(Words words) {
    if (words[0] == "INFO") {
      return {"ECHO",
              "# Server\r\nredis_version:7.1\r\nredis_mode:cluster\r\n"
              "run_id:0\r\nrole:master\r\nconnected_slaves:1\r\n"
              "slave0:ip=127.0.0.1,port=1,state=online,offset=0,lag=0\r\n"};
    }
    if (words[0] == "CLUSTER") {
      return {"EVAL",
              "return {{0, 16383, {'127.0.0.1', tonumber(ARGV[1]), 'a'}, "
              "{'127.0.0.1', 1, 'b'}}}",
              "0", absl::StrCat(port_.load())};
    }
    if (words[0] != "WAIT") return words;
    ++waits_;
    return Failing("ERR unknown command 'wait'");
  }

  std::string Url() const {
    return absl::StrCat("redis+cluster://127.0.0.1:", proxy_.port());
  }

  std::atomic<int> port_{0};
  std::atomic<int> waits_{0};
  const RedisServer server_;
  const RewritingProxy proxy_{server_.port(), EachCommand([this](Words words) {
                                return Replace(std::move(words));
                              })};
};

TEST_F(RedisServerlessTest, LocksWorkAndEachMissingProtectionIsNamed) {
  const auto locks = Locks::Open(Url()).value();
  LockBackend* const backend = locks->backend();
  EXPECT_NE(TokenOf(Acquire(backend, {"job", "a", ""}, kLong)), 0U);
  EXPECT_EQ(TokenOf(Acquire(backend, {"job", "b", ""}, kLong)), 0U);
  ASSERT_TRUE(Eventually([&] {
    return Renew(backend, {"job", "a", ""}, kLong).ok() && waits_ > 0;
  }));
  LetTimePass(absl::Milliseconds(1100));  // A forbidden WAIT is due again.
  EXPECT_NE(TokenOf(Renew(backend, {"job", "a", ""}, kLong)), 0U);
  EXPECT_EQ(waits_, 1);
  EXPECT_THAT(
      backend->SafetyWarnings(),
      ElementsAre(HasSubstr("hides maxmemory-policy"), HasSubstr("run_id"),
                  AllOf(HasSubstr("WAIT fails"), Not(HasSubstr("+wait")))));
}

TEST_F(RedisServerlessTest, StrictRefusesAnUnknownEvictionPolicy) {
  EXPECT_TRUE(Says(ErrorOfWait(Url() + "?strict=true"), Code::kInvalidArgument,
                   {"strict", "hides maxmemory-policy"}));
}

TEST_F(RedisServerlessTest, MinReplicasIsNamedAsTheCause) {
  EXPECT_TRUE(Says(ErrorOfWait(Url() + "?min_replicas=1"), Code::kUnimplemented,
                   {"remove min_replicas"}));
}

// Redis Enterprise: one endpoint, but a script's keys must share a slot.
Words AsShardedProxy(Words words) {
  if (words[0] == "CLUSTER") return Failing("ERR command is not allowed");
  if (!absl::StartsWith(words[0], "EVAL")) return words;
  std::set<int> slots;
  for (size_t i = 0; i < std::stoul(words[2]); ++i)
    slots.insert(internal::RedisSlotOf(words[3 + i]));
  if (slots.size() <= 1) return words;
  return Failing("ERR CROSSSLOT Keys in request don't hash to the same slot");
}

TEST(RedisManagedTest, OnAShardedProxyTheFirstCallNamesThePrefixThatWorks) {
  const RedisServer server;
  const RewritingProxy proxy(server.port(), EachCommand(AsShardedProxy));
  const std::string address = absl::StrCat("://127.0.0.1:", proxy.port());
  for (const char* const scheme : {"redis", "redis+cluster"}) {
    EXPECT_TRUE(Says(ErrorOfWait(scheme + address), Code::kUnimplemented,
                     {"prefix={trivet}"}));
  }
  const auto locks =
      Locks::Open("redis" + address + "?prefix={trivet}").value();
  EXPECT_TRUE(locks->Lock("job", kPatience).ok());
}

TEST(RedisManagedTest, ARefusalOfClusterSlotsIsNeverHidden) {
  const RedisServer server;
  std::atomic<int> rounds{0};
  const RewritingProxy proxy(server.port(), EachCommand([&](Words words) {
                               if (words[0] != "CLUSTER") return words;
                               ++rounds;
                               return Failing("ERR not on this plan");
                             }));
  RedisOptions options;
  options.cluster_nodes = {absl::StrCat("127.0.0.1:", proxy.port())};
  const auto backend = Open(options);
  Eventually([&] {
    EXPECT_THAT(HolderOf(backend.get(), "job").status().ToString(),
                HasSubstr("not on this plan"));
    return rounds > 4;  // The third round would try another server.
  });
}

TEST(RedisManagedTest, AHiddenRoleIsNotTakenForAMaster) {
  const RedisServer server;
  const RewritingProxy proxy(server.port(), EachCommand([](Words words) {
                               if (words[0] != "INFO") return words;
                               return Words{"INFO", "server", "memory"};
                             }));
  const std::string url = absl::StrCat("redis://127.0.0.1:", proxy.port());
  const auto locks = Locks::Open(url).value();
  EXPECT_TRUE(locks->Lock("job", kPatience).ok());
  EXPECT_THAT(locks->backend()->SafetyWarnings(),
              ElementsAre(HasSubstr("hides the server's role")));
  EXPECT_TRUE(Says(ErrorOfWait(url + "?strict=true"), Code::kInvalidArgument,
                   {"role"}));
}

TEST(RedisManagedTest, AMissingInfoCostsOnlyItsChecksAndIsAskedOnce) {
  const RedisServer server({"--rename-command", "INFO", "STATS"});
  RedisOptions options = At(server);
  options.answer_timeout = absl::Seconds(1);  // Also the interval of checks.
  const auto backend = Open(options);
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), {"job", "a", ""}, kLong)), 0U);
  EXPECT_THAT(backend->SafetyWarnings(), ElementsAre(HasSubstr("INFO fails")));
  Connection admin(server.port());
  admin.Run({"CONFIG", "RESETSTAT"});
  std::string stats;
  ASSERT_TRUE(Eventually([&] {
    stats = admin.Run({"STATS", "all"});
    return absl::StrContains(stats, "cmdstat_ping:");
  }));
  // A stalled machine can cause a new connection, which asks again.
  if (absl::StrContains(stats, "total_connections_received:0\r")) {
    EXPECT_THAT(stats, Not(HasSubstr("errorstat_")));
  }
  options.strict = true;
  EXPECT_TRUE(
      Says(AcquireWhenUp(Open(options).get(), {"job", "b", ""}, kLong).status(),
           Code::kInvalidArgument, {"strict", "INFO fails"}));
}

TEST(RedisManagedTest, AForbiddenInfoIsAWarningWhileItLasts) {
  const RedisSentinels group;
  ASSERT_EQ(group.Run(0, {"ACL", "SETUSER", "default", "-info"}), "OK");
  RedisOptions options = group.options();
  options.answer_timeout = absl::Seconds(2);
  options.min_replicas = 1;  // That check goes on.
  const auto backend = Open(options);
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), {"job", "a", ""}, kLong)), 0U);
  EXPECT_THAT(backend->SafetyWarnings(), Contains(HasSubstr("allow +info")));
  ASSERT_EQ(group.Run(0, {"ACL", "SETUSER", "default", "+info"}), "OK");
  EXPECT_TRUE(Eventually([&] { return backend->SafetyWarnings().empty(); }));
}

TEST(RedisManagedTest, AClustersNameMayLeadToAReplica) {
  const RedisCluster cluster;
  size_t replica = 0;
  while (cluster.IsMaster(replica)) ++replica;
  RedisOptions options = cluster.options();
  options.cluster_nodes = {
      absl::StrCat("127.0.0.1:", cluster.ports()[replica])};
  EXPECT_NE(
      TokenOf(AcquireWhenUp(Open(options).get(), {"job", "a", ""}, kLong)), 0U);
}

// A sidecar accepts the connection, and closes it if it cannot reach Redis.
TEST(RedisManagedTest, ASidecarsResetIsNotBlamedOnAHungServer) {
  const RewritingProxy sidecar(FreePort(), nullptr);
  RedisOptions options;
  options.port = sidecar.port();
  EXPECT_THAT(HolderOf(Open(options).get(), "job").status().ToString(),
              AllOf(HasSubstr("sidecar"), Not(HasSubstr("hung"))));
}

}  // namespace
}  // namespace redis_managed_test
}  // namespace trivet

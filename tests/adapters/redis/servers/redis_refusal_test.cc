// SPDX-License-Identifier: Apache-2.0
//
// Servers that cannot hold locks, or not safely.

#include <fstream>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/server_process.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace redis_refusal_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// Returns only if the error ends the wait.
std::string ErrorOfWait(const RedisOptions& options) {
  const auto executor = ThreadExecutor::Create().value();
  const auto backend = Open(options);
  const auto client =
      LockClient::Create(executor.get(), backend.get(), "host", {}).value();
  return client->Lock("job", absl::Hours(1)).status().ToString();
}

TEST(RedisRefusalTest, ASentinelIsNamed) {
  const TempDir folder;
  RedisOptions options;
  options.port = FreePort();
  options.database = 1;
  std::ofstream(folder.Sub("conf")) << "bind 127.0.0.1\nport " << options.port;
  ServerProcess sentinel(
      {RedisServer::Program(), folder.Sub("conf"), "--sentinel"});
  ASSERT_TRUE(sentinel.Start("Sentinel ID")) << sentinel.said();
  EXPECT_THAT(ErrorOfWait(options), HasSubstr("port of a Sentinel"));
}

TEST(RedisRefusalTest, AClusterIsNamed) {
  const RedisServer server({"--cluster-enabled", "yes", "--cluster-port",
                            std::to_string(FreePort())});
  EXPECT_THAT(ErrorOfWait(At(server)), HasSubstr("Redis Cluster"));
}

TEST(RedisRefusalTest, EachMissingRightEndsTheWait) {
  const RedisServer server;
  for (const char* const rule : {"-hset", "-time", "-evalsha", "resetkeys"}) {
    ASSERT_EQ(Connection(server.port())
                  .Run({"ACL", "SETUSER", "default", "+@all", rule}),
              "OK");
    EXPECT_THAT(ErrorOfWait(At(server)), HasSubstr("PERMISSION_DENIED"))
        << rule;
  }
}

TEST(RedisRefusalTest, AnErrorDoesNotRepeatTheLeaseId) {
  const RedisServer server({"--rename-command", "EVALSHA", ""});
  EXPECT_THAT(
      Release(Open(At(server)).get(), {"j", "s3cret", ""}).status().ToString(),
      AllOf(HasSubstr("UNIMPLEMENTED"), HasSubstr("EVALSHA"),
            Not(HasSubstr("s3cret"))));
}

TEST(RedisRefusalTest, AFullClusterNodeIsNotAWrongPassword) {
  const RedisServer server({"--cluster-enabled", "yes", "--cluster-port",
                            std::to_string(FreePort()), "--maxclients", "1",
                            "--requirepass", "right"});
  Connection only(server.port());
  ASSERT_EQ(only.Run({"AUTH", "right"}), "OK");
  RedisOptions options;
  options.cluster_nodes = {"127.0.0.1:" + std::to_string(server.port())};
  options.password = "right";
  EXPECT_THAT(HolderOf(Open(options).get(), "job").status().ToString(),
              HasSubstr("UNAVAILABLE"));
}

TEST(RedisRefusalTest, ANeedlessPasswordIsNamed) {
  const RedisServer server;
  RedisOptions options = At(server);
  options.password = "s3cret";
  EXPECT_THAT(ErrorOfWait(options), HasSubstr("default user has no password"));
}

TEST(RedisRefusalTest, AnEvictionPolicyThatIsSetLaterIsNoticed) {
  const RedisServer server({"--maxmemory", "1gb"});
  RedisOptions options = At(server);
  options.answer_timeout = absl::Seconds(1);  // Also the interval of INFO.
  const auto backend = Open(options);
  const auto is_healthy = [&] { return HolderOf(backend.get(), "job").ok(); };
  ASSERT_TRUE(Eventually(is_healthy));
  Connection admin(server.port());
  admin.Run({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  EXPECT_TRUE(Eventually([&] {
    return absl::IsInvalidArgument(HolderOf(backend.get(), "job").status());
  }));
  admin.Run({"CONFIG", "SET", "maxmemory-policy", "noeviction"});
  EXPECT_TRUE(Eventually(is_healthy));
}

TEST(RedisRefusalTest, AWritableReplicaIsUnsafe) {
  const RedisServer master;
  const RedisServer replica({"--replicaof", "127.0.0.1",
                             std::to_string(master.port()),
                             "--replica-read-only", "no"});
  EXPECT_THAT(ErrorOfWait(At(replica)), HasSubstr("writable replica"));
}

}  // namespace
}  // namespace redis_refusal_test
}  // namespace trivet

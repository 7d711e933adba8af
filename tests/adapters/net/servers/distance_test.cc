// SPDX-License-Identifier: Apache-2.0
//
// Every network store with default options, at a round trip of 300 ms.

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/s3_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace distance_test {
namespace {

class DistanceTest : public ::testing::TestWithParam<std::string> {
 protected:
  template <typename Server, typename... Arguments>
  const Server& Start(Arguments... arguments) {
    server_ = std::make_shared<Server>(arguments...);
    return *static_cast<Server*>(server_.get());
  }

  int Far(int port) {
    return proxy_.emplace(port, std::chrono::milliseconds(150)).port();
  }

  template <typename Server>
  std::string FarUrl(const Server& server) {
    return server.Url(Far(server.port()));
  }

  std::string StartStore() {
    const std::string& store = GetParam();
    if (store == "Redis")
      return absl::StrCat("redis://127.0.0.1:",
                          Far(Start<RedisServer>().port()));
    if (store == "Etcd")
      return absl::StrCat("etcd://127.0.0.1:",
                          Far(Start<EtcdServer>().ports()[0]));
    if (store == "ZooKeeper")
      return absl::StrCat("zk://127.0.0.1:",
                          Far(Start<ZooKeeperServers>().port()));
    if (store == "MariaDb") return FarUrl(Start<MysqlServer>());
    if (store == "Kubernetes") return FarUrl(Start<KubernetesServer>());
    if (store == "S3")
      return FarUrl(Start<S3Server>(S3Server::Product::kMinioWithTls));
    return absl::StrCat("postgres://postgres@127.0.0.1:",
                        Far(Start<PostgresServer>().port()), "/postgres");
  }

  std::shared_ptr<void> server_;
  std::optional<TcpProxy> proxy_;
};

absl::Status NoWork(const HeldLock& /*held*/) { return absl::OkStatus(); }

TEST_P(DistanceTest, TheDefaultsWork) {
  const auto locks = Locks::Open(StartStore()).value();
  const absl::StatusOr<std::optional<Lease>> first = locks->TryLock("first");
  ASSERT_EQ(first.status(), absl::OkStatus());
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it fails the test.
  const Lease& lease = first->value();
  EXPECT_FALSE(locks->TryLock("first").value().has_value());
  EXPECT_EQ(locks->RunLocked("catalog#shared", kPatience, NoWork),
            absl::OkStatus());
  if (GetParam() != "ZooKeeper") {
    EXPECT_EQ(
        locks->RunOncePer("job", absl::Hours(1), absl::ZeroDuration(), NoWork)
            .status(),
        absl::OkStatus());
  }

  // These keep every connection busy for longer than a ttl.
  for (int i = 0; i < 300; ++i)
    locks->client()->LockAsync(absl::StrCat("other", i % 100), kPatience,
                               [](const auto&) {});
  LetTimePass(LeaseOptions().ttl + absl::Seconds(1));
  EXPECT_EQ(lease.CheckHeld(), absl::OkStatus());
}

// Without the wait, the backend's end would fail the releases that it has not
// sent yet.
TEST_P(DistanceTest, ABackendFinishesTheReleasesOfADestroyedClient) {
  const std::string url = StartStore();
  const auto executor = ThreadExecutor::Create({1}).value();
  LockClientOptions options;
  options.lease.request_timeout = absl::Seconds(20);
  const std::vector<std::string> names = {"a", "b", "c", "d", "e", "f"};
  {
    const auto backend = OpenLockBackend(url, executor.get()).value();
    const auto client =
        LockClient::Create(executor.get(), backend.get(), "me", options)
            .value();
    ASSERT_EQ(LockAll(client.get(), names, kPatience).status(),
              absl::OkStatus());
  }
  const auto next = Locks::Open(url).value();
  for (const std::string& name : names)
    EXPECT_TRUE(next->TryLock(name).value().has_value()) << name;
}

INSTANTIATE_TEST_SUITE_P(Stores, DistanceTest,
                         ::testing::Values("Redis", "Postgres", "Etcd",
                                           "ZooKeeper", "MariaDb", "Kubernetes",
                                           "S3"),
                         [](const auto& store) { return store.param; });

}  // namespace
}  // namespace distance_test
}  // namespace trivet

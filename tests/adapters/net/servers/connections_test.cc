// SPDX-License-Identifier: Apache-2.0
//
// What every network store promises about its connections, on real servers.

#include <cstdint>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/lease_calls.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace connections_test {
namespace {

constexpr absl::Duration kTtl = absl::Seconds(15);

class ConnectionsTest : public ::testing::TestWithParam<std::string> {
 protected:
  void TearDown() override { StallLookups(false); }

  std::unique_ptr<LockBackend> Open(const std::string& host) {
    return OpenLockBackend(
               absl::StrCat(url_start_, host, ":", proxy_.port(), url_end_),
               executor_.get())
        .value();
  }

  template <typename Server>
  const Server& Start(const char* url_start, const char* url_end = "") {
    url_start_ = url_start;
    url_end_ = url_end;
    server_ = std::make_shared<Server>();
    return *static_cast<Server*>(server_.get());
  }

  int StartServer() {
    if (GetParam() == "Redis") return Start<RedisServer>("redis://").port();
    if (GetParam() == "Etcd") return Start<EtcdServer>("etcd://").ports()[0];
    if (GetParam() == "ZooKeeper")
      return Start<ZooKeeperServers>("zk://").port();
    return Start<PostgresServer>("postgres://postgres@",
                                 "/postgres?sslmode=disable")
        .port();
  }

  std::string url_start_;
  std::string url_end_;
  std::shared_ptr<void> server_;
  TcpProxy proxy_{StartServer()};
  const std::unique_ptr<ThreadExecutor> executor_ = *ThreadExecutor::Create();
  const LeaseKey a_ = {"job", "lease a", ""};
  const LeaseKey b_ = {"job", "lease b", ""};
};

TEST_P(ConnectionsTest, TheFirstRequestGetsPastASilentAddress) {
  const SilentAddress silent(proxy_.port());
  EXPECT_NE(TokenOf(Acquire(Open(kTwoAddressHost).get(), a_, kTtl)), 0U);
}

TEST_P(ConnectionsTest, RenewalsDoNotWaitForNameLookups) {
  const auto backend = Open(kTestHost);
  const uint64_t token = TokenOf(Acquire(backend.get(), a_, kTtl));
  ASSERT_NE(token, 0U);
  StallLookups(true);
  EXPECT_EQ(TokenOf(Acquire(backend.get(), b_, kTtl)), 0U);
  backend->AwaitRelease(b_, [] {});  // May need a second connection.
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(TokenOf(Renew(backend.get(), a_, kTtl)), token);
  }
  proxy_.Cut();
  Renew(backend.get(), a_, kTtl).IgnoreError();  // May use the old connection.
  EXPECT_EQ(TokenOf(Renew(backend.get(), a_, kTtl)), token);
}

TEST_P(ConnectionsTest, AnIdleConnectionIsProbedAndReplaced) {
  const auto backend = Open("127.0.0.1");
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  EXPECT_TRUE(Release(backend.get(), a_).ok());
  proxy_.Forget(/*idle_only=*/false);
  proxy_.AwaitForgottenClosed();
  EXPECT_NE(TokenOf(Acquire(backend.get(), b_, kTtl)), 0U);
}

INSTANTIATE_TEST_SUITE_P(Stores, ConnectionsTest,
                         ::testing::Values("Redis", "Postgres", "Etcd",
                                           "ZooKeeper"),
                         [](const auto& test) { return test.param; });

}  // namespace
}  // namespace connections_test
}  // namespace trivet

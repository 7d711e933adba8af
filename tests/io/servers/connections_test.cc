// SPDX-License-Identifier: Apache-2.0
//
// What every network store promises about its connections, on real servers.

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/lease_calls.h"
#include "tests/support/logged_events.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/event_log.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace connections_test {
namespace {

constexpr absl::Duration kTtl = absl::Seconds(15);

class ConnectionsTest : public ::testing::TestWithParam<std::string> {
 protected:
  void TearDown() override { StallLookups(false); }

  std::string UrlOf(const std::string& hosts) const {
    return absl::StrCat(url_start_, hosts, ":", proxy_.port(), url_end_);
  }
  std::unique_ptr<LockBackend> Open(const std::string& host) {
    return OpenLockBackend(UrlOf(host), executor_.get()).value();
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

TEST_P(ConnectionsTest, AnOutageIsLoggedWithoutThePassword) {
  server_ = nullptr;
  url_start_ = url_start_.substr(0, url_start_.find('/')) + "//app:secret@";
  RecordedLog log(LogEvent::Level::kDebug);
  LoggedEvents connections;
  LocksOptions options;
  options.client.event_log = &log;
  options.log = connections.Log();
  const auto locks = Locks::Open(UrlOf("127.0.0.1"), options).value();
  EXPECT_FALSE(locks->TryLock("job").ok());
  EXPECT_TRUE(log.Await("lock.store_failing"));
  EXPECT_TRUE(log.Await("store.server_skipped"));
  EXPECT_TRUE(connections.Await(ConnectionEvent::Kind::kServerSkipped));
  EXPECT_THAT(log.Text(), ::testing::Not(::testing::HasSubstr("secret")));
}

TEST_P(ConnectionsTest, WithTheDefaultsASilentConnectionCostsNoWork) {
  LoggedEvents events;
  LocksOptions options;
  options.log = events.Log();
  const auto locks = Locks::Open(UrlOf("127.0.0.1"), options).value();
  EXPECT_EQ(absl::OkStatus(),
            locks->RunLocked("job", kPatience, [&](const HeldLock& held) {
              proxy_.Forget(/*idle_only=*/false);
              held.SleepFor(kTtl);
              return absl::OkStatus();
            }));
  EXPECT_TRUE(events.Await(ConnectionEvent::Kind::kConnected, "127.0.0.1"));
  EXPECT_TRUE(events.Await(ConnectionEvent::Kind::kConnectionLost));
}

TEST_P(ConnectionsTest,
       AConnectionThatFallsSilentJustBeforeARenewalCostsNoWork) {
  LocksOptions options;
  options.client.lease.ttl = absl::Seconds(9);
  const auto locks = Locks::Open(UrlOf("127.0.0.1"), options).value();
  EXPECT_EQ(absl::OkStatus(),
            locks->RunLocked("job", kPatience, [&](const HeldLock& held) {
              held.SleepFor(absl::Seconds(2.7));
              proxy_.Forget(/*idle_only=*/false);
              held.SleepFor(absl::Seconds(5));
              return absl::OkStatus();
            }));
}

TEST_P(ConnectionsTest, ACancelledWaitLeavesTheLockFree) {
  const auto holder = Locks::Open(UrlOf("127.0.0.1")).value();
  Lease lease = holder->Lock("job", kPatience).value();
  for (int i = 0; i < 5; ++i) {
    const auto waiter = Locks::Open(UrlOf("127.0.0.1")).value();
    ASSERT_TRUE(Release(waiter->backend(), b_).ok());  // Connects.
    waiter->client()->LockAsync("job", kPatience, [](const auto&) {}).Cancel();
  }
  ASSERT_EQ(lease.Release(), absl::OkStatus());
  EXPECT_EQ(holder->Lock("job", absl::Milliseconds(1)).status(),
            absl::OkStatus());
}

// The listed servers of Redis are tested in redis_operations_test.cc.
using ListedStoreTest = ConnectionsTest;

// TryLock gives up after 2 s, which is no longer than any handshake may take.
TEST_P(ListedStoreTest, OneTryGetsPastAHungAndAnUnfitServer) {
  RedisServer hung;
  const RedisServer other_product;
  hung.Pause();
  const std::string url =
      UrlOf(absl::StrCat("127.0.0.1:", hung.port(),
                         ",127.0.0.1:", other_product.port(), ",127.0.0.1"));
  for (int i = 0; i < 6; ++i)  // The first server is chosen at random.
    EXPECT_EQ(Locks::Open(url).value()->TryLock(absl::StrCat(i)).status(),
              absl::OkStatus());
}

TEST(PostgresRestartTest, ASingleTryGetsTheLockOneTtlAfterTheFirst) {
  PostgresServer server;
  const auto try_once = [&](const char* id) {
    const auto locks =
        Locks::Open(absl::StrCat("postgres://postgres@127.0.0.1:",
                                 server.port(), "/postgres"))
            .value();
    return TokenOf(
        Acquire(locks->backend(), {"job", id, ""}, absl::Milliseconds(200)));
  };
  ASSERT_NE(try_once("dies"), 0U);
  server.Stop();
  server.Start();
  try_once("first");  // Starts the ttl anew.
  LetTimePass(absl::Milliseconds(200));
  EXPECT_NE(try_once("second"), 0U);
}

TEST(EtcdEndpointsTest, AnotherClusterIsOutvotedOrStopsATie) {
  const EtcdServer ours(2);
  const EtcdServer other;
  std::string url = absl::StrCat("etcd://127.0.0.1:", other.ports()[0],
                                 ",127.0.0.1:", ours.ports()[0]);
  EXPECT_THAT(Locks::Open(url).value()->TryLock("job").status().ToString(),
              ::testing::HasSubstr("different clusters"));
  absl::StrAppend(&url, ",127.0.0.1:", ours.ports()[1]);
  const auto holder = Locks::Open(url).value();
  const Lease lease = holder->Lock("job", kPatience).value();
  for (int i = 0; i < 10; ++i)
    EXPECT_FALSE(Locks::Open(url).value()->TryLock("job").value().has_value());
}

INSTANTIATE_TEST_SUITE_P(Stores, ListedStoreTest,
                         ::testing::Values("Postgres", "Etcd", "ZooKeeper"),
                         [](const auto& test) { return test.param; });
INSTANTIATE_TEST_SUITE_P(Stores, ConnectionsTest,
                         ::testing::Values("Redis", "Postgres", "Etcd",
                                           "ZooKeeper"),
                         [](const auto& test) { return test.param; });

}  // namespace
}  // namespace connections_test
}  // namespace trivet

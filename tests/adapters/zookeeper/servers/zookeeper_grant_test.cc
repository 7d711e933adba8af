// SPDX-License-Identifier: Apache-2.0
//
// How long sessions and grants last on real servers.

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <ios>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/io/poll_loop.h"
#include "tests/adapters/zookeeper/servers/zookeeper_test_support.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace zookeeper_grant_test {
namespace {

using internal::PollLoop;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// The work under a lock is asked to stop this long before its lease ends.
constexpr absl::Duration kStopBefore = absl::Seconds(5);

TEST(ZooKeeperLongGrantTest, WorkOutlastsTheDeathOfTheLeader) {
  // These are the values of ZooKeeper's sample configuration.
  ZooKeeperServers servers(3, {"tickTime=2000", "initLimit=10", "syncLimit=5",
                               "maxSessionTimeout=40000"});
  const size_t leader = servers.Leader().value_or(servers.size());
  ASSERT_LT(leader, servers.size());
  const auto executor = ThreadExecutor::Create({1}).value();

  // Each client connects to a random server, the leader or a follower.
  std::vector<std::unique_ptr<LockBackend>> backends;
  std::vector<std::unique_ptr<LockClient>> clients;
  std::vector<Lease> leases;
  for (int i = 0; i < 9; ++i) {
    backends.push_back(Open(At(servers.ports())));
    clients.push_back(
        LockClient::Create(executor.get(), backends.back().get(), "host", {})
            .value());
    leases.push_back(
        clients.back()->Lock(std::to_string(i), kPatience).value());
    EXPECT_THAT(backends.back()->SafetyWarnings(), IsEmpty());
  }

  servers.Pause(leader);
  // A session that no new leader has resumed can end before this.
  const MonotonicTime old_sessions_end =
      PollLoop::Now() + ZooKeeperOptions().session_timeout;
  absl::Duration least = absl::InfiniteDuration();
  const auto is_renewed = [&](const Lease& lease) {
    return PollLoop::Now() + lease.ValidFor() > old_sessions_end;
  };
  Eventually([&] {
    for (const Lease& lease : leases) least = std::min(least, lease.ValidFor());
    return least <= kStopBefore ||
           std::all_of(leases.begin(), leases.end(), is_renewed);
  });
  EXPECT_GT(least, kStopBefore);
}

TEST(ZooKeeperLongGrantTest, NoSecondHolderBeforeTheGrantEnds) {
  const ZooKeeperServers servers;
  const auto holder = Open(At(servers.ports()));
  const auto waiter = Open(At(servers.ports()));
  const absl::Duration ttl = LeaseOptions().ttl;
  const MonotonicTime sent_at = PollLoop::Now();
  const LeaseGrant grant = AcquireWhenUp(holder.get(), {"job", "a", ""}, ttl)
                               .value()
                               .value_or(LeaseGrant());
  ASSERT_GT(grant.granted_ttl, ttl);

  // The holder never renews, and its session stays alive.
  ASSERT_TRUE(Eventually([&] {
    return TokenOf(AcquireWhenUp(waiter.get(), {"job", "b", ""}, ttl)) > 0;
  }));
  EXPECT_GE(PollLoop::Now(), sent_at + grant.granted_ttl);
}

void RestartWithLimit(ZooKeeperServers* servers, int milliseconds) {
  servers->Kill();
  std::ofstream(servers->FolderOf(0) + "/zoo.cfg", std::ios::app)
      << "maxSessionTimeout=" << milliseconds << "\n";
  servers->Start();
}

// A restarted server, like a new leader, gives each session the timeout with
// which the session was created.
TEST(ZooKeeperLongGrantTest, NoSecondHolderAfterTheLimitWasRaised) {
  ZooKeeperServers servers(1, {"maxSessionTimeout=20000"});
  TcpProxy network(servers.port());
  ZooKeeperOptions options = At({network.port()});
  options.session_timeout = absl::Seconds(60);
  const auto holder = Open(options);
  const LeaseKey key = {"job", "a", ""};
  const absl::Duration ttl = options.session_timeout / 2;
  ASSERT_NE(TokenOf(AcquireAtLast(holder.get(), key, ttl)), 0U);

  RestartWithLimit(&servers, 60'000);
  const MonotonicTime sent_at = PollLoop::Now();
  const Granted renewed = RenewWhenUp(holder.get(), key, ttl);
  ASSERT_NE(TokenOf(renewed), 0U);
  network.Hold(/*to_server=*/true, /*to_client=*/true);
  servers.Kill();
  servers.Start();

  const auto waiter = Open(At(servers.ports()));
  ASSERT_NE(TokenOf(AcquireAtLast(waiter.get(), {"job", "b", ""}, ttl / 2)),
            0U);
  EXPECT_GE(PollLoop::Now(),
            sent_at + renewed.value().value_or(LeaseGrant()).granted_ttl);
}

TEST(ZooKeeperSessionTest, AHolderIsToldWhenItsSessionIsShortened) {
  ZooKeeperServers servers;
  TcpProxy network(servers.port());
  const auto executor = ThreadExecutor::Create({1}).value();
  const auto holder = Open(At({network.port()}));
  const auto client =
      LockClient::Create(executor.get(), holder.get(), "host", {}).value();
  const Lease lease = client->Lock("job", kPatience).value();
  const Lease permit = client->LockShared("pool#shared", kPatience, 3).value();

  RestartWithLimit(&servers, 6'000);
  // The warning shows that the holder has reached the restarted server.
  ASSERT_TRUE(Eventually([&] { return !holder->SafetyWarnings().empty(); }));
  network.Hold(/*to_server=*/true, /*to_client=*/true);

  const auto waiter = Open(At(servers.ports()));
  ASSERT_TRUE(Eventually([&] {
    const LeaseKey key = {"job", "b", ""};
    return TokenOf(AcquireWhenUp(waiter.get(), key, absl::Seconds(3))) > 0;
  }));
  for (const Lease* const lost : {&lease, &permit}) {
    EXPECT_THAT(lost->CheckHeld().ToString(),
                HasSubstr("shortened the session from 40s to 6s"));
  }
}

TEST(ZooKeeperSessionTest, AShortenedSessionWarnsOnlyIfATtlNeedsMore) {
  const ZooKeeperServers servers(1, {"maxSessionTimeout=30000"});
  const auto backend = Open(At(servers.ports()));
  const LeaseKey key = {"job", "id", ""};
  ASSERT_NE(TokenOf(AcquireAtLast(backend.get(), key, absl::Seconds(15))), 0U);
  EXPECT_THAT(backend->SafetyWarnings(), IsEmpty());
  ASSERT_NE(TokenOf(AcquireAtLast(backend.get(), key, absl::Seconds(16))), 0U);
  EXPECT_THAT(backend->SafetyWarnings(), SizeIs(1));
}

// The heartbeats use the root node. If an idle client's reads did not count,
// its next lease would get only the rest of the first session timeout.
TEST(ZooKeeperSessionTest, AClosedRootShortensNoGrant) {
  const ZooKeeperServers servers;
  const RawZooKeeper admin(servers.port());
  admin.Create("/trivet");
  admin.LogIn("admin:secret");
  admin.RestrictToLogins("/");
  ZooKeeperOptions options = At(servers.ports());
  options.session_timeout = absl::Seconds(6);
  const auto backend = Open(options);
  ASSERT_TRUE(WhenUp([&] { return HolderOf(backend.get(), "job"); }).ok());
  LetTimePass(0.7 * options.session_timeout);
  const absl::Duration ttl = options.session_timeout / 2;
  const Granted granted = AcquireWhenUp(backend.get(), {"job", "id", ""}, ttl);
  EXPECT_EQ(granted.value().value_or(LeaseGrant()).granted_ttl, ttl);
}

}  // namespace
}  // namespace zookeeper_grant_test
}  // namespace trivet

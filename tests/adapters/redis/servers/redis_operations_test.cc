// SPDX-License-Identifier: Apache-2.0
//
// Redis on an operator's ordinary day: planned fail-overs, and listed servers
// that disagree or hang.

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <fstream>
#include <ios>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/backends/backend_url.h"
#include "src/adapters/backends/url_options.h"
#include "tests/adapters/redis/servers/redis_groups.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/lease_calls.h"
#include "tests/support/logged_events.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace redis_operations_test {
namespace {

using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using Kind = ConnectionEvent::Kind;

constexpr absl::Duration kTtl = absl::Hours(1);

std::string Local(int port) { return absl::StrCat("127.0.0.1:", port); }

// Whether a new client gets the lock at its first try.
bool IsGranted(const RedisOptions& options, const std::string& id) {
  return TokenOf(Acquire(Open(options).get(), {"job", id, ""}, kTtl)) != 0;
}

TEST(RedisMinReplicasTest, AMasterWhoseReplicaWasPromotedGrantsNothing) {
  const RedisSentinels group;
  RedisOptions options = group.options();
  options.min_replicas = 1;
  const auto backend = Open(options);
  const LeaseKey held = {"held", "a", ""};
  ASSERT_NE(TokenOf(Acquire(backend.get(), held, kTtl)), 0U);
  EXPECT_EQ(group.Run(1, {"GET", "trivet:lease:held"}), "a");

  // The first step of SENTINEL FAILOVER. The Sentinels still name the old one.
  group.StopReplication();
  ASSERT_EQ(group.Run(1, {"REPLICAOF", "NO", "ONE"}), "OK");
  EXPECT_THAT(
      Acquire(backend.get(), {"job", "b", ""}, kTtl).status().ToString(),
      HasSubstr("reached 0 replicas, and min_replicas is 1"));
  EXPECT_TRUE(absl::IsUnavailable(Renew(backend.get(), held, kTtl).status()));
  // The failed grant is still on the master, but is no holder.
  EXPECT_TRUE(absl::IsUnavailable(
      Acquire(Open(options).get(), {"job", "c", ""}, kTtl).status()));
  EXPECT_TRUE(absl::IsUnavailable(HolderOf(backend.get(), "job").status()));
  EXPECT_TRUE(Release(backend.get(), held).ok());
}

TEST(RedisMinReplicasTest, ALeaseSurvivesAPlannedFailOverWhichIsLogged) {
  RedisSentinels group;
  LoggedEvents events;
  RedisOptions options = group.options();
  options.min_replicas = 1;
  options.log = events.Log();
  const auto backend = Open(options);
  const LeaseKey key = {"job", "a", ""};
  const uint64_t token = TokenOf(Acquire(backend.get(), key, kTtl));
  group.FinishFailOver(group.BeginFailOver("job"));
  Granted renewed;
  Eventually([&] { return (renewed = Renew(backend.get(), key, kTtl)).ok(); });
  EXPECT_EQ(TokenOf(renewed), token);
  EXPECT_TRUE(events.Await(Kind::kServerChanged,
                           "the master is " + Local(group.ports()[1])));
}

TEST(RedisMinReplicasTest, AHungReplicaDoesNotReadAsHeld) {
  RedisSentinels group;
  RedisOptions options = group.options();
  options.min_replicas = 1;
  group.node(1).Pause();
  for (const char* const id : {"waiter", "other"}) {
    EXPECT_THAT(
        Acquire(Open(options).get(), {"job", id, ""}, kTtl).status().ToString(),
        HasSubstr("min_replicas is 1"));
  }
}

// Retries after errors, as a waiter does.
uint64_t TokenInTheEnd(LockBackend* backend, const LeaseKey& key) {
  Granted answer;
  Eventually([&] { return (answer = Acquire(backend, key, kTtl)).ok(); });
  return TokenOf(answer);
}

// CLUSTER SLOTS omits a new replica until gossip has brought its first offset.
void AwaitListed(const RedisCluster& cluster, size_t replica) {
  for (size_t i = 0; i < cluster.size(); ++i) {
    Eventually([&] {
      return absl::StrContains(
          cluster.Run(
              i, {"EVAL", "return cjson.encode(redis.call('CLUSTER', 'SLOTS'))",
                  "0"}),
          absl::StrCat(",", cluster.ports()[replica], ","));
    });
  }
}
void AwaitListed(const RedisSentinels& /*group*/, size_t /*replica*/) {}

template <typename Group>
struct RedisDefaultsTest : ::testing::Test {};
using Groups = ::testing::Types<RedisSentinels, RedisCluster>;
TYPED_TEST_SUITE(RedisDefaultsTest, Groups);

// In the cluster, "b" is on server 0.
TYPED_TEST(RedisDefaultsTest, ARollingRestartStopsNoLockAndGivesOneHolder) {
  TypeParam group;
  const size_t replica = group.size() / 2;
  AwaitListed(group, replica);
  const auto backend = Open(group.options());
  const auto is_healthy = [&] { return backend->SafetyWarnings().empty(); };
  const LeaseKey held = {"{b}held", "a", ""};
  const uint64_t token = TokenInTheEnd(backend.get(), held);
  EXPECT_TRUE(Eventually(is_healthy));

  group.Stop(replica);
  // Without a request. Otherwise each process would find out in turn, while it
  // holds a lock.
  EXPECT_TRUE(Eventually([&] { return !is_healthy(); }));
  EXPECT_EQ(TokenOf(Renew(backend.get(), held, kTtl)), token);
  EXPECT_THAT(
      backend->SafetyWarnings(),
      ElementsAre(HasSubstr("the replica " + Local(group.ports()[replica]))));
  EXPECT_NE(
      TokenOf(Acquire(Open(group.options()).get(), {"{b}new", "a", ""}, kTtl)),
      0U);
  group.Rejoin(replica);
  EXPECT_TRUE(Eventually(is_healthy));

  const auto leaving = Open(group.options());
  const LeaseKey left = {"{b}left", "a", ""};
  EXPECT_NE(TokenInTheEnd(leaving.get(), left), 0U);
  const size_t old_master = group.BeginFailOver("b");
  std::thread releaser(
      [&] { Eventually([&] { return Release(leaving.get(), left).ok(); }); });
  EXPECT_NE(TokenInTheEnd(backend.get(), {"b", "first", ""}), 0U);
  releaser.join();
  group.FinishFailOver(old_master);
  EXPECT_NE(TokenInTheEnd(backend.get(), {left.lock, "next", ""}), 0U);
  EXPECT_EQ(TokenInTheEnd(Open(group.options()).get(), {"b", "second", ""}),
            0U);
  EXPECT_EQ(TokenInTheEnd(backend.get(), held), token);
  EXPECT_TRUE(Eventually(is_healthy));
}

TEST(RedisSentinelDefaultsTest,
     AnUnlistedReplicaDoesNotConfirmForAPromotedOne) {
  RedisSentinels group;
  const auto running = Open(group.options());
  ASSERT_NE(TokenInTheEnd(running.get(), {"warm", "a", ""}), 0U);
  const RedisServer hidden(
      {"--replicaof", "127.0.0.1", absl::StrCat(group.ports()[0]),
       "--replica-announced", "no", "--replica-priority", "0"});
  Eventually([&] {
    Connection master(group.ports()[0]);
    master.Run({"SET", "any", "write"});
    return master.Run({"WAIT", "2", "100"}) == "2";
  });
  RedisOptions single = At(group.node(0));
  single.min_replicas = 1;
  const auto unsafe = Open(single);
  EXPECT_NE(TokenInTheEnd(unsafe.get(), {"warm", "a", ""}), 0U);
  EXPECT_THAT(unsafe->SafetyWarnings(),
              ElementsAre(HasSubstr("set min_replicas=2")));

  const auto expect_no_lost_grant = [&](LockBackend* backend,
                                        const std::string& lock) {
    if (!Acquire(backend, {lock, "a", ""}, kTtl).ok()) return;
    EXPECT_EQ(group.Run(1, {"GET", "trivet:lease:" + lock}), "a") << lock;
  };
  RedisOptions strict = group.options();
  strict.min_replicas = 1;
  group.BeginFailOver("job");
  std::thread first(
      [&] { expect_no_lost_grant(Open(group.options()).get(), "new"); });
  std::thread second(
      [&] { expect_no_lost_grant(Open(strict).get(), "strict"); });
  expect_no_lost_grant(running.get(), "running");
  first.join();
  second.join();
}

TEST(RedisSentinelDefaultsTest, AHungReplicaIsSkippedOnlyWithEnoughSentinels) {
  RedisSentinels group;
  const auto backend = Open(group.options());
  ASSERT_NE(TokenInTheEnd(backend.get(), {"warm", "a", ""}), 0U);
  group.sentinel(0).Kill();
  group.sentinel(1).Pause();
  group.node(1).Pause();
  for (const char* const id : {"a", "b"}) {
    EXPECT_THAT(
        Acquire(backend.get(), {"job", id, ""}, kTtl).status().ToString(),
        HasSubstr("do not confirm this master"));
  }
  // A lease that it cannot use would block other clients.
  EXPECT_FALSE(Acquire(backend.get(), {"free", "a", ""}, kTtl).ok());
  EXPECT_EQ(group.Run(0, {"EXISTS", "trivet:lease:free"}), "0");
  group.sentinel(1).Continue();
  EXPECT_NE(TokenInTheEnd(backend.get(), {"job", "a", ""}), 0U);
  group.node(1).Continue();
  EXPECT_TRUE(Eventually([&] { return backend->SafetyWarnings().empty(); }));
}

TEST(RedisSentinelDefaultsTest, AClientThatMustWaitForSentinelsBlocksNoOther) {
  const RedisSentinels group;
  const auto running = Open(group.options());
  ASSERT_NE(TokenInTheEnd(running.get(), {"warm", "a", ""}), 0U);
  RedisOptions options = group.options();
  options.sentinels[1] = Local(FreePort());
  options.sentinels[2] = Local(FreePort());
  EXPECT_THAT(Acquire(Open(options).get(), {"job", "cut off", ""}, kTtl)
                  .status()
                  .ToString(),
              HasSubstr("do not confirm this master"));
  EXPECT_NE(TokenInTheEnd(running.get(), {"job", "a", ""}), 0U);
}

TEST(RedisSentinelDefaultsTest, AForbiddenWaitIsAWarningWhileItLasts) {
  const RedisSentinels group;
  ASSERT_EQ(group.Run(0, {"ACL", "SETUSER", "default", "-wait"}), "OK");
  RedisOptions options = group.options();
  const auto backend = Open(options);
  const LeaseKey key = {"job", "a", ""};
  EXPECT_NE(TokenOf(Acquire(backend.get(), key, kTtl)), 0U);
  // INFO alone may confirm the first write.
  EXPECT_TRUE(Renew(backend.get(), key, kTtl).ok());
  EXPECT_THAT(backend->SafetyWarnings(), ElementsAre(HasSubstr("allow +wait")));
  EXPECT_THAT(backend->SafetyWarnings(), ElementsAre(HasSubstr(" 'wait' ")));
  options.min_replicas = 1;
  EXPECT_TRUE(absl::IsPermissionDenied(
      Acquire(Open(options).get(), key, kTtl).status()));
  ASSERT_EQ(group.Run(0, {"ACL", "SETUSER", "default", "+wait"}), "OK");
  EXPECT_TRUE(Eventually([&] {
    return Renew(backend.get(), key, kTtl).ok() &&
           backend->SafetyWarnings().empty();
  }));
}

TEST(RedisSentinelDefaultsTest, MostSentinelsMayBeDistant) {
  const RedisSentinels group;
  RedisOptions options = group.options();
  std::deque<TcpProxy> links;
  for (const size_t i : {1U, 2U}) {
    links.emplace_back(group.ports()[2 + i], std::chrono::milliseconds(200));
    options.sentinels[i] = Local(links.back().port());
  }
  EXPECT_NE(TokenInTheEnd(Open(options).get(), {"job", "a", ""}), 0U);
}

TEST(RedisSentinelDefaultsTest, SentinelsAreNoProgressForAHungMaster) {
  RedisSentinels group;
  RedisOptions options = group.options();
  options.answer_timeout = absl::Minutes(1);
  const LeaseKey key = {"job", "a", ""};
  const auto backend = Open(options);
  ASSERT_NE(TokenInTheEnd(backend.get(), key), 0U);
  group.node(0).Pause();
  backend->Acquire(key, kTtl, {}, [](const Granted&) {});
  const auto await_round = [&](const char* right, size_t warnings) {
    group.AskSentinel(0, {"ACL", "SETUSER", "default", right});
    Eventually([&] { return backend->SafetyWarnings().size() == warnings; });
  };
  await_round("-sentinel|replicas", 1);
  const uint64_t progress = backend->Progress();
  await_round("+sentinel|replicas", 0);
  EXPECT_EQ(backend->Progress(), progress);
}

TEST(RedisClusterDefaultsTest, DiscoveryLeavesAHungReplica) {
  RedisCluster cluster;
  RedisOptions options = cluster.options();
  options.answer_timeout = absl::Minutes(1);
  options.log = [](const ConnectionEvent& event) {
    EXPECT_THAT(event.message, ::testing::Not(HasSubstr("no answer for 1m")));
  };
  options.cluster_nodes = {Local(cluster.ports()[3])};
  const auto backend = Open(options);
  ASSERT_NE(TokenInTheEnd(backend.get(), {"{b}warm", "a", ""}), 0U);
  cluster.node(3).Pause();
  EXPECT_NE(TokenInTheEnd(backend.get(), {"b", "a", ""}), 0U);
}

// A Sentinel that has no contact with the others.
struct LoneSentinel {
  explicit LoneSentinel(int master_port) {
    std::ofstream(file)
        << "bind 127.0.0.1\nport " << port
        << "\nrequirepass watch\nsentinel monitor locks 127.0.0.1 "
        << master_port << " 2\n";
  }
  // Makes it know `server` as a replica, and starts it.
  void Start(int replica_port) {
    std::ofstream(file, std::ios::app)
        << "sentinel known-replica locks 127.0.0.1 " << replica_port
        << "\nsentinel auth-user locks nobody\nsentinel auth-pass locks "
           "wrong\n";
    EXPECT_TRUE(process.Start("+monitor")) << process.said();
  }

  const TempDir folder;
  const std::string file = folder.Sub("conf");
  const int port = FreePort();
  ServerProcess process{{RedisServer::Program(), file, "--sentinel"}};
};

TEST(RedisSentinelChoiceTest, TheHighestEpochWinsAgainstMoreSentinels) {
  RedisSentinels group;
  group.FinishFailOver(group.BeginFailOver("job"));
  // It stands for the old master, and for where the new one was its replica.
  const RedisServer outdated({"--requirepass", "unknown to the Sentinels"});
  RedisOptions options = group.options();
  options.sentinels.resize(1);
  std::deque<LoneSentinel> behind;
  for (int i = 0; i < 2; ++i) {
    behind.emplace_back(outdated.port()).Start(group.ports()[1]);
    options.sentinels.push_back(Local(behind.back().port));
  }
  // The request goes to the new master, but one of three cannot confirm it.
  // The others soon learn of it, though.
  if (Acquire(Open(options).get(), {"job", "0", ""}, kTtl).ok()) {
    std::string views;
    for (const LoneSentinel& one : behind) {
      Connection connection(one.port);
      connection.Run({"AUTH", "watch"});
      views += connection.Run({"INFO", "sentinel"});
    }
    EXPECT_THAT(views, HasSubstr(Local(group.ports()[1])));
  }
  EXPECT_EQ(group.Run(1, {"GET", "trivet:lease:job"}), "0");
  options.sentinels.push_back(group.options().sentinels[1]);
  for (int i = 0; i < 10; ++i)
    EXPECT_EQ(IsGranted(options, absl::StrCat(i)), i == 0);
}

TEST(RedisSentinelChoiceTest, AHigherEpochOfAnotherInstallationIsOutvoted) {
  const RedisSentinels ours;
  RedisSentinels other;
  other.FinishFailOver(other.BeginFailOver("job"));
  RedisOptions options = ours.options();
  ASSERT_TRUE(IsGranted(options, "holder"));
  options.sentinels[0] = other.options().sentinels[0];
  const auto backend = Open(options);
  EXPECT_EQ(TokenOf(Acquire(backend.get(), {"job", "rival", ""}, kTtl)), 0U);
  EXPECT_THAT(backend->SafetyWarnings(),
              ElementsAre(HasSubstr("another installation")));
}

TEST(RedisSentinelChoiceTest, HungAndUnfitSentinelsArePassedOver) {
  RedisSentinels group;
  RedisOptions options = group.options();
  options.answer_timeout = absl::Minutes(1);  // The test would time out.
  options.sentinels.push_back(Local(group.ports()[0]));
  group.sentinel(0).Pause();
  ASSERT_EQ(group.AskSentinel(
                1, {"ACL", "SETUSER", "default", "resetpass", ">other"}),
            "OK");
  // A master needs the confirmation of half of the listed Sentinels.
  const std::vector<std::string> all = options.sentinels;
  for (const size_t i : {0U, 1U, 3U}) {
    options.sentinels = {all[i], all[2]};
    EXPECT_EQ(IsGranted(options, absl::StrCat(i)), i == 0);
  }
}

TEST(RedisSentinelChoiceTest, OneSentinelUnderThreeAddressesIsNotAll) {
  const RedisSentinels group;
  RedisOptions options = group.options();
  std::deque<TcpProxy> links;
  for (std::string& address : options.sentinels)
    address = Local(links.emplace_back(group.ports()[2]).port());
  const auto start = std::chrono::steady_clock::now();
  EXPECT_TRUE(IsGranted(options, "a"));
  EXPECT_GE(std::chrono::steady_clock::now() - start, std::chrono::seconds(3));
}

TEST(RedisSentinelChoiceTest, AUserWithoutSentinelMasterWorksAndIsWarned) {
  const RedisSentinels group;
  ASSERT_EQ(
      group.AskSentinel(1, {"ACL", "SETUSER", "default", "-sentinel|master"}),
      "OK");
  const auto backend = Open(group.options());
  EXPECT_NE(TokenOf(Acquire(backend.get(), {"job", "a", ""}, kTtl)), 0U);
  EXPECT_THAT(backend->SafetyWarnings(),
              ElementsAre(HasSubstr("allow +sentinel|master")));
}

// A cluster of one node.
struct OtherCluster : RedisServer {
  OtherCluster()
      : RedisServer({"--cluster-enabled", "yes", "--cluster-port",
                     absl::StrCat(FreePort())}) {
    EXPECT_EQ(
        Connection(port()).Run({"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}),
        "OK");
  }
};

TEST(RedisClusterChoiceTest, ASeedOfAnotherClusterIsOutvotedOrStopsATie) {
  const RedisCluster cluster;
  const OtherCluster other;
  RedisOptions options = cluster.options();
  options.cluster_nodes.push_back(Local(other.port()));
  EXPECT_THAT(
      Acquire(Open(options).get(), {"job", "a", ""}, kTtl).status().ToString(),
      HasSubstr("different Redis installations"));
  options.cluster_nodes.push_back(Local(cluster.ports()[1]));
  for (int i = 0; i < 10; ++i) {
    const auto backend = Open(options);
    EXPECT_EQ(TokenOf(Acquire(backend.get(), {"job", absl::StrCat(i), ""},
                              kTtl)) != 0,
              i == 0);
    EXPECT_THAT(backend->SafetyWarnings(),
                ElementsAre(HasSubstr(Local(other.port()) +
                                      " is in another installation")));
  }
}

TEST(RedisClusterChoiceTest, ARunningClientNeverFollowsOneForeignSeed) {
  RedisCluster cluster;
  OtherCluster other;
  other.Kill();
  RedisOptions options = cluster.options();
  options.cluster_nodes = {Local(cluster.ports()[0]), Local(cluster.ports()[1]),
                           Local(other.port())};
  const auto backend = Open(options);
  ASSERT_NE(TokenOf(Acquire(backend.get(), {"job", "a", ""}, kTtl)), 0U);
  other.Start();
  cluster.Kill();
  const LeaseKey rival = {"job", "b", ""};
  // Each failure makes the client ask again, until it has asked the stranger.
  Eventually([&] {
    EXPECT_FALSE(Acquire(backend.get(), rival, kTtl).ok());
    return absl::StrContains(
        Connection(other.port()).Run({"INFO", "commandstats"}),
        "cluster|slots:calls=3");
  });
  cluster.Start();
  Granted answer;
  Eventually(
      [&] { return (answer = Acquire(backend.get(), rival, kTtl)).ok(); });
  EXPECT_EQ(TokenOf(answer), 0U);
}

TEST(RedisPasswordFunctionTest, OtherMastersAreServedWhileItBlocks) {
  RedisCluster cluster({absl::Seconds(2)});
  Event proceed;
  std::atomic<bool> blocks_next{false};
  std::atomic<bool> blocked{false};
  LoggedEvents events;
  RedisOptions options = cluster.options();
  options.log = events.Log();
  options.password_function = [&] {
    if (blocks_next.exchange(false)) {
      blocked = true;
      proceed.Wait();
    }
    return "";
  };
  const auto backend = Open(options);
  const LeaseKey safe = {"b", "lease", ""};  // On server 0.
  const LeaseKey doomed = {"c", "lease", ""};
  const uint64_t token = TokenOf(Acquire(backend.get(), safe, kTtl));
  ASSERT_NE(TokenOf(Acquire(backend.get(), doomed, kTtl)), 0U);
  cluster.AwaitReplication();
  // The discovery's own connection must exist before the function blocks.
  cluster.FinishFailOver(cluster.BeginFailOver("c"));
  Eventually([&] { return Renew(backend.get(), doomed, kTtl).ok(); });
  ASSERT_TRUE(events.Await(Kind::kServerChanged, "masters are"));
  blocks_next = true;
  cluster.Kill(cluster.MasterOf("c"));
  Eventually(
      [&] { return blocked && Renew(backend.get(), doomed, kTtl).ok(); });
  EXPECT_EQ(TokenOf(Renew(backend.get(), safe, kTtl)), token);
  proceed.Notify();
}

absl::StatusOr<std::unique_ptr<RedisLockBackend>> OpenUrl(
    const std::string& url) {
  return RedisLockBackend::Open(
      internal::RedisOptionsOf(internal::ParseBackendUrl(url).value()).value());
}

void ExpectPrefixWorks(const std::string& url) {
  SCOPED_TRACE(url);
  const auto backend = OpenUrl(url).value();
  const LeaseKey holder = {"shop:job", "a", ""};
  const LeaseKey waiter = {"shop:job", "b", ""};
  const uint64_t token = TokenOf(Acquire(backend.get(), holder, kTtl));
  EXPECT_EQ(TokenOf(Renew(backend.get(), holder, kTtl)), token);
  Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
  backend->ListHeld("shop", MonotonicTime::InfiniteFuture(), held.Done());
  EXPECT_THAT(held.Wait().value(),
              ElementsAre(Field(&HeldLease::lock, "shop:job")));
  Event subscribed;
  backend->AwaitRelease(waiter, [&] { subscribed.Notify(); });
  ASSERT_TRUE(subscribed.Wait());
  Event released;
  backend->AwaitRelease(waiter, [&] { released.Notify(); });
  EXPECT_TRUE(Release(backend.get(), holder).ok());
  ASSERT_TRUE(released.Wait());
  EXPECT_GT(TokenOf(Acquire(backend.get(), waiter, kTtl)), token);
}

void AwaitCluster(const OtherCluster& node) {
  Eventually([&] {
    return absl::StrContains(Connection(node.port()).Run({"CLUSTER", "INFO"}),
                             "state:ok");
  });
}

TEST(RedisPrefixTest, EverythingWorksUnderAnAclForThePrefix) {
  const RedisServer single;
  const OtherCluster node;
  AwaitCluster(node);
  for (const int port : {single.port(), node.port()}) {
    ASSERT_EQ(Connection(port).Run({"ACL", "SETUSER", "default", "resetkeys",
                                    "resetchannels", "~shop:*", "&shop:*"}),
              "OK");
    const std::string url =
        (port == node.port() ? "redis+cluster://" : "redis://") + Local(port);
    EXPECT_THAT(HolderOf(OpenUrl(url).value().get(), "job").status().ToString(),
                HasSubstr("set the option prefix"));
    for (const char* const query :
         {"?prefix=shop:", "?prefix=shop:&layout=plain",
          "?prefix=shop:lease:%5B*"})
      ExpectPrefixWorks(url + query);
  }
  EXPECT_EQ(
      Connection(single.port()).Run({"GET", "shop:trivet:lease:shop:job"}),
      "b");
  EXPECT_THAT(OpenUrl("redis+cluster://" + Local(node.port()) + "?prefix=%7B")
                  .status()
                  .ToString(),
              HasSubstr("hash tag"));
}

TEST(RedisSweepTest, WorksInAClusterInBothLayouts) {
  const OtherCluster node;
  AwaitCluster(node);
  for (const char* const layout : {"trivet", "plain"}) {
    const auto backend =
        OpenUrl(absl::StrCat("redis+cluster://", Local(node.port()),
                             "?fence_retention=inf&layout=", layout))
            .value();
    for (const char* const lock : {"a", "b", "held"})
      EXPECT_NE(TokenOf(Acquire(backend.get(), {lock, "id", ""}, kTtl)), 0U);
    for (const char* const lock : {"a", "b"})
      EXPECT_TRUE(Release(backend.get(), {lock, "id", ""}).ok());
    SweepAsInTheManual(node.port());
    EXPECT_NE(TokenOf(Renew(backend.get(), {"held", "id", ""}, kTtl)), 0U);
  }
  // Three generations, three high-water marks, and two leases with fences.
  EXPECT_EQ(Connection(node.port()).Run({"DBSIZE"}), "10");
}

}  // namespace
}  // namespace redis_operations_test
}  // namespace trivet

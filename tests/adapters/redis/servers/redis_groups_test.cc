// SPDX-License-Identifier: Apache-2.0
//
// Redis with TLS, under Sentinel and as a cluster.

#include "tests/adapters/redis/servers/redis_groups.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/locks_on.h"
#include "tests/servers/shared_server.h"
#include "tests/servers/tls_servers.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/completion.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"

namespace trivet {
namespace redis_groups_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using testing::LockBackendSuite;
using ::testing::Not;

template <typename Group>
auto LocksOnGroup() {
  return std::make_unique<LocksOn<SharedServer<Group>>>(
      absl::Seconds(1), [](const SharedServer<Group>& group, Executor*) {
        RedisOptions options = group.server().options();
        options.prefix = group.name() + ":";
        return Open(options);
      });
}

auto LocksOnTls() {
  return std::make_unique<LocksOn<SharedServer<TlsRedis>>>(
      absl::Seconds(1), [](const SharedServer<TlsRedis>& shared, Executor*) {
        const TlsRedis& redis = shared.server();
        RedisOptions options;
        options.prefix = shared.name() + ":";
        options.host = kTestHost;
        options.port = redis.port;
        return Open(redis.files.AddTo(options));
      });
}

TRIVET_TEST_CONFORMANCE(RedisTls, LockBackendSuite, LocksOnTls);
TRIVET_TEST_CONFORMANCE(RedisSentinel, LockBackendSuite,
                        LocksOnGroup<RedisSentinels>);
TRIVET_TEST_CONFORMANCE(RedisCluster, LockBackendSuite,
                        LocksOnGroup<RedisCluster>);

// Leases do not expire during a test, and renew often.
std::unique_ptr<Locks> LocksAt(const RedisOptions& redis) {
  LocksOptions options;
  options.client.lease.ttl = absl::Hours(1);
  options.client.lease.renew_after = absl::Milliseconds(100);
  return Locks::Open(Open(redis), options).value();
}

// Returns only if the error ends the wait.
std::string ErrorAt(const RedisOptions& redis) {
  return LocksAt(redis)->Lock("job", absl::Hours(1)).status().ToString();
}

bool KeepsRenewing(const Locks& locks) {
  const auto renewed = [&] {
    const LockCounters counters = locks.client()->Counters();
    return counters.renewals - counters.failed_renewals;
  };
  return Eventually([&, before = renewed()] { return renewed() > before + 2; });
}

template <typename Group>
struct RedisFailOverTest : ::testing::Test {};
using Groups = ::testing::Types<RedisSentinels, RedisCluster>;
TYPED_TEST_SUITE(RedisFailOverTest, Groups);

// In the cluster, "b" is on the only server that the clients were given.
TYPED_TEST(RedisFailOverTest, AReplicatedLeaseAndItsWaiterSurviveOverTls) {
  TypeParam group({absl::Seconds(2), /*tls=*/true});
  const auto locks = LocksAt(group.options());
  Lease lease = locks->Lock("b", kPatience).value();
  group.AwaitReplication();
  ASSERT_EQ(group.MasterOf("b"), 0U);
  auto waiter = locks->client()->LockAsync("b", absl::Minutes(2), kFuture);
  group.Kill(0);
  ASSERT_TRUE(KeepsRenewing(*locks));
  EXPECT_EQ(locks->client()->Counters().grants, 1U);
  EXPECT_EQ(lease.Release(), absl::OkStatus());
  EXPECT_TRUE(
      CheckFence(lease.fencing_token(), waiter.get().value().fencing_token())
          .ok());
}

TYPED_TEST(RedisFailOverTest, AnOutsideFenceRefusesTheHolderOfALostLease) {
  TypeParam group({absl::Seconds(2)});
  const auto locks = LocksAt(group.options());
  ASSERT_TRUE(locks->Lock("job", kPatience).value().Release().ok());
  group.AwaitReplication();
  group.StopReplication();

  Lease stale = locks->Lock("job", kPatience).value();
  Awaiter<absl::Status> lost;
  stale.OnLost(lost.Done());
  FencingGate gate;
  EXPECT_TRUE(gate.Admit(stale.fencing_token()).ok());
  group.Kill(group.MasterOf("job"));

  const Lease next = locks->Lock("job", kPatience).value();
  EXPECT_EQ(gate.Admit(next.fencing_token()), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(gate.Admit(stale.fencing_token())));
  EXPECT_FALSE(lost.Wait().ok());
}

TYPED_TEST(RedisFailOverTest, LosingTheVeryFirstGrantBlocksNoFence) {
  TypeParam group({absl::Seconds(2)});
  group.StopReplication();
  const auto locks = LocksAt(group.options());
  const Lease first = locks->Lock("job", kPatience).value();
  group.Kill(group.MasterOf("job"));
  const Lease next = locks->Lock("job", kPatience).value();
  EXPECT_TRUE(CheckFence(first.fencing_token(), next.fencing_token()).ok());
}

TEST(RedisSentinelTest, WrongSettingsEndTheWait) {
  const RedisSentinels group;
  RedisOptions options = group.options();
  options.master_name = "lokcs";
  EXPECT_THAT(ErrorAt(options), AllOf(HasSubstr("NOT_FOUND"),
                                      HasSubstr("master name \"lokcs\"")));
  options.sentinel_password = "s3cret";
  EXPECT_THAT(ErrorAt(options),
              AllOf(HasSubstr("Sentinel"), HasSubstr("password"),
                    Not(HasSubstr("s3cret"))));
  options.sentinel_password = "";
  EXPECT_THAT(ErrorAt(options), HasSubstr("set sentinel_password"));
  options.sentinels = {absl::StrCat("127.0.0.1:", group.ports()[0])};
  EXPECT_THAT(ErrorAt(options), HasSubstr("not a Sentinel"));
  options.master_name = "";
  options.cluster_nodes.swap(options.sentinels);
  EXPECT_THAT(ErrorAt(options), HasSubstr("cluster support disabled"));
}

TEST(RedisSentinelTest, HalfOfTheSentinelsSufficeToStartAndNoneToContinue) {
  RedisSentinels group;
  group.sentinel(0).Kill();
  RedisOptions options = group.options();
  options.database = 3;
  const auto locks = LocksAt(options);
  const Lease lease = locks->Lock("job", kPatience).value();
  ASSERT_EQ(group.AskSentinel(1, {"SENTINEL", "REMOVE", "locks"}), "OK");
  EXPECT_THAT(Acquire(Open(options).get(), {"new", "a", ""}, absl::Hours(1))
                  .status()
                  .ToString(),
              HasSubstr("half of the listed Sentinels"));
  group.sentinel(1).Kill();
  group.sentinel(2).Kill();
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(KeepsRenewing(*locks));
}

TEST(RedisClusterTest, AnyNameWorksInBothLayouts) {
  const RedisCluster cluster;
  for (const RedisLayout layout : {RedisLayout::kTrivet, RedisLayout::kPlain}) {
    RedisOptions options = cluster.options();
    options.layout = layout;
    options.fence_retention = absl::Hours(1);
    const auto locks = LocksAt(options);
    for (const char* const name : {"a", "b", "c", "{user}:7", "{}", "a{}{b}",
                                   "}{", "{{a}}", "open{", "\xff}"}) {
      const Lease lease = locks->Lock(name, kPatience).value();
      EXPECT_THAT(locks->Lock(name, absl::ZeroDuration()).status().ToString(),
                  HasSubstr("holds the lock"))
          << name;
    }
  }
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_NE(cluster.Run(i, {"DBSIZE"}), "0");
    EXPECT_THAT(cluster.Run(i, {"INFO", "errorstats"}),
                Not(HasSubstr("MOVED")));
  }
}

TEST(RedisClusterTest, ALeaseMovesWithItsSlot) {
  RedisCluster cluster;
  const auto backend = Open(cluster.options());
  const absl::Duration ttl = absl::Hours(1);
  const LeaseKey holder = {"job", "holder", ""};
  const LeaseKey rival = {"job", "rival", ""};
  const uint64_t token = TokenOf(Acquire(backend.get(), holder, ttl));
  const auto rival_is_kept_out = [&] {
    return !Acquire(backend.get(), rival, ttl)
                .value_or(std::nullopt)
                .has_value();
  };
  const size_t source = cluster.MasterOf("job");
  cluster.BeginMove("job");
  EXPECT_EQ(TokenOf(Renew(backend.get(), holder, ttl)), token);
  EXPECT_TRUE(rival_is_kept_out());
  for (const size_t moved : {1U, 2U}) {
    cluster.MoveKeys(moved);  // The keys are split between the two masters.
    EXPECT_TRUE(Release(backend.get(), rival).ok());
    EXPECT_EQ(TokenOf(Renew(backend.get(), rival, ttl)), 0U);
    EXPECT_EQ(TokenOf(Renew(backend.get(), holder, 3 * ttl)), token);
    EXPECT_TRUE(rival_is_kept_out());
  }
  EXPECT_GT(
      HolderOf(backend.get(), "job").value().value_or(LeaseHolder()).remaining,
      2 * ttl);
  cluster.MoveKeys(4);
  EXPECT_EQ(TokenOf(Renew(backend.get(), holder, ttl)), token);
  EXPECT_TRUE(rival_is_kept_out());
  const auto unaware = Open(cluster.options());
  EXPECT_EQ(TokenOf(Renew(unaware.get(), holder, ttl)), token);
  cluster.FinishMove();
  EXPECT_EQ(TokenOf(Renew(unaware.get(), holder, ttl)), token);
  EXPECT_TRUE(Release(backend.get(), holder).ok());
  EXPECT_GT(TokenOf(Acquire(backend.get(), rival, ttl)), token);
  EXPECT_THAT(cluster.Run(source, {"INFO", "errorstats"}),
              AllOf(HasSubstr("ASK"), HasSubstr("MOVED")));
}

TEST(RedisClusterTest, ALeaseIsReleasedWhileItsKeysAreSplit) {
  RedisCluster cluster;
  const auto backend = Open(cluster.options());
  const LeaseKey key = {"job", "holder", ""};
  const uint64_t token = TokenOf(Acquire(backend.get(), key, absl::Hours(1)));
  cluster.BeginMove("job");
  cluster.MoveKeys(1);
  EXPECT_TRUE(Release(backend.get(), key).ok());
  cluster.FinishMove();
  EXPECT_GT(
      TokenOf(Acquire(backend.get(), {"job", "next", ""}, absl::Hours(1))),
      token);
}

}  // namespace
}  // namespace redis_groups_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// The grace period after Redis has started or was promoted.

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/lock/grace_period.h"
#include "src/lock/jobs/job_names.h"
#include "tests/adapters/redis/servers/redis_groups.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/server_process.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace redis_takeover_test {
namespace {

using ::testing::HasSubstr;
using ::testing::SizeIs;

// No test lasts two minutes, so a grace period with over kWhole left is one
// that began with the takeover and was not cut short.
constexpr absl::Duration kTtl = absl::Minutes(10);
constexpr absl::Duration kWhole = absl::Minutes(8);

// Returns the rest of the grace period, or zero if the lock is granted.
absl::Duration GraceLeft(LockBackend* backend, const std::string& lock,
                         absl::Duration ttl = kTtl) {
  const Granted granted = AcquireWhenUp(backend, {lock, "newcomer", ""}, ttl);
  if (internal::IsGraceRefusal(granted.status()))
    return internal::GraceLeftIn(granted.status());
  EXPECT_NE(TokenOf(granted), 0U);
  return absl::ZeroDuration();
}

std::vector<int> HeldSlots(LockBackend* backend) {
  const auto held = WhenUp([&] {
    Awaiter<absl::StatusOr<std::vector<int>>> answer;
    backend->FindHeld("file#shared.", 8, MonotonicTime::InfiniteFuture(),
                      answer.Done());
    return answer.Wait();
  });
  EXPECT_TRUE(held.ok()) << held.status();
  return held.value_or(std::vector<int>());
}

// A stock server that has run for a long time, and has granted a lock.
class RedisTakeoverTest : public ::testing::Test {
 protected:
  RedisTakeoverTest() {
    server_.ShowRealUptime();
    EXPECT_NE(TokenOf(Acquire(holder_.get(), held_, kTtl)), 0U);
  }

  std::string Ask(const std::vector<std::string>& words) {
    return Connection(server_.port()).Run(words);
  }
  void Crash() {
    server_.Kill();
    server_.Start();
  }
  // Returns once the holder has reconnected, as it does without a request too.
  void AwaitHolder() {
    EXPECT_TRUE(WhenUp([&] { return HolderOf(holder_.get(), "any"); }).ok());
  }

  // Promotes a replica that has the lease `held_`.
  std::unique_ptr<RedisServer> Promoted() {
    Ask({"CONFIG", "SET", "repl-diskless-sync-delay", "0"});
    auto replica = std::make_unique<RedisServer>(std::vector<std::string>{
        "--replicaof", "127.0.0.1", absl::StrCat(server_.port())});
    Connection other(replica->port());
    EXPECT_TRUE(Eventually([&] {
      return absl::StrContains(other.Run({"INFO"}), "master_link_status:up");
    }));
    EXPECT_EQ(other.Run({"REPLICAOF", "NO", "ONE"}), "OK");
    return replica;
  }

  RedisServer server_;
  std::unique_ptr<RedisLockBackend> holder_ = Open(At(server_));
  const LeaseKey held_ = {"job", "holder", ""};
};

TEST_F(RedisTakeoverTest, AWitnessMakesEveryClientWaitAfterACrash) {
  Crash();
  AwaitHolder();
  const auto newcomer = Open(At(server_));
  EXPECT_GT(GraceLeft(newcomer.get(), "job"), kWhole);
  EXPECT_THAT(Acquire(newcomer.get(), held_, kTtl).status().ToString(),
              HasSubstr("Redis has restarted"));
}

TEST_F(RedisTakeoverTest, AWitnessThatComesSecondProlongsTheWait) {
  Crash();
  AwaitHolder();
  Ask({"FLUSHALL"});  // Takes back what the witness has said so far.
  const auto newcomer = Open(At(server_));
  EXPECT_LE(GraceLeft(newcomer.get(), "job"), absl::Seconds(3));
  EXPECT_GT(GraceLeft(holder_.get(), "other"), kWhole);
  EXPECT_GT(GraceLeft(newcomer.get(), "third"), kWhole);
}

TEST_F(RedisTakeoverTest, ASnapshotShowsTheEarlierServerAndRenewalsGoOn) {
  Ask({"SAVE"});
  holder_.reset();
  Crash();
  const auto newcomer = Open(At(server_));
  EXPECT_GT(GraceLeft(newcomer.get(), "other"), kWhole);
  EXPECT_NE(TokenOf(Renew(newcomer.get(), held_, kTtl)), 0U);
  EXPECT_NE(TokenOf(Acquire(newcomer.get(), held_, kTtl)), 0U);
}

TEST_F(RedisTakeoverTest, TheWaitIsTheCallersTtlAndSparesAJobsRecord) {
  Crash();
  const absl::Duration brief = absl::Milliseconds(200);
  EXPECT_TRUE(Eventually([&] {
    return GraceLeft(holder_.get(), "brief", brief) == absl::ZeroDuration();
  }));
  EXPECT_GT(GraceLeft(holder_.get(), "long"), kWhole);
  EXPECT_EQ(GraceLeft(holder_.get(),
                      internal::JobPlaceName("job", absl::Hours(24), 0)),
            absl::ZeroDuration());
}

TEST_F(RedisTakeoverTest, ANewServerWaitsThreeSecondsAtMost) {
  holder_.reset();
  Crash();
  const auto first = Open(At(server_));
  const absl::Duration left = GraceLeft(first.get(), "job");
  EXPECT_GT(left, absl::ZeroDuration());
  EXPECT_LE(left, absl::Seconds(3));
  EXPECT_TRUE(Eventually(
      [&] { return GraceLeft(first.get(), "job") == absl::ZeroDuration(); }));
  EXPECT_EQ(GraceLeft(Open(At(server_)).get(), "other", absl::Hours(1)),
            absl::ZeroDuration());
}

TEST(RedisReplacedTest, AnEmptyServerThatHasRunForLongWaitsForAWitness) {
  RedisServer server;
  const auto witness = Open(At(server));
  EXPECT_EQ(GraceLeft(witness.get(), "job"), absl::ZeroDuration());
  server.Kill();
  server.Start();
  EXPECT_GT(GraceLeft(witness.get(), "job"), kWhole);
}

TEST_F(RedisTakeoverTest, AWriterAtItsGateDoesNotOverlookForgottenReaders) {
  EXPECT_EQ(GraceLeft(holder_.get(), "file#shared"), absl::ZeroDuration());
  EXPECT_THAT(HeldSlots(holder_.get()), SizeIs(0));
  Crash();
  EXPECT_THAT(HeldSlots(holder_.get()), SizeIs(8));
}

TEST_F(RedisTakeoverTest, APromotionBeginsOneWaitForAllClients) {
  const auto replica = Promoted();
  const absl::Duration first = GraceLeft(Open(At(*replica)).get(), "other");
  EXPECT_GT(first, kWhole);
  Connection master(replica->port());
  const std::string since = master.Run({"HGET", "trivet:high-water", "since"});
  EXPECT_GT(GraceLeft(Open(At(*replica)).get(), "third"), kWhole);
  EXPECT_EQ(master.Run({"HGET", "trivet:high-water", "since"}), since);
  EXPECT_NE(TokenOf(Renew(Open(At(*replica)).get(), held_, kTtl)), 0U);
}

// The two servers swap their ports, which leaves open connections as they are.
TEST_F(RedisTakeoverTest, AClientLeavesAFormerMasterWhoseAddressHasMoved) {
  RedisOptions options = At(server_);
  options.answer_timeout = absl::Seconds(1);  // Also the time between probes.
  const auto client = Open(options);
  const auto replica = Promoted();
  const LeaseKey forgotten = {"forgotten", "holder", ""};
  ASSERT_NE(TokenOf(AcquireWhenUp(client.get(), forgotten, kTtl)), 0U);
  Connection successor(replica->port());
  ASSERT_EQ(Ask({"CONFIG", "SET", "port", absl::StrCat(FreePort())}), "OK");
  ASSERT_EQ(
      successor.Run({"CONFIG", "SET", "port", absl::StrCat(server_.port())}),
      "OK");
  EXPECT_TRUE(Eventually([&] {
    return TokenOf(RenewWhenUp(client.get(), forgotten, kTtl)) == 0;
  }));
}

TEST_F(RedisTakeoverTest, AReplicaThatHasNeverReachedItsMasterWaitsToo) {
  const RedisServer replica(
      {"--replicaof", "127.0.0.1", absl::StrCat(FreePort())});
  EXPECT_EQ(Connection(replica.port()).Run({"REPLICAOF", "NO", "ONE"}), "OK");
  EXPECT_GT(GraceLeft(Open(At(replica)).get(), "job"), absl::ZeroDuration());
}

TEST_F(RedisTakeoverTest, APromotionWithMinReplicasCausesNoWait) {
  const auto master = Promoted();
  Connection(master->port())
      .Run({"CONFIG", "SET", "repl-diskless-sync-delay", "0"});
  Ask({"REPLICAOF", "127.0.0.1", absl::StrCat(master->port())});
  RedisOptions options = At(*master);
  options.min_replicas = 1;
  EXPECT_EQ(GraceLeft(Open(options).get(), "other"), absl::ZeroDuration());
}

// Such a master shows a second replication id, as a promoted replica does.
TEST_F(RedisTakeoverTest, AMasterThatRestartsFromASnapshotWaits) {
  const auto replica = Promoted();
  // SAVE fails until the process that has fed the replica has ended.
  ASSERT_TRUE(Eventually([&] { return Ask({"SAVE"}) == "OK"; }));
  holder_.reset();
  Crash();
  RedisOptions options = At(server_);
  options.min_replicas = 1;
  Ask({"CONFIG", "SET", "repl-diskless-sync-delay", "0"});
  Connection(replica->port())
      .Run({"REPLICAOF", "127.0.0.1", absl::StrCat(server_.port())});
  EXPECT_GT(GraceLeft(Open(options).get(), "other"), kWhole);
}

// As behind a proxy that answers INFO from several servers in turn.
TEST_F(RedisTakeoverTest, ATakeoverThatWasNotedBeginsNoSecondWait) {
  const auto replica = Promoted();
  EXPECT_GT(GraceLeft(Open(At(*replica)).get(), "other"), kWhole);
  Connection master(replica->port());
  const std::string seen = master.Run({"HGET", "trivet:high-water", "servers"});
  master.Run({"HSET", "trivet:high-water", "servers", "another " + seen,
              "since", "1"});
  EXPECT_EQ(GraceLeft(Open(At(*replica)).get(), "other"), absl::ZeroDuration());
}

TEST_F(RedisTakeoverTest, AClockThatWasSetBackDoesNotProlongTheWait) {
  Ask({"HSET", "trivet:high-water", "since", "8000000000000", "cap", ""});
  EXPECT_LE(GraceLeft(holder_.get(), "other"), kTtl);
}

TEST(RedisRestartTest, TheDocumentedAclSufficesForAWitness) {
  const std::vector<std::string> words =
      absl::StrSplit(absl::StrCat("--user app on >secret ", kRedisAcl), ' ');
  RedisServer server(words);
  RedisOptions options = At(server);
  options.username = "app";
  options.password = "secret";
  const auto witness = Open(options);
  EXPECT_EQ(GraceLeft(witness.get(), "job"), absl::ZeroDuration());
  server.ShowRealUptime();
  server.Kill();
  server.Start();
  EXPECT_TRUE(WhenUp([&] { return HolderOf(witness.get(), "any"); }).ok());
  EXPECT_GT(GraceLeft(Open(options).get(), "job"), kWhole);
}

TEST(RedisGroupTakeoverTest, APromotionUnderSentinelCausesNoWait) {
  RedisSentinels group;
  const size_t master = group.MasterOf("job");
  const size_t replica = (master + group.size() / 2) % group.size();
  group.node(replica).ShowRealUptime();
  group.Stop(replica);
  group.Rejoin(replica);
  group.FinishFailOver(group.BeginFailOver("job"));
  ASSERT_EQ(group.MasterOf("job"), replica);
  EXPECT_EQ(GraceLeft(Open(group.options()).get(), "job"),
            absl::ZeroDuration());
}

TEST(RedisGroupTakeoverTest, APromotionInAClusterCausesNoWait) {
  RedisCluster group;
  const size_t master = group.BeginFailOver("job");
  group.FinishFailOver(master);
  ASSERT_NE(group.MasterOf("job"), master);
  EXPECT_EQ(GraceLeft(Open(group.options()).get(), "job"),
            absl::ZeroDuration());
}

TEST(RedisGroupTakeoverTest, AMasterThatRestartsUnderSentinelWaits) {
  RedisSentinels group;
  RedisServer& master = group.node(group.MasterOf("job"));
  master.ShowRealUptime();
  master.Kill();
  master.LoseData();
  master.Start();
  EXPECT_GT(GraceLeft(Open(group.options()).get(), "job"), kWhole);
}

TEST(RedisGroupTakeoverTest, AFailoverUnderSentinelKeepsTheWaitOfARestart) {
  RedisSentinels group;
  const auto holder = Open(group.options());
  EXPECT_EQ(GraceLeft(holder.get(), "job"), absl::ZeroDuration());
  RedisServer& master = group.node(group.MasterOf("job"));
  master.ShowRealUptime();
  master.Kill();
  master.LoseData();
  master.Start();
  EXPECT_TRUE(WhenUp([&] { return HolderOf(holder.get(), "job"); }).ok());
  group.AwaitReplication();
  group.FinishFailOver(group.BeginFailOver("job"));
  EXPECT_GT(GraceLeft(Open(group.options()).get(), "job"), kWhole);
}

TEST(RedisGroupTakeoverTest, TheSlotsOfARestartedClusterShareOneWait) {
  RedisCluster group;
  for (size_t i = 0; i < group.size(); ++i) group.node(i).ShowRealUptime();
  group.Kill();
  group.Start();
  const auto backend = Open(group.options());
  EXPECT_GT(GraceLeft(backend.get(), "file#shared"), kWhole);
  EXPECT_THAT(HeldSlots(backend.get()), SizeIs(8));
  // Each try is in a slot that has had no request yet.
  int tries = 0;
  EXPECT_TRUE(Eventually([&] {
    const std::string lock = absl::StrCat("unused ", ++tries);
    return GraceLeft(backend.get(), lock, absl::Seconds(1)) ==
           absl::ZeroDuration();
  }));
}

}  // namespace
}  // namespace redis_takeover_test
}  // namespace trivet

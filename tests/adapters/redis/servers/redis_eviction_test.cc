// SPDX-License-Identifier: Apache-2.0
//
// A Redis that evicts keys: held locks and the records of jobs must survive.

#include <cstdint>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/lock/grace_period.h"
#include "src/lock/jobs/job_names.h"
#include "tests/adapters/redis/servers/redis_groups.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/redis_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace redis_eviction_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr absl::Duration kTtl = absl::Minutes(10);

// Calls `start` with a callback, and returns that callback's value.
template <typename T, typename Start>
T ValueOf(Start start) {
  Awaiter<absl::StatusOr<T>> answer;
  start(MonotonicTime::InfiniteFuture(), answer.Done());
  const absl::StatusOr<T> value = answer.Wait();
  EXPECT_TRUE(value.ok()) << value.status();
  return value.value_or(T());
}

std::vector<std::string> Listed(LockBackend* backend) {
  std::vector<std::string> names;
  for (const HeldLease& lease :
       ValueOf<std::vector<HeldLease>>([&](MonotonicTime until, auto done) {
         backend->ListHeld("", until, std::move(done));
       }))
    names.push_back(lease.lock);
  return names;
}

// trivet's user has only the documented rights.
class RedisEvictionTest : public ::testing::Test {
 protected:
  RedisEvictionTest() {
    admin_.Run(absl::StrSplit(
        absl::StrCat("ACL SETUSER app on >secret +scan ", kRedisAcl), ' '));
    options_.username = "app";
    options_.password = "secret";
    backend_ = Open(options_);
  }

  // Evicts every key that has an expiry.
  void FillMemory() {
    admin_.Run({"CONFIG", "SET", "maxmemory", "1"});
    EXPECT_TRUE(Eventually([&] {
      return absl::StrContains(admin_.Run({"INFO", "keyspace"}), "expires=0");
    }));
    admin_.Run({"CONFIG", "SET", "maxmemory", "100mb"});
  }

  // Takes and releases other locks that share the list of `a_`'s fence.
  void UseOtherNames() {
    const internal::RedisKeys keys = {/*plain=*/false, /*cluster=*/false};
    for (int i = 0, found = 0; found < 2; ++i) {
      const LeaseKey key = {absl::StrCat("other ", i), "lease", ""};
      if (keys.HeldListOf(key.lock) != keys.HeldListOf(a_.lock)) continue;
      ++found;
      EXPECT_NE(TokenOf(Acquire(backend_.get(), key, kTtl)), 0U);
      EXPECT_TRUE(Release(backend_.get(), key).ok());
    }
  }

  std::vector<int> HeldSlots(int count) {
    return ValueOf<std::vector<int>>([&](MonotonicTime until, auto done) {
      backend_->FindHeld("job.", count, until, std::move(done));
    });
  }

  std::string FenceLife() { return admin_.Run({"PTTL", "trivet:fence:job.0"}); }

  RedisServer server_{
      {"--maxmemory", "100mb", "--maxmemory-policy", "volatile-lru"}};
  Connection admin_{server_.port()};
  RedisOptions options_ = At(server_);
  std::unique_ptr<RedisLockBackend> backend_;
  const LeaseKey a_ = {"job.0", "lease a", "host a"};
  const LeaseKey b_ = {"job.0", "lease b", "host b"};
};

TEST_F(RedisEvictionTest, AHeldLockSurvivesAndIsStillSeen) {
  const uint64_t token = TokenOf(Acquire(backend_.get(), a_, kTtl));
  FillMemory();
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
  const auto holder = HolderOf(backend_.get(), a_.lock).value();
  EXPECT_EQ(holder.value_or(LeaseHolder()).owner, "host a");
  EXPECT_THAT(Listed(backend_.get()), ElementsAre("job.0"));
  EXPECT_THAT(HeldSlots(4), ElementsAre(0));
  EXPECT_EQ(TokenOf(Renew(backend_.get(), a_, kTtl)), token);
  EXPECT_EQ(admin_.Run({"GET", "trivet:lease:job.0"}), a_.lease_id);
  EXPECT_THAT(backend_->SafetyWarnings(), IsEmpty());
}

TEST_F(RedisEvictionTest, FindHeldReadsAllLeasesAtOnceAndSeesAnEvictedOne) {
  admin_.Run({"ACL", "SETUSER", "app", "+exists"});
  ASSERT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  FillMemory();
  admin_.Run({"CONFIG", "RESETSTAT"});
  EXPECT_THAT(HeldSlots(64), ElementsAre(0));
  EXPECT_THAT(admin_.Run({"INFO", "commandstats"}),
              HasSubstr("cmdstat_pttl:calls=64,"));
}

// Lua's `unpack` fails for 10,000 keys.
TEST_F(RedisEvictionTest, FindHeldSeesALeaseWithoutAFenceWithAnyRights) {
  admin_.Run({"SET", "trivet:lease:job.63", "lease"});
  for (const char* const right : {"-exists", "+exists"}) {
    admin_.Run({"ACL", "SETUSER", "app", right});
    EXPECT_THAT(HeldSlots(64), ElementsAre(63)) << right;
    EXPECT_THAT(HeldSlots(10'000), ElementsAre(63)) << right;
  }
  EXPECT_THAT(admin_.Run({"INFO", "commandstats"}),
              Not(ContainsRegex("cmdstat_exists:[^\n]*rejected_calls=[1-9]")));
}

TEST_F(RedisEvictionTest, ARenewalProlongsWhatSurvives) {
  ASSERT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  ASSERT_NE(TokenOf(Renew(backend_.get(), a_, 3 * kTtl)), 0U);
  FillMemory();
  const auto holder = HolderOf(backend_.get(), a_.lock).value();
  EXPECT_GT(holder.value_or(LeaseHolder()).remaining, 2 * kTtl);
}

TEST_F(RedisEvictionTest, AnEvictedLeaseCanBeReleasedOrBroken) {
  ASSERT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  FillMemory();
  EXPECT_TRUE(Release(backend_.get(), a_).ok());
  EXPECT_THAT(Listed(backend_.get()), IsEmpty());
  const uint64_t token = TokenOf(Acquire(backend_.get(), b_, kTtl));
  FillMemory();
  EXPECT_TRUE(ValueOf<bool>([&](MonotonicTime until, auto done) {
    backend_->BreakLease(b_, {1, token}, until, std::move(done));
  }));
  EXPECT_EQ(TokenOf(Renew(backend_.get(), b_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  EXPECT_EQ(admin_.Run({"EXISTS", "trivet:lease:job.0"}), "0");
}

TEST_F(RedisEvictionTest, ACrashedHoldersFenceGetsItsRetention) {
  ASSERT_NE(TokenOf(Acquire(backend_.get(), a_, absl::Milliseconds(1))), 0U);
  EXPECT_TRUE(Eventually([&] {
    return admin_.Run({"EXISTS", "trivet:lease:job.0"}) == "0";
  }));
  EXPECT_EQ(FenceLife(), "-1");
  UseOtherNames();
  EXPECT_GT(std::stoll(FenceLife()), 0);
}

TEST_F(RedisEvictionTest, NoSweepTouchesTheFenceOfAnEvictedLease) {
  ASSERT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  FillMemory();
  UseOtherNames();
  SweepAsInTheManual(server_.port());
  EXPECT_EQ(FenceLife(), "-1");
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
}

TEST_F(RedisEvictionTest, AReleaseClearsOnlyARecordThatHasLostItsFence) {
  const std::string record = internal::JobPlaceName("job", absl::Hours(1), 0);
  for (const std::string& lock : {record, std::string("plain")}) {
    ASSERT_NE(TokenOf(Acquire(backend_.get(), {lock, "id", ""}, kTtl)), 0U);
    EXPECT_TRUE(Release(backend_.get(), {lock, "another", ""}).ok());
    EXPECT_EQ(admin_.Run({"DEL", "trivet:fence:" + lock}), "1");
  }
  EXPECT_THAT(Listed(backend_.get()), ElementsAre(record, "plain"));
  for (const std::string& lock : {record, std::string("plain")})
    EXPECT_TRUE(Release(backend_.get(), {lock, "another", ""}).ok());
  EXPECT_THAT(Listed(backend_.get()), ElementsAre("plain"));
}

TEST_F(RedisEvictionTest, ReadingARecordWithAnExpiringFenceProtectsIt) {
  const std::string record = internal::JobPlaceName("job", absl::Hours(1), 0);
  const std::string fence = "trivet:fence:" + record;
  admin_.Run({"SET", "trivet:lease:" + record, "id", "PX", "600000"});
  admin_.Run({"HSET", fence, "token", "5", "run", "a", "generation", "1",
              "lease", "id", "owner", "the runs", "expires", "1"});
  admin_.Run({"PEXPIRE", fence, "4200000"});
  EXPECT_TRUE(HolderOf(backend_.get(), record).ok());
  FillMemory();
  const auto holder = HolderOf(backend_.get(), record).value();
  EXPECT_EQ(holder.value_or(LeaseHolder()).owner, "the runs");
  EXPECT_TRUE(Release(backend_.get(), {record, "id", ""}).ok());
  EXPECT_FALSE(HolderOf(backend_.get(), record).value().has_value());
}

TEST_F(RedisEvictionTest, APolicyThatEvictsAnyKeyIsRefused) {
  admin_.Run({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  const absl::Status why = Acquire(Open(options_).get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsInvalidArgument(why)) << why;
  EXPECT_THAT(why.ToString(), HasSubstr("volatile-*"));
  admin_.Run({"CONFIG", "SET", "maxmemory", "0"});
  EXPECT_NE(TokenOf(Acquire(Open(options_).get(), a_, kTtl)), 0U);
}

TEST_F(RedisEvictionTest, OnlyThePlainLayoutWarnsAndIsRefusedByStrict) {
  RedisOptions options = At(server_);
  options.strict = true;
  EXPECT_NE(TokenOf(Acquire(Open(options).get(), a_, kTtl)), 0U);
  options.layout = RedisLayout::kPlain;
  EXPECT_TRUE(
      absl::IsInvalidArgument(Acquire(Open(options).get(), a_, kTtl).status()));
  options.strict = false;
  const auto plain = Open(options);
  EXPECT_NE(TokenOf(Acquire(plain.get(), a_, kTtl)), 0U);
  EXPECT_THAT(plain->SafetyWarnings(), ElementsAre(HasSubstr("libraries")));
}

TEST_F(RedisEvictionTest, ReadsTheGoldenLayout) {
  std::ifstream golden("tests/golden/redis_held_fence_v1.txt");
  for (std::string line; std::getline(golden, line);)
    admin_.Run(absl::StrSplit(line, '|'));
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), {"held", "x", ""}, kTtl)), 5U);
  EXPECT_TRUE(
      internal::IsGraceRefusal(Acquire(backend_.get(), a_, kTtl).status()));
  admin_.Run({"HSET", "trivet:high-water", "since", "1"});
  UseOtherNames();
  EXPECT_GT(std::stoll(FenceLife()), 0);
}

TEST(RedisClusterEvictionTest, AReleaseInAMovingSlotEndsTheLeaseInBothKeys) {
  RedisCluster cluster;
  const auto backend = Open(cluster.options());
  const LeaseKey key = {"job", "lease", ""};
  ASSERT_NE(TokenOf(AcquireWhenUp(backend.get(), key, kTtl)), 0U);
  cluster.BeginMove("job");
  cluster.MoveKeys(1);
  EXPECT_NE(TokenOf(RenewWhenUp(backend.get(), key, 3 * kTtl)), 0U);
  EXPECT_TRUE(WhenUp([&] { return Release(backend.get(), key); }).ok());
  cluster.FinishMove();
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), {"job", "next", ""}, kTtl)),
            0U);
}

}  // namespace
}  // namespace redis_eviction_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// RedisOptions::fence_retention.

#include <cstdint>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/redis_server.h"
#include "tests/support/lease_calls.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace redis_retention_test {
namespace {

constexpr absl::Duration kTtl = absl::Minutes(10);

// A token far ahead of the server's clock: as if the clock was set back.
constexpr uint64_t kFuture = 8'000'000'000'000'000;

class RedisRetentionTest : public ::testing::Test {
 protected:
  std::unique_ptr<RedisLockBackend> Expiring(
      absl::Duration retention = absl::Hours(1)) {
    RedisOptions options = At(server_);
    options.fence_retention = retention;
    return Open(options);
  }

  std::unique_ptr<RedisLockBackend> Keeping() {
    return Expiring(absl::InfiniteDuration());
  }

  uint64_t LockOnce(LockBackend* backend, const std::string& lock = "job") {
    const LeaseKey key = {lock, "lease", ""};
    const uint64_t token = TokenOf(Acquire(backend, key, kTtl));
    EXPECT_TRUE(Release(backend, key).ok());
    return token;
  }

  void SetClockBack() {
    redis_.Run({"HSET", fence_, "token", std::to_string(kFuture)});
  }
  void ExpireFence() {
    EXPECT_EQ(redis_.Run({"PEXPIRE", fence_, "0", "XX"}), "1");
  }
  absl::Duration FenceLife() {
    return absl::Milliseconds(std::stoll(redis_.Run({"PTTL", fence_})));
  }

  RedisServer server_;
  Connection redis_{server_.port()};
  const std::string fence_ = "trivet:fence:job";
  const LeaseKey a_ = {"job", "lease a", ""};
};

TEST_F(RedisRetentionTest, OnlyTwoKeysOutliveTheLocks) {
  const auto backend = Expiring(absl::Seconds(1));
  for (int i = 0; i < 2000; ++i) LockOnce(backend.get(), std::to_string(i));
  for (int i = 0; i < 600 && redis_.Run({"DBSIZE"}) != "2"; ++i) {
    redis_.Run({"BLPOP", "nothing", "0.1"});
  }
  EXPECT_EQ(redis_.Run({"DBSIZE"}), "2");
}

TEST_F(RedisRetentionTest, AFenceOutlivesItsLeaseUnderTheDocumentedAcl) {
  const auto backend = Expiring();
  const std::vector<std::string> acl = absl::StrSplit(
      "ACL SETUSER default -@all resetkeys +evalsha +eval +info +ping "
      "+subscribe +unsubscribe +publish +get +set +del +pttl +pexpire +hmget "
      "+hset +time ~trivet:*",
      ' ');
  ASSERT_EQ(redis_.Run(acl), "OK");
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, absl::Hours(5))), 0U);
  EXPECT_EQ(redis_.Run({"PTTL", fence_}), "-1");
  EXPECT_NE(TokenOf(Renew(backend.get(), a_, absl::Hours(8000))), 0U);
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  EXPECT_EQ(redis_.Run({"PTTL", fence_}), "-1");
  EXPECT_TRUE(Release(backend.get(), a_).ok());
  EXPECT_GT(FenceLife(), absl::ZeroDuration());
  EXPECT_LE(FenceLife(), absl::Hours(1));
  EXPECT_NE(LockOnce(Keeping().get()), 0U);
  EXPECT_EQ(redis_.Run({"PTTL", fence_}), "-1");
}

TEST_F(RedisRetentionTest, TokensRiseAfterExpiryRestartAndAClockSetBack) {
  SetClockBack();
  uint64_t last = kFuture;
  for (int i = 0; i < 3; ++i) {
    const uint64_t token = LockOnce(Expiring().get());
    EXPECT_GT(token, last);
    last = token;
    ExpireFence();
    if (i == 0) redis_.Run({"SAVE"});  // The restart forgets the later grants.
  }
  server_.Kill();
  server_.Start();
  LockOnce(Expiring().get(), "other");
  EXPECT_GT(LockOnce(Keeping().get()), last);
}

TEST_F(RedisRetentionTest, ReadsTheGoldenLayout) {
  std::ifstream golden("tests/golden/redis_expiring_fence_v1.txt");
  for (std::string line; std::getline(golden, line);) {
    redis_.Run(absl::StrSplit(line, ' '));
  }
  EXPECT_EQ(LockOnce(Keeping().get()), kFuture + (uint64_t{1} << 32));
  EXPECT_EQ(redis_.Run({"PTTL", fence_}), "-1");
}

TEST_F(RedisRetentionTest, ByDefaultEachNameExpiresWithinAnHour) {
  const auto backend = Open(At(server_));
  for (int i = 0; i < 99; ++i) LockOnce(backend.get(), std::to_string(i));
  LockOnce(backend.get());
  EXPECT_NE(redis_.Run({"INFO", "keyspace"}).find("keys=102,expires=100"),
            std::string::npos);
  EXPECT_GT(FenceLife(), absl::Minutes(30));
  EXPECT_LE(FenceLife(), absl::Hours(1));
}

// A job's record is a long lease, which the client of the next run releases.
TEST_F(RedisRetentionTest, TheRecordOfAClientWithoutRetentionGetsNoExpiry) {
  const auto backend = Expiring();
  const uint64_t token = TokenOf(Acquire(Keeping().get(), a_, kTtl));
  EXPECT_EQ(TokenOf(Acquire(backend.get(), a_, 2 * kTtl)), token);
  EXPECT_EQ(TokenOf(Renew(backend.get(), a_, 3 * kTtl)), token);
  EXPECT_TRUE(Release(backend.get(), a_).ok());
  EXPECT_EQ(redis_.Run({"PTTL", fence_}), "-1");
}

TEST_F(RedisRetentionTest, TheSweepKeepsHoldersAndRisingTokensOnAFullServer) {
  const auto old = Keeping();
  SetClockBack();
  const uint64_t last = LockOnce(old.get());
  for (int i = 0; i < 20; ++i) LockOnce(old.get(), std::to_string(i));
  const LeaseKey held = {"fence:held", "lease", ""};
  const uint64_t token = TokenOf(Acquire(old.get(), held, kTtl));
  redis_.Run({"CONFIG", "SET", "maxmemory", "1"});
  SweepAsInTheManual(server_.port());
  redis_.Run({"CONFIG", "SET", "maxmemory", "0"});
  EXPECT_EQ(redis_.Run({"DBSIZE"}), "4");
  EXPECT_EQ(TokenOf(Renew(old.get(), held, kTtl)), token);
  EXPECT_GT(LockOnce(old.get()), last);
}

}  // namespace
}  // namespace redis_retention_test
}  // namespace trivet

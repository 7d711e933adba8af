// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_replicas.h"

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace redis_replicas_test {
namespace {

using ::testing::HasSubstr;

using Standing = internal::RedisMasterView::Standing;

MonotonicTime At(int ms) { return MonotonicTime() + absl::Milliseconds(ms); }

// One of two replicas is silent from time 0.
class RedisReplicasTest : public ::testing::Test {
 protected:
  void SetUp() override {
    replicas_.OnInfo({10, {10, 10}}, At(0));
    ASSERT_EQ(NeededAfter(Standing::kConfirmed, 0), 2);
    ASSERT_FALSE(Wait(1, 0));
  }
  bool Wait(int count, int ms,
            absl::Duration patience = absl::InfiniteDuration()) {
    return replicas_.OnWait(count, At(ms), At(ms + 300), patience);
  }
  int NeededAfter(Standing standing, int ms) {
    replicas_.OnView({standing, At(ms), 2, 2});
    return replicas_.Needed(At(ms));
  }

  internal::RedisReplicas replicas_;
};

TEST_F(RedisReplicasTest, ASilentReplicaIsSkippedUntilItHasCaughtUp) {
  EXPECT_EQ(NeededAfter(Standing::kConfirmed, 999), 2);
  EXPECT_EQ(NeededAfter(Standing::kConfirmed, 1000), 1);
  EXPECT_THAT(replicas_.Warning(), HasSubstr("1 of 2"));
  replicas_.OnInfo({20, {20, 10}}, At(1200));
  EXPECT_TRUE(replicas_.is_skipping());
  replicas_.OnInfo({30, {25, 20}}, At(1400));
  EXPECT_FALSE(replicas_.is_skipping());
}

TEST_F(RedisReplicasTest, AReplicaCountsAsSoonAsItConnects) {
  ASSERT_EQ(NeededAfter(Standing::kConfirmed, 1000), 1);
  replicas_.OnInfo({20, {20}}, At(1200));
  replicas_.OnInfo({20, {20, 0}}, At(1400));
  EXPECT_EQ(replicas_.Needed(At(1400)), 2);
}

TEST_F(RedisReplicasTest, AMissingSentinelGetsTimeToAnnounceAPromotion) {
  Wait(1, 300, absl::Milliseconds(250));
  EXPECT_EQ(NeededAfter(Standing::kConfirmedBySome, 2999), 2);
  EXPECT_EQ(NeededAfter(Standing::kConfirmedBySome, 3000), 1);
}

TEST_F(RedisReplicasTest, ARenewalNeedsOnlyARoundAfterTheSilence) {
  Wait(1, 300, absl::Milliseconds(250));
  EXPECT_EQ(NeededAfter(Standing::kConfirmed, 299), 2);
  EXPECT_EQ(NeededAfter(Standing::kConfirmed, 300), 1);
}

TEST_F(RedisReplicasTest, AnUnconfirmedMasterSkipsNothing) {
  EXPECT_EQ(NeededAfter(Standing::kFailingOver, 60'000), 2);
  EXPECT_EQ(NeededAfter(Standing::kUnknown, 61'000), 2);
  EXPECT_TRUE(replicas_.IsOverdue(At(61'000)));
}

TEST_F(RedisReplicasTest, ASecondSilentReplicaStartsTheWaitAgain) {
  Wait(0, 900);
  EXPECT_EQ(NeededAfter(Standing::kConfirmed, 1899), 2);
  EXPECT_EQ(NeededAfter(Standing::kConfirmed, 1900), 0);
}

TEST_F(RedisReplicasTest, AFailOverOrAPauseEndsTheSkip) {
  ASSERT_EQ(NeededAfter(Standing::kConfirmed, 1000), 1);
  EXPECT_EQ(NeededAfter(Standing::kFailingOver, 1100), 2);
  Wait(1, 2000);
  ASSERT_EQ(NeededAfter(Standing::kConfirmed, 3000), 1);
  EXPECT_EQ(replicas_.Needed(At(6000)), 2);
}

TEST_F(RedisReplicasTest, ANewClientDoesNotWaitForAReplicaKnownToBeDown) {
  replicas_ = {};
  replicas_.OnView({Standing::kConfirmedBySome, At(9000), 2, 1});
  replicas_.OnInfo({20, {20}}, At(9000));
  EXPECT_EQ(replicas_.Needed(At(9000)), 1);
  EXPECT_TRUE(replicas_.is_skipping());
}

}  // namespace

}  // namespace redis_replicas_test
}  // namespace trivet

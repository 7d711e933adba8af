// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_replicas.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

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

// Discovery lists the replicas a and b. The master's offset is 20.
class RedisReplicasTest : public ::testing::Test {
 protected:
  void View(int ms, Standing standing = Standing::kConfirmed) {
    view_.standing = standing;
    view_.asked_at = At(ms);
    replicas_.OnView(view_);
  }
  // Returns whether a write counts, if its WAIT has returned `count`.
  bool Info(int ms, const std::map<std::string, int64_t>& offsets,
            std::optional<int> count = std::nullopt) {
    internal::RedisReplication info{offset_};
    for (const auto& [address, offset] : offsets)
      info.online[address] = {offset};
    std::optional<internal::RedisReplicas::Wait> wait;
    if (count.has_value()) wait = {*count, At(ms)};
    return replicas_.OnInfo(info, wait, patience_, At(ms));
  }
  void StartHealthy() {
    View(0);
    ASSERT_TRUE(Info(0, {{"a", 20}, {"b", 20}}, 2));
    EXPECT_EQ(replicas_.Warning(), "");
  }
  // b is disconnected from time 0. Returns when writes count again, or -1.
  int SkippedAt(Standing standing) {
    for (int ms = 0; ms < 9000; ms += 50) {
      View(ms, standing);
      if (Info(ms, {{"a", 20}}, 1)) return ms;
    }
    return -1;
  }

  internal::RedisMasterView view_{
      Standing::kUnknown, At(0), {{"a", {true, true}}, {"b", {true, true}}}};
  int64_t offset_ = 20;
  absl::Duration patience_ = absl::InfiniteDuration();
  internal::RedisReplicas replicas_;
};

TEST_F(RedisReplicasTest, AStoppedReplicaIsSkippedUntilItConnects) {
  StartHealthy();
  EXPECT_EQ(SkippedAt(Standing::kConfirmed), 1000);
  EXPECT_THAT(replicas_.Warning(), HasSubstr("the replica b,"));
  EXPECT_THAT(replicas_.Warning(), ::testing::Not(HasSubstr("RESET")));
  EXPECT_FALSE(Info(1200, {{"a", 20}, {"b", 0}}, 1));
  EXPECT_EQ(replicas_.Warning(), "");
}

TEST_F(RedisReplicasTest, ARenewalShortensTheWait) {
  StartHealthy();
  patience_ = absl::Milliseconds(250);
  EXPECT_EQ(SkippedAt(Standing::kConfirmed), 250);
}

TEST_F(RedisReplicasTest, AMissingSentinelGetsTimeToAnnounceAPromotion) {
  StartHealthy();
  patience_ = absl::Milliseconds(250);
  EXPECT_EQ(SkippedAt(Standing::kConfirmedBySome), 3000);
}

TEST_F(RedisReplicasTest, AnUnconfirmedMasterSkipsNothing) {
  for (const Standing standing : {Standing::kFailingOver, Standing::kUnknown}) {
    replicas_ = {};
    StartHealthy();
    EXPECT_EQ(SkippedAt(standing), -1);
    EXPECT_TRUE(replicas_.IsOverdue(At(9000)));
  }
}

TEST_F(RedisReplicasTest, AnIdleClientSkipsAHungReplicaUntilItHasCaughtUp) {
  StartHealthy();
  for (int ms = 0; ms <= 2000; ms += 500) {
    EXPECT_EQ(replicas_.Needed(), 2);
    View(ms);
    Info(ms, {{"a", 20}, {"b", 10}});
  }
  EXPECT_EQ(replicas_.Needed(), 1);
  Info(2200, {{"a", 20}, {"b", 20}});
  EXPECT_EQ(replicas_.Needed(), 2);
}

TEST_F(RedisReplicasTest, ANewReplicaDoesNotStandInForAPromotedOne) {
  StartHealthy();
  EXPECT_FALSE(Info(1, {{"a", 20}, {"b", 10}, {"new", 20}}, 2));
  EXPECT_TRUE(replicas_.HaveReached(10));
  EXPECT_FALSE(Info(2, {{"a", 20}, {"new", 20}}, 2));
  EXPECT_FALSE(replicas_.HaveReached(10));
}

TEST_F(RedisReplicasTest, AReplicaMayHaveTwoAddresses) {
  View(-1);
  EXPECT_FALSE(Info(0, {{"a", 20}, {"alias", 20}}, 2));
  EXPECT_TRUE(replicas_.AwaitsDiscovery());
  View(1, Standing::kFailingOver);
  EXPECT_FALSE(Info(2, {{"a", 20}, {"alias", 20}}, 2));
  View(3);
  EXPECT_TRUE(Info(4, {{"a", 20}, {"alias", 20}}, 2));
  EXPECT_EQ(replicas_.Warning(), "");
}

TEST_F(RedisReplicasTest, NoListOfReplicasSparesANewClientTheConfirmation) {
  View(-1);
  EXPECT_FALSE(Info(0, {{"a", 20}, {"b", 20}}, 2));
  for (int ms = 0; ms <= 3000; ms += 500) {
    View(ms, Standing::kConfirmedBySome);
    EXPECT_EQ(Info(ms, {{"a", 20}, {"b", 20}}, 2), ms == 3000);
  }
}

TEST_F(RedisReplicasTest, ASentinelMayFallSilentDuringItsFailOver) {
  StartHealthy();
  for (int ms = 0; ms <= 7000; ms += 500) {
    View(ms, ms <= 4000 ? Standing::kFailingOver : Standing::kConfirmedBySome);
    EXPECT_EQ(Info(ms, {{"a", 20}, {"b", 20}}, 2), ms == 7000);
  }
}

TEST_F(RedisReplicasTest, AReplicaStaysSkippedWhileItLags) {
  StartHealthy();
  const auto is_skipped = [this](int ms, int lag) {
    offset_ = 2000 + ms;
    View(ms);
    return Info(ms, {{"a", offset_}, {"b", offset_ - lag}}, 1);
  };
  for (int ms = 0; ms < 9000; ms += 200)
    EXPECT_EQ(is_skipped(ms, 1500), ms >= 1000) << ms;
  EXPECT_FALSE(is_skipped(9000, 100));
}

TEST_F(RedisReplicasTest, PriorityZeroNeitherDelaysNorConfirmsAWrite) {
  view_.replicas["b"].is_promotable = false;
  StartHealthy();
  EXPECT_TRUE(Info(1, {{"a", 15}, {"b", 10}}, 1));
  EXPECT_EQ(replicas_.Needed(), 1);
  EXPECT_FALSE(Info(2, {{"a", 15}, {"b", 20}}, 1));
  EXPECT_EQ(replicas_.Needed(), 2);
}

TEST_F(RedisReplicasTest, AFailOverOrAPauseEndsTheSkip) {
  StartHealthy();
  ASSERT_EQ(SkippedAt(Standing::kConfirmed), 1000);
  View(1100, Standing::kFailingOver);
  EXPECT_FALSE(Info(1100, {{"a", 20}}, 1));
  View(1200);
  EXPECT_TRUE(Info(1200, {{"a", 20}}, 1));
  EXPECT_FALSE(Info(6000, {{"a", 20}}, 1));
}

TEST_F(RedisReplicasTest, ANewClientDoesNotWaitForAReplicaKnownToBeDown) {
  view_.replicas["b"].is_up = false;
  EXPECT_EQ(SkippedAt(Standing::kConfirmed), 0);
  EXPECT_THAT(replicas_.Warning(), HasSubstr("SENTINEL RESET"));
}

}  // namespace

}  // namespace redis_replicas_test
}  // namespace trivet

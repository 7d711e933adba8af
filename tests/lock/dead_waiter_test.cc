// SPDX-License-Identifier: Apache-2.0
//
// Callers that die or give up while they wait.

#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/modes_fixture.h"
#include "tests/lock/support/semaphore_fixture.h"
#include "trivet/lock/lock_client.h"

namespace trivet::dead_waiter_test {
namespace {

class DeadWaiterTest : public SemaphoreFixture {
 protected:
  void SetUp() override { HoldAll(4); }

  // Without cheap reads, the line's lease of 4 s expires, and a poll sees that.
  static absl::Duration Delay() {
    return absl::Seconds(HasCheapReads() ? 5 : 6);
  }
};

INSTANTIATE_TEST_SUITE_P(Stores, DeadWaiterTest, EverySemaphoreStore());

TEST_P(DeadWaiterTest, G6_FreePermitsAreTakenWithinSeconds) {
  Pod& first = Ask();
  Pod& second = Ask();
  const Pod& survivor = Ask();
  executor_.AdvanceBy(absl::Seconds(31));
  first.Die();
  second.Die();
  held_.pop_back();
  held_.pop_back();
  const Pod& hurried = Ask(absl::Seconds(3));
  EXPECT_TRUE(executor_.RunUntil(
      [&] {
        return survivor.permit->has_value() && hurried.permit->has_value();
      },
      Delay()));
  EXPECT_EQ(Await(survivor.permit).status(), absl::OkStatus());
  EXPECT_EQ(Await(hurried.permit).status(), absl::OkStatus());
}

TEST_P(DeadWaiterTest, G6_OneFreePermitOfManyIsTakenAsSoon) {
  HoldAll(32);
  for (int round = 0; round < 4; ++round) {
    Pod& first = Ask();
    const Pod& survivor = Ask();
    executor_.AdvanceBy(absl::Seconds(1 + round));
    first.Die();
    held_.pop_front();
    ASSERT_TRUE(EndsWithin(survivor, Delay()));
    executor_.AdvanceBy(absl::Seconds(20));
  }
}

TEST_P(DeadWaiterTest, G6_ALongWaitDoesNotSlowTheSurvivorDown) {
  HoldAll(32);
  Pod& first = Ask();
  const Pod& survivor = Ask();
  executor_.AdvanceBy(absl::Minutes(5));
  first.Die();
  held_.pop_front();
  EXPECT_TRUE(EndsWithin(survivor, Delay()));
}

TEST_P(DeadWaiterTest, G6_AClientIsDelayedOnlyOnce) {
  Pod& first = Ask();
  const Pod& survivor = Ask();
  first.Die();
  held_.pop_front();
  ASSERT_TRUE(EndsWithin(survivor, Delay()));
  for (const absl::Duration timeout : {absl::Hours(1), absl::ZeroDuration()}) {
    survivor.permit->reset();
    survivor.client->LockSharedAsync(
        kPermits, timeout,
        [permit = survivor.permit](absl::StatusOr<Lease> lease) {
          *permit = std::move(lease);
        },
        limit_);
    ASSERT_TRUE(EndsWithin(survivor, absl::ZeroDuration()));
    EXPECT_EQ(survivor.client->Counters().held(), 1U);
  }
}

TEST_P(DeadWaiterTest, G6_AClientThatMissesTheFreePermitIsNotDelayedAgain) {
  Pod& first = Ask();
  const Pod& one = Ask();
  const Pod& other = Ask();
  first.Die();
  held_.pop_front();
  executor_.AdvanceBy(Delay() + absl::Seconds(1));
  ASSERT_NE(one.permit->has_value(), other.permit->has_value());
  held_.pop_front();
  EXPECT_TRUE(
      EndsWithin(one.permit->has_value() ? other : one, absl::Seconds(2)));
}

TEST_P(DeadWaiterTest, CallersWithShortAndLongLinesShareThePermits) {
  acts_as_0_11_ = true;
  Pod& dead = Ask();
  std::vector<const Pod*> waiters(4);
  for (const Pod*& pod : waiters) {
    acts_as_0_11_ = !acts_as_0_11_;
    pod = &Ask();
  }
  executor_.AdvanceBy(absl::Seconds(10));
  dead.Die();
  held_.clear();
  std::set<int> slots;
  for (const Pod* pod : waiters) {
    ASSERT_TRUE(EndsWithin(*pod, options_.lease.ttl + Delay()));
    slots.insert(held_.emplace_back(Await(pod->permit).value()).slot());
  }
  EXPECT_EQ(slots.size(), 4U);
  EXPECT_FALSE(Await(Ask(absl::Seconds(30)).permit).ok());
}

// A margin of 5 s would leave nothing of a lease of 4 s.
TEST_P(DeadWaiterTest, TheLineWorksWithOptionsThatRuleOutAShortLease) {
  options_.lease.ttl = absl::Minutes(1);
  options_.lease.margin = absl::Seconds(5);
  held_.pop_front();
  EXPECT_TRUE(EndsWithin(Ask(), absl::ZeroDuration()));
}

TEST_P(DeadWaiterTest, ALiveFirstCallerIsNeverPassed) {
  for (int round = 0; round < 10; ++round) {
    const Pod& first = Ask();
    for (int i = 0; i < 5; ++i) Ask(absl::Seconds(20));
    executor_.AdvanceBy(absl::Seconds(5 + round));
    held_.pop_front();
    ASSERT_TRUE(EndsWithin(first, absl::Seconds(4)));
    held_.push_back(Await(first.permit).value());
    executor_.AdvanceBy(absl::Seconds(20));
  }
}

TEST_P(DeadWaiterTest, CallersReturnToTheLineWhileAWriterHasTheGate) {
  const std::vector<const Pod*> waiters = {&Ask(), &Ask(), &Ask()};
  const Locked writing = Start(*client_, kPermits, absl::Hours(1));
  held_.clear();
  {
    const Lease writer = Await(writing).value();
    for (const Pod* pod : waiters)
      EXPECT_FALSE(EndsWithin(*pod, absl::Seconds(20)));
  }
  for (const Pod* pod : waiters) EXPECT_TRUE(Await(pod->permit).ok());
  EXPECT_TRUE(Held().empty());
}

TEST_P(DeadWaiterTest, ACallEndsNearItsTimeoutWhileTheLineMoves) {
  for (int i = 0; i < 60; ++i) Ask();
  const Pod& hurried = Ask(absl::Seconds(3));
  held_.clear();
  for (int step = 0; step < 11; ++step) {
    for (const Pod& pod : pods_) {
      if (&pod != &hurried) pod.permit->reset();
    }
    executor_.AdvanceBy(absl::Milliseconds(500));
  }
  EXPECT_TRUE(hurried.permit->has_value());
}

using AbandonedWaitTest = ModesFixture;

// etcd gives each place in a queue a new ttl when it restarts.
TEST_F(AbandonedWaitTest, ItsReleaseIsRepeatedAfterALongOutage) {
  memory_.Acquire({"asset", "id", "other"}, absl::Hours(1), {},
                  [](const auto&) {});
  const Locked waiter = Start(*client_, "asset", absl::Seconds(8));
  executor_.AdvanceBy(absl::Seconds(2));
  flaky_.fate = [](Op) { return Fate::kLoseRequest; };
  EXPECT_FALSE(Await(waiter).ok());
  executor_.AdvanceBy(absl::Minutes(1));
  flaky_.fate = nullptr;
  flaky_.calls.clear();
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_EQ(flaky_.Count(Op::kRelease), 1);
}

}  // namespace
}  // namespace trivet::dead_waiter_test

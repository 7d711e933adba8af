// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lease_set.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/lock_client_fixture.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class LeaseSetTest : public LockClientFixture {
 protected:
  using AllLocked = std::shared_ptr<std::optional<absl::StatusOr<LeaseSet>>>;

  AllLocked StartAll(const std::vector<std::string>& locks,
                     absl::Duration timeout,
                     LockAllWaiting* waiting = nullptr) {
    const auto result =
        std::make_shared<std::optional<absl::StatusOr<LeaseSet>>>();
    LockAllWaiting wait = LockAllAsync(
        client_.get(), locks, timeout,
        [result](absl::StatusOr<LeaseSet> set) { *result = std::move(set); });
    if (waiting != nullptr) *waiting = wait;
    return result;
  }

  LeaseSet TakeAll(const std::vector<std::string>& locks) {
    const AllLocked all = StartAll(locks, absl::Seconds(30));
    executor_.RunUntilIdle();
    EXPECT_TRUE(all->has_value() && (*all)->ok());
    return **std::move(*all);
  }

  void LoseRenewals() {
    flaky_.fate = [](Op op) {
      return op == Op::kRenew ? Fate::kLoseRequest : Fate::kAnswer;
    };
  }

  bool AreFree(const std::vector<std::string>& locks) {
    bool free = true;
    for (const std::string& lock : locks) free = free && IsFree(lock);
    return free;
  }

  std::unique_ptr<LockClient> client_ = MakeClient();
  std::unique_ptr<LockClient> other_ = MakeClient({}, "other");
};

TEST_F(LeaseSetTest, HasAllUntilItIsGone) {
  {
    const LeaseSet set = TakeAll({"c", "a", "b", "a"});
    std::vector<std::string> names;
    for (const Lease& lease : set.leases()) {
      names.emplace_back(lease.lock_name());
    }
    EXPECT_THAT(names, ElementsAre("a", "b", "c"));
    EXPECT_TRUE(set.CheckHeld().ok());
    EXPECT_GT(set.ValidFor(), absl::Seconds(14));
    EXPECT_EQ(set.fencing_token("b"), (FencingToken{0, 1}));
    EXPECT_EQ(set.fencing_token("d"), FencingToken());
    for (const char* const lock : {"a", "b", "c"}) EXPECT_FALSE(IsFree(lock));
  }
  executor_.RunUntilIdle();
  EXPECT_TRUE(AreFree({"a", "b", "c"}));
}

TEST_F(LeaseSetTest, TwoThatWantTheSameDoNotWaitForEachOther) {
  int had = 0;
  for (int i = 0; i < 20; ++i) {
    LockClient* const client = i % 2 == 0 ? client_.get() : other_.get();
    std::vector<std::string> locks = {"a", "b", "c"};
    if (i % 3 == 0) std::swap(locks[0], locks[2]);
    LockAllAsync(client, locks, absl::Minutes(10),
                 [&had](const absl::StatusOr<LeaseSet>& set) {
                   EXPECT_TRUE(set.ok()) << set.status();
                   ++had;  // And gives all back.
                 });
  }
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_EQ(had, 20);
}

TEST_F(LeaseSetTest, WhatIsNotHadInTimeIsNamedAndTheRestGivenBack) {
  const Lease held = Take(*other_, "b");
  const AllLocked all = StartAll({"c", "b", "a"}, absl::Seconds(5));
  executor_.AdvanceBy(absl::Seconds(4));
  EXPECT_FALSE(all->has_value());
  EXPECT_FALSE(IsFree("a"));
  executor_.AdvanceBy(absl::Seconds(1));
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsDeadlineExceeded((*all)->status()));
  EXPECT_THAT(std::string((*all)->status().message()), HasSubstr("lock \"b\""));
  executor_.RunUntilIdle();
  EXPECT_TRUE(AreFree({"a", "c"}));
}

TEST_F(LeaseSetTest, WithoutPatienceEachIsTriedOnce) {
  const AllLocked first = StartAll({"a", "b"}, absl::ZeroDuration());
  executor_.RunUntilIdle();
  ASSERT_TRUE(first->has_value());
  EXPECT_TRUE((*first)->ok());
  const AllLocked all = StartAll({"0", "b"}, absl::ZeroDuration());
  executor_.RunUntilIdle();
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsDeadlineExceeded((*all)->status()));
  EXPECT_TRUE(IsFree("0"));
}

TEST_F(LeaseSetTest, AWaitMayBeCancelled) {
  const Lease held = Take(*other_, "b");
  LockAllWaiting waiting;
  const AllLocked all = StartAll({"a", "b"}, absl::Seconds(30), &waiting);
  executor_.AdvanceBy(absl::Seconds(1));
  waiting.Cancel();
  executor_.RunUntilIdle();
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsCancelled((*all)->status()));
  EXPECT_TRUE(IsFree("a"));
  waiting.Cancel();  // For nothing.
}

TEST_F(LeaseSetTest, AWaitThatIsCancelledAtOnceTakesNothing) {
  LockAllWaiting waiting;
  const AllLocked all = StartAll({"a", "b"}, absl::Seconds(30), &waiting);
  waiting.Cancel();
  executor_.RunUntilIdle();
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsCancelled((*all)->status()));
  EXPECT_TRUE(AreFree({"a", "b"}));
}

// As another thread may.
TEST_F(LeaseSetTest, AWaitMayBeCancelledWhileTheNextIsAskedFor) {
  std::vector<std::string> locks = {"b", "c"};  // The second round.
  for (int i = 0; i < 64; ++i) locks.push_back("a" + std::to_string(i));
  LockAllWaiting waiting;
  flaky_.fate = [&](Op op) {
    if (op == Op::kAcquire && flaky_.calls.back().key.lock == "b") {
      waiting.Cancel();
    }
    return Fate::kAnswer;
  };
  const AllLocked all = StartAll(locks, absl::Seconds(30), &waiting);
  executor_.RunUntilIdle();
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsCancelled((*all)->status()));
  EXPECT_TRUE(AreFree(locks));
}

TEST_F(LeaseSetTest, FreeLocksAreAskedForTogether) {
  flaky_.fate = [](Op) { return Fate::kHoldReply; };
  const AllLocked all = StartAll({"a", "b", "c"}, absl::Seconds(30));
  executor_.RunUntilIdle();
  EXPECT_EQ(flaky_.held(), 3U);
  flaky_.fate = nullptr;
  while (flaky_.held() > 0) flaky_.DeliverHeld();
  executor_.RunUntilIdle();
  EXPECT_TRUE(all->has_value() && (*all)->ok());
}

TEST_F(LeaseSetTest, AWaitHoldsNoLaterLockAndItsProbeIsNoFailure) {
  const Lease held = Take(*other_, "b");
  const AllLocked all = StartAll({"a", "b", "c"}, absl::Seconds(30));
  executor_.AdvanceBy(absl::Seconds(1));
  EXPECT_FALSE(IsFree("a"));
  EXPECT_TRUE(IsFree("c"));
  EXPECT_EQ(client_->Counters().give_ups, 0U);
}

TEST_F(LeaseSetTest, AfterContentionLocksAreAskedForOneByOne) {
  const Lease held = Take(*other_, "b");
  const AllLocked contended = StartAll({"a", "b"}, absl::Seconds(30));
  executor_.RunUntilIdle();
  flaky_.fate = [](Op) { return Fate::kHoldReply; };
  const AllLocked next = StartAll({"x", "y", "z"}, absl::Seconds(30));
  executor_.RunUntilIdle();
  EXPECT_EQ(flaky_.held(), 1U);
  flaky_.fate = nullptr;
  flaky_.DeliverHeld();
}

TEST_F(LeaseSetTest, OneThatIsLostWhileOthersAreWaitedForEndsTheWait) {
  const Lease held = Take(*other_, "b");
  const AllLocked all = StartAll({"a", "b"}, absl::Minutes(5));
  executor_.AdvanceBy(absl::Seconds(1));
  flaky_.fate = [&](Op) {  // Of "a".
    const bool renews = flaky_.calls.back().op == Op::kRenew;
    return renews && flaky_.calls.back().key.lock == "a" ? Fate::kLoseRequest
                                                         : Fate::kAnswer;
  };
  executor_.AdvanceBy(absl::Seconds(16));
  EXPECT_TRUE(held.CheckHeld().ok());
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsUnavailable((*all)->status())) << (*all)->status();
  EXPECT_THAT(std::string((*all)->status().message()), HasSubstr("lock \"a\""));
  executor_.RunUntilIdle();
  EXPECT_TRUE(IsFree("a"));
}

// The answer for the last comes before the news of the first.
TEST_F(LeaseSetTest, WhatWasLostInAPauseIsNoticedWithoutBeingTold) {
  std::optional<Lease> held = Take(*other_, "b");
  const AllLocked all = StartAll({"a", "b"}, absl::Minutes(5));
  executor_.RunUntilIdle();
  LoseRenewals();
  executor_.AdvanceBy(absl::Seconds(10));
  flaky_.fate = [](Op op) {
    if (op == Op::kAcquire) return Fate::kHoldReply;
    return op == Op::kRenew ? Fate::kLoseRequest : Fate::kAnswer;
  };
  held.reset();
  executor_.RunUntilIdle();
  ASSERT_EQ(flaky_.held(), 1);
  flaky_.DeliverHeld();
  executor_.JumpBy(absl::Seconds(6));
  executor_.RunUntilIdle();
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsUnavailable((*all)->status())) << (*all)->status();
  EXPECT_THAT(std::string((*all)->status().message()), HasSubstr("lock \"a\""));
  EXPECT_TRUE(AreFree({"a", "b"}));
}

TEST_F(LeaseSetTest, TheFirstLossIsToldOnce) {
  LeaseSet set = TakeAll({"a", "b"});
  std::vector<std::string> told;
  set.OnLost(
      [&](const absl::Status& why) { told.emplace_back(why.message()); });
  LoseRenewals();
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_EQ(told.size(), 1U);
  EXPECT_FALSE(set.CheckHeld().ok());
  EXPECT_EQ(set.ValidFor(), absl::ZeroDuration());
}

TEST_F(LeaseSetTest, AllAreReleasedAndTheLastAnswerIsTold) {
  LeaseSet set = TakeAll({"a", "b", "c"});
  std::optional<absl::Status> released;
  set.ReleaseAsync([&](absl::Status status) { released = std::move(status); });
  EXPECT_FALSE(set.CheckHeld().ok());
  executor_.RunUntilIdle();
  ASSERT_TRUE(released.has_value());
  EXPECT_TRUE(released->ok());
  EXPECT_TRUE(AreFree({"a", "b", "c"}));
}

TEST_F(LeaseSetTest, WhatMakesNoSenseIsRefused) {
  for (const std::vector<std::string>& locks :
       {std::vector<std::string>{}, {"a", ""}, {std::string(513, 'x')}}) {
    const AllLocked all = StartAll(locks, absl::Seconds(1));
    EXPECT_FALSE(all->has_value());  // Never inside the call.
    executor_.RunUntilIdle();
    ASSERT_TRUE(all->has_value());
    EXPECT_TRUE(absl::IsInvalidArgument((*all)->status()));
  }
  const AllLocked all = StartAll({"a"}, -absl::Seconds(1));
  executor_.RunUntilIdle();
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsInvalidArgument((*all)->status()));
  EXPECT_TRUE(IsFree("a"));
}

TEST_F(LeaseSetTest, AMovedFromSetHoldsNothing) {
  LeaseSet set = TakeAll({"a", "b"});
  LeaseSet other = std::move(set);
  EXPECT_FALSE(set.CheckHeld().ok());  // NOLINT(bugprone-use-after-move)
  EXPECT_EQ(set.ValidFor(), absl::ZeroDuration());
  absl::Status released = absl::UnknownError("not told");
  set.ReleaseAsync([&](absl::Status status) { released = std::move(status); });
  EXPECT_TRUE(released.ok());
  EXPECT_TRUE(other.CheckHeld().ok());
  other = TakeAll({"c"});
  executor_.RunUntilIdle();
  EXPECT_TRUE(AreFree({"a", "b"}));
}

TEST_F(LeaseSetTest, WhoseClientGoesIsCancelled) {
  const Lease held = Take(*other_, "b");
  const AllLocked all = StartAll({"a", "b"}, absl::Seconds(30));
  executor_.AdvanceBy(absl::Seconds(1));
  client_.reset();
  ASSERT_TRUE(all->has_value());
  EXPECT_TRUE(absl::IsCancelled((*all)->status()));
  EXPECT_TRUE(IsFree("a"));
}

// Whatever becomes of requests and answers, and whoever gives up.
TEST_F(LeaseSetTest, InAnyHistoryEachIsAnsweredOnceAndLocksHaveOneHolder) {
  const std::vector<std::string> names = {"a", "b", "c", "d"};
  size_t had = 0;
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    internal::SplitMix64 random(seed);
    size_t asked = 0;
    size_t answered = 0;
    std::vector<LeaseSet> sets;
    const auto act = [&](LockClient* client) {
      std::vector<std::string> locks = {names[random.Next() % 4]};
      while (random.Next() % 2 == 0) locks.push_back(names[random.Next() % 4]);
      ++asked;
      return LockAllAsync(client, locks, absl::Seconds(random.Next() % 60),
                          [&](absl::StatusOr<LeaseSet> set) {
                            ++answered;
                            if (!set.ok()) return;
                            ++had;
                            sets.push_back(*std::move(set));
                          });
    };
    for (int step = 0; step < 30; ++step) {
      const uint64_t trouble = random.Next() % 4;
      flaky_.fate = [&random, trouble](Op) {
        if (trouble == 1) return Fate::kLoseRequest;
        return trouble == 2 ? static_cast<Fate>(random.Next() % 5)
                            : Fate::kAnswer;
      };
      LockAllWaiting waiting =
          act(random.Next() % 2 == 0 ? client_.get() : other_.get());
      if (random.Next() % 4 == 0) waiting.Cancel();
      if (flaky_.held() > 0 && random.Next() % 2 == 0) flaky_.DeliverHeld();
      executor_.AdvanceBy(absl::Milliseconds(random.Next() % 10000));
      if (random.Next() % 4 == 0) waiting.Cancel();
      std::map<std::string_view, int> holders;
      for (const LeaseSet& set : sets) {
        for (const Lease& lease : set.leases()) {
          holders[lease.lock_name()] += lease.CheckHeld().ok() ? 1 : 0;
        }
      }
      for (const auto& [name, count] : holders) EXPECT_LE(count, 1) << name;
      if (random.Next() % 2 == 0 && !sets.empty()) sets.erase(sets.begin());
    }
    flaky_.fate = nullptr;
    while (flaky_.held() > 0) flaky_.DeliverHeld();
    sets.clear();
    executor_.AdvanceBy(absl::Minutes(2));
    EXPECT_EQ(answered, asked);
    sets.clear();
    executor_.RunUntilIdle();
    for (const std::string& name : names) EXPECT_TRUE(IsFree(name)) << name;
    if (HasFailure()) return;
  }
  EXPECT_GT(had, 1000);
}

}  // namespace
}  // namespace trivet

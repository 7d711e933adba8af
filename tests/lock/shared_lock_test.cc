// SPDX-License-Identifier: Apache-2.0
//
// Shared locks and semaphores. The labels are those of shared_machine.h.

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/lock/inspect_all.h"
#include "src/lock/shared/shared_names.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/modes_fixture.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
namespace shared_lock_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kLock[] = "gpu#shared";
constexpr absl::Duration kLong = absl::Minutes(5);
constexpr absl::Duration kNoWait = absl::ZeroDuration();

class SharedLockTest : public ModesFixture {
 protected:
  Locked Share(int limit = 64, absl::Duration timeout = kLong,
               LockClient* client = nullptr, const std::string& lock = kLock) {
    const auto result =
        std::make_shared<std::optional<absl::StatusOr<Lease>>>();
    waiting_ = (client == nullptr ? *client_ : *client)
                   .LockSharedAsync(
                       lock, timeout,
                       [result](absl::StatusOr<Lease> lease) {
                         *result = std::move(lease);
                       },
                       limit);
    return result;
  }
  Locked Write(absl::Duration timeout = kLong) {
    return Start(*client_, kLock, timeout);
  }
  bool StillWaits(const Locked& call) {
    executor_.AdvanceBy(absl::Seconds(40));
    return !call->has_value();
  }
  bool IsForASlot() const {
    return absl::StrContains(flaky_.calls.back().key.lock, "#shared.");
  }

  LockClient::Waiting waiting_;
};

TEST_F(SharedLockTest, G4_HoldersHaveDistinctSlotsBelowTheLimit) {
  for (const int limit : {1, 2, 5, 64}) {
    std::vector<Lease> leases;
    std::set<int> slots;
    for (int i = 0; i < limit; ++i) {
      leases.push_back(Await(Share(limit, kNoWait)).value());
      slots.insert(leases.back().slot());
    }
    EXPECT_EQ(slots.size(), leases.size());
    EXPECT_EQ(*slots.begin(), 0);
    EXPECT_EQ(*slots.rbegin(), limit - 1);
    const absl::Status full = Await(Share(limit, kNoWait)).status();
    EXPECT_TRUE(absl::IsDeadlineExceeded(full));
    EXPECT_THAT(full.message(), HasSubstr("limit of " + std::to_string(limit)));
    const Locked next = Share(limit);
    EXPECT_TRUE(StillWaits(next));
    EXPECT_EQ(waiting_.status(), full);
    const int freed = leases.back().slot();
    leases.pop_back();
    EXPECT_EQ(Await(next).value().slot(), freed);
  }
  EXPECT_THAT(Held(), IsEmpty());
}

TEST_F(SharedLockTest, G4_TheLargestLimitBoundsTheTotal) {
  const Lease first = Await(Share(1)).value();
  const Lease second = Await(Share(2)).value();
  EXPECT_EQ(second.slot(), 1);
  EXPECT_FALSE(Await(Share(2, kNoWait)).ok());
  EXPECT_TRUE(Await(Share(3, kNoWait)).ok());
}

TEST_F(SharedLockTest, G3_AWriterWaitsForAReaderInAnySlot) {
  std::set<int> slots;
  while (slots.size() < 64) {
    std::optional<Lease> reader = Await(Share()).value();
    if (slots.insert(reader->slot()).second) {
      EXPECT_THAT(Await(Write(kNoWait)).status().message(),
                  HasSubstr("has shared holders"));
    }
  }
}

TEST_F(SharedLockTest, AWriterThatIsRefusedStillTriesEverySlot) {
  flaky_.finds_held = false;
  const Lease reader = Await(Share()).value();
  flaky_.calls.clear();
  EXPECT_FALSE(Await(Write(kNoWait)).ok());
  std::set<std::string> tried;
  for (const auto& call : flaky_.calls) tried.insert(call.key.lock);
  EXPECT_EQ(tried.size(), 65U);
}

TEST_F(SharedLockTest, G1_G5_ReadersDoNotStarveAWriterAndTokensRise) {
  std::optional<Lease> early = Await(Share()).value();
  EXPECT_EQ(early->lock_name(), kLock);
  const FencingToken first = early->fencing_token();
  const Locked writing = Write();
  EXPECT_TRUE(StillWaits(writing));
  const Locked late = Share();
  EXPECT_TRUE(StillWaits(late));
  early.reset();
  std::optional<Lease> writer = Await(writing).value();
  EXPECT_EQ(writer->slot(), -1);
  EXPECT_EQ(writer->fencing_token().value, first.value + 1);
  EXPECT_TRUE(StillWaits(late));
  writer.reset();
  EXPECT_EQ(Await(late).value().fencing_token().value, first.value + 2);
}

TEST_F(SharedLockTest, G2_AReaderThatPausedAtTheGateStartsAgain) {
  flaky_.fate = [&](Op op) {
    return op == Op::kAcquire && IsForASlot() ? Fate::kHoldRequest
           : op == Op::kRenew                 ? Fate::kLoseRequest
                                              : Fate::kAnswer;
  };
  const Locked reader = Share(1);
  executor_.AdvanceBy(absl::Seconds(14));
  const auto other = LockClient::Create(&executor_, &memory_, "w", {}).value();
  std::optional<Lease> writer = Await(Start(*other, kLock, kLong)).value();
  flaky_.fate = nullptr;
  while (flaky_.held() > 0) flaky_.DeliverHeld();
  EXPECT_TRUE(StillWaits(reader));
  const FencingToken token = writer->fencing_token();
  writer.reset();
  EXPECT_GT(Await(reader).value().fencing_token().value, token.value);
}

TEST_F(SharedLockTest, APermitReturnsWhenItsLeaseExpires) {
  Lease dead = Await(Share(1)).value();
  absl::Status lost;
  dead.OnLost([&](absl::Status why) { lost = std::move(why); });
  flaky_.fate = [](Op) { return Fate::kLoseRequest; };
  const auto other = LockClient::Create(&executor_, &memory_, "b", {}).value();
  const Locked next = Share(1, kLong, other.get());
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_TRUE(absl::IsUnavailable(dead.renewal_status()));
  EXPECT_EQ(Await(next).value().slot(), 0);
  EXPECT_THAT(lost.message(), HasSubstr("lock \"gpu#shared\": the lease ran"));
}

TEST_F(SharedLockTest, SimultaneousTriesAllGetTheFreePermits) {
  flaky_.fate = [](Op) { return Fate::kHoldReply; };
  std::vector<Locked> tries;
  tries.reserve(8);
  for (int i = 0; i < 8; ++i) tries.push_back(Share(8, kNoWait));
  for (; flaky_.held() > 0; executor_.RunUntilIdle()) flaky_.DeliverHeld();
  flaky_.fate = nullptr;
  std::vector<Lease> leases;
  leases.reserve(8);
  for (const Locked& each : tries) leases.push_back(Await(each).value());
  EXPECT_EQ(Held().size(), 8U);
}

TEST_F(SharedLockTest, AnUpgradeWaitsForItselfUntilItsTimeout) {
  const Lease reader = Await(Share()).value();
  EXPECT_TRUE(absl::IsDeadlineExceeded(Await(Write()).status()));
  EXPECT_EQ(reader.CheckHeld(), absl::OkStatus());
  EXPECT_EQ(Held().size(), 1U);
}

TEST_F(SharedLockTest, EveryEndOfAWaitLeavesNoLeaseAndNoPlaceInLine) {
  std::optional<Lease> holder = Await(Share(1)).value();
  const Locked cancelled = Share(1);
  executor_.RunUntilIdle();
  waiting_.Cancel();
  EXPECT_TRUE(absl::IsCancelled(Await(cancelled).status()));
  EXPECT_TRUE(
      absl::IsDeadlineExceeded(Await(Share(1, absl::Seconds(3))).status()));
  auto other = MakeClient();
  const Locked orphaned = Share(1, kLong, other.get());
  executor_.RunUntilIdle();
  other.reset();
  EXPECT_TRUE(absl::IsCancelled(Await(orphaned).status()));

  flaky_.lost = absl::PermissionDeniedError("no right");
  flaky_.fate = [&](Op op) {
    return op == Op::kAcquire && IsForASlot() ? Fate::kLoseReply
                                              : Fate::kAnswer;
  };
  EXPECT_TRUE(absl::IsPermissionDenied(Await(Write()).status()));
  EXPECT_TRUE(absl::IsPermissionDenied(Await(Share()).status()));
  flaky_.fate = nullptr;
  holder.reset();
  EXPECT_THAT(Held(), IsEmpty());
  EXPECT_TRUE(Await(Write(kNoWait)).ok());
}

TEST_F(SharedLockTest, AFailingSlotIsRetriedAndNotCalledFull) {
  flaky_.fate = [&](Op) {
    return IsForASlot() ? Fate::kLoseRequest : Fate::kAnswer;
  };
  EXPECT_TRUE(absl::IsUnavailable(Await(Share(2, kNoWait)).status()));
  const Locked patient = Share(2);
  EXPECT_TRUE(StillWaits(patient));
  EXPECT_TRUE(absl::IsUnavailable(waiting_.status()));
  flaky_.fate = nullptr;
  EXPECT_TRUE(Await(patient).ok());
}

TEST_F(SharedLockTest, CostsWhatTheGuideSays) {
  const auto requests = [&](const auto& start) {
    flaky_.calls.clear();
    EXPECT_TRUE(Await(start()).ok());
    executor_.RunUntilIdle();
    return flaky_.calls.size();
  };
  EXPECT_EQ(requests([&] { return Start(*client_, "plain", kLong); }), 2U);
  EXPECT_EQ(requests([&] { return Share(); }), 4U);
  EXPECT_EQ(requests([&] { return Share(4); }), 6U);
  EXPECT_EQ(requests([&] { return Write(); }), 3U);
  flaky_.finds_held = false;
  EXPECT_EQ(requests([&] { return Write(); }), 130U);
}

TEST_F(SharedLockTest, ATakenFirstSlotCostsThreeMoreRequests) {
  for (const int limit : {64, 4}) {
    std::vector<Lease> leases;
    leases.reserve(64);
    while (static_cast<int>(leases.size()) < limit - 1)
      leases.push_back(Await(Share(limit)).value());
    std::set<size_t> costs;
    for (int i = 0; i < 500; ++i) {
      flaky_.calls.clear();
      EXPECT_TRUE(Await(Share(limit)).ok());
      executor_.RunUntilIdle();
      costs.insert(flaky_.calls.size());
    }
    const size_t least = limit == 64 ? 4 : 6;
    EXPECT_THAT(costs, ElementsAre(least, least + 3));
  }
}

TEST_F(SharedLockTest, ObserversAndCountersSeeOneLease) {
  struct : LockObserver {
    void OnGrant(std::string_view lock, FencingToken, absl::Duration) override {
      events.push_back("grant " + std::string(lock));
    }
    void OnRenewal(std::string_view lock, const absl::Status&,
                   absl::Duration) override {
      events.push_back("renewal " + std::string(lock));
    }
    std::vector<std::string> events;
  } observer;
  const auto client = MakeClient({{}, FenceStrength::kNone, &observer});
  {
    const Lease lease = Await(Share(4, kLong, client.get())).value();
    executor_.AdvanceBy(absl::Seconds(6));
    EXPECT_EQ(client->Counters().held(), 1U);
  }
  executor_.RunUntilIdle();
  EXPECT_THAT(observer.events,
              ElementsAre("grant gpu#shared", "renewal gpu#shared"));
  EXPECT_EQ(client->Counters().waits, 1U);
  EXPECT_EQ(client->Counters().releases, 1U);
}

TEST_F(SharedLockTest, LockAllWaitsForReadersToo) {
  std::optional<Lease> reader = Await(Share()).value();
  const auto all = std::make_shared<std::optional<absl::StatusOr<LeaseSet>>>();
  LockAllAsync(client_.get(), {"gpu", kLock}, kLong,
               [all](absl::StatusOr<LeaseSet> set) { *all = std::move(set); });
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_FALSE(all->has_value());
  reader.reset();
  EXPECT_TRUE(Await(all).ok());
}

TEST_F(SharedLockTest, BadArgumentsAreNamed) {
  const auto error = [&](int limit, const std::string& lock) {
    const absl::Status status =
        Await(Share(limit, kLong, nullptr, lock)).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status));
    return std::string(status.message());
  };
  EXPECT_EQ(error(0, kLock), "limit is 0; it must be 1 to 64");
  EXPECT_EQ(error(65, kLock), "limit is 65; it must be 1 to 64");
  EXPECT_THAT(error(1, "gpu"), HasSubstr("ends in \"#shared\""));
  const std::string longest = std::string(505, 'x') + "#shared";
  EXPECT_THAT(error(1, longest), HasSubstr("512 bytes; it must have 1 to 509"));
  EXPECT_THAT(flaky_.calls, IsEmpty());
  EXPECT_TRUE(Await(Start(*client_, longest, kLong)).ok()) << "a plain lock";
}

TEST_F(SharedLockTest, AWaiterWithASmallerLimitBlocksNoFreeSlot) {
  const Lease holder = Await(Share(1)).value();
  const Locked old_limit = Share(1);
  EXPECT_TRUE(StillWaits(old_limit));
  EXPECT_GT(Await(Share(4, kNoWait)).value().slot(), 0);
}

TEST_F(SharedLockTest, TheLastFreePermitIsFoundWithOneRead) {
  std::vector<Lease> leases;
  leases.reserve(63);
  while (leases.size() < 63) leases.push_back(Await(Share()).value());
  flaky_.calls.clear();
  const Lease last = Await(Share()).value();
  EXPECT_LE(flaky_.Count(Op::kAcquire), 3U);
  EXPECT_LE(flaky_.Count(Op::kFindHeld), 1U);
}

TEST_F(SharedLockTest, AnIdleWaiterMakesAtMostTwoRequestsASecond) {
  const auto other = LockClient::Create(&executor_, &memory_, "b", {}).value();
  std::vector<Lease> leases;
  leases.reserve(64);
  for (const int limit : {4, 64, 0}) {
    while (static_cast<int>(leases.size()) < limit)
      leases.push_back(Await(Share(limit, kLong, other.get())).value());
    const Locked waiter = limit == 0 ? Write() : Share(limit);
    EXPECT_TRUE(StillWaits(waiter));
    flaky_.calls.clear();
    executor_.AdvanceBy(absl::Seconds(100));
    EXPECT_LE(flaky_.calls.size() - flaky_.Count(Op::kAwait), 200U) << limit;
    EXPECT_FALSE(Await(waiter).ok());
  }
}

// The gate is free between two permits, also while callers wait for them.
TEST_F(SharedLockTest, AWriterPassesTheCallersThatWaitForAPermit) {
  std::optional<Lease> holder = Await(Share(1)).value();
  const Locked first = Share(1);
  const Locked second = Share(1);
  EXPECT_TRUE(StillWaits(first));
  const Locked writer = Write();
  EXPECT_TRUE(StillWaits(writer));
  holder.reset();
  const Lease written = Await(writer).value();
  EXPECT_FALSE(first->has_value() || second->has_value());
}

TEST_F(SharedLockTest, ABurstOfTriesOnASlowStoreGetsAllPermits) {
  flaky_.fate = [](Op) { return Fate::kHoldReply; };
  std::vector<Locked> tries;
  tries.reserve(60);
  for (int i = 0; i < 60; ++i) tries.push_back(Share(64, kNoWait));
  for (int step = 0; step < 200; ++step) {
    for (size_t held = flaky_.held(); held > 0; --held) flaky_.DeliverHeld();
    executor_.AdvanceBy(absl::Milliseconds(20));
  }
  flaky_.fate = nullptr;
  while (flaky_.held() > 0) flaky_.DeliverHeld();
  std::vector<Lease> leases;
  leases.reserve(60);
  for (const Locked& each : tries) leases.push_back(Await(each).value());
  EXPECT_EQ(Held().size(), 60U);
}

TEST_F(SharedLockTest, ABurstOfReadersWithAShortTimeoutAllGetIn) {
  flaky_.fate = [](Op) { return Fate::kHoldReply; };
  std::vector<Locked> readers;
  readers.reserve(30);
  for (int i = 0; i < 30; ++i) readers.push_back(Share(64, absl::Seconds(2)));
  for (int step = 0; step < 100; ++step) {
    for (size_t held = flaky_.held(); held > 0; --held) flaky_.DeliverHeld();
    executor_.AdvanceBy(absl::Milliseconds(50));
  }
  flaky_.fate = nullptr;
  while (flaky_.held() > 0) flaky_.DeliverHeld();
  for (const Locked& each : readers)
    EXPECT_EQ(Await(each).status(), absl::OkStatus());
}

TEST_F(SharedLockTest, NewcomersDoNotKeepPassingAWaiterWhoseTimeIsUp) {
  flaky_.traits.fair = flaky_.hints = false;
  const auto client = MakeClient();
  int newcomers = 0;
  // Each has the line for 900 ms, and it is then free for `gap`.
  const auto wait_among_newcomers = [&](absl::Duration gap) {
    Locked waiter;
    while (waiter == nullptr || !waiter->has_value()) {
      const LeaseKey other = {internal::LineName(kLock, 4),
                              absl::StrCat(++newcomers), "other"};
      memory_.Acquire(other, absl::Seconds(15), {}, [](const auto&) {});
      // Its last attempt must not fall into a gap.
      if (waiter == nullptr)
        waiter = Share(4, absl::Milliseconds(5500), client.get());
      executor_.AdvanceBy(absl::Milliseconds(900));
      // The store behind has a queue, from which this takes the waiter.
      for (const auto& call : std::exchange(flaky_.calls, {}))
        memory_.Release(call.key, {}, [](const auto&) {});
      memory_.Release(other, {}, [](const auto&) {});
      if (gap > absl::ZeroDuration()) executor_.AdvanceBy(gap);
    }
    return Await(waiter).status();
  };
  for (int i = 0; i < 20; ++i)
    EXPECT_EQ(wait_among_newcomers(absl::Milliseconds(100)), absl::OkStatus());
  EXPECT_THAT(wait_among_newcomers(absl::ZeroDuration()).message(),
              HasSubstr("more callers arrive than the lock can admit"));
}

TEST_F(SharedLockTest, ADeadWaiterKeepsNoFreeSlotFromATry) {
  memory_.Acquire({internal::LineName(kLock, 2), "id", "dead"},
                  absl::Seconds(15), {}, [](const auto&) {});
  const Lease first = Await(Share(2, kNoWait)).value();
  const Lease second = Await(Share(2, kNoWait)).value();
  EXPECT_THAT(Await(Share(2, kNoWait)).status().message(),
              HasSubstr("limit of 2"));
}

TEST_F(SharedLockTest, ADeadWaiterKeepsNoFreeSlotFromALongWait) {
  memory_.Acquire({internal::LineName(kLock, 2), "id", "dead"},
                  absl::Minutes(10), {}, [](const auto&) {});
  EXPECT_EQ(Await(Share(2, absl::Minutes(1))).status(), absl::OkStatus());
}

TEST_F(SharedLockTest, AReaderLeavesALineThatStandsStill) {
  flaky_.traits.fair = false;
  const auto client = MakeClient();
  memory_.Acquire({internal::LineName(kLock, 64), "id", "slow"},
                  absl::Minutes(1), {}, [](const auto&) {});
  std::optional<Lease> writer = Await(Write()).value();
  const Locked reader = Share(64, absl::Seconds(5), client.get());
  executor_.AdvanceBy(absl::Seconds(1));
  writer.reset();
  EXPECT_EQ(Await(reader).status(), absl::OkStatus());
}

TEST_F(SharedLockTest, ManyLocksAreInspectedOnAStoreThatRefusesALongQueue) {
  const Lease held = Take(*client_, "99");
  std::vector<std::string> names(130);
  for (size_t i = 0; i < names.size(); ++i) names[i] = absl::StrCat(i);
  flaky_.fate = [this](Op) {
    return flaky_.held() < 20 ? Fate::kHoldReply : Fate::kLoseRequest;
  };
  absl::StatusOr<std::vector<HeldLease>> found;
  internal::InspectAll(&flaky_, names, {},
                       [&](auto all) { found = std::move(all); });
  while (flaky_.held() > 0) flaky_.DeliverHeld();
  ASSERT_EQ(found.value().size(), 1U);
  EXPECT_EQ(found->front().lock, "99");
}

TEST_F(SharedLockTest, AReaderBehindAWriterGivesUpAtItsTimeout) {
  const Lease writer = Await(Write()).value();
  const Locked reader = Share(64, absl::Seconds(5));
  executor_.AdvanceBy(absl::Milliseconds(4999));
  EXPECT_FALSE(reader->has_value());
  executor_.AdvanceBy(absl::Milliseconds(1));
  ASSERT_TRUE(reader->has_value());
  EXPECT_TRUE(absl::IsDeadlineExceeded(Await(reader).status()));
}

TEST_F(SharedLockTest, OnAStoreWithoutAQueueAHintStillWakesAWaiterAtOnce) {
  flaky_.traits.fair = false;
  const auto client = MakeClient();
  std::optional<Lease> first = Await(Share(2)).value();
  const Lease second = Await(Share(2)).value();
  const Locked waiter = Share(2, kLong, client.get());
  EXPECT_TRUE(StillWaits(waiter));
  first.reset();
  executor_.RunUntilIdle();
  EXPECT_TRUE(waiter->has_value());
}

TEST_F(SharedLockTest, WithoutAQueueOnlyOneReaderWaitsAtTheGate) {
  flaky_.traits.fair = false;
  const auto client = MakeClient();
  std::optional<Lease> writer = Await(Write()).value();
  const std::vector<Locked> readers = {Share(64, kLong, client.get()),
                                       Share(64, kLong, client.get()),
                                       Share(64, kLong, client.get())};
  EXPECT_TRUE(StillWaits(readers[0]));
  flaky_.calls.clear();
  executor_.AdvanceBy(absl::Seconds(10));
  std::set<std::string> at_the_gate;
  for (const auto& call : flaky_.calls) {
    if (call.op == Op::kAcquire && call.key.lock == kLock)
      at_the_gate.insert(call.key.lease_id);
  }
  EXPECT_EQ(at_the_gate.size(), 1U);
  writer.reset();
  for (const Locked& reader : readers) EXPECT_TRUE(Await(reader).ok());
}

}  // namespace
}  // namespace shared_lock_test
}  // namespace trivet

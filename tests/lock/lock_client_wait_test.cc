// SPDX-License-Identifier: Apache-2.0
//
// How a wait ends early, and what it leaves behind.

#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/lock_client_fixture.h"
#include "tests/support/fork.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
namespace lock_client_wait_test {
namespace {

struct LockClientWaitTest : LockClientFixture {
  void HoldAcquires() {
    flaky_.fate = [](Op op) {
      return op == Op::kAcquire ? Fate::kHoldRequest : Fate::kAnswer;
    };
  }
  static absl::Status StatusOf(const Locked& locked) {
    const auto& result = *locked;
    return result.has_value() ? result->status()
                              : absl::UnknownError("still waiting");
  }
};

TEST_F(LockClientWaitTest, AShortWaitFinishesItsFirstAttempt) {
  const auto client = MakeClient();
  HoldAcquires();
  const Locked first = Start(*client, "job", absl::Milliseconds(1));
  const Locked second = Start(*client, "job", absl::Milliseconds(1));
  executor_.AdvanceBy(absl::Seconds(1));
  flaky_.DeliverHeld();
  executor_.RunUntilIdle();
  EXPECT_EQ(StatusOf(first), absl::OkStatus());
  EXPECT_TRUE(absl::IsDeadlineExceeded(StatusOf(second)));
  first->reset();
}

TEST_F(LockClientWaitTest, L1_AGrantThatHasNearlyExpiredIsRenewedFirst) {
  LockClientOptions options;
  options.lease.request_timeout = absl::Minutes(1);
  const auto client = MakeClient(options);
  flaky_.fate = [](Op op) {
    return op == Op::kRelease ? Fate::kAnswer : Fate::kHoldRequest;
  };
  const Locked locked = Start(*client, "job", absl::Minutes(1));
  executor_.AdvanceBy(absl::Milliseconds(14'800));
  flaky_.DeliverHeld();  // The grant is valid for another 50 ms.
  executor_.AdvanceBy(absl::Milliseconds(100));
  flaky_.DeliverHeld();  // The renewal.
  executor_.RunUntilIdle();
  ASSERT_EQ(StatusOf(locked), absl::OkStatus());
  EXPECT_EQ(client->Counters().losses, 0U);
  locked->reset();
}

TEST_F(LockClientWaitTest, L5_ALateRefusalLeavesNoPlaceInTheQueue) {
  const auto client = MakeClient();
  const auto other = MakeClient();
  Lease lease = Take(*other, "job");
  HoldAcquires();
  client->LockAsync("job", absl::Minutes(1), [](const auto&) {}).Cancel();
  executor_.RunUntilIdle();
  flaky_.DeliverHeld();
  lease.ReleaseAsync([](const absl::Status&) {});
  executor_.RunUntilIdle();
  EXPECT_TRUE(IsFree("job"));
}

TEST_F(LockClientWaitTest, CancelWaitsEndsWaitsForGoodAndKeepsLeases) {
  const auto client = MakeClient();
  const Lease lease = Take(*client, "job");
  const Locked before = Start(*client, "job", absl::InfiniteDuration());
  EXPECT_TRUE(InChild([&] {
    client->CancelWaits();
    return flaky_.Count(Op::kRelease) == 0;
  }));
  client->CancelWaits();
  const Locked after = Start(*client, "free", absl::InfiniteDuration());
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_TRUE(absl::IsCancelled(StatusOf(before)));
  EXPECT_TRUE(absl::IsCancelled(StatusOf(after)));
  EXPECT_EQ(lease.CheckHeld(), absl::OkStatus());
}

TEST_F(LockClientWaitTest, AWaitTellsWhyItGoesOn) {
  auto client = MakeClient();
  const auto other = MakeClient();
  Lease lease = Take(*other, "job");
  HoldAcquires();
  absl::StatusOr<Lease> next;
  const LockClient::Waiting waiting =
      client->LockAsync("job", absl::InfiniteDuration(),
                        [&](auto granted) { next = std::move(granted); });
  EXPECT_EQ(waiting.status(), absl::OkStatus());
  executor_.AdvanceBy(absl::Seconds(3));
  EXPECT_TRUE(absl::IsUnavailable(waiting.status()));
  flaky_.fate = nullptr;
  executor_.AdvanceBy(absl::Seconds(5));
  EXPECT_TRUE(absl::IsDeadlineExceeded(waiting.status()));
  flaky_.DropHeld();
  lease.ReleaseAsync([](const absl::Status&) {});
  executor_.AdvanceBy(absl::Seconds(5));
  EXPECT_EQ(waiting.status(), absl::OkStatus());
  next.value().ReleaseAsync([](const absl::Status&) {});
  executor_.RunUntilIdle();
  EXPECT_EQ(waiting.status(), absl::OkStatus());
  client.reset();
  EXPECT_EQ(waiting.status(), absl::OkStatus());
  EXPECT_EQ(LockClient::Waiting().status(), absl::OkStatus());
}

TEST_F(LockClientWaitTest, ALeaseCountedAsLostIsReleasedAndCountedOnce) {
  struct : LockObserver {
    void OnLoss(std::string_view, const absl::Status& why,
                absl::Duration) override {
      losses += why == absl::AbortedError("late") ? 1 : 100;
    }
    int losses = 0;
  } observer;
  LockClientOptions options;
  options.observer = &observer;
  auto client = MakeClient(options);
  Lease released = Take(*client, "released");
  Lease kept = Take(*client, "kept");
  for (Lease* const lease : {&released, &kept})
    lease->CountAsLost(absl::AbortedError("late"));
  released.ReleaseAsync([](const absl::Status&) {});
  executor_.RunUntilIdle();
  released.CountAsLost(absl::AbortedError("after its end"));
  EXPECT_TRUE(IsFree("released"));
  EXPECT_EQ(kept.CheckHeld(), absl::OkStatus());
  EXPECT_EQ(client->Counters().losses, 1U);
  EXPECT_EQ(client->Counters().releases, 0U);
  client.reset();
  kept.CountAsLost(absl::AbortedError("after the client's end"));
  kept = std::move(released);
  // NOLINTNEXTLINE(bugprone-use-after-move,clang-analyzer-cplusplus.Move)
  released.CountAsLost(absl::AbortedError("after a move"));
  EXPECT_EQ(observer.losses, 2);
}

}  // namespace
}  // namespace lock_client_wait_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Callers that die or give up while they wait.

#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/flaky_backend.h"
#include "tests/lock/support/modes_fixture.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"

namespace trivet::dead_waiter_test {
namespace {

constexpr char kPermits[] = "licence#shared";

// A store without a queue.
class Unfair final : public LockBackendWrapper {
 public:
  using LockBackendWrapper::LockBackendWrapper;

  LockBackendTraits Traits() const override {
    return {FenceStrength::kMonotonic};
  }

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    target()->Acquire(key, ttl, deadline,
                      [store = target(), &key,
                       reply = std::move(done)](const auto& grant) mutable {
                        if (!grant->has_value())
                          store->Release(key, {}, [](const auto&) {});
                        std::move(reply)(grant);
                      });
  }
};

enum class Store { kWithQueue, kWithoutQueue, kWithoutReads };

class DeadWaiterTest : public ModesFixture,
                       public ::testing::WithParamInterface<Store> {
 protected:
  struct Pod {
    explicit Pod(LockBackend* store) : link(store) {}
    FlakyBackend link;
    std::unique_ptr<LockClient> client;
    Locked permit = std::make_shared<std::optional<absl::StatusOr<Lease>>>();
  };

  Pod& Ask(absl::Duration timeout = absl::Hours(1)) {
    LockBackend* store = &unfair_;
    if (GetParam() == Store::kWithQueue) store = &memory_;
    Pod& pod = pods_.emplace_back(store);
    pod.link.finds_held = GetParam() != Store::kWithoutReads;
    pod.client = LockClient::Create(&executor_, &pod.link,
                                    absl::StrCat(pods_.size()), {})
                     .value();
    pod.client->LockSharedAsync(
        kPermits, timeout,
        [permit = pod.permit](absl::StatusOr<Lease> lease) {
          *permit = std::move(lease);
        },
        limit_);
    executor_.RunUntilIdle();
    return pod;
  }

  void SetUp() override {
    for (int i = 0; i < 4; ++i) held_.push_back(Await(Ask().permit).value());
  }

  bool EndsWithin(const Pod& pod, absl::Duration limit) {
    return executor_.RunUntil([&] { return pod.permit->has_value(); }, limit);
  }

  int limit_ = 4;
  Unfair unfair_{&memory_};
  std::deque<Pod> pods_;
  std::deque<Lease> held_;
};

INSTANTIATE_TEST_SUITE_P(Stores, DeadWaiterTest,
                         ::testing::Values(Store::kWithQueue,
                                           Store::kWithoutQueue,
                                           Store::kWithoutReads));

TEST_P(DeadWaiterTest, G6_FreePermitsAreTakenWithinFiveSeconds) {
  Pod& first = Ask();
  Pod& second = Ask();
  const Pod& survivor = Ask();
  executor_.AdvanceBy(absl::Seconds(31));
  first.link.fate = second.link.fate = [](Op) { return Fate::kLoseRequest; };
  held_.pop_back();
  held_.pop_back();
  const Pod& hurried = Ask(absl::Seconds(3));
  EXPECT_TRUE(executor_.RunUntil(
      [&] {
        return survivor.permit->has_value() && hurried.permit->has_value();
      },
      absl::Seconds(5)));
  EXPECT_EQ(Await(survivor.permit).status(), absl::OkStatus());
  EXPECT_EQ(Await(hurried.permit).status(), absl::OkStatus());
}

TEST_P(DeadWaiterTest, G6_OneFreePermitOfManyIsTakenAsSoon) {
  limit_ = 32;
  while (held_.size() < 32) held_.push_back(Await(Ask().permit).value());
  for (int round = 0; round < 4; ++round) {
    Pod& first = Ask();
    const Pod& survivor = Ask();
    executor_.AdvanceBy(absl::Seconds(1 + round));
    first.link.fate = [](Op) { return Fate::kLoseRequest; };
    held_.pop_front();
    ASSERT_TRUE(EndsWithin(survivor, absl::Seconds(5)));
    executor_.AdvanceBy(absl::Seconds(20));
  }
}

TEST_P(DeadWaiterTest, ALiveFirstCallerIsNeverPassed) {
  for (int round = 0; round < 10; ++round) {
    const Pod& first = Ask();
    for (int i = 0; i < 5; ++i) Ask(absl::Seconds(20));
    executor_.AdvanceBy(absl::Seconds(5 + round));
    held_.pop_front();
    ASSERT_TRUE(EndsWithin(first, absl::Seconds(3)));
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

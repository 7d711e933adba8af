// SPDX-License-Identifier: Apache-2.0

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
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
#include "tests/support/manual_executor.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace lock_queues_test {
namespace {

using ::testing::HasSubstr;

// One call of LockAsync.
struct Call {
  absl::StatusOr<Lease> lease = absl::UnknownError("it waits");
  LockClient::Waiting waiting;

  absl::StatusCode code() const { return lease.status().code(); }
};
constexpr auto kWaits = absl::StatusCode::kUnknown;
constexpr auto kHolds = absl::StatusCode::kOk;
constexpr auto kRefused = absl::StatusCode::kDeadlineExceeded;
constexpr auto kFailed = absl::StatusCode::kUnavailable;

struct LockQueuesTest : LockClientFixture {
  std::shared_ptr<Call> Ask(LockClient& asker, double seconds = 3600) {
    auto call = std::make_shared<Call>();
    call->waiting = asker.LockAsync("jobs", absl::Seconds(seconds),
                                    [call](absl::StatusOr<Lease> lease) {
                                      call->lease = std::move(lease);
                                    });
    executor_.RunUntilIdle();
    return call;
  }
  void Free(const std::shared_ptr<Call>& call) {
    ASSERT_EQ(call->code(), kHolds);
    call->lease = absl::CancelledError("released");
    executor_.RunUntilIdle();
  }
  void Wait(double seconds) { executor_.AdvanceBy(absl::Seconds(seconds)); }
  void Meet(Op op, Fate fate) {
    flaky_.fate = [op, fate](Op seen) {
      return seen == op ? fate : Fate::kAnswer;
    };
  }
  void DeliverAll() {
    flaky_.fate = nullptr;
    while (flaky_.held() > 0) flaky_.DeliverHeld();
    executor_.RunUntilIdle();
  }

  std::unique_ptr<LockClient> client = MakeClient();
  // Another process, whose requests are neither counted nor disturbed.
  const std::unique_ptr<LockClient> other =
      LockClient::Create(&executor_, &memory_, "other", {}).value();
};

TEST_F(LockQueuesTest, Q1_CallersGetNewTokensInOrderForOneRequestEach) {
  const auto holder = Ask(*other);
  std::vector<std::shared_ptr<Call>> calls(100);
  for (auto& call : calls) call = Ask(*client);
  EXPECT_EQ(flaky_.Count(Op::kAcquire), 1U);
  EXPECT_EQ(client->Counters().waiting(), 100U);
  Free(holder);
  uint64_t token = 0;
  for (const auto& call : calls) {
    ASSERT_EQ(call->code(), kHolds);
    EXPECT_EQ(client->Counters().held(), 1U);
    const uint64_t next = call->lease->fencing_token().value;
    EXPECT_LT(std::exchange(token, next), next);
    Free(call);
  }
  EXPECT_EQ(flaky_.Count(Op::kAcquire), 101U);
  EXPECT_EQ(client->Counters().releases, 100U);
}

TEST_F(LockQueuesTest, ASilentStoreIsNotReportedAsAHolder) {
  const auto holder = Ask(*client);
  const auto waiter = Ask(*client, 0.5);
  Meet(Op::kAcquire, Fate::kHoldRequest);
  Free(holder);
  Wait(0.6);
  EXPECT_THAT(waiter->lease.status().ToString(),
              HasSubstr("the store has not answered"));
  DeliverAll();
}

TEST_F(LockQueuesTest, Q1_TheNextCallerInheritsThePlaceOfOneThatLeft) {
  const auto holder = Ask(*other);
  const auto timed_out = Ask(*client, 1);
  const auto cancelled = Ask(*client);
  const auto heir = Ask(*client);
  const auto rival = Ask(*other);
  Wait(3);
  cancelled->waiting.Cancel();
  timed_out->waiting.Cancel();
  EXPECT_EQ(timed_out->waiting.status(), absl::OkStatus());
  EXPECT_EQ(heir->waiting.status().code(), kRefused);
  Free(holder);
  EXPECT_EQ(timed_out->code(), kRefused);
  EXPECT_EQ(cancelled->code(), absl::StatusCode::kCancelled);
  timed_out->waiting.Cancel();
  Wait(60);
  EXPECT_EQ(heir->lease.value().CheckHeld(), absl::OkStatus());
  Free(heir);
  EXPECT_EQ(rival->code(), kHolds);
}

TEST_F(LockQueuesTest, Q2_ALostLeaseAdvancesTheQueue) {
  const auto first = Ask(*client);
  const auto second = Ask(*client);
  Meet(Op::kRenew, Fate::kLoseRequest);
  Wait(16);
  EXPECT_FALSE(first->lease.value().CheckHeld().ok());
  EXPECT_EQ(second->code(), kHolds);
}

TEST_F(LockQueuesTest, Q3_OnlyAValidLeaseRefusesATryWithoutARequest) {
  const auto holder = Ask(*client);
  EXPECT_THAT(Ask(*client, 0)->lease.status().ToString(),
              HasSubstr("another call in this process"));
  EXPECT_EQ(flaky_.calls.size(), 1U);
  executor_.JumpBy(absl::Minutes(1));
  EXPECT_EQ(Ask(*client, 0)->code(), kHolds);
}

TEST_F(LockQueuesTest, Q3_ACallerIsNotRefusedByTheLeaseThatItHasReleased) {
  for (const double seconds : {0.0, 0.001}) {
    Meet(Op::kRelease, Fate::kHoldRequest);
    Free(Ask(*client));
    const auto next = Ask(*client, seconds);
    Wait(1);
    EXPECT_EQ(next->code(), kWaits);
    DeliverAll();
    Free(next);
  }
}

TEST_F(LockQueuesTest, Q3_AReleaseThatHangsFailsATry) {
  Meet(Op::kRelease, Fate::kHoldRequest);
  Free(Ask(*client));
  const auto next = Ask(*client, 0);
  Wait(2);
  EXPECT_EQ(next->code(), kFailed);
}

TEST_F(LockQueuesTest, Q3_ARefusalFromBeforeATryDoesNotAnswerIt) {
  const auto holder = Ask(*other);
  Meet(Op::kAcquire, Fate::kHoldReply);
  const auto early = Ask(*client, 0);
  Free(holder);
  const auto late = Ask(*client, 0);
  const auto later = Ask(*client, 0);
  DeliverAll();
  EXPECT_EQ(early->code(), kRefused);
  EXPECT_EQ(late->code(), kHolds);
  EXPECT_EQ(later->code(), kRefused);
  EXPECT_EQ(flaky_.Count(Op::kAwait), 0U);
}

TEST_F(LockQueuesTest, Q4_ErrorsReachEveryCaller) {
  Meet(Op::kAcquire, Fate::kLoseRequest);
  const auto first = Ask(*client);
  const auto second = Ask(*client);
  const auto brief = Ask(*client, 1);
  EXPECT_EQ(Ask(*client, 0)->code(), kFailed);
  Wait(1);
  EXPECT_THAT(brief->lease.status().ToString(), HasSubstr("lost on the way"));
  flaky_.lost = absl::PermissionDeniedError("no right");
  Wait(3);
  EXPECT_EQ(first->code(), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(second->code(), absl::StatusCode::kPermissionDenied);
}

TEST_F(LockQueuesTest, Q5_ABusyClientsPlaceOutlastsItsLastWaiterByASecond) {
  const auto holder = Ask(*other);
  for (int i = 0; i < 10; ++i) {
    Ask(*client, 2);
    Wait(2.75);
  }
  EXPECT_EQ(flaky_.Count(Op::kRelease), 1U) << "only after the first waiter";
  EXPECT_EQ(flaky_.Count(Op::kAwait), 2U);
  Wait(0.25);
  EXPECT_EQ(flaky_.Count(Op::kRelease), 2U);
}

TEST_F(LockQueuesTest, Q5_AnOccasionalWaiterLeavesNoPlace) {
  const auto holder = Ask(*other);
  for (unsigned i = 1; i <= 3; ++i) {
    Ask(*client, 0.25);
    Wait(0.25);
    EXPECT_EQ(flaky_.Count(Op::kRelease), i);
    Wait(0.5);
  }
}

TEST_F(LockQueuesTest, Q1_AGrantWithoutACallerIsReleased) {
  const auto holder = Ask(*other);
  Ask(*client, 1);
  Ask(*client, 1);
  Wait(1);
  Free(holder);
  EXPECT_TRUE(IsFree("jobs"));
  EXPECT_EQ(client->Counters().grants + client->Counters().releases, 0U);
}

TEST_F(LockQueuesTest, OnAStoreThatPollsABusyClientLeavesGaps) {
  flaky_.traits.fair = flaky_.traits.notifies = false;
  client = MakeClient();
  const auto first = Ask(*client);
  const auto second = Ask(*client);
  const auto third = Ask(*client);
  Wait(0.5);
  Free(first);
  Wait(0.5);
  Free(second);
  Wait(0.1);
  EXPECT_TRUE(IsFree("jobs"));
  Wait(0.1);
  EXPECT_EQ(third->code(), kHolds);
}

// A fair store at a round trip of 100 ms.
class FarQueue : public MemoryLockBackend {
 public:
  explicit FarQueue(Executor* executor)
      : MemoryLockBackend(executor), executor_(executor) {}

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    Later([this, key, ttl, deadline, done = std::move(done)]() mutable {
      MemoryLockBackend::Acquire(key, ttl, deadline, std::move(done));
    });
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    Later([this, key, deadline, done = std::move(done)]() mutable {
      MemoryLockBackend::Release(key, deadline, std::move(done));
    });
  }

 private:
  void Later(Executor::Task task) {
    executor_->PostAt(executor_->Now() + absl::Milliseconds(100),
                      std::move(task));
  }

  Executor* const executor_;
};

// Each caller waits for 2 s, and calls again after up to a second.
uint64_t GrantsInAMinute(size_t processes, size_t callers) {
  ManualExecutor executor;
  FarQueue store(&executor);
  uint64_t grants = 0;
  internal::SplitMix64 random(1);
  const std::function<void(LockClient*)> call_later = [&](LockClient* client) {
    executor.PostAt(
        executor.Now() + absl::Milliseconds(random.Next() % 1000), [&, client] {
          client->LockAsync("hot", absl::Seconds(2),
                            [&, client](const absl::StatusOr<Lease>& lease) {
                              if (lease.ok()) ++grants;
                              call_later(client);
                            });
        });
  };
  std::vector<std::unique_ptr<LockClient>> clients(processes);
  for (auto& client : clients)
    client = LockClient::Create(&executor, &store, "web", {}).value();
  for (size_t i = 0; i < callers; ++i) call_later(clients[i % processes].get());
  executor.AdvanceBy(absl::Minutes(1));
  return grants;
}

TEST(HotLockTest, TenTimesTheCallersGetTheSameRate) {
  for (const size_t processes : {1U, 4U, 16U}) {
    const uint64_t few = GrantsInAMinute(processes, 10);
    EXPECT_GT(few, 250U);
    EXPECT_GE(GrantsInAMinute(processes, 100), few * 9 / 10) << processes;
  }
}

TEST_F(LockQueuesTest, TheBackendLearnsTheIntent) {
  struct Listening : MemoryLockBackend {
    using MemoryLockBackend::MemoryLockBackend;
    void AcquireWithIntent(const LeaseKey&, absl::Duration,
                           AcquireIntent intent, MonotonicTime,
                           Done<std::optional<LeaseGrant>> done) override {
      last = intent;
      std::move(done)(std::nullopt);
    }
    LockBackendTraits Traits() const override { return {}; }
    AcquireIntent last;
  } store(&executor_);
  const auto own = LockClient::Create(&executor_, &store, "me", {}).value();
  own->LockAsync("report#shared", absl::Seconds(5),
                 [](const absl::StatusOr<Lease>&) {});
  Wait(10);
  EXPECT_GT(store.last.waited, absl::Seconds(2));
  Ask(*own, 0);
  EXPECT_TRUE(store.last.is_try);
  Ask(*own);
  Wait(5);
  Ask(*own, 0);
  EXPECT_FALSE(store.last.is_try);
  EXPECT_EQ(store.last.waited, absl::Seconds(5));
}

}  // namespace

}  // namespace lock_queues_test
}  // namespace trivet

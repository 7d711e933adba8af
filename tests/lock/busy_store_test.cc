// SPDX-License-Identifier: Apache-2.0
//
// Calls on a store that answers other requests, but not yet theirs.

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/lock_client_fixture.h"
#include "tests/support/recorded_log.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"

namespace trivet::busy_store_test {
namespace {

using ::testing::HasSubstr;

struct BusyBackend final : LockBackendWrapper {
  using LockBackendWrapper::LockBackendWrapper;
  uint64_t Progress() const override { return is_silent ? 0 : ++replies; }

  bool is_silent = false;
  mutable uint64_t replies = 0;
};

struct BusyStoreTest : LockClientFixture {
  BusyStoreTest() {
    flaky_.fate = [](Op op) {
      return op == Op::kAcquire ? Fate::kHoldRequest : Fate::kAnswer;
    };
    LockClientOptions options;
    options.event_log = &events;
    client = LockClient::Create(&executor_, &store, "me", options).value();
  }

  // Returns the result of a call that must end after exactly `duration`.
  absl::Status ResultAfter(absl::Duration duration, absl::Duration timeout) {
    const Locked locked = Start(*client, "job", timeout);
    executor_.AdvanceBy(duration - absl::Milliseconds(1));
    EXPECT_FALSE(locked->has_value());
    executor_.AdvanceBy(absl::Milliseconds(1));
    const auto& result = *locked;
    return result.has_value() ? result->status()
                              : absl::UnknownError("still waiting");
  }

  RecordedLog events;
  BusyBackend store{&flaky_};
  std::unique_ptr<LockClient> client;
};

TEST_F(BusyStoreTest, Q6_AWaitEndsAtItsTimeoutAndNamesTheQueue) {
  const absl::Status error = ResultAfter(absl::Seconds(5), absl::Seconds(5));
  EXPECT_TRUE(absl::IsUnavailable(error)) << error;
  EXPECT_THAT(error.ToString(), HasSubstr("in the queue of requests after 5s"));
}

TEST_F(BusyStoreTest, Q6_AShortWaitGetsTheRequestTimeout) {
  EXPECT_TRUE(absl::IsUnavailable(
      ResultAfter(absl::Seconds(2), absl::Milliseconds(1))));
}

TEST_F(BusyStoreTest, Q6_ATryKeepsItsWholeAttempt) {
  const Locked zero = Start(*client, "a", absl::ZeroDuration());
  const Tried tried = StartTry(*client, "b");
  executor_.AdvanceBy(absl::Seconds(20));
  while (flaky_.held() > 0) flaky_.DeliverHeld();
  executor_.RunUntilIdle();
  EXPECT_TRUE(zero->has_value() && tried->has_value());
  EXPECT_EQ(client->Counters().held(), 2U);
}

TEST_F(BusyStoreTest, L5_AGrantAfterTheTimeoutIsReleased) {
  EXPECT_FALSE(ResultAfter(absl::Seconds(5), absl::Seconds(5)).ok());
  flaky_.DeliverHeld();
  executor_.RunUntilIdle();
  EXPECT_TRUE(IsFree("job"));
}

TEST_F(BusyStoreTest, AWaitThatEndsInTheQueueRaisesNoAlarm) {
  EXPECT_FALSE(ResultAfter(absl::Seconds(5), absl::Seconds(5)).ok());
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(events.Names(), ::testing::IsEmpty());
}

TEST_F(BusyStoreTest, ASilentStoreIsNotCalledBusy) {
  store.is_silent = true;
  EXPECT_THAT(ResultAfter(absl::Seconds(2), absl::Seconds(1)).ToString(),
              HasSubstr("the backend did not answer"));
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_THAT(events.Names(), ::testing::ElementsAre("lock.store_failing"));
}

}  // namespace
}  // namespace trivet::busy_store_test

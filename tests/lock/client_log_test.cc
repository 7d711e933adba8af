// SPDX-License-Identifier: Apache-2.0

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/lock_client_fixture.h"
#include "tests/support/recorded_log.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/event_log.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace client_log_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct ClientLogTest : LockClientFixture {
  LockClientOptions Options() const {
    LockClientOptions options;
    options.event_log = &events;
    return options;
  }
  void Break(Fate fate = Fate::kLoseRequest) {
    flaky_.fate = [fate](Op) { return fate; };
  }
  void Mend() { flaky_.fate = nullptr; }

  RecordedLog events;
  const std::unique_ptr<LockClient> client = MakeClient(Options());
};

TEST_F(ClientLogTest, ContentionLogsNothingAndAnIdleClientHasNoTimer) {
  {
    const Lease lease = Take(*client);
    StartTry(*client, "jobs");
    Start(*client, "jobs", absl::Minutes(1));
    executor_.AdvanceBy(absl::Minutes(2));
  }
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(events.Names(), IsEmpty());
  EXPECT_EQ(executor_.pending(), 0U);
}

TEST_F(ClientLogTest, OneFailedRenewalLogsNothing) {
  const Lease lease = Take(*client);
  Break();
  executor_.AdvanceBy(absl::Seconds(5));
  ASSERT_FALSE(lease.renewal_status().ok());
  Mend();
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(events.Names(), IsEmpty());
}

TEST_F(ClientLogTest, AnOutageOfAnHourTakesThreeLines) {
  const Lease lease = Take(*client, "a\nb");
  Break();
  const Locked waiter = Start(*client, "other", absl::InfiniteDuration());
  for (int minute = 0; minute < 60; ++minute) {
    StartTry(*client, "third");
    executor_.AdvanceBy(absl::Minutes(1));
  }
  Mend();
  executor_.AdvanceBy(absl::Seconds(5));
  EXPECT_THAT(events.Names(),
              ElementsAre("lock.store_failing", "lock.lease_lost",
                          "lock.store_failing_ended"));
  EXPECT_THAT(events.Text(), HasSubstr("lost on the way"));
  EXPECT_THAT(events.Text(), HasSubstr(" (runbook: lock-store-down)\n"));
  EXPECT_THAT(events.Text(), HasSubstr(R"(lock "a\nb")"));
}

TEST_F(ClientLogTest, AStandbyReportsASilentStoreAndItsReturn) {
  LockClientOptions patient;
  patient.lease.ttl = absl::Hours(1);
  const auto other = MakeClient(patient);
  const Lease lease = Take(*other);
  Start(*client, "jobs", absl::InfiniteDuration());
  Break(Fate::kHoldRequest);
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(events.Names(), ElementsAre("lock.store_failing"));
  Mend();
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_THAT(events.Names(),
              ElementsAre("lock.store_failing", "lock.store_failing_ended"));
}

TEST_F(ClientLogTest, LogsASafetyWarningWithTheFirstGrant) {
  struct Unsafe : MemoryLockBackend {
    using MemoryLockBackend::MemoryLockBackend;
    std::vector<std::string> SafetyWarnings() const override {
      return warnings;
    }
    std::vector<std::string> warnings = {"it evicts keys"};
  } store(&executor_);
  const auto own =
      LockClient::Create(&executor_, &store, "me", Options()).value();
  const Lease lease = Take(*own);
  EXPECT_EQ(events.Text(), "warning lock.safety_warning: it evicts keys\n");
  executor_.AdvanceBy(absl::Minutes(1));
  store.warnings = {"it evicts more keys"};
  executor_.AdvanceBy(absl::Minutes(1));
  store.warnings.clear();
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(events.Names(),
              ElementsAre("lock.safety_warning", "lock.safety_warning",
                          "lock.safety_warning_ended"));
}

TEST_F(ClientLogTest, DebugShowsEachStep) {
  events.set_level(LogEvent::Level::kDebug);
  Take(*client);
  executor_.RunUntilIdle();
  EXPECT_THAT(events.Names(),
              ElementsAre("lock.wait", "lock.grant", "lock.release"));
}

}  // namespace

}  // namespace client_log_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lock_observer.h"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/fork.h"
#include "tests/support/manual_executor.h"
#include "tests/support/switchable_backend.h"
#include "trivet/host/completion.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace lock_observer_test {
namespace {

using ::testing::ElementsAre;

struct LockObserverTest : ::testing::Test, LockObserver {
  void OnWait(std::string_view lock) override { Add("wait", lock, {}); }
  void OnGrant(std::string_view lock, FencingToken granted,
               absl::Duration waited) override {
    token = granted;
    Add("grant", lock, waited);
  }
  void OnGiveUp(std::string_view lock, const absl::Status& why,
                absl::Duration waited) override {
    Add("give up", lock, waited, why);
  }
  void OnRenewal(std::string_view lock, const absl::Status& result,
                 absl::Duration latency) override {
    Add("renewal", lock, latency, result);
  }
  void OnRelease(std::string_view lock, absl::Duration held) override {
    Add("release", lock, held);
  }
  void OnLoss(std::string_view lock, const absl::Status& why,
              absl::Duration held) override {
    Add("loss", lock, held, why);
  }

  void Add(const char* event, std::string_view lock, absl::Duration duration,
           const absl::Status& status = {}) {
    events.push_back(absl::StrCat(event, " ", std::string(lock), " ",
                                  absl::FormatDuration(duration), " ",
                                  absl::StatusCodeToString(status.code())));
  }

  auto Lock(int seconds) const {
    return client->LockAsync("job", absl::Seconds(seconds), kFuture);
  }

  std::vector<std::string> events;
  FencingToken token;
  ManualExecutor executor;
  SwitchableBackend backend{&executor};
  std::unique_ptr<LockClient> client =
      LockClient::Create(&executor, &backend, "me", {{}, {}, this}).value();
};

TEST_F(LockObserverTest, NeedOverrideNothing) {
  LockObserver silent;
  client =
      LockClient::Create(&executor, &backend, "me", {{}, {}, &silent}).value();
  auto holder = Lock(1);
  [[maybe_unused]] const auto impatient = Lock(2);
  [[maybe_unused]] const auto patient = Lock(60);
  executor.AdvanceBy(absl::Seconds(6));
  holder.get().IgnoreError();  // Releases the lease.
  backend.renewals = SwitchableBackend::Renewals::kRefused;
  executor.AdvanceBy(absl::Seconds(6));
  const LockCounters counters = client->Counters();
  EXPECT_THAT(
      (std::vector{counters.give_ups, counters.releases, counters.losses}),
      ElementsAre(1, 1, 1));
  EXPECT_TRUE(backend.SafetyWarnings().empty());
  EXPECT_TRUE(InChild([&] { return client->Counters().waits == 0; }));
  client.reset();
}

TEST_F(LockObserverTest, ALostLeaseDoesNotEndAgainWithTheClient) {
  auto holder = Lock(1);
  executor.AdvanceBy(absl::Seconds(5));  // A renewal is now in flight.
  executor.JumpBy(absl::Minutes(1));
  holder.get().IgnoreError();  // The release notices the loss.
  client.reset();
  EXPECT_THAT(events, ElementsAre("wait job 0 OK", "grant job 0 OK",
                                  "loss job 1m5s FAILED_PRECONDITION"));
}

TEST_F(LockObserverTest, ReportsWaitsRenewalsAndLosses) {
  auto holder = Lock(1);
  [[maybe_unused]] const auto impatient = Lock(2);
  executor.AdvanceBy(absl::Seconds(6));
  const Lease lease = holder.get().value();
  EXPECT_EQ(token, lease.fencing_token());
  EXPECT_EQ(client->Counters().held(), 1U);
  backend.renewals = SwitchableBackend::Renewals::kRefused;
  executor.AdvanceBy(absl::Seconds(6));
  EXPECT_THAT(
      events,
      ElementsAre("wait job 0 OK", "grant job 0 OK", "wait job 0 OK",
                  "give up job 2s DEADLINE_EXCEEDED", "renewal job 3ms OK",
                  "renewal job 0 FAILED_PRECONDITION",
                  "loss job 10s FAILED_PRECONDITION"));
  const LockCounters counters = client->Counters();
  EXPECT_EQ(counters.waits, 2U);
  EXPECT_EQ(counters.losses, 1U);
  EXPECT_EQ(counters.renewals, 2U);
  EXPECT_EQ(counters.failed_renewals, 1U);
  EXPECT_EQ(counters.wait_time, absl::Seconds(2));
  EXPECT_EQ(counters.renewal_time, SwitchableBackend::kRenewalLatency);
  EXPECT_EQ(counters.held() + counters.waiting(), 0U);
}

TEST_F(LockObserverTest, ReportsAHandOver) {
  auto first = Lock(1);
  [[maybe_unused]] const auto second = Lock(9);
  executor.AdvanceBy(absl::Seconds(2));
  events.clear();
  auto released = first.get().value().ReleaseAsync(kFuture);
  executor.RunUntilIdle();
  EXPECT_TRUE(released.get().ok());
  EXPECT_THAT(events, ElementsAre("release job 2s OK", "grant job 2s OK"));
}

TEST_F(LockObserverTest, DestroyingTheClientEndsEveryPath) {
  auto first = Lock(1);
  auto second = Lock(1);
  client.reset();
  EXPECT_TRUE(absl::IsCancelled(first.get().status()));
  EXPECT_TRUE(absl::IsCancelled(second.get().status()));
  EXPECT_THAT(events, ::testing::UnorderedElementsAre(
                          "wait job 0 OK", "grant job 0 OK", "wait job 0 OK",
                          "give up job 0 CANCELLED", "release job 0 OK"));
}

}  // namespace
}  // namespace lock_observer_test
}  // namespace trivet

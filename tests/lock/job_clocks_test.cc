// SPDX-License-Identifier: Apache-2.0
//
// Jobs with an interval, and jobs whose callers have wrong clocks.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
#include "tests/lock/support/modes_fixture.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"

namespace trivet {
namespace job_clocks_test {
namespace {

using ::testing::HasSubstr;

constexpr absl::Duration kHour = absl::Hours(1);

class JobClocksTest : public ModesFixture {
 protected:
  // A zero `period` stands for the interval `interval_`.
  Tried Begin(absl::Duration period, const OnceOptions& options = {}) {
    const auto result = std::make_shared<Tried::element_type>();
    const auto done = [result](absl::StatusOr<std::optional<Lease>> lease) {
      *result = std::move(lease);
    };
    const absl::Duration wait = absl::Minutes(5);
    if (period == absl::ZeroDuration()) {
      client_->LockAtMostEveryAsync("job", interval_, wait, done, options);
    } else {
      client_->LockOncePerAsync("job", period, wait, done, options);
    }
    return result;
  }
  bool Runs(absl::Duration period, const OnceOptions& options = {}) {
    const bool runs = Await(Begin(period, options)).value().has_value();
    executor_.RunUntilIdle();
    return runs;
  }
  bool RunsAt(double hours, bool until_success = false) {
    return Runs({}, {until_success, absl::UnixEpoch() + hours * kHour});
  }
  void StartStoreClock(absl::Time at) {
    flaky_.clock = [this, at, since = executor_.Now()] {
      return at + (executor_.Now() - since);
    };
  }
  // It has called just after this test's callers, with an interval.
  void ShowALaterCaller() {
    const std::string note = internal::EncodeNote(
        absl::ToUnixMillis(absl::Now() + absl::Milliseconds(1)));
    memory_.Acquire({internal::JobPlaceName("job", {}, 5), "id", note}, kHour,
                    {}, [](const auto&) {});
  }

  absl::Duration interval_ = 20 * kHour;
};

TEST_F(JobClocksTest, AnIntervalCountsFromTheLastStart) {
  EXPECT_TRUE(RunsAt(100));
  EXPECT_FALSE(RunsAt(119.9));
  EXPECT_FALSE(RunsAt(99)) << "a host whose clock is behind";
  EXPECT_TRUE(RunsAt(123)) << "the day on which daylight saving begins";
  EXPECT_FALSE(RunsAt(124));
  interval_ = kHour / 2;
  EXPECT_TRUE(RunsAt(124));
  interval_ = 2 * kHour;
  EXPECT_FALSE(RunsAt(125.5)) << "all intervals are one job";
}

TEST_F(JobClocksTest, TheStoresClockOverrulesTheHosts) {
  StartStoreClock(absl::UnixEpoch() + 5000 * kHour);
  EXPECT_TRUE(RunsAt(100));
  executor_.AdvanceBy(19.9 * kHour);
  EXPECT_FALSE(RunsAt(900));
  executor_.AdvanceBy(0.2 * kHour);
  EXPECT_TRUE(RunsAt(100));
}

TEST_F(JobClocksTest, AStartFarInTheFutureBlocksNothing) {
  EXPECT_TRUE(RunsAt(9000));
  EXPECT_TRUE(RunsAt(100));
  EXPECT_FALSE(RunsAt(101));
}

TEST_F(JobClocksTest, UntilSuccessCountsOnlyASuccessfulRun) {
  EXPECT_TRUE(RunsAt(100, true));
  auto second = Await(Begin({}, {true, absl::UnixEpoch() + 101 * kHour}));
  ASSERT_TRUE(second.value().has_value());
  absl::Status marked = absl::UnknownError("not called");
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): see above.
  (*second)->MarkDoneAsync(
      [&](absl::Status done) { marked = std::move(done); });
  executor_.RunUntilIdle();
  second->reset();
  EXPECT_EQ(marked, absl::OkStatus());
  EXPECT_FALSE(RunsAt(120.5, true));
  EXPECT_TRUE(RunsAt(121.5, true));
}

TEST_F(JobClocksTest, AWaiterSkipsAfterASuccessThatOutlastedTheInterval) {
  interval_ = absl::Minutes(1);
  const OnceOptions options = {true, absl::UnixEpoch() + kHour};
  auto first = Await(Begin({}, options));
  ASSERT_TRUE(first.value().has_value());
  const Tried waiter = Begin({}, options);
  executor_.AdvanceBy(absl::Minutes(2));
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): see above.
  (*first)->MarkDoneAsync([](const absl::Status&) {});
  executor_.RunUntilIdle();
  first->reset();
  EXPECT_FALSE(Await(waiter).value().has_value());
}

TEST_F(JobClocksTest, AClockThatWasAheadStopsNoOtherHost) {
  const absl::Duration year = 364 * 24 * kHour;
  for (const bool has_clock : {false, true}) {
    const absl::Duration period = year - absl::Seconds(has_clock ? 1 : 0);
    if (has_clock) StartStoreClock(absl::Now());
    for (int run = 1; run <= 70; ++run)
      EXPECT_TRUE(Runs(period, {false, absl::Now() + 2 * run * year}));
    EXPECT_TRUE(Runs(period));
    EXPECT_FALSE(Runs(period));
  }
}

TEST_F(JobClocksTest, AClockThatIsAheadMakesNoPresentPeriodRunTwice) {
  const absl::Duration day = 24 * kHour;
  const absl::Time now = absl::Now();
  for (const bool has_clock : {false, true}) {
    const absl::Duration period = day - absl::Seconds(has_clock ? 1 : 0);
    if (has_clock) StartStoreClock(now);
    for (int run = 1; run <= 70; ++run) {
      EXPECT_TRUE(Runs(period, {false, now + (365 + 2 * run) * day}));
      if (run < 50) continue;
      EXPECT_EQ(Runs(period, {false, now}), run == 50);
    }
  }
}

TEST_F(JobClocksTest, AClockThatIsBehindMakesNoForgottenPeriodRunAgain) {
  const absl::Duration day = 24 * kHour;
  const absl::Time now = absl::Now();
  for (int run = 1; run <= 70; ++run)
    EXPECT_TRUE(Runs(day, {false, now + (365 + 2 * run) * day}));
  EXPECT_TRUE(Runs(day)) << "by the mark, this host is a year behind";
  int refused = 0;
  for (int run = 1; run <= 70; ++run) {
    const auto again = Await(Begin(day, {false, now + (365 + 2 * run) * day}));
    refused += absl::IsOutOfRange(again.status()) ? 1 : 0;
    EXPECT_FALSE(again.ok() && again->has_value()) << run;
  }
  EXPECT_GT(refused, 0);
}

TEST_F(JobClocksTest, AWaiterLeavesWhenALaterCallerWaits) {
  const absl::Duration period = absl::Minutes(1);
  const Lease hung = Take(*client_, "job");
  const Tried waiter = Begin(period);
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_FALSE(waiter->has_value());
  EXPECT_THAT(Held(),
              ::testing::Contains(internal::JobPlaceName("job", period, 3)));
  const auto later = (absl::Now() - absl::UnixEpoch()) / period + 1;
  memory_.Acquire({internal::JobPlaceName("job", period, 4), "id",
                   internal::EncodeNote(later)},
                  kHour, {}, [](const auto&) {});
  const absl::Status missed = Await(waiter).status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(missed));
  EXPECT_THAT(missed.message(), HasSubstr("this run is missed"));
  EXPECT_THAT(missed.message(), HasSubstr(" (runbook: lock-stuck)"));
  EXPECT_EQ(Held().size(), 2U) << "it has removed its own note";
}

TEST_F(JobClocksTest, AWaiterStaysBesideACallerWhoseClockIsAhead) {
  for (const absl::Duration period : {absl::ZeroDuration(), 364 * 24 * kHour}) {
    std::optional<Lease> busy = Take(*client_, "job");
    const Tried waiter = Begin(period);
    const absl::Duration unit = std::max(period, absl::Milliseconds(1));
    const auto ahead =
        (absl::Now() + 400 * 24 * kHour - absl::UnixEpoch()) / unit;
    memory_.Acquire({internal::JobPlaceName("job", period, 4), "id",
                     internal::EncodeNote(ahead)},
                    kHour, {}, [](const auto&) {});
    executor_.AdvanceBy(absl::Minutes(2));
    EXPECT_FALSE(waiter->has_value());
    busy.reset();
    EXPECT_TRUE(Await(waiter).value().has_value());
  }
}

TEST_F(JobClocksTest, AWaiterBehindAHungRunReportsItsMissedRun) {
  StartStoreClock(absl::UnixEpoch() + 5000 * kHour);
  interval_ = absl::Minutes(10);
  const auto hung = Await(Begin({}));
  executor_.AdvanceBy(absl::Minutes(11));
  const Tried waiter = Begin({});
  executor_.RunUntilIdle();
  ShowALaterCaller();
  const absl::Status missed = Await(waiter).status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(missed));
  EXPECT_THAT(missed.message(), HasSubstr("the last run began 11m"));
}

TEST_F(JobClocksTest, CallersThatStartTogetherMissNoRun) {
  std::optional<Lease> slow_to_record = Take(*client_, "job");
  const Tried waiter = Begin({});
  ShowALaterCaller();
  executor_.AdvanceBy(absl::Seconds(10));
  slow_to_record.reset();
  EXPECT_TRUE(Await(waiter).value().has_value());
}

TEST_F(JobClocksTest, ALaterCallerMayWaitForTheResultInPlaceOfAnEarlierOne) {
  OnceOptions options;
  options.until_success = true;
  const auto running = Await(Begin({}, options));
  const Tried waiter = Begin({}, options);
  ShowALaterCaller();
  EXPECT_FALSE(Await(waiter).value().has_value());
}

TEST_F(JobClocksTest, ASuccessThatBeganAfterTheCallCoversIt) {
  StartStoreClock(absl::UnixEpoch() + 5000 * kHour);
  interval_ = absl::Seconds(5);
  OnceOptions options;
  options.until_success = true;
  options.at = absl::UnixEpoch();
  std::optional<Lease> running = Await(Begin({}, options)).value();
  const Tried first = Begin({}, options);
  const Tried second = Begin({}, options);
  executor_.AdvanceBy(absl::Seconds(7));
  running.reset();  // It has failed.
  running = Await(first).value();
  executor_.AdvanceBy(absl::Seconds(7));
  if (!running.has_value()) FAIL() << "the first waiter has skipped";
  running->MarkDoneAsync([](const absl::Status&) {});
  executor_.RunUntilIdle();
  running.reset();
  EXPECT_FALSE(Await(second).value().has_value());
}

TEST_F(JobClocksTest, ALongerIntervalCountsFromARunWithAShorterOne) {
  interval_ = kHour;
  EXPECT_TRUE(RunsAt(100));
  executor_.AdvanceBy(48 * kHour);
  interval_ = 6 * 24 * kHour;
  EXPECT_FALSE(RunsAt(148));
}

}  // namespace
}  // namespace job_clocks_test
}  // namespace trivet

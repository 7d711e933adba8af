// SPDX-License-Identifier: Apache-2.0
//
// Once-per-period jobs. The labels are those of once_machine.h.

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/modes_fixture.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace once_per_test {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr absl::Duration kHour = absl::Hours(1);

class OncePerTest : public ModesFixture {
 protected:
  Tried Begin(double hours, absl::Duration timeout = absl::Minutes(5)) {
    const auto result =
        std::make_shared<std::optional<absl::StatusOr<std::optional<Lease>>>>();
    client_->LockOncePerAsync(
        name_, period_, timeout,
        [result](absl::StatusOr<std::optional<Lease>> lease) {
          *result = std::move(lease);
        },
        {until_success_, absl::UnixEpoch() + hours * kHour});
    return result;
  }
  bool Runs(double hours) {
    const bool runs = Await(Begin(hours)).value().has_value();
    executor_.RunUntilIdle();
    return runs;
  }
  Lease Running(double hours) {
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it fails the test.
    return Await(Begin(hours)).value().value();
  }
  absl::Status MarkDone(Lease& lease) {
    const auto result = std::make_shared<std::optional<absl::Status>>();
    lease.MarkDoneAsync(
        [result](absl::Status done) { *result = std::move(done); });
    return Await(result);
  }
  // Lets each request of that kind for a mark meet `fate`.
  void ForMarks(Op kind, Fate fate) {
    flaky_.fate = [this, kind, fate](Op op) {
      const bool is_mark =
          absl::StrContains(flaky_.calls.back().key.lock, "#once.");
      return op == kind && is_mark ? fate : Fate::kAnswer;
    };
  }

  std::string name_ = "report";
  absl::Duration period_ = kHour;
  bool until_success_ = false;
};

TEST_F(OncePerTest, APeriodIsTheTimeRoundedDown) {
  EXPECT_TRUE(Runs(100.99));
  EXPECT_FALSE(Runs(100));
  EXPECT_TRUE(Runs(101));
  period_ = 24 * kHour;
  EXPECT_TRUE(Runs(101)) << "another length is another job";
}

TEST_F(OncePerTest, O1_LateAndEarlyHostsNeitherRepeatNorBlockAPeriod) {
  for (int hour = 100; hour < 200; ++hour) EXPECT_TRUE(Runs(hour));
  EXPECT_FALSE(Runs(100));
  EXPECT_TRUE(Runs(9000));
  EXPECT_TRUE(Runs(200));
  EXPECT_TRUE(Runs(3));
  for (const int hour : {3, 150, 200, 9000}) EXPECT_FALSE(Runs(hour));
}

TEST_F(OncePerTest, O1_APeriodBeforeTheRecordIsAnError) {
  int days = 0;
  absl::Status error;
  while (error.ok() && days < 100) {
    EXPECT_TRUE(Runs(24 * ++days));
    error = Await(Begin(24)).status();
  }
  EXPECT_GT(days, 12);
  EXPECT_TRUE(absl::IsOutOfRange(error));
  EXPECT_THAT(error.message(), HasSubstr("begins at 1970-01-02T01:00:00Z"));
  EXPECT_FALSE(Runs(48));
}

TEST_F(OncePerTest, O1_SixtyDaysInAScatteredOrderEachRunOnce) {
  period_ = 24 * kHour;
  for (const bool runs : {true, false}) {
    for (int i = 0; i < 60; ++i)
      EXPECT_EQ(Runs(24 * (20'800 + i * 23 % 60)), runs) << i;
  }
}

TEST_F(OncePerTest, AJobUsesFourNamesHoweverLongItRuns) {
  for (int hour = 0; hour < 1000; hour += 1 + hour % 3) EXPECT_TRUE(Runs(hour));
  std::set<std::string> names;
  for (const auto& call : flaky_.calls) names.insert(call.key.lock);
  EXPECT_THAT(names, SizeIs(4));
  EXPECT_THAT(Held(), SizeIs(1));
}

TEST_F(OncePerTest, TheRecordLastsForAYear) {
  EXPECT_TRUE(Runs(100));
  executor_.AdvanceBy(364.9 * 24 * kHour);
  EXPECT_FALSE(Runs(100));
  executor_.AdvanceBy(3 * kHour);
  EXPECT_THAT(Held(), IsEmpty());
}

TEST_F(OncePerTest, OthersSkipWhileTheJobStillRuns) {
  const Lease running = Running(100);
  const MonotonicTime start = executor_.Now();
  EXPECT_FALSE(Runs(100));
  EXPECT_EQ(executor_.Now(), start);
  EXPECT_TRUE(absl::IsDeadlineExceeded(
      Await(Begin(101, absl::ZeroDuration())).status()));
  EXPECT_FALSE(IsFree("report")) << "a plain lock excludes the job";
}

TEST_F(OncePerTest, ATryThatLosesTheRaceSkips) {
  ForMarks(Op::kAcquire, Fate::kHoldRequest);
  const Tried winner = Begin(100, absl::ZeroDuration());
  const Tried loser = Begin(100, absl::ZeroDuration());
  executor_.AdvanceBy(absl::Milliseconds(999));
  flaky_.DeliverHeld();
  EXPECT_FALSE(Await(loser).value().has_value());
  EXPECT_TRUE(Await(winner).value().has_value());
}

TEST_F(OncePerTest, ATryOnADistantStoreAwaitsTheWinnersMark) {
  const auto round_trips = [this](int count) {
    for (; count > 0; --count) {
      executor_.AdvanceBy(absl::Milliseconds(700));
      for (size_t held = flaky_.held(); held > 0; --held) flaky_.DeliverHeld();
    }
  };
  const Lease slow_to_record = Take(*client_, name_);
  flaky_.fate = [](Op) { return Fate::kHoldReply; };
  const Tried loser = Begin(100, absl::ZeroDuration());
  round_trips(6);
  EXPECT_FALSE(loser->has_value());
  internal::JobRecord mark;
  mark.generation = mark.token = 1;
  mark.lease_id = "winner";
  mark.Add(100);
  memory_.Acquire(
      {internal::JobPlaceName(name_, period_, 0), mark.lease_id, mark.Encode()},
      kHour, {}, [](const auto&) {});
  round_trips(10);
  EXPECT_FALSE(Await(loser).value().has_value());
}

TEST_F(OncePerTest, ABusyStoreUsesUpNoPeriodWhileTheCallerHasTime) {
  ForMarks(Op::kAcquire, Fate::kLoseRequest);
  const Tried call = Begin(100);
  executor_.AdvanceBy(absl::Minutes(1));
  flaky_.fate = nullptr;
  EXPECT_TRUE(Await(call).value().has_value());
}

TEST_F(OncePerTest, O2_AnOutageBeforeTheWriteIsOutlasted) {
  flaky_.fate = [has_lock = false](Op) mutable {
    return std::exchange(has_lock, true) ? Fate::kLoseRequest : Fate::kAnswer;
  };
  const Tried call = Begin(100);
  executor_.AdvanceBy(absl::Seconds(20));
  flaky_.fate = nullptr;
  EXPECT_TRUE(Await(call).value().has_value());
  EXPECT_FALSE(Runs(100));
}

TEST_F(OncePerTest, O4_ALostReplyDoesNotLoseTheRun) {
  ForMarks(Op::kAcquire, Fate::kLoseReply);
  const Tried call = Begin(100, absl::ZeroDuration());
  executor_.AdvanceBy(absl::Seconds(5));
  flaky_.fate = nullptr;
  EXPECT_TRUE(Await(call).value().has_value());
}

TEST_F(OncePerTest, AnUnknownWriteIsReportedAndAFailedReadUsesUpNothing) {
  ForMarks(Op::kInspect, Fate::kLoseRequest);
  EXPECT_TRUE(absl::IsUnavailable(Await(Begin(100)).status()));
  ForMarks(Op::kAcquire, Fate::kLoseReply);
  const absl::Status unknown = Await(Begin(100)).status();
  EXPECT_TRUE(absl::IsAborted(unknown));
  EXPECT_THAT(unknown.message(), HasSubstr("may count as done"));
}

TEST_F(OncePerTest, O2_AFormerHoldersLateWriteNeitherRunsNorErasesARun) {
  EXPECT_TRUE(Runs(99));
  ForMarks(Op::kAcquire, Fate::kHoldRequest);
  const Tried paused = Begin(100);
  executor_.RunUntilIdle();
  executor_.JumpBy(absl::Seconds(20));
  flaky_.fate = nullptr;
  EXPECT_TRUE(Runs(101));
  EXPECT_TRUE(Runs(102));
  EXPECT_TRUE(Runs(103));
  flaky_.DeliverHeld();
  EXPECT_TRUE(absl::IsAborted(Await(paused).status()));
  for (const int hour : {99, 101, 102, 103}) EXPECT_FALSE(Runs(hour));
}

TEST_F(OncePerTest, O3_OldMarksThatRemainAreEvicted) {
  ForMarks(Op::kRelease, Fate::kLoseRequest);
  for (int hour = 100; hour < 103; ++hour) EXPECT_TRUE(Runs(hour));
  EXPECT_THAT(Held(), SizeIs(3));
  ForMarks(Op::kAcquire, Fate::kLoseRequest);
  EXPECT_FALSE(Await(Begin(103)).ok());
  flaky_.fate = nullptr;
  EXPECT_FALSE(Runs(102));
  EXPECT_TRUE(Runs(103));
  EXPECT_THAT(Held(), SizeIs(1));
}

// A crashed writer can leave its place in a fair store's queue.
TEST_F(OncePerTest, ABlockedPlaceIsAvoided) {
  const auto block = [&](const std::string& place) {
    const std::string lock = "report#once.3600s." + place;
    for (const char* const id : {"holder", "waiter"})
      memory_.Acquire({lock, id, ""}, 25 * kHour, {}, [](const auto&) {});
    memory_.Release({lock, "holder", ""}, {}, [](const auto&) {});
  };
  block("2");
  for (int hour = 100; hour < 104; ++hour) EXPECT_TRUE(Runs(hour));
  EXPECT_FALSE(Runs(100));
  ASSERT_EQ(Held().front(), "report#once.3600s.0");
  block("1");
  EXPECT_THAT(Await(Begin(104)).status().message(), HasSubstr("block"));
}

TEST_F(OncePerTest, UntilSuccessRepeatsOnlyAFailedRun) {
  until_success_ = true;
  EXPECT_TRUE(Runs(100));
  std::optional<Lease> second = Running(100);
  const Tried third = Begin(100);
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_FALSE(third->has_value());
  EXPECT_EQ(MarkDone(*second), absl::OkStatus());
  EXPECT_EQ(MarkDone(*second), absl::OkStatus());
  second.reset();
  EXPECT_FALSE(Await(third).value().has_value());
}

TEST_F(OncePerTest, MarkDoneAlwaysAnswers) {
  Lease plain = Take(*client_);
  EXPECT_EQ(MarkDone(plain), absl::OkStatus());
  until_success_ = true;
  Lease lease = Running(100);
  ForMarks(Op::kAcquire, Fate::kLoseRequest);
  EXPECT_TRUE(absl::IsUnavailable(MarkDone(lease)));
  flaky_.fate = [](Op) { return Fate::kLoseRequest; };
  executor_.AdvanceBy(absl::Seconds(6));
  EXPECT_FALSE(MarkDone(lease).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(MarkDone(lease)));
}

TEST_F(OncePerTest, CostsWhatTheGuideSays) {
  EXPECT_TRUE(Runs(100));
  flaky_.calls.clear();
  EXPECT_TRUE(Runs(101));
  EXPECT_THAT(std::exchange(flaky_.calls, {}),
              SizeIs(flaky_.traits.fair ? 9 : 7));
  EXPECT_FALSE(Runs(101));
  EXPECT_THAT(flaky_.calls, SizeIs(5));
}

TEST_F(OncePerTest, TheRequestsOfEachStepAreThoseInTheGuide) {
  for (const bool is_fair : {false, true}) {
    flaky_.traits.fair = is_fair;
    const std::unique_ptr<LockClient> client = MakeClient();
    const std::string name = is_fair ? "fair" : "unfair";
    std::optional<Lease> lease;
    const auto requests_to_take = [&](int hour) {
      lease.reset();
      executor_.RunUntilIdle();
      flaky_.calls.clear();
      client->LockAtMostEveryAsync(
          name, kHour, kHour, [&](auto taken) { lease = *std::move(taken); },
          {false, absl::UnixEpoch() + hour * kHour});
      executor_.RunUntilIdle();
      return std::exchange(flaky_.calls, {}).size();
    };
    requests_to_take(100);
    const size_t queue = is_fair ? 2 : 0;
    // The release of the lock, the seventh request, is still to come.
    EXPECT_EQ(requests_to_take(102), 6 + queue);
    ASSERT_TRUE(lease.has_value());
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access): see above.
    EXPECT_EQ(MarkDone(*lease), absl::OkStatus());
    EXPECT_THAT(flaky_.calls, SizeIs(5 + queue));
    EXPECT_EQ(requests_to_take(102), 5U);
    flaky_.clock = [] { return absl::UnixEpoch() + 102 * kHour; };
    EXPECT_EQ(requests_to_take(102), 6U);
    flaky_.clock = nullptr;
  }
}

TEST_F(OncePerTest, ACancellationSaysThatThePeriodMayBeUsedUp) {
  ForMarks(Op::kAcquire, Fate::kHoldReply);
  const Tried call = Begin(100);
  executor_.RunUntilIdle();
  client_->CancelWaits();
  const absl::Status cancelled = Await(call).status();
  EXPECT_TRUE(absl::IsCancelled(cancelled));
  EXPECT_THAT(cancelled.message(), HasSubstr("may count as done"));
}

TEST_F(OncePerTest, AnUnfitStoreSaysSoAtOnce) {
  const auto error = [&] {
    absl::Status status;
    const auto client = MakeClient();
    client->LockOncePerAsync("report", kHour, kHour, [&](const auto& lease) {
      status = lease.status();
    });
    executor_.RunUntilIdle();
    return status;
  };
  flaky_.lost = absl::UnimplementedError("no Inspect");
  ForMarks(Op::kInspect, Fate::kLoseRequest);
  EXPECT_TRUE(absl::IsUnimplemented(error()));
  flaky_.traits.fence = FenceStrength::kNone;
  EXPECT_THAT(error().message(), HasSubstr("no fencing tokens"));
  flaky_.traits.ttl_max = absl::Seconds(15);
  EXPECT_THAT(error().message(), HasSubstr("last at most 15s"));
}

TEST_F(OncePerTest, BadArgumentsAreNamed) {
  const auto error = [&](double hours = 1) {
    return std::string(Await(Begin(hours)).status().message());
  };
  EXPECT_THAT(error(-1), HasSubstr("years 1970 to 9999"));
  name_ = "job#shared";
  EXPECT_THAT(error(), HasSubstr("does not end in"));
  name_ = std::string(500, 'x');
  EXPECT_THAT(error(), HasSubstr("it must have 1 to 499"));
  period_ = absl::Milliseconds(1500);
  EXPECT_EQ(error(), "period is 1.5s; it must be whole seconds");
  for (const absl::Duration period :
       {absl::ZeroDuration(), absl::Milliseconds(999),
        absl::InfiniteDuration()}) {
    period_ = period;
    EXPECT_THAT(error(), HasSubstr("it must be 1s to 8736h"));
  }
  EXPECT_THAT(flaky_.calls, IsEmpty());
}

TEST_F(OncePerTest, O5_LateWritesBlockAJobForATtlAtMost) {
  EXPECT_TRUE(Runs(99));
  ForMarks(Op::kAcquire, Fate::kHoldRequest);
  for (const int hour : {100, 101}) {
    EXPECT_FALSE(Await(Begin(hour, absl::Seconds(15))).ok());
    executor_.RunUntilIdle();
  }
  flaky_.fate = nullptr;
  for (int hour = 102; flaky_.held() > 0; ++hour) {
    Await(Begin(hour)).IgnoreError();
    flaky_.DeliverHeld();
  }
  executor_.AdvanceBy(absl::Seconds(16));
  for (int hour = 200; hour < 204; ++hour) EXPECT_TRUE(Runs(hour));
  EXPECT_FALSE(Runs(99));
}

TEST_F(OncePerTest, WaitersWithAnExplicitTimeAllRun) {
  std::optional<Lease> hung = Running(100);
  const Tried first = Begin(101);
  const Tried second = Begin(102);
  executor_.AdvanceBy(absl::Minutes(2));
  hung.reset();
  EXPECT_TRUE(Await(first).value().has_value());
  EXPECT_TRUE(Await(second).value().has_value());
}

}  // namespace
}  // namespace once_per_test
}  // namespace trivet

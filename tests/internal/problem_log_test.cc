// SPDX-License-Identifier: Apache-2.0

#include "src/internal/problem_log.h"

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/recorded_log.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace problem_log_test {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct ProblemLogTest : ::testing::Test {
  void Last(int seconds, const std::vector<internal::Problem>& problems) {
    for (int i = 0; i < seconds; ++i, now = now + absl::Seconds(1))
      log.Update(now, problems);
  }

  MonotonicTime now;
  RecordedLog events;
  internal::ProblemLog log{&events, "part", "it"};
  internal::Problem down = {"down", "no answer"};
};

TEST_F(ProblemLogTest, LogsTheBeginningAndTheEnd) {
  Last(3600, {down});
  EXPECT_FALSE(log.HasPending());
  Last(3600, {});
  EXPECT_EQ(events.Text(),
            "warning part.down: it: no answer\n"
            "warning part.down_ended: it: over after 1h; it was: no answer\n");
}

TEST_F(ProblemLogTest, IgnoresAProblemWithinItsGrace) {
  down.grace = absl::Seconds(3);
  for (int i = 0; i < 5; ++i) {
    Last(3, {down});
    EXPECT_TRUE(log.HasPending());
    Last(1, {});
  }
  EXPECT_THAT(events.Names(), IsEmpty());
}

TEST_F(ProblemLogTest, LogsEachCodeOnce) {
  const internal::Problem lost = {
      "down", "gone", "", {}, absl::StatusCode::kDataLoss};
  for (int i = 0; i < 5; ++i) {
    Last(1, {down});
    Last(1, {lost});
  }
  EXPECT_EQ(events.Text(),
            "warning part.down: it: no answer\nerror part.down: it: gone\n");
}

TEST_F(ProblemLogTest, AnHourOfFlappingTakesAFewLines) {
  for (int i = 0; i < 120; ++i) {
    Last(10, {down});
    Last(20, {});
  }
  Last(300, {});
  ASSERT_EQ(events.Names().size(), 6U);
  EXPECT_EQ(events.Names().back(), "part.down_ended");
}

TEST_F(ProblemLogTest, AWarningKeepsItsIdentityWhileItsNumbersChange) {
  for (int i = 0; i < 100; ++i) {
    std::vector<internal::Problem> problems;
    internal::AddSafetyWarnings(
        {"host:1 evicts", "host:2 evicts",
         absl::StrCat("\"", i % 2 == 0 ? "a" : "b", "\" waits for ",
                      absl::FormatDuration(absl::Seconds(i)))},
        &problems);
    Last(1, problems);
  }
  EXPECT_EQ(events.Names().size(), 3U);
}

TEST_F(ProblemLogTest, CountsTheEventsOfABurst) {
  for (int i = 0; i < 1000; ++i)
    log.Note(now, LogEvent::Level::kWarning, "lost", absl::StrCat(i));
  EXPECT_THAT(events.Names(),
              ElementsAre("part.lost", "part.lost", "part.lost"));
  Last(61, {});
  EXPECT_THAT(events.Text(),
              EndsWith("997 more of these; the last was: 999\n"));
  for (int i = 0; i < 3600; ++i) {
    log.Note(now, LogEvent::Level::kWarning, "lost", "again");
    Last(1, {});
  }
  EXPECT_LE(events.Names().size(), 10U);
}

TEST_F(ProblemLogTest, OtherAdviceMakesNoNewWarning) {
  for (const char* text : {"it lags; wait for it", "it lags; start it again"}) {
    std::vector<internal::Problem> problems;
    internal::AddSafetyWarnings({text}, &problems);
    Last(60, problems);
  }
  EXPECT_THAT(events.Names(), ElementsAre("part.safety_warning"));
}

TEST_F(ProblemLogTest, AMessageIsOneLineOfLimitedLength) {
  log.Write(LogEvent::Level::kError, "text",
            "a\r\n\x1b\xc2\x85\xe2\x80\xa8 \xc3\xa9");
  EXPECT_THAT(events.Text(), HasSubstr(R"(a\x0d\x0a\x1b\xc2\x85\xe2\x80\xa8 )"
                                       "\xc3\xa9\n"));
  log.Write(LogEvent::Level::kError, "text",
            std::string(1995, 'x') + "\xc3\xa9");
  EXPECT_THAT(events.Text(), EndsWith("xx...\n"));
}

}  // namespace

}  // namespace problem_log_test
}  // namespace trivet

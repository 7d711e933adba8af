// SPDX-License-Identifier: Apache-2.0
//
// The tool under libfaketime, with which people test their cron jobs.

#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/io/boot_clock.h"
#include "tests/cli/lock/lock_run_fixture.h"

namespace trivet {
namespace fake_time_test {
namespace {

using ::testing::HasSubstr;

struct FakeClock {
  int year;
  bool keeps_boot_clock;
};

class FakeTimeTest : public LockToolTest,
                     public ::testing::WithParamInterface<FakeClock> {
 protected:
  void SetUp() override {
    ASSERT_EQ(access(TRIVET_LIBFAKETIME, R_OK), 0)
        << "install libfaketime with `sh cmake/dev.sh deps`";
  }

  // Starts `trivet lock run WORDS...` at that time of March, in UTC.
  std::unique_ptr<Process> StartAt(int day, int hour, int minute,
                                   Words words) const {
    const absl::CivilSecond utc(GetParam().year, 3, day, hour, minute, 0);
    const std::string time = absl::FormatTime(
        "%Y-%m-%d %H:%M:%S", absl::FromCivil(utc, absl::UTCTimeZone()),
        absl::UTCTimeZone());
    words.insert(words.begin(),
                 {"/usr/bin/env", "TZ=UTC", "FAKETIME=@" + time,
                  absl::StrCat("FAKETIME_DONT_FAKE_MONOTONIC=",
                               GetParam().keeps_boot_clock ? 1 : 0),
                  absl::StrCat("LD_PRELOAD=", TRIVET_LIBFAKETIME), TRIVET_TOOL,
                  "lock", "run", "--backend", backend_});
    return std::make_unique<Process>(std::move(words));
  }
};
INSTANTIATE_TEST_SUITE_P(In, FakeTimeTest,
                         ::testing::Values(FakeClock{2001, false},
                                           FakeClock{2090, false},
                                           FakeClock{2090, true}));

// Two hosts start a job around midnight in UTC, and an hour earlier from the
// third day on.
TEST_P(FakeTimeTest, OneSettingServesADailyJob) {
  for (int day = 1; day <= 4; ++day) {
    std::string said;
    for (const int minute : {-2, 3}) {
      const auto host =
          StartAt(day, day < 3 ? 0 : -1, minute,
                  {"--at-most-every", "20h", "job", "echo", "ran"});
      EXPECT_EQ(host->Status(), 0);
      said += host->said();
    }
    EXPECT_EQ(said, "ran\n") << day;
  }
}

TEST_P(FakeTimeTest, ALiveLeaseStillExcludes) {
  const auto holder = RunShell("echo began; exec sleep 1000", {"--ttl", "1h"});
  holder->AwaitSaying("began");
  const auto faked = StartAt(1, 0, 0, {"-n", "job", "true"});
  EXPECT_EQ(faked->Status(), 75);
  EXPECT_THAT(faked->said(), HasSubstr("someone else holds the lock"));
}

TEST_P(FakeTimeTest, AWaitForABusyDatabaseEnds) {
  const auto holder = RunShell("echo began; exec sleep 1000", {"--ttl", "1h"});
  holder->AwaitSaying("began");
  const int writing = KeepFromWriting();
  EXPECT_EQ(StartAt(1, 0, 0, {"-n", "other", "true"})->Status(), 69);
  close(writing);
}

// The period is short, because a waiter stays until its own has ended.
TEST_P(FakeTimeTest, OnlyTheLatestWaiterRunsAfterAHungRun) {
  const auto hung = RunShell("echo began; exec sleep 1000", {"--ttl", "60s"});
  hung->AwaitSaying("began");
  std::unique_ptr<Process> latest;
  for (int hour = 1; hour <= 3; ++hour) {
    const auto earlier = std::exchange(
        latest,
        StartAt(1, hour, 0, {"--once-per", "1s", "job", "echo", "ran"}));
    if (earlier == nullptr) continue;
    EXPECT_EQ(earlier->Status(), 75);
    EXPECT_THAT(earlier->said(), HasSubstr("this run is missed"));
    EXPECT_THAT(earlier->said(), HasSubstr(absl::StrCat(":", hung->pid())));
  }
  hung->Send(SIGTERM);
  EXPECT_EQ(latest->Status(), 0);
  EXPECT_EQ(latest->said(), "ran\n");
}

// Another process could take this one's note of how long it has watched a
// lease.
TEST(FakeBootClockDeathTest, AShiftedClockHasNoName) {
  if (!internal::IsBootClockShifted()) {
    EXPECT_NE(internal::GlobalNameOfBootClock(), "");
  }
  // This style starts the program again, with the variables.
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  // NOLINTBEGIN(concurrency-mt-unsafe): the test has one thread.
  setenv("LD_PRELOAD", TRIVET_LIBFAKETIME, 1);
  setenv("FAKETIME", "+1d", 1);
  setenv("FAKETIME_DONT_FAKE_MONOTONIC", "0", 1);
  EXPECT_EXIT(std::exit(internal::GlobalNameOfBootClock().empty() ? 0 : 1),
              ::testing::ExitedWithCode(0), "");
  for (const char* const name :
       {"LD_PRELOAD", "FAKETIME", "FAKETIME_DONT_FAKE_MONOTONIC"})
    unsetenv(name);
  // NOLINTEND(concurrency-mt-unsafe)
}

}  // namespace
}  // namespace fake_time_test
}  // namespace trivet

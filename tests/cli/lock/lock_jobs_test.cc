// SPDX-License-Identifier: Apache-2.0
//
// Cron jobs in the tool: intervals, the last run, and clocks set by
// libfaketime.

#include <csignal>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cli/lock/lock_run_fixture.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace lock_jobs_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

using LockJobsTest = LockToolTest;

TEST_F(LockJobsTest, ASkipIsSilentUnlessAskedAndHasTheChosenStatus) {
  const Words job = {"--at-most-every", "1d12h", "job", "echo", "ran"};
  const auto run = [&](Words words, int status) {
    words.insert(words.begin(), "run");
    words.insert(words.end(), job.begin(), job.end());
    return Lock(words, status);
  };
  EXPECT_EQ(run({"-E", "9"}, 0), "ran\n");
  EXPECT_EQ(run({}, 0), "");
  EXPECT_EQ(run({"-E", "9"}, 9), "");
  EXPECT_THAT(run({"-v"}, 0),
              ContainsRegex("skipped: .*less than 36h ago; the last run began "
                            "at 2.*, and succeeded"));
  EXPECT_THAT(Lock({"reset", "job"}, 1), HasSubstr("not confirmed"));
  EXPECT_EQ(Lock({"reset", "--yes", "job"}), "job: its runs are forgotten\n");
  EXPECT_EQ(run({}, 0), "ran\n");
}

TEST_F(LockJobsTest, AConflictHasTheChosenStatus) {
  const auto holder = RunShell("echo began; exec sleep 1000");
  holder->AwaitSaying("began");
  Lock({"run", "-n", "-E", "0", "job", "false"}, 0);
}

TEST_F(LockJobsTest, AtChoosesThePeriod) {
  const auto run = [&](const char* at) {
    return Lock({"run", "--once-per", "1d", "--at", at, "job", "echo", "ran"});
  };
  EXPECT_EQ(run("2027-01-04"), "ran\n");
  EXPECT_EQ(run("2027-01-05T00:30+01:00"), "");
  EXPECT_EQ(run("2027-01-05T00:30:00Z"), "ran\n");
}

TEST_F(LockJobsTest, AnOperatorSeesTheLastRun) {
  const auto running =
      RunShell("echo began; exec sleep 1000", {"--at-most-every", "1h"});
  running->AwaitSaying("began");
  EXPECT_THAT(Lock({"status", "job"}),
              HasSubstr(absl::StrCat(":", running->pid(), ", and is running")));
  EXPECT_THAT(Lock({"reset", "--yes", "job"}, 1), HasSubstr("is running"));
  Lock({"run", "--once-per", "8000h", "other", "sh", "-c", "exit 3"}, 3);
  EXPECT_THAT(
      Lock({"status", "other"}),
      ContainsRegex("began at 2[^ ]*Z on [^ ]*, and failed: exit status 3"));
  EXPECT_THAT(Lock({"list"}),
              ContainsRegex("\nother +once per 8000h .*failed: exit status 3"));
  EXPECT_THAT(
      Lock({"list", "--jobs", "--json", "other"}),
      HasSubstr("\"result\": \"failed\",\n    \"cause\": \"exit status 3\""));
}

TEST_F(LockJobsTest, AFolderAsTheCommandUsesUpNoPeriod) {
  Lock({"run", "--at-most-every", "1h", "job", "/tmp"}, 126);
  EXPECT_EQ(Lock({"run", "--at-most-every", "1h", "job", "echo", "ran"}),
            "ran\n");
}

TEST_F(LockJobsTest, TheDefaultStoreSaysThatItCoversOneHost) {
  const TempDir home;
  Process run({"/usr/bin/env", "-u", "TRIVET_LOCK_BACKEND",
               "XDG_STATE_HOME=" + home.path(), TRIVET_TOOL, "lock", "run",
               "-v", "--at-most-every", "1h", "job", "true"});
  EXPECT_EQ(run.Status(), 0);
  EXPECT_THAT(run.said(), HasSubstr("covers one host only"));
}

TEST_F(LockJobsTest, AnEmptyUrlIsNotTakenInSilence) {
  const TempDir home;
  Process run({"/usr/bin/env", "-u", "TRIVET_LOCK_BACKEND",
               "XDG_STATE_HOME=" + home.path(), TRIVET_TOOL, "lock", "run",
               "--backend", "", "job", "true"});
  EXPECT_EQ(run.Status(), 0);
  EXPECT_THAT(run.said(), HasSubstr("URL is empty"));
}

TEST_F(LockJobsTest, AfterSigtermTheLockLastsUntilTheDescendantsHaveEnded) {
  const auto run = RunShell(
      "sh -c 'trap \"echo saving; trap - TERM\" TERM; echo began; "
      "while :; do sleep 0.1; done'; echo not reached");
  run->AwaitSaying("began");
  run->Send(SIGTERM);
  run->AwaitSaying("saving");
  Lock({"run", "-n", "job", "true"}, 75);
  run->Send(SIGTERM);
  EXPECT_EQ(run->Status(), 128 + SIGTERM);
}

class FakeTimeTest : public LockToolTest {
 protected:
  void SetUp() override {
    if (std::string(TRIVET_LIBFAKETIME).empty())
      GTEST_SKIP() << "libfaketime is missing, or this build has sanitizers";
  }

  std::unique_ptr<Process> StartAt(absl::CivilSecond utc, Words words) const {
    const std::string time = absl::FormatTime(
        "%Y-%m-%d %H:%M:%S", absl::FromCivil(utc, absl::UTCTimeZone()),
        absl::UTCTimeZone());
    words.insert(words.begin(),
                 {"/usr/bin/env", "TZ=UTC", "FAKETIME=@" + time,
                  absl::StrCat("LD_PRELOAD=", TRIVET_LIBFAKETIME), TRIVET_TOOL,
                  "lock", "run", "--backend", backend_});
    return std::make_unique<Process>(std::move(words));
  }
};

// Two hosts start a job around midnight in UTC, and an hour earlier from the
// third day on.
TEST_F(FakeTimeTest, OneSettingServesADailyJob) {
  for (int day = 1; day <= 4; ++day) {
    std::string said;
    for (const int minute : {-2, 3}) {
      const auto host =
          StartAt(absl::CivilSecond(2027, 3, day, day < 3 ? 0 : -1, minute, 0),
                  {"--at-most-every", "20h", "job", "echo", "ran"});
      EXPECT_EQ(host->Status(), 0);
      said += host->said();
    }
    EXPECT_EQ(said, "ran\n") << day;
  }
}

TEST_F(FakeTimeTest, OnlyTheLatestWaiterRunsAfterAHungRun) {
  const auto hung = RunShell("echo began; exec sleep 1000", {"--ttl", "60s"});
  hung->AwaitSaying("began");
  std::unique_ptr<Process> latest;
  for (int hour = 1; hour <= 5; ++hour) {
    const auto earlier = std::exchange(
        latest, StartAt(absl::CivilSecond(2027, 3, 1, hour, 0, 0),
                        {"--once-per", "1h", "job", "echo", "ran"}));
    if (earlier == nullptr) continue;
    EXPECT_EQ(earlier->Status(), 0);
    EXPECT_EQ(earlier->said(), "");
  }
  hung->Send(SIGTERM);
  EXPECT_EQ(latest->Status(), 0);
  EXPECT_EQ(latest->said(), "ran\n");
}

}  // namespace
}  // namespace lock_jobs_test
}  // namespace trivet

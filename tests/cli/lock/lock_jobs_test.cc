// SPDX-License-Identifier: Apache-2.0
//
// Cron jobs in the tool: intervals, skips and the last run.

#include <csignal>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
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

TEST_F(LockJobsTest, ASkipNamesTheSuccessThatCounts) {
  const Words job = {"run", "-v",  "--until-success", "--at-most-every", "1h",
                     "job", "true"};
  Lock(job);
  EXPECT_THAT(Lock(job), HasSubstr("a successful run started at 2"));
}

TEST_F(LockJobsTest, AFolderAsTheCommandUsesUpNoPeriod) {
  Lock({"run", "--at-most-every", "1h", "job", "/tmp"}, 126);
  EXPECT_EQ(Lock({"run", "--at-most-every", "1h", "job", "echo", "ran"}),
            "ran\n");
}

TEST_F(LockJobsTest, AScriptWithoutItsInterpreterUsesUpNoPeriod) {
  const std::string script = folder_.Sub("script");
  const auto run = [&](const char* first_line, int status) {
    std::ofstream(script) << first_line << "\necho ran\n";
    std::filesystem::permissions(script, std::filesystem::perms::owner_all);
    return Lock({"run", "--at-most-every", "1h", "job", script}, status);
  };
  EXPECT_THAT(run("#!/no/such/python -u", 127),
              HasSubstr(R"(its interpreter "/no/such/python")"));
  EXPECT_THAT(run("#!/bin/sh\r", 127), HasSubstr("its interpreter"));
  EXPECT_EQ(run("#! /bin/sh -e", 0), "ran\n");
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

TEST_F(LockJobsTest, AfterAnySignalTheLockLastsUntilTheDescendantsHaveEnded) {
  for (const int number : {SIGHUP, SIGUSR1}) {
    const auto before = signal(number, SIG_DFL);
    const auto run = RunShell(
        "sh -c 'trap \"echo saving\" HUP USR1; echo began; "
        "while :; do sleep 0.1; done'; echo not reached");
    signal(number, before);
    run->AwaitSaying("began");
    run->Send(number);
    run->AwaitSaying("saving");
    Lock({"run", "-n", "job", "true"}, 75);
    run->Send(SIGTERM);
    EXPECT_EQ(run->Status(), 128 + number);
  }
}

}  // namespace
}  // namespace lock_jobs_test
}  // namespace trivet

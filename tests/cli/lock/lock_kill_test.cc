// SPDX-License-Identifier: Apache-2.0
//
// No step of a job works beside the next holder after something was killed.

#include <signal.h>

#include <fstream>
#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "tests/cli/lock/lock_run_fixture.h"

namespace trivet {
namespace {

class LockKillTest : public LockRunTest {
 protected:
  // Starts a shell that prints the pid `victim`, kills that process, and checks
  // that the shell's step still has the lock.
  void ExpectStepKeepsLockAfterKillOf(const std::string& victim) {
    const std::string go = folder_.Sub("go");
    const auto run = RunShell("echo " + victim +
                              "; sh -c 'echo begun; while kill -0 $PPID "
                              "2>/dev/null; do sleep 0.01; done; "
                              "echo orphaned; until [ -e " +
                              go + " ]; do sleep 0.01; done'; true");
    run->AwaitSaying("begun");
    ASSERT_EQ(kill(std::stoi(run->said()), SIGKILL), 0);
    run->AwaitSaying("orphaned");
    EXPECT_EQ(RunShell("true", {"--wait", "300ms"})->Status(), 75);
    std::ofstream(go).close();
    EXPECT_EQ(run->Status(), 128 + SIGKILL);
    EXPECT_EQ(RunShell("true", {"-n"})->Status(), 0);
  }
};

TEST_F(LockKillTest, AStepKeepsTheLockAfterItsShellIsKilled) {
  ExpectStepKeepsLockAfterKillOf("$$");
}

TEST_F(LockKillTest, AStepKeepsTheLockAfterTheGuardIsKilled) {
  ExpectStepKeepsLockAfterKillOf("$PPID");
}

// As `timeout -s KILL` does.
TEST_F(LockKillTest, KillingTheToolsGroupEndsAStepInAnotherGroup) {
  Process run({TRIVET_TOOL, "lock", "run", "--backend", backend_, "job", "--",
               "sh", "-c",
               "setsid sh -c 'echo begun; sleep 30; echo survived' & wait"});
  run.AwaitSaying("begun");
  ASSERT_EQ(kill(-run.pid(), SIGKILL), 0);
  EXPECT_EQ(run.Status(), 128 + SIGKILL);  // All its output has ended.
  EXPECT_EQ(run.said(), "begun\n");
}

}  // namespace
}  // namespace trivet

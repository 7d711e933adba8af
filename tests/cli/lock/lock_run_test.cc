// SPDX-License-Identifier: Apache-2.0
//
// `trivet lock`, as whoever types it sees it: a process, its exit status
// and what it prints. Its commands tell by their output that they have begun.

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <sstream>
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cli/lock/lock_run_fixture.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::MatchesRegex;
using ::testing::Not;

TEST_F(LockRunTest, TheCommandsExitStatusIsPassedOn) {
  for (const int status : {0, 1, 7, 255}) {
    const auto run = RunShell("exit " + std::to_string(status));
    EXPECT_EQ(run->Status(), status);
    EXPECT_THAT(run->said(), IsEmpty());
  }
  EXPECT_EQ(RunShell("kill -9 $$")->Status(), 128 + SIGKILL);
}

TEST_F(LockRunTest, WhatCannotBeRunIsTold) {
  auto run = Run({"no-such-command"});
  EXPECT_EQ(run->Status(), 127);
  EXPECT_THAT(run->said(), HasSubstr("no-such-command"));
  run = Run({"/etc/passwd"});
  EXPECT_EQ(run->Status(), 126);
  EXPECT_EQ(RunShell("true")->Status(), 0);  // The lock was given back.
}

TEST_F(LockRunTest, TheCommandKnowsItsToken) {
  for (const char* const token : {"0.1\n", "0.2\n", "0.3\n"}) {
    const auto run = RunShell("echo $TRIVET_FENCING_TOKEN");
    EXPECT_EQ(run->Status(), 0);
    EXPECT_EQ(run->said(), token);
  }
}

// Not that of the lock around it.
TEST_F(LockRunTest, TheInnerOfTwoLocksGivesTheToken) {
  for (const char* const token : {"0.1\n", "0.2\n"}) {
    const auto run =
        Run({TRIVET_TOOL, "lock", "run", "--backend", backend_, "inner", "--",
             "/bin/sh", "-c", "echo $TRIVET_FENCING_TOKEN"});
    EXPECT_EQ(run->Status(), 0);
    EXPECT_EQ(run->said(), token);
    EXPECT_EQ(RunShell("true")->Status(), 0);  // The outer's is another.
  }
}

TEST_F(LockRunTest, ArgumentsAreTheCommandsOwn) {
  const auto run = Run({"/bin/echo", "-n", "--ttl", "a b", "--", "run"});
  EXPECT_EQ(run->Status(), 0);
  EXPECT_EQ(run->said(), "--ttl a b -- run");
}

TEST_F(LockRunTest, SomebodyElseHasIt) {
  const auto first = RunShell("echo begun; sleep 1000");
  first->AwaitSaying("begun");
  for (const Words& options :
       {Words{"-n"}, Words{"--no-wait"}, Words{"--wait", "1s"}}) {
    const auto second = RunShell("echo me too", options);
    EXPECT_EQ(second->Status(), 75);
    EXPECT_THAT(second->said(), HasSubstr("lock \"job\""));
    EXPECT_THAT(second->said(), HasSubstr(std::to_string(first->pid())));
  }
  const auto waiting = RunShell("echo at last");
  first->Send(SIGTERM);
  EXPECT_EQ(first->Status(), 128 + SIGTERM);
  EXPECT_EQ(waiting->Status(), 0);
  EXPECT_EQ(waiting->said(), "at last\n");
}

TEST_F(LockRunTest, WhoWaitsMayBeEnded) {
  const auto first = RunShell("echo begun; exec sleep 1000");
  first->AwaitSaying("begun");
  const auto waiting = RunShell("echo me too");
  waiting->Send(SIGINT);
  const int status = waiting->Status();
  EXPECT_EQ(status, 128 + SIGINT);
  EXPECT_THAT(waiting->said(), IsEmpty());
}

// As nohup does, and a shell for what runs in the background.
TEST_F(LockRunTest, ASignalThatIsIgnoredStaysSo) {
  const auto first = RunShell("echo begun; exec sleep 1000");
  first->AwaitSaying("begun");
  signal(SIGHUP, SIG_IGN);
  const auto waiting = RunShell("true", {"--wait", "1s"});
  signal(SIGHUP, SIG_DFL);
  while (!waiting->HasEnded()) waiting->Send(SIGHUP);
  EXPECT_EQ(waiting->Status(), 75);
}

// Otherwise Ctrl-Z would stop the tool alone, and a command that asks for a
// password at the terminal would be stopped for ever.
TEST_F(LockRunTest, AtATerminalTheCommandStaysInTheForeground) {
  const Terminal terminal;
  const auto run = Run({"/usr/bin/cut", "-d ", "-f5", "/proc/self/stat"}, {},
                       terminal.name());
  const std::string group = std::to_string(run->pid()) + "\n";
  EXPECT_EQ(run->Status(), 0);
  EXPECT_EQ(run->said(), group);
}

// `timeout` starts a process group, which a stop signal needs.
TEST_F(LockRunTest, SuspendingTheToolStopsACommandInAnotherProcessGroup) {
  Process run(Process::InThisSession(),
              {"/usr/bin/env", "timeout",   "100",
               "sh",           "-c",        "echo $$; exec \"$@\"",
               "sh",           TRIVET_TOOL, "lock",
               "run",          "--backend", backend_,
               "--ttl",        "1h",        "job",
               "--",           "timeout",   "100",
               "sh",           "-c",        "echo $$ begun; exec sleep 100"});
  run.AwaitSaying("begun");
  pid_t tool = 0;
  pid_t command = 0;
  ASSERT_TRUE(std::istringstream(run.said()) >> tool >> command);
  const auto is_stopped = [](pid_t pid) {
    std::string word;
    std::ifstream("/proc/" + std::to_string(pid) + "/stat") >> word >> word >>
        word;
    return word == "T";
  };
  EXPECT_EQ(kill(tool, SIGTSTP), 0);
  EXPECT_TRUE(
      Eventually([&] { return is_stopped(tool) && is_stopped(command); }));
  EXPECT_EQ(kill(tool, SIGCONT), 0);
  EXPECT_TRUE(Eventually([&] { return !is_stopped(command); }));
  EXPECT_EQ(kill(command, SIGTERM), 0);
  EXPECT_EQ(run.Status(), 128 + SIGTERM);
}

// The terminal gives them to the whole job.
TEST_F(LockRunTest, ATerminalsKeysAreHeardOnce) {
  const Terminal terminal;
  const auto run = RunShell(
      "trap 'echo told' INT; trap 'exit 5' USR1;"
      "sh -c 'echo begun; exec sleep 1000' & while :; do wait; done",
      {}, terminal.name());
  run->AwaitSaying("begun");
  terminal.Type('\x03');  // Ctrl-C.
  run->AwaitSaying("told");
  run->Send(SIGUSR1);
  EXPECT_EQ(run->Status(), 5);
  EXPECT_EQ(run->said(), "begun\ntold\n");
}

// The system tells the first process of a terminal only.
TEST_F(LockRunTest, ThatTheTerminalIsGoneIsPassedOn) {
  auto terminal = std::make_unique<Terminal>();
  const auto run = RunShell(
      "trap 'echo told; exit 5' HUP;"
      "sh -c 'echo begun; exec sleep 1000' & wait",
      {}, terminal->name());
  run->AwaitSaying("begun");
  terminal.reset();
  EXPECT_EQ(run->Status(), 5);
  EXPECT_EQ(run->said(), "begun\ntold\n");
}

TEST_F(LockRunTest, SignalsGoToTheCommandAndToWhatItHasStarted) {
  const auto run = RunShell(
      "trap 'echo told; wait; exit 5' USR1; echo begun;"
      "sh -c 'echo begun too; exec sleep 1000' & wait");
  run->AwaitSaying("begun too");
  run->Send(SIGUSR1);
  EXPECT_EQ(run->Status(), 5);
  EXPECT_EQ(run->said(), "begun\nbegun too\ntold\n");
}

// A shell's, before it has called us by "exec".
TEST_F(LockRunTest, SignalsDoNotGoToWhatHadBeenStartedBefore) {
  Process run({"/bin/sh", "-c",
               "sleep 1000 >/dev/null 2>&1 & echo $!; exec \"$@\"", "sh",
               TRIVET_TOOL, "lock", "run", "--backend", backend_, "job", "--",
               "/bin/sh", "-c",
               "trap 'exit 5' USR1; echo begun; while :; do sleep 0.1; done"});
  run.AwaitSaying("begun");
  run.Send(SIGUSR1);
  EXPECT_EQ(run.Status(), 5);
  EXPECT_EQ(kill(std::stoi(run.said()), SIGKILL), 0);
}

TEST_F(LockRunTest, TheCommandIsStoppedWhenTheLeaseIsLost) {
  const auto run = RunShell(
      "trap 'echo told; exit 0' TERM; echo begun; while :; do sleep 0.1; done",
      {"--ttl", "1s", "--grace", "30s"});
  run->AwaitSaying("begun");
  StopForTooLong(*run);
  EXPECT_EQ(run->Status(), 76);
  EXPECT_THAT(run->said(), HasSubstr("told"));
  EXPECT_THAT(run->said(), HasSubstr("the lock \"job\" is lost"));
}

// A shell does not stop what it waits for, and knows nothing of what has left
// it; nor does a terminal.
TEST_F(LockRunTest, AllThatTheCommandHasStartedIsStopped) {
  const Terminal terminal;
  const std::string goes_on =
      "trap 'sleep 0.1; echo $0 told; exit' TERM; echo $0 begun;"
      "while :; do sleep 0.1; done";
  const auto run = Run({"/bin/sh", "-c",
                        "(setsid sh -c \"$0\" daemon &); sh -c \"$0\" child;"
                        "echo and on",
                        goes_on},
                       {"--ttl", "1s", "--grace", "30s"}, terminal.name());
  run->AwaitSaying("daemon begun");
  run->AwaitSaying("child begun");
  StopForTooLong(*run);
  EXPECT_EQ(run->Status(), 76);
  EXPECT_THAT(run->said(), HasSubstr("daemon told"));
  EXPECT_THAT(run->said(), HasSubstr("child told"));
  EXPECT_THAT(run->said(), Not(HasSubstr("and on")));
}

// With all that it has started.
TEST_F(LockRunTest, ACommandThatDoesNotStopIsKilled) {
  const auto run = RunShell(
      "trap '' TERM; sleep 1000 & echo begun; while :; do sleep 0.1; done",
      {"--ttl", "1s", "--grace", "100ms"});
  run->AwaitSaying("begun");
  StopForTooLong(*run);
  EXPECT_EQ(run->Status(), 76);
}

// As one that runs as another user, after sudo.
TEST_F(LockRunTest, ACommandOutOfReachIsTold) {
  Process run({TRIVET_TOOL, "lock", "run", "--backend", backend_, "--ttl", "1s",
               "--grace", "100ms", "job", "--", "/bin/sh", "-c",
               "echo $$ begun; exec sleep 1000"},
              nullptr, /*may_kill=*/false);
  run.AwaitSaying("begun");
  const pid_t command = std::stoi(run.said());
  StopForTooLong(run);
  const std::string warning = " keeps running WITHOUT the lock";
  run.AwaitSaying(warning);
  // A sanitizer's symbolizer is a child too. It may be named first, and the
  // tool would wait for it.
  const auto is_symbolizer = [](pid_t process) {
    std::string name;
    std::ifstream("/proc/" + std::to_string(process) + "/comm") >> name;
    return name == "llvm-symbolizer";
  };
  const std::string& said = run.said();
  const pid_t named =
      std::stoi(said.substr(said.rfind(' ', said.find(warning) - 1)));
  ASSERT_TRUE(named == command || is_symbolizer(named)) << said;
  const std::string tasks = "/proc/" + std::to_string(run.pid()) + "/task";
  for (const auto& task : std::filesystem::directory_iterator(tasks)) {
    std::ifstream children(task.path() / "children");
    for (pid_t child = 0; children >> child;) {
      if (!is_symbolizer(child)) continue;
      EXPECT_EQ(kill(child, SIGKILL), 0);
    }
  }
  run.AwaitSaying("process " + std::to_string(command) + warning);
  EXPECT_EQ(kill(command, SIGKILL), 0);
  EXPECT_EQ(run.Status(), 76);
}

// However long its grace, where the lease still has an end to come.
TEST_F(LockRunTest, TheCommandHasEndedWhenALeaseThatIsNotRenewedEnds) {
  const auto run =
      RunShell("trap 'echo told' TERM; echo begun; while :; do sleep 0.1; done",
               {"--ttl", "3s", "--grace", "1h"});
  run->AwaitSaying("begun");
  const int writing = KeepFromWriting();
  EXPECT_EQ(run->Status(), 76);
  EXPECT_THAT(run->said(),
              HasSubstr("not be renewed: the backend did not answer"));
  EXPECT_THAT(run->said(), HasSubstr("told"));
  close(writing);
}

TEST_F(LockRunTest, WhoWaitsForTheLockToBeGivenBackMayBeEnded) {
  const TempDir other;
  const std::string go = other.Sub("go");
  const auto run = RunShell("trap '' TERM; echo begun; while ! [ -e " + go +
                                " ]; do sleep 0.01; done; exit 7",
                            {"--ttl", "1h"});
  run->AwaitSaying("begun");
  const int writing = KeepFromWriting();
  std::ofstream(go).close();
  while (!run->HasEnded()) run->Send(SIGTERM);
  EXPECT_EQ(run->Status(), 7);
  EXPECT_THAT(run->said(), HasSubstr("could not be released"));
  EXPECT_THAT(run->said(), HasSubstr("a signal ended the wait"));
  close(writing);
}

TEST_F(LockRunTest, ACommandThatEndedTooLateIsTold) {
  const TempDir other;
  const std::string go = other.Sub("go");
  const auto run = RunShell(
      "echo begun; while ! [ -e " + go + " ]; do sleep 0.01; done; echo done",
      {"--ttl", "1s"});
  run->AwaitSaying("begun");
  Stop(*run);
  EXPECT_EQ(RunShell("touch " + go)->Status(), 0);
  run->AwaitSaying("done");
  run->Send(SIGCONT);
  EXPECT_EQ(run->Status(), 76);
}

// By whatever: nobody watches over the command any more.
TEST_F(LockRunTest, TheCommandIsKilledWithTheTool) {
  const auto run = Run({"/bin/sleep", "1000"});
  const auto waiting = RunShell("echo at last", {"--ttl", "1s"});
  run->Send(SIGKILL);
  EXPECT_EQ(run->Status(), 128 + SIGKILL);  // All its output has ended.
}

// A change of user clears the parent-death signal, as setpriv does here.
TEST_F(LockRunTest, KillingTheToolEndsAllThatTheCommandHasStarted) {
  const auto run =
      Run({"setpriv", "--pdeathsig", "clear", "sh", "-c",
           "(setsid sleep 1000 &); sleep 1000 & echo begun; exec sleep 1000"});
  run->AwaitSaying("begun");
  run->Send(SIGKILL);
  EXPECT_EQ(run->Status(), 128 + SIGKILL);  // All its output has ended.
}

TEST_F(LockRunTest, KillingTheToolEndsAWorkerThatOutlivedSigterm) {
  const auto run = RunShell(
      "sh -c 'trap \"echo told\" TERM; echo begun; "
      "while :; do sleep 0.1; done'; echo not reached");
  run->AwaitSaying("begun");
  run->Send(SIGTERM);
  run->AwaitSaying("told");
  run->Send(SIGKILL);
  EXPECT_EQ(run->Status(), 128 + SIGKILL);
}

TEST_F(LockRunTest, ANormalExitLeavesBackgroundProcessesRunning) {
  const std::string go = folder_.Sub("go");
  const auto run = RunShell("(while ! [ -e " + go +
                            " ]; do sleep 0.01; done; echo alive) &");
  siginfo_t info{};
  ASSERT_EQ(
      waitid(P_PID, static_cast<id_t>(run->pid()), &info, WEXITED | WNOWAIT),
      0);
  std::ofstream(go).close();
  EXPECT_EQ(run->Status(), 0);
  EXPECT_EQ(run->said(), "alive\n");
}

#ifdef TRIVET_CLI_REDIS
TEST_F(LockRunTest, ABackendThatIsNotThereIsNotWaitedForForEver) {
  Process run({TRIVET_TOOL, "lock", "run", "--ttl", "300ms", "--backend",
               "redis://127.0.0.1:1", "job", "--", "/bin/true"});
  EXPECT_EQ(run.Status(), 69);
  EXPECT_THAT(run.said(), HasSubstr("Redis at 127.0.0.1:1"));
}

TEST_F(LockRunTest, AWaiterNamesAnOutageAndKeepsWaiting) {
  Process run({TRIVET_TOOL, "lock", "run", "--ttl", "300ms", "--wait", "1h",
               "--backend", "redis+unix://" + folder_.Sub("no-socket"), "job",
               "--", "/bin/true"});
  run.AwaitSaying("; still waiting");
  EXPECT_THAT(run.said(), HasSubstr("no-socket"));
  EXPECT_FALSE(run.HasEnded());
}
#endif

TEST_F(LockRunTest, WhatMakesNoSenseIsRefused) {
  EXPECT_GT(Run({})->Status(), 100);
  EXPECT_GT(RunShell("true", {"--ttl", "soon"})->Status(), 100);
  EXPECT_GT(RunShell("true", {"--wait", "-1s"})->Status(), 100);
  const auto run = RunShell("true", {"--ttl", "1us"});
  EXPECT_EQ(run->Status(), 1);
  EXPECT_THAT(run->said(), HasSubstr("ttl is 1us"));
}

TEST_F(LockRunTest, StatusTellsWhoHasIt) {
  const auto run = RunShell("echo begun; sleep 1000");
  run->AwaitSaying("begun");
  const auto status = [&](const Words& locks) {
    Words words = {TRIVET_TOOL, "lock", "status", "--backend", backend_};
    words.insert(words.end(), locks.begin(), locks.end());
    return std::make_unique<Process>(std::move(words));
  };
  auto said = status({"job", "another job"});
  EXPECT_EQ(said->Status(), 0);
  EXPECT_THAT(said->said(), MatchesRegex("job: held, token 0\\.1, by .*:" +
                                         std::to_string(run->pid()) +
                                         "\n\"another job\": free\n"));
  run->Send(SIGTERM);
  EXPECT_EQ(run->Status(), 128 + SIGTERM);
  said = status({"job"});
  EXPECT_EQ(said->Status(), 0);
  EXPECT_EQ(said->said(), "job: free\n");
  EXPECT_EQ(status({std::string(513, 'x')})->Status(), 1);
  EXPECT_GT(status({})->Status(), 100);
}

// Its commands, as they stand there.
TEST_F(LockRunTest, WhatTheReadmeSaysWorks) {
  std::ifstream file("src/manual/reference/tool.md");
  const std::string readme((std::istreambuf_iterator<char>(file)), {});
  const std::string begin = "<!-- tool: lock -->\n```sh\n";
  const size_t from = readme.find(begin);
  ASSERT_NE(from, readme.npos);
  const size_t to = readme.find("```", from + begin.size());
  const std::string commands =
      readme.substr(from + begin.size(), to - from - begin.size());
  std::filesystem::create_symlink(TRIVET_TOOL, folder_.Sub("trivet"));
  Process shell({"/usr/bin/env", "HOME=" + folder_.path(),
                 "PATH=" + folder_.path() + ":/usr/bin:/bin", "/bin/sh", "-ec",
                 "cd \"$HOME\"\n" + commands});
  EXPECT_EQ(shell.Status(), 0);
  EXPECT_EQ(shell.said(), "my token is 0.1\n");
}

TEST_F(LockRunTest, LostLockStopsTheCommandWhateverStderrDoes) {
  const std::string fifo = folder_.Sub("stderr");
  ASSERT_EQ(mkfifo(fifo.c_str(), 0600), 0);
  for (const std::string state : {"full", "broken", "closed"}) {
    int reader = open(fifo.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC);
    while (write(reader, "12345678", 8) > 0) {
    }
    // The output ends only when the grandchild has ended too.
    Process run(
        {"/bin/sh", "-c",
         state == "closed" ? R"(exec "$@" 2>&-)" : R"(exec "$@" 2>"$0")", fifo,
         TRIVET_TOOL, "lock", "run", "--backend", backend_, "--ttl", "1", "job",
         "sh", "-c", "sleep 1000 & echo begun; wait"});
    run.AwaitSaying("begun");
    if (state == "broken") close(std::exchange(reader, -1));
    StopForTooLong(run);
    EXPECT_EQ(run.Status(), 76) << state;
    if (reader >= 0) close(reader);
  }
}

TEST_F(LockRunTest, NoCatchableSignalLeavesTheCommandsChildrenRunning) {
  for (const int signal : {SIGALRM, SIGPIPE, SIGVTALRM, SIGPWR, SIGRTMIN}) {
    const auto before = ::signal(signal, SIG_DFL);
    const auto run = RunShell("sleep 1000 & echo begun; wait");
    ::signal(signal, before);
    run->AwaitSaying("begun");
    run->Send(signal);
    EXPECT_EQ(run->Status(), 128 + signal);
    EXPECT_EQ(RunShell("true", {"-n"})->Status(), 0);
  }
}

}  // namespace
}  // namespace trivet

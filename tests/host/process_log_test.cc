// SPDX-License-Identifier: Apache-2.0

#include "trivet/host/process_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "tests/support/temp_dir.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace process_log_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

void Warn(const std::string& message) {
  ProcessLog()->Write({LogEvent::Level::kWarning, "test", "event", message});
}

// Runs `body` in a new process, whose whole stderr must match `pattern`.
// NOLINTBEGIN(concurrency-mt-unsafe): that process has no other use for either.
void ExpectStderr(const char* level, absl::FunctionRef<bool()> body,
                  const std::string& pattern) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        setenv("TRIVET_LOG", level, /*replace=*/1);
        std::exit(body() ? 0 : 1);
      },
      ::testing::ExitedWithCode(0), ::testing::MatchesRegex(pattern));
}
// NOLINTEND(concurrency-mt-unsafe)

bool TakeALock() {
  return Locks::Open("memory:").value()->Lock("job", kPatience).ok();
}

bool LoseALease() {
  const auto locks = Locks::Open("memory:").value();
  auto lease = locks->Lock("job", kPatience).value();
  lease.CountAsLost(absl::AbortedError("two\nlines"));
  return lease.Release().ok();
}

TEST(ProcessLogTest, AHealthyRunPrintsNothing) {
  ExpectStderr("", TakeALock, "");
}

TEST(ProcessLogTest, LocksWarnOnStderrBeforeTheProcessExits) {
  ExpectStderr("", LoseALease,
               "[-0-9]+T[:.0-9]+Z trivet warning lock.lease_lost: lock "
               "\"job\"[^\n]*two.x0alines\n");
}

TEST(ProcessLogTest, TheEnvironmentSetsTheLevel) {
  ExpectStderr("off", LoseALease, "");
  ExpectStderr("info", TakeALock, "");
  ExpectStderr(" Debug\r", TakeALock, ".* debug lock.grant: .*");
  ExpectStderr("loud", LoseALease,
               ".*TRIVET_LOG is \"loud\".*use off, .*lease_lost.*");
}

TEST(ProcessLogTest, ABlockedStderrDelaysNeitherRenewalsNorTheExit) {
  const auto body = [] {
    std::array<int, 2> unread = {};
    if (pipe(unread.data()) != 0 || dup2(unread[1], STDERR_FILENO) < 0)
      return false;
    for (int i = 0; i < 2000; ++i) Warn(std::string(1000, 'x'));
    LocksOptions options;
    options.client.lease.renew_after = absl::Milliseconds(1);
    const auto locks = Locks::Open("memory:", options).value();
    const auto lease = locks->Lock("job", kPatience);
    return Eventually(
               [&] { return locks->client()->Counters().renewals > 20; }) &&
           !FlushProcessLog();
  };
  ExpectStderr("debug", body, "");
}

TEST(ProcessLogTest, APipeWithoutAReaderEndsNoProcess) {
  const auto body = [] {
    std::array<int, 2> ends = {};
    return pipe(ends.data()) == 0 && close(ends[0]) == 0 &&
           dup2(ends[1], STDERR_FILENO) >= 0 && LoseALease() &&
           Eventually(FlushProcessLog);
  };
  ExpectStderr("", body, "");
}

TEST(ProcessLogTest, AFileThatGetsTheNumberOfAClosedStderrStaysIntact) {
  const auto body = [] {
    const TempDir folder;
    const std::string path = folder.Sub("data");
    const int file = open(path.c_str(), O_WRONLY | O_CREAT, 0600);
    return dup3(file, STDERR_FILENO, O_CLOEXEC) >= 0 && LoseALease() &&
           Eventually(FlushProcessLog) && std::filesystem::file_size(path) == 0;
  };
  ExpectStderr("", body, "");
}

TEST(ProcessLogTest, ASlowCallbackLearnsHowManyEventsWereDropped) {
  Event entered;
  Event unblocked;
  RecordedLog events;
  RedirectProcessLog([&](const LogEvent& event) {
    entered.Notify();
    unblocked.Wait();
    if (event.part == "log") events.Write(event);
  });
  Warn("first");
  entered.Wait();
  for (int i = 0; i < 10'007; ++i) Warn("more");
  unblocked.Notify();
  Eventually(FlushProcessLog);
  RedirectProcessLog(nullptr);
  EXPECT_THAT(events.Text(), HasSubstr("log.events_dropped: 7 events"));
}

TEST(ProcessLogTest, AForkedChildKeepsTheCallback) {
  RecordedLog events;
  RedirectProcessLog([&](const LogEvent& event) { events.Write(event); });
  Warn("parent");
  Eventually(FlushProcessLog);
  EXPECT_TRUE(InChild([&] {
    Warn("child");
    return Eventually(FlushProcessLog) && events.Names().size() == 2;
  }));
  RedirectProcessLog(nullptr);
}

TEST(LocksLogTest, AWorkerLogsItsFailingWorkButNotItsStop) {
  RecordedLog events;
  LocksOptions options;
  options.client.event_log = &events;
  const auto locks = Locks::Open("memory:", options).value();
  {
    Event runs_again;
    int runs = 0;
    const auto work = [&](const HeldLock& held) {
      if (++runs == 1) return absl::InternalError("no printer");
      runs_again.Notify();
      held.SleepFor(kPatience);
      return absl::OkStatus();
    };
    const LockedWorker worker(locks.get(), "job", work, absl::ZeroDuration());
    runs_again.Wait();
  }
  EXPECT_THAT(events.Names(), ElementsAre("lock.work_failed"));
  EXPECT_THAT(events.Text(), HasSubstr("no printer"));
}

}  // namespace

}  // namespace process_log_test
}  // namespace trivet

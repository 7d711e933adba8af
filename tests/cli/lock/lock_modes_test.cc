// SPDX-License-Identifier: Apache-2.0
//
// Shared locks and once-per-period jobs in the tool, and `list` and `break`.

#include <csignal>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cli/lock/lock_run_fixture.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace lock_modes_test {
namespace {

using ::testing::HasSubstr;
using ::testing::MatchesRegex;

constexpr char kLongPeriod[] = "8000h";  // No test crosses its end.

class LockModesTest : public LockToolTest {
 protected:
  // Holds a lock until it is stopped.
  std::unique_ptr<Process> Hold(Words words) const {
    words.insert(words.begin(), "run");
    words.insert(words.end(),
                 {"sh", "-c", "echo slot $TRIVET_SLOT.; exec sleep 1000"});
    auto process = Start(std::move(words));
    process->AwaitSaying(".\n");
    return process;
  }
};

TEST_F(LockModesTest, OneOfSixSimultaneousTriesRunsAndTheOthersAreSilent) {
  Lock({"run", "job", "true"});  // Creates the store.
  std::vector<std::unique_ptr<Process>> hosts;
  hosts.reserve(6);
  for (int i = 0; i < 6; ++i)
    hosts.push_back(
        Start({"run", "--once-per", kLongPeriod, "job", "echo", "ran"}));
  std::string said;
  for (const auto& host : hosts) {
    EXPECT_EQ(host->Status(), 0);
    said += host->said();
  }
  EXPECT_EQ(said, "ran\n");
  EXPECT_THAT(Lock({"list"}), HasSubstr("no lock is held\n\nJOB "));
  EXPECT_THAT(Lock({"break", "--yes", "job#once.28800000s.1"}, 1),
              HasSubstr("trivet lock reset"));
}

TEST_F(LockModesTest, ACrashUsesUpThePeriodUnlessOnlySuccessCounts) {
  Hold({"--once-per", kLongPeriod, "a"})->Send(SIGKILL);
  EXPECT_EQ(Lock({"run", "-n", "--once-per", kLongPeriod, "a", "false"}), "");
  const auto run = [&](const char* command, int status) {
    Lock({"run", "--once-per", kLongPeriod, "--until-success", "b", command},
         status);
  };
  run("false", 1);
  run("false", 1);
  run("true", 0);
  run("false", 0);
}

TEST_F(LockModesTest, ATypingErrorOrAnInterruptedRunLeavesThePeriod) {
  for (const char* const typo : {"/no/such", "no-such-program"})
    Lock({"run", "--once-per", kLongPeriod, "a", typo}, 127);
  Lock({"run", "--once-per", kLongPeriod, "a", "/etc/passwd"}, 126);
  EXPECT_EQ(Lock({"run", "--once-per", kLongPeriod, "a", "echo", "ran"}),
            "ran\n");

  const auto stopped = Start(
      {"run", "--once-per", kLongPeriod, "--until-success", "b", "sh", "-c",
       "trap 'exit 0' TERM; echo began; while :; do sleep 1; done"});
  stopped->AwaitSaying("began");
  stopped->Send(SIGTERM);
  EXPECT_EQ(stopped->Status(), 0);
  EXPECT_EQ(Lock({"run", "--once-per", kLongPeriod, "--until-success", "b",
                  "echo", "ran"}),
            "ran\n");
}

TEST_F(LockModesTest, ListAndBreakCreateNoFile) {
  const TempDir folder;
  const std::string url = "--backend=sqlite://" + folder.Sub("typo.db");
  EXPECT_THAT(Lock({"list", url}, 1), HasSubstr("typo.db does not exist"));
  Lock({"break", url, "a"}, 1);
  EXPECT_THAT(Lock({"status", url, "a"}), HasSubstr("typo.db does not exist"));
  EXPECT_TRUE(std::filesystem::is_empty(folder.path()));
}

TEST_F(LockModesTest, HoldersLearnTheirSlotsAndAreShown) {
  const auto first = Hold({"--limit", "1", "gpu#shared"});
  const auto second = Hold({"-s", "--limit=2", "gpu#shared"});
  const auto plain = Hold({"gpus and more"});
  EXPECT_EQ(first->said() + second->said(), "slot 0.\nslot 1.\n");
  EXPECT_THAT(Lock({"run", "-n", "--limit", "2", "gpu#shared", "true"}, 75),
              HasSubstr(absl::StrCat(":", second->pid(), "\" in slot 1")));
  Lock({"run", "-n", "-x", "gpu#shared", "true"}, 75);
  EXPECT_THAT(
      Lock({"status", "gpu#shared"}),
      MatchesRegex("gpu#shared: shared, slot 0, token 0.1, by [^\n]*\n"
                   "gpu#shared: shared, slot 1, token 0.2, by [^\n]*\n"));
  EXPECT_THAT(
      Lock({"list", "gpus"}),
      MatchesRegex("LOCK +MODE +TOKEN +REMAINING +HOLDER\n"
                   "\"gpus and more\" +exclusive +0.1 +1?[0-9]s +[^\n]*\n"));
  EXPECT_THAT(Lock({"list", "--json", "gpu#"}),
              HasSubstr("\"mode\": \"shared\",\n    \"slot\": 1,"));
  EXPECT_EQ(Lock({"list", "--json", "none"}), "[]\n");
  Lock({"run", "-n", "--shared", "gpu#shared", "true"});
}

TEST_F(LockModesTest, BreakAsksFirstAndStopsTheHolderBeforeTheNextStarts) {
  const auto holder = Hold({"--ttl", "3s", "job"});
  EXPECT_THAT(Lock({"break", "job"}, 1), HasSubstr("not confirmed"));
  EXPECT_FALSE(holder->HasEnded());
  Process answered({"/bin/sh", "-c", "echo break | \"$0\" \"$@\"", TRIVET_TOOL,
                    "lock", "break", "--backend", backend_, "job"});
  EXPECT_EQ(answered.Status(), 0);
  EXPECT_THAT(answered.said(), HasSubstr("(broken)"));
  Lock({"run", "job", "true"});
  EXPECT_EQ(holder->Status(), 76);
  EXPECT_EQ(Lock({"break", "job"}), "job: free\n");
}

TEST_F(LockModesTest, BreakEndsOneSlotOrAll) {
  const auto first = Hold({"--ttl", "3s", "--limit", "1", "a#shared"});
  const auto second = Hold({"--ttl", "3s", "--limit", "2", "a#shared"});
  Lock({"break", "--yes", "--slot", "1", "a#shared"});
  EXPECT_EQ(second->Status(), 76);
  EXPECT_FALSE(first->HasEnded());
  const auto third = Hold({"--ttl", "3s", "--limit", "2", "a#shared"});
  Lock({"break", "--yes", "a#shared"});
  EXPECT_EQ(first->Status() + third->Status(), 2 * 76);
}

TEST_F(LockModesTest, EachMistakeIsNamedAndNothingRuns) {
  const std::vector<std::pair<Words, std::string>> mistakes = {
      {{"--limit", "0", "a#shared"}, "--limit 0: use a number from 1 to 64"},
      {{"--limit", "65", "a#shared"}, "--limit 65: use a number"},
      {{"--limit", "two", "a#shared"}, "--limit two: use a number"},
      {{"-s", "a"}, "use \"a#shared\""},
      {{"-s", "-x", "a#shared"}, "excludes"},
      {{"--limit", "2", "-x", "a#shared"}, "excludes"},
      {{"--once-per", "1h", "-s", "a#shared"}, "excludes"},
      {{"--once-per", "1h", "a#shared"}, "does not end in #shared"},
      {{"--once-per", "0", "a"}, "whole seconds from 1s"},
      {{"--once-per", "999ms", "a"}, "whole seconds from 1s"},
      {{"--once-per", "1w", "a"}, "ms, s, m, h or d"},
      {{"--at-most-every", "365d", "a"}, "whole seconds from 1s"},
      {{"--at-most-every", "1h", "--once-per", "1h", "a"}, "excludes"},
      {{"--at", "2027-01-04", "a"}, "--at requires --once-per"},
      {{"--once-per", "1d", "--at", "monday", "a"}, "use 2027-01-04T02:30:00Z"},
      {{"-E", "256", "a"}, "from 0 to 255"},
      {{"--until-success", "a"}, "requires --once-per"}};
  for (auto [words, message] : mistakes) {
    words.insert(words.begin(), "run");
    words.emplace_back("true");
    const auto process = Start(words);
    EXPECT_GT(process->Status(), 100);
    EXPECT_THAT(process->said(), HasSubstr(message));
  }
}

TEST_F(LockModesTest, BreakNamesTheSharedLockThatStatusShows) {
  const auto reader = Hold({"-s", "gpu#shared"});
  EXPECT_THAT(Lock({"break", "gpu"}),
              HasSubstr("gpu#shared\" is another lock, and is held"));
}

TEST_F(LockModesTest, AWaitingWriterAndAWaitingPermitLookDifferent) {
  const auto holder = Hold({"--limit", "1", "a#shared"});
  const auto shows = [&](const char* text) {
    return Eventually([&] {
      return absl::StrContains(Lock({"status", "a#shared"}), text);
    });
  };
  const auto permit = Start({"run", "--limit", "1", "a#shared", "true"});
  EXPECT_TRUE(shows("waiting in line"));
  const auto writer = Start({"run", "a#shared", "true"});
  EXPECT_TRUE(shows(absl::StrCat(":", writer->pid()).c_str()));
  EXPECT_THAT(Lock({"list"}), HasSubstr("waiting at the gate"));
  EXPECT_THAT(Lock({"list", "--json"}), HasSubstr("\"waits_at\": \"gate\""));
}

TEST_F(LockModesTest, TheHelpNamesTheLimitOfReaders) {
  EXPECT_THAT(Lock({"run", "--help"}),
              ::testing::ContainsRegex("--shared[^\n]*\n?[^\n]*64"));
}

TEST_F(LockModesTest, BreakSparesAWaitingWriter) {
  const auto reader = Hold({"--ttl", "15s", "-s", "a#shared"});
  const auto writer = Start({"run", "--ttl", "90s", "a#shared", "sh", "-c",
                             "echo began; exec sleep 1000"});
  const auto status = [&] { return Lock({"status", "a#shared"}); };
  const std::string unbroken_writer = absl::StrCat(":", writer->pid(), "\n");
  ASSERT_TRUE(
      Eventually([&] { return absl::StrContains(status(), unbroken_writer); }));
  Lock({"break", "--yes", "a#shared"});
  EXPECT_EQ(reader->Status(), 76);
  writer->AwaitSaying("began");
  EXPECT_THAT(Lock({"list", "--json"}), HasSubstr("\"broken\": false"));
}

}  // namespace
}  // namespace lock_modes_test
}  // namespace trivet

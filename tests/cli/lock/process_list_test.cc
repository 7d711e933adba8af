// SPDX-License-Identifier: Apache-2.0
//
// The process list shows no password that was passed to the tool.

#include <sys/types.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <iterator>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cli/lock/lock_run_fixture.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"

namespace trivet {
namespace process_list_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

std::string CommandLineOf(pid_t process) {
  std::ifstream file(absl::StrCat("/proc/", process, "/cmdline"));
  std::string line(std::istreambuf_iterator<char>(file), {});
  std::replace(line.begin(), line.end(), '\0', ' ');
  return line;
}

using ProcessListTest = LockRunTest;

TEST_F(ProcessListTest, NeitherTheToolNorItsGuardShowsAPassword) {
  // To the tool, this file's name looks like it has a password.
  const std::string url = "sqlite://" + folder_.Sub("password=s3cret");
  const std::string inner = "redis://:s3cret@host";
  Process run({TRIVET_TOOL, "lock", "run", "--backend", url, "job", "sh", "-c",
               "echo $PPID; echo \"$@\" ends; exec sleep 1000", "sh",
               "a:b@host", "--backend", inner, "--backend=" + inner});
  run.AwaitSaying(absl::StrCat("a:b@host --backend ", inner,
                               " --backend=", inner, " ends"));
  pid_t guard = 0;
  ASSERT_TRUE(
      absl::SimpleAtoi(run.said().substr(0, run.said().find('\n')), &guard));
  ASSERT_NE(guard, run.pid());
  for (const pid_t process : {run.pid(), guard}) {
    EXPECT_THAT(CommandLineOf(process),
                AllOf(HasSubstr("lock run --backend sqlite:..."),
                      HasSubstr("... job sh -c"), HasSubstr(" a:b@host "),
                      Not(HasSubstr("s3cret"))));
  }
  // Otherwise `kill -9 $(pidof trivet)` would leave the command's children.
  EXPECT_THAT(CommandLineOf(guard), ::testing::StartsWith("guard "));
}

#ifdef TRIVET_CLI_ALL_ON_POSTGRES
// Each command waits for a server that does not answer.
TEST_F(ProcessListTest, NoCommandShowsThePasswordOfItsUrl) {
  for (Words words : {Words{"lock", "status", "job", "--backend"},
                      Words{"txn", "list"}, Words{"shards", "status"}}) {
    std::atomic<bool> is_asked{false};
    const NonsenseServer silent(
        0,
        [&](auto*, int, auto) {
          is_asked = true;
          return std::string();
        },
        /*hangs_up=*/false);
    const std::string server = absl::StrCat("127.0.0.1:", silent.port());
    if (words[0] == "txn")
      words.push_back("postgres://" + server + "/a?password=s3cret");
    words.insert(words.begin(), TRIVET_TOOL);
    words.push_back("postgres://app:s3cret@" + server + "/shop");
    const Process tool(words);
    Eventually([&] { return is_asked.load(); });
    EXPECT_THAT(CommandLineOf(tool.pid()),
                AllOf(HasSubstr(" postgres:..."), Not(HasSubstr("s3cret"))));
  }
}
#endif

}  // namespace
}  // namespace process_list_test
}  // namespace trivet

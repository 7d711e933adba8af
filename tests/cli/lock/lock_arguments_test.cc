// SPDX-License-Identifier: Apache-2.0
//
// How `trivet lock` divides its command line, and which store it chooses.

#include <filesystem>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cli/lock/lock_run_fixture.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/process.h"

namespace trivet {
namespace lock_arguments_test {
namespace {

using ::testing::HasSubstr;

using LockArgumentsTest = LockToolTest;

TEST_F(LockArgumentsTest, EveryByteAfterTheFirstWordIsTheCommands) {
  const Words arguments = {R"([{"a":1,"b":2}])",
                           "[]",
                           "[0-9]",
                           "[[aabb]]",
                           "{}",
                           "",
                           "%%",
                           "++",
                           "-n",
                           "--",
                           "--ttl",
                           "--help",
                           "status",
                           "'x'"};
  for (Words words :
       {Words{"run", "job"}, Words{"run", "job", "--"},
        Words{"run", "--", "job"}, Words{"run", "job", "--ttl", "5s", "--"},
        Words{"run", "--ttl=5s", "job", "-n", "--grace", "1s"}}) {
    words.insert(words.end(), {"printf", "<%s>"});
    words.insert(words.end(), arguments.begin(), arguments.end());
    EXPECT_EQ(Lock(words), "<" + absl::StrJoin(arguments, "><") + ">");
  }
}

TEST_F(LockArgumentsTest, LockNamesAreLiteral) {
  for (const std::string name :
       {"[job]", "[a,b]", "[[aabb]]", "{}", "%%", "++", "status", "ring"}) {
    EXPECT_THAT(Lock({"run", name, TRIVET_TOOL, "lock", "status", "x", name}),
                HasSubstr("x: free\n" + name + ": held"));
  }
}

TEST_F(LockArgumentsTest, ABareNumberMeansSeconds) {
  EXPECT_EQ(Lock({"run", "--ttl", "30", "--wait", "9.5", "job", "true"}), "");
  EXPECT_THAT(Lock({"run", "--ttl", "36000000", "job", "true"}, 1),
              HasSubstr("10000h"));
  EXPECT_THAT(Lock({"run", "--ttl", "30x", "job", "true"}, 104),
              HasSubstr("--ttl 30x: use seconds"));
}

TEST_F(LockArgumentsTest, AShortWaitGetsAFreeLock) {
  EXPECT_EQ(Lock({"run", "--wait", "1us", "job", "true"}), "");
}

TEST_F(LockArgumentsTest, AnUnexpectedArgumentShowsNoPassword) {
  const std::string said =
      Lock({"status", "--backnd=redis://:SECRET@cache.test", "job"}, 109);
  EXPECT_THAT(said, HasSubstr("--backnd"));
  EXPECT_THAT(said, ::testing::Not(HasSubstr("SECRET")));
  EXPECT_THAT(Lock({"run", "--ttl", "--backend=redis://:SECRET@cache.test",
                    "job", "true"},
                   104),
              ::testing::Not(HasSubstr("SECRET")));
  EXPECT_THAT(Lock({"run", "redis://:SECRET@cache.test", "true"}, 105),
              HasSubstr("with --backend"));
  EXPECT_EQ(Lock({"run", "https://site.test/@page", "true"}), "");
}

#ifdef TRIVET_CLI_REDIS
TEST_F(LockArgumentsTest, VerboseShowsConnectionEvents) {
  const std::string url = "redis+unix://" + folder_.Sub("no-socket");
  EXPECT_THAT(Lock({"run", "-v", "-n", "--backend", url, "job", "true"}, 69),
              HasSubstr("cannot use the socket"));
}
#endif

#ifdef TRIVET_CLI_MYSQL
TEST_F(LockArgumentsTest, AWaitWithALimitOutlastsAServerThatIsDown) {
  const std::string url =
      "mysql://app@/shop?socket=" + folder_.Sub("no-socket");
  EXPECT_THAT(Lock({"run", "--backend", url, "job", "true"}, 69),
              HasSubstr("wait_for_server"));
  Process run({TRIVET_TOOL, "lock", "run", "--ttl", "1s", "--wait", "1h",
               "--backend", url, "job", "true"});
  run.AwaitSaying("; still waiting");
}
#endif

TEST_F(LockArgumentsTest, AllUsersShareOneStore) {
  Lock({"run", "--all-users", "job", "env", "HOME=" + folder_.Sub("other"),
        TRIVET_TOOL, "lock", "run", "--all-users", "-n", "job", "true"},
       75);
  const auto mode = [&](const std::string& name) {
    return static_cast<int>(
        std::filesystem::status(shared_ + name).permissions());
  };
  EXPECT_EQ(mode(""), 0755);
  for (const std::string suffix : {"", "-wal", "-shm", "-wait"}) {
    EXPECT_EQ(mode("/locks.db" + suffix), 0666) << suffix;
  }
  shared_ = folder_.Sub("no/such");
  EXPECT_THAT(Lock({"status", "--all-users", "job"}, 1),
              HasSubstr("run once: sudo"));
}

TEST_F(LockArgumentsTest, AMissingFolderEndsTheWaitAtOnce) {
  EXPECT_THAT(Lock({"run", "--backend", "sqlite://" + folder_.Sub("no/x.db"),
                    "job", "true"},
                   1),
              HasSubstr("/no\": No such file or directory"));
}

#ifdef TRIVET_CLI_REDIS
TEST_F(LockArgumentsTest, SafetyWarningsArePrinted) {
  const NonsenseServer unknown(
      0,
      [](auto*, int heard, auto) {
        return heard == 0
                   ? "$38\r\n\nrun_id:7\nmaxmemory_policy:some-policy\r\n"
                   : "*1\r\n:0\r\n";
      },
      /*hangs_up=*/false);
  const std::string url = absl::StrCat("redis://127.0.0.1:", unknown.port());
  EXPECT_THAT(Lock({"status", "--backend", url, "job"}),
              HasSubstr("warning: Redis at"));
  EXPECT_THAT(Lock({"run", "--backend", url + "?fence_retention=1h", "-n",
                    "job", "true"},
                   75),
              HasSubstr("warning: Redis at"));
  EXPECT_THAT(
      Lock({"run", "--backend", url + "?strict=true", "job", "true"}, 1),
      HasSubstr("some-policy"));
}
#endif

}  // namespace
}  // namespace lock_arguments_test
}  // namespace trivet

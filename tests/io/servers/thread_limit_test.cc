// SPDX-License-Identifier: Apache-2.0
//
// At any limit on threads, `trivet lock run` opens and destroys its Locks, and
// exits. Each case needs a process that has not used gRPC.

#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/cli/lock/lock_run.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/s3_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
namespace thread_limit_test {
namespace {

// Root has no limit. In a user namespace of its own, the user's other processes
// do not count.
bool LimitThreads(rlim_t count) {
  constexpr uid_t kNobody = 65534;
  const rlimit limit = {count, count};
  return (geteuid() != 0 || setuid(kNobody) == 0) &&
         unshare(CLONE_NEWUSER) == 0 && setrlimit(RLIMIT_NPROC, &limit) == 0;
}

// Returns the exit status, or -1 after a crash or a hang.
int RunWithThreads(const std::string& url, rlim_t count) {
  constexpr int kNoLimit = 99;
  cli::LockRun run;
  run.store.url = url;
  run.lock = absl::StrCat("job", count);
  run.command = {"/bin/true"};
  run.wait = absl::Seconds(1);
  const pid_t child = fork();
  if (child == 0)
    ExitChild(LimitThreads(count) ? cli::RunUnderLock(run) : kNoLimit);
  int status = 0;
  if (!Eventually([&] { return waitpid(child, &status, WNOHANG) != 0; })) {
    kill(child, SIGKILL);
    waitpid(child, &status, 0);
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

class ThreadLimitTest : public ::testing::Test {
 protected:
  void SetUp() override {
#ifdef __has_feature
#if __has_feature(thread_sanitizer)
    GTEST_SKIP() << "the sanitizer's own thread rules out a user namespace";
#endif
#endif
  }

  static void ExpectAnExitAtEachLimit(const std::string& url) {
    constexpr rlim_t kPlenty = 100;
    ASSERT_EQ(RunWithThreads(url, 1), cli::kLockError);
    int successes = 0;
    for (rlim_t count = 2; count < kPlenty && successes < 3; ++count) {
      const int status = RunWithThreads(url, count);
      ASSERT_THAT(status,
                  ::testing::AnyOf(0, cli::kLockError, cli::kLockUnavailable,
                                   cli::kLockTimedOut, cli::kCannotRun))
          << "with " << count << " threads";
      if (status == 0) ++successes;
    }
    EXPECT_EQ(successes, 3);
  }
};

TEST_F(ThreadLimitTest, OnEtcd) {
  const EtcdServer server;
  ExpectAnExitAtEachLimit(absl::StrCat("etcd://localhost:", server.ports()[0]));
}

// gRPC itself would abort the process.
TEST(DescriptorLimitTest, EtcdFailsToOpen) {
  EtcdOptions options;
  options.endpoints = {absl::StrCat("127.0.0.1:", FreePort())};
  EXPECT_TRUE(InChild([&] {
    const int first_free = dup(STDERR_FILENO);
    close(first_free);
    const rlim_t count = static_cast<rlim_t>(first_free) + 3;
    const rlimit limit = {count, count};
    return setrlimit(RLIMIT_NOFILE, &limit) == 0 &&
           absl::StrContains(EtcdLockBackend::Open(options).status().message(),
                             "limit on open files");
  }));
}

TEST_F(ThreadLimitTest, OnRedis) {
  const RedisServer server;
  ExpectAnExitAtEachLimit(absl::StrCat("redis://localhost:", server.port()));
}

TEST_F(ThreadLimitTest, OnZooKeeper) {
  const ZooKeeperServers server;
  ExpectAnExitAtEachLimit(absl::StrCat("zk://localhost:", server.port()));
}

TEST_F(ThreadLimitTest, OnPostgres) {
  const PostgresServer server;
  ExpectAnExitAtEachLimit(
      absl::StrCat("postgres://postgres@localhost:", server.port(),
                   "/postgres?sslmode=disable"));
}

TEST_F(ThreadLimitTest, OnMariaDb) {
  const MysqlServer server;
  ExpectAnExitAtEachLimit(server.Url());
}

// Kubernetes has the same threads.
TEST_F(ThreadLimitTest, OnS3) {
  const S3Server server;
  ExpectAnExitAtEachLimit(server.Url());
}

}  // namespace
}  // namespace thread_limit_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Foreign clients and we exclude each other, both ways.

#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/zookeeper/servers/zookeeper_test_support.h"
#include "tests/servers/queue_checks.h"
#include "tests/servers/server_process.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/lease_calls.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/adapters/zookeeper/zookeeper_lock_backend.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace zookeeper_foreign_test {
namespace {

constexpr absl::Duration kTtl = absl::Seconds(15);

using Words = std::vector<std::string>;

const Words& Kazoo() {
  static const auto* const words = new Words{
      "/usr/bin/python3", "tests/adapters/zookeeper/servers/kazoo_lock.py"};
  return *words;
}

// The source, which java compiles when it runs it.
const Words& Curator() {
  static const auto* const words = new Words{
      "/usr/bin/java", "-XX:TieredStopAtLevel=1", "-cp",
      "/usr/share/java/curator-recipes.jar:/usr/share/java/"
      "curator-framework.jar:/usr/share/java/curator-client.jar:/usr/share/"
      "java/zookeeper.jar:/usr/share/java/slf4j-nop.jar",
      "tests/adapters/zookeeper/servers/CuratorLock.java"};
  return *words;
}

class ZooKeeperForeignTest
    : public ::testing::TestWithParam<const Words& (*)()> {
 protected:
  // kazoo cannot go on when the lock's node is removed, as ours are when nobody
  // is in line: one that somebody else has made stays.
  ZooKeeperForeignTest() {
    const RawZooKeeper raw(servers_.port());
    for (const char* const path : {"/trivet", "/trivet/job"}) {
      EXPECT_EQ(zoo_create(raw.get(), path, "", 0, &ZOO_OPEN_ACL_UNSAFE,
                           ZOO_PERSISTENT, nullptr, 0),
                ZOK);
    }
  }

  // The foreign client, of the same lock.
  ServerProcess Foreign(const Words& command,
                        const std::string& lock = "job") const {
    Words words = GetParam()();
    words.insert(words.begin(), {"/usr/bin/env", "LC_ALL=C.UTF-8"});
    words.push_back(std::to_string(servers_.port()));
    words.push_back("/trivet/" + lock);
    words.insert(words.end(), command.begin(), command.end());
    return ServerProcess(words);
  }

  ZooKeeperServers servers_;
  const std::unique_ptr<ZooKeeperLockBackend> backend_ =
      Open(At(servers_.ports()));
  const std::unique_ptr<ThreadExecutor> executor_ =
      *ThreadExecutor::Create({2});
  const std::unique_ptr<LockClient> locks_ =
      *LockClient::Create(executor_.get(), backend_.get(), "us", {});
  const LeaseKey key_ = {"job", "lease", "host"};
};

TEST_P(ZooKeeperForeignTest, WhatTheyHoldWeAreRefused) {
  ServerProcess foreign = Foreign({"hold"});
  ASSERT_TRUE(foreign.Start("has it")) << foreign.said();
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), key_, kTtl)), 0U);
  foreign.Kill();
  EXPECT_NE(TokenOf(AcquireAtLast(backend_.get(), key_, kTtl)), 0U);
}

TEST_P(ZooKeeperForeignTest, WhatWeHoldTheyAreRefused) {
  absl::StatusOr<Lease> lease = locks_->Lock("job", kPatience);
  ASSERT_TRUE(lease.ok()) << lease.status();
  ServerProcess first = Foreign({"try"});
  EXPECT_TRUE(first.Start("is refused")) << first.said();
  EXPECT_TRUE(lease->Release().ok());
  ServerProcess second = Foreign({"try"});
  EXPECT_TRUE(second.Start("has it")) << second.said();
}

TEST_P(ZooKeeperForeignTest, ThePlainLayoutSharesAnyPath) {
  const std::string name = "user:m\u00fcller/50%/7";
  ZooKeeperOptions options = At(servers_.ports());
  options.layout = ZooKeeperLayout::kPlain;
  const auto plain = Open(options);
  ServerProcess holder = Foreign({"hold"}, name);
  ASSERT_TRUE(holder.Start("has it")) << holder.said();
  EXPECT_EQ(TokenOf(TryOnce(plain.get(), {name, "id", ""}, kTtl)), 0U);
  EXPECT_EQ(HeldLocks(plain.get(), ""), Words{name});
  holder.Kill();
  const auto locks =
      *LockClient::Create(executor_.get(), plain.get(), "us", {});
  const absl::StatusOr<Lease> lease = locks->Lock(name, kPatience);
  ASSERT_TRUE(lease.ok()) << lease.status();
  ServerProcess rival = Foreign({"try"}, name);
  EXPECT_TRUE(rival.Start("is refused")) << rival.said();
}

// A number that is read and written by all of them.
TEST_P(ZooKeeperForeignTest, TogetherWeCount) {
  constexpr int kTimes = 100;
  const TempDir folder;
  const std::string file = folder.Sub("number");
  std::ofstream(file) << 0;
  ServerProcess foreign = Foreign({"count", file, std::to_string(kTimes)});
  std::thread ours([&] {
    for (int i = 0; i < kTimes; ++i) {
      const absl::StatusOr<Lease> lease = locks_->Lock("job", kPatience);
      ASSERT_TRUE(lease.ok()) << lease.status();
      int number = -1;
      std::ifstream(file) >> number;
      std::ofstream(file) << number + 1;
    }
  });
  EXPECT_TRUE(foreign.Start("is done")) << foreign.said();
  ours.join();
  int number = 0;
  std::ifstream(file) >> number;
  EXPECT_EQ(number, 2 * kTimes);
}

INSTANTIATE_TEST_SUITE_P(Clients, ZooKeeperForeignTest,
                         ::testing::Values(&Kazoo, &Curator),
                         [](const auto& one) {
                           return one.index == 0 ? "Kazoo" : "Curator";
                         });

}  // namespace
}  // namespace zookeeper_foreign_test
}  // namespace trivet

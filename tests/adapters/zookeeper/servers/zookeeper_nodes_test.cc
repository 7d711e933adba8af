// SPDX-License-Identifier: Apache-2.0
//
// The nodes of locks on a real server: their paths, ACLs and removal.

#include <fstream>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/status.h"
#include "tests/adapters/zookeeper/servers/zookeeper_test_support.h"
#include "tests/servers/queue_checks.h"
#include "tests/servers/shared_server.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/zookeeper/zookeeper_fence.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace zookeeper_nodes_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr absl::Duration kLeaseTtl = absl::Seconds(30);

// It removes no container during a test.
struct LazyServer : ZooKeeperServers {
  LazyServer()
      : ZooKeeperServers(1, {"-Dznode.container.checkIntervalMs=3600000",
                             "enforceQuota=true"}) {}
};

class ZooKeeperNodesTest : public ::testing::Test {
 protected:
  ZooKeeperOptions Options(
      ZooKeeperLayout layout = ZooKeeperLayout::kTrivet) const {
    ZooKeeperOptions options = At(shared_.server().ports());
    options.base = base_;
    options.session_timeout = 2 * kLeaseTtl;
    options.layout = layout;
    return options;
  }
  ZooKeeperOptions Login(const std::string& password) const {
    ZooKeeperOptions options = Options();
    options.username = "app";
    options.password = password;
    return options;
  }
  static absl::Status Cycle(LockBackend* backend, const std::string& lock) {
    const Granted granted = Acquire(backend, {lock, "id", ""}, kLeaseTtl);
    if (!granted.ok()) return granted.status();
    EXPECT_TRUE(granted->has_value()) << lock;
    return Release(backend, {lock, "id", ""}).status();
  }

  SharedServer<LazyServer> shared_;
  const std::string base_ = "/" + shared_.name();
  const RawZooKeeper raw_{shared_.server().port()};
};

TEST_F(ZooKeeperNodesTest, AFreeLockGoesToOneOfACrowd) {
  CheckAFreeLockGoesToOneOfACrowd([&] { return Open(Options()); }, kLeaseTtl);
}

TEST_F(ZooKeeperNodesTest, PlainNamesCanNest) {
  const auto plain = Open(Options(ZooKeeperLayout::kPlain));
  CheckNestedNamesAreSeparateLocks(plain.get(), kLeaseTtl);
  CheckASharedLockWithASlash(plain.get());
  EXPECT_TRUE(absl::IsInvalidArgument(Cycle(plain.get(), "a//b")));
}

TEST_F(ZooKeeperNodesTest, NamesLeaveNothingButPersistentNodesStay) {
  raw_.Create(base_);
  raw_.Create(base_ + "/kazoo");
  for (const auto layout :
       {ZooKeeperLayout::kTrivet, ZooKeeperLayout::kPlain}) {
    const auto backend = Open(Options(layout));
    EXPECT_TRUE(Cycle(backend.get(), "kazoo").ok());
    for (int i = 0; i < 50; ++i)
      ASSERT_TRUE(Cycle(backend.get(), absl::StrCat("order/", i)).ok());
    EXPECT_TRUE(Eventually([&] { return raw_.ChildrenOf(base_).size() <= 1; }));
    EXPECT_THAT(raw_.ChildrenOf(base_), ElementsAre("kazoo"));
  }
}

TEST_F(ZooKeeperNodesTest, AContainersDataIsGolden) {
  const auto backend = Open(Options());
  EXPECT_NE(TokenOf(Acquire(backend.get(), {"job", "id", ""}, kLeaseTtl)), 0U);
  std::string golden;
  std::getline(std::ifstream("tests/golden/zookeeper_container_v1.txt"),
               golden);
  EXPECT_EQ(
      ZooKeeperFence::Open(Options()).value()->Read(base_ + "/job").value(),
      golden);
}

TEST_F(ZooKeeperNodesTest, LocksWorkThroughARollingChangeOfPassword) {
  const auto before = Open(Login("old"));
  const auto after = Open(Login("new"));
  const LeaseKey leader = {"leader", "id", "old host"};
  EXPECT_NE(TokenOf(Acquire(before.get(), leader, kLeaseTtl)), 0U);
  EXPECT_THAT(Cycle(after.get(), "order:0").ToString(), HasSubstr("cdrwa"));
  raw_.LogIn("app:old");
  raw_.LogIn("app:new");
  raw_.RestrictToLogins(base_);
  raw_.RestrictToLogins(base_ + "/leader");
  EXPECT_EQ(Cycle(before.get(), "order:1"), absl::OkStatus());
  EXPECT_EQ(Cycle(after.get(), "order:1"), absl::OkStatus());
  EXPECT_EQ(Cycle(after.get(), "order:2"), absl::OkStatus());
  EXPECT_EQ(Cycle(before.get(), "order:2"), absl::OkStatus());
  EXPECT_THAT(HeldLocks(after.get(), ""), ElementsAre("leader"));
  EXPECT_TRUE(
      absl::IsPermissionDenied(Cycle(Open(Login("wrong")).get(), "order:2")));

  const LeaseKey next = {"leader", "next", "new host"};
  EXPECT_EQ(TokenOf(Acquire(after.get(), next, kLeaseTtl)), 0U);
  Event hint;
  after->AwaitRelease(next, [&] { hint.Notify(); });
  EXPECT_EQ(TokenOf(Acquire(after.get(), next, kLeaseTtl)), 0U);
  EXPECT_TRUE(Release(before.get(), leader).ok());
  EXPECT_TRUE(hint.Wait());
  EXPECT_NE(TokenOf(Acquire(after.get(), next, kLeaseTtl)), 0U);

  for (const char* const password : {"old", "new"}) {
    EXPECT_EQ(
        ZooKeeperFence::Open(Login(password))
            .value()
            ->Write(base_ + "/fence", {0, 1},
                    {{base_ + "/a", password}, {base_ + "/a/b", password}}),
        absl::OkStatus());
  }
}

TEST_F(ZooKeeperNodesTest, AnOpenBaseDoesNotOpenTheLocksOfALogin) {
  raw_.Create(base_);
  const auto backend = Open(Login("secret"));
  EXPECT_NE(TokenOf(Acquire(backend.get(), {"job", "a", ""}, kLeaseTtl)), 0U);
  EXPECT_THAT(raw_.ChildrenOf(base_ + "/job"), IsEmpty());
  EXPECT_TRUE(absl::IsPermissionDenied(
      TryOnce(Open(Options()).get(), {"job", "b", ""}, kLeaseTtl).status()));
}

TEST_F(ZooKeeperNodesTest, ABaseThatMayNotBeCreatedEndsTheWait) {
  EXPECT_TRUE(Cycle(Open(Login("secret")).get(), "job").ok());
  ZooKeeperOptions options = Options();
  options.base += "/below";
  const absl::Status status = Cycle(Open(options).get(), "job");
  EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr(options.base));
}

TEST_F(ZooKeeperNodesTest, AnExceededQuotaIsNamedAndPasses) {
  raw_.Create(base_);
  const std::string quota = "/zookeeper/quota" + base_;
  raw_.Create(quota);
  raw_.Create(quota + "/zookeeper_limits",
              "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3");
  raw_.Create(quota + "/zookeeper_stats", "count=0,bytes=0");
  const auto backend = Open(Options());
  const LeaseKey key = {"job", "a", ""};
  EXPECT_NE(TokenOf(Acquire(backend.get(), key, kLeaseTtl)), 0U);
  const absl::Status status = Cycle(backend.get(), "other");
  EXPECT_THAT(status.ToString(), HasSubstr("quota"));
  EXPECT_FALSE(internal::IsPermanent(status));
  EXPECT_TRUE(Release(backend.get(), key).ok());
  EXPECT_EQ(Cycle(backend.get(), "job"), absl::OkStatus());
}

}  // namespace

}  // namespace zookeeper_nodes_test
}  // namespace trivet

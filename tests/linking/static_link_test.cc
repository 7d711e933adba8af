// SPDX-License-Identifier: Apache-2.0
//
// A Cluster beside locks on ZooKeeper and Redis, in a program that links every
// component statically.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/test_store.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/real_time.h"
#include "trivet/locks.h"
#include "trivet/server.h"

namespace trivet {
namespace {

class StaticLinkTest : public ::testing::Test {
 protected:
  void SetUp() override {
    NodeOptions setup;
    setup.net.listen = "127.0.0.1:0";
    setup.net.allow_plaintext = true;
    for (const char* const name : {"a", "b"}) {
      nodes_[name] = Node::Open(setup).value();
      embed::ClusterOptions options;
      options.host.name = name;
      options.host.work = embed::AddToRows;
      options.groups = embed::GroupRule::WholeKey();
      clusters_[name] =
          OpenCluster(*nodes_[name], std::make_shared<embed::TestStore>(),
                      options)
              .value();
    }
    for (const auto& [from, node] : nodes_) {
      const std::string to = from == "a" ? "b" : "a";
      node->transport()->SetPeer(to,
                                 AddressOf(nodes_[to]->transport()->port()));
    }
    // With the weight 0, each request on "a" crosses the network.
    ASSERT_EQ(clusters_["a"]
                  ->SetNodesAsync({1, {{"a", 0}, {"b", 1}}}, kPatience, kFuture)
                  .get(),
              absl::OkStatus());
    // A Redis that has restarted grants nothing until its old leases have
    // ended.
    LocksOptions options;
    options.client.lease.ttl = absl::Seconds(6);
    locks_.push_back(
        Locks::Open("zk://" + AddressOf(zookeeper_.port()), options).value());
    locks_.push_back(
        Locks::Open("redis://" + AddressOf(redis_.port()), options).value());
  }

  static std::string AddressOf(int port) {
    return absl::StrCat("127.0.0.1:", port);
  }

  // Adds 1 to a row of the cluster, and checks the sum.
  void Count() {
    const std::string next = absl::StrCat(++count_);
    const auto sums =
        clusters_["a"]
            ->CommitAsync(next, {{"x", "x 1"}}, kPatience, kFuture)
            .get();
    ASSERT_EQ(sums.status(), absl::OkStatus());
    EXPECT_EQ(sums->front(), next);
  }

  void CountUnderEachLock() {
    for (const std::unique_ptr<Locks>& store : locks_) {
      const auto lease = store->Lock(absl::StrCat("job-", count_), kPatience);
      ASSERT_EQ(lease.status(), absl::OkStatus());
      Count();
    }
  }

  ZooKeeperServers zookeeper_;
  RedisServer redis_;
  std::map<std::string, std::unique_ptr<Node>> nodes_;
  std::map<std::string, std::unique_ptr<embed::Cluster>> clusters_;
  std::vector<std::unique_ptr<Locks>> locks_;
  int count_ = 0;
};

TEST_F(StaticLinkTest, AClusterAndLocksOutliveRestartsOfTheLockServers) {
  CountUnderEachLock();
  for (int restart = 0; restart < 2; ++restart) {
    zookeeper_.Kill();
    redis_.Kill();
    for (const std::unique_ptr<Locks>& store : locks_)
      EXPECT_FALSE(store->Lock("unreachable", absl::Milliseconds(300)).ok());
    Count();
    zookeeper_.Start();
    redis_.Start();
    CountUnderEachLock();
  }
  for (const auto& [name, cluster] : clusters_)
    EXPECT_EQ(cluster->Health(), absl::OkStatus()) << name;
}

}  // namespace
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// What a refusal promises, also in the replay after a repair.

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/cluster/sim/sim_cluster.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::refusal_test {
namespace {

class ClusterRefusalTest : public ::testing::Test {
 protected:
  // An order charges `account_` on node "b", and is recorded on node "c".
  void Start() {
    world_.options.host.work = [this](Rows& rows, const std::string& work) {
      const bool fails = work == order_[0].work && !failure_.ok();
      return fails ? failure_ : RunListVerb(rows, work);
    };
    ASSERT_EQ(world_.SetNodes(1, "abc"), absl::OkStatus());
    account_ = world_.NewGroupOn('b');
    order_ = {AppendTo(account_, "charge"),
              AppendTo(world_.NewGroupOn('c'), "order")};
  }

  // Returns OK after a commit, and the handler's own error after a refusal.
  absl::Status Order(const std::string& key) {
    const absl::Status status =
        world_.Request('c', key, order_, absl::Seconds(2)).status();
    return absl::IsFailedPrecondition(status) ? RefusalOf(status) : status;
  }

  void Restart(bool replay_after_repair) {
    world_.options.host.storage.replay_after_repair = replay_after_repair;
    world_.host('b').PowerLoss();
    world_.Start("b");
  }

  static absl::Status NoFunds() { return absl::OutOfRangeError("no funds"); }
  void RefuseAndPayIn() {
    failure_ = NoFunds();
    EXPECT_EQ(Order("k"), NoFunds());
    failure_ = absl::OkStatus();
  }

  absl::Status failure_;
  std::string account_;
  std::vector<Part> order_;
  SimCluster world_;
};

// The first call waits on a node that is cut off. Its client gives up, is
// refused on another node, pays in, and tries again with a new key.
TEST_F(ClusterRefusalTest, N11_ANewKeyChargesOnce) {
  Start();
  world_.sim().Partition("a", "b");
  world_.sim().Partition("a", "c");
  const auto first = world_.BeginRequest('a', "k", order_);
  RefuseAndPayIn();
  EXPECT_EQ(Order("new"), absl::OkStatus());
  world_.sim().Heal();
  EXPECT_EQ(RefusalOf(world_.Await(first).status()), NoFunds());
  EXPECT_EQ(world_.Read('c', account_).value(), " charge");
}

TEST_F(ClusterRefusalTest, N11_TheReplayNeitherStoresNorFindsRefusals) {
  Start();
  RefuseAndPayIn();
  Restart(/*replay_after_repair=*/true);
  EXPECT_EQ(Order("k"), absl::OkStatus());
  failure_ = NoFunds();
  EXPECT_EQ(Order("during"), NoFunds());
  failure_ = absl::OkStatus();

  Restart(/*replay_after_repair=*/false);
  EXPECT_EQ(Order("during"), absl::OkStatus());
  EXPECT_EQ(Order("k"), absl::OkStatus());
  EXPECT_EQ(world_.Read('c', account_).value(), " charge charge");
}

TEST_F(ClusterRefusalTest, N11_ARefusalSurvivesAPowerCutAndAMove) {
  Start();
  order_.pop_back();
  RefuseAndPayIn();
  Restart(/*replay_after_repair=*/false);
  EXPECT_EQ(Order("k"), NoFunds());
  ASSERT_EQ(world_.SetNodes(2, "c"), absl::OkStatus());
  EXPECT_EQ(Order("k"), NoFunds());
}

TEST_F(ClusterRefusalTest, N11_TheKeyStaysFreeForOtherWork) {
  Start();
  RefuseAndPayIn();
  const Part other = AppendTo(account_, "less");
  EXPECT_EQ(world_.Request('c', "k", {other}).status(), absl::OkStatus());
  // The receipt of that commit takes precedence over the refusal.
  EXPECT_EQ(world_.Request('c', "k", {order_[0]}).status().code(),
            absl::StatusCode::kAlreadyExists);
}

TEST_F(ClusterRefusalTest, N11_ATemporaryErrorOrARefusedReadIsNotStored) {
  Start();
  failure_ = absl::UnavailableError("try again");
  EXPECT_EQ(Order("k").code(), absl::StatusCode::kDeadlineExceeded);
  const auto read = SimCluster::Begin<Cluster::Result>([&](auto done) {
    world_['c'].ReadAsync({account_, "!" + account_}, absl::Seconds(2), done);
  });
  EXPECT_TRUE(absl::IsFailedPrecondition(world_.Await(read).status()));
  failure_ = absl::OkStatus();
  EXPECT_EQ(Order("k"), absl::OkStatus());
}

TEST_F(ClusterRefusalTest, N11_ARefusalExpiresLikeAReceipt) {
  world_.options.host.storage.key_retention = absl::Seconds(5);
  Start();
  RefuseAndPayIn();
  world_.sim().RunFor(absl::Seconds(4));
  EXPECT_EQ(Order("k"), NoFunds());
  world_.sim().RunFor(absl::Seconds(10));
  EXPECT_EQ(Order("k"), absl::OkStatus());
}

}  // namespace
}  // namespace trivet::embed::refusal_test

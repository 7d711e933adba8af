// SPDX-License-Identifier: Apache-2.0
//
// RepairCluster keeps the fencing tokens of damaged lock nodes rising.

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/cluster/repair_test.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"

namespace trivet::embed::cluster {
namespace {

class ClusterRepairLocksTest : public ClusterRepairTest {
 protected:
  void BootstrapWithLocks() {
    Bootstrap();
    AwaitHealth();
  }
  void AwaitHealth() {
    for (const char node : {'a', 'b', 'c'})
      RunUntil([&] { return At(node).Health().ok(); });
  }

  // Takes and releases `lock`. Returns the token.
  uint64_t TokenOf(const std::string& lock) {
    Awaiter<absl::StatusOr<Lease>> lease;
    At('a').locks()->LockAsync(lock, kLong, lease.Done());
    const uint64_t token = Await(lease).value().fencing_token().value;
    highest_ = std::max(highest_, token);
    return token;
  }

  // Waits for the releases, so that no backup has a lease that must expire.
  void AwaitReleases() {
    Awaiter<absl::Status> stopped;
    At('a').StopAsync(kLong, stopped.Done());
    EXPECT_EQ(Await(stopped), absl::OkStatus());
    Start("a");
  }

  void ExpectHigherTokens() {
    const uint64_t before = highest_;
    Start("abc");
    AwaitHealth();
    EXPECT_GT(TokenOf("old"), before);
    EXPECT_GT(TokenOf("new"), before);
  }

  uint64_t highest_ = 0;
};

TEST_F(ClusterRepairLocksTest, R7_TheOnlyLockNodeNeedsTheHighestToken) {
  options.lock_nodes = {"c"};
  BootstrapWithLocks();
  TokenOf("old");
  AwaitReleases();
  const TestStore::Data backup = StoreOf('c').Copy();
  for (int i = 0; i < 3; ++i) TokenOf("old");
  Strike({{'c', backup}});
  ExpectRefusal("abc", "node \"c\" is the only lock node");

  repair_.highest_token = highest_;
  EXPECT_THAT(Repair("abc").ToString(), testing::HasSubstr("cron jobs"));
  ExpectHigherTokens();
}

TEST_F(ClusterRepairLocksTest, R7_AnotherNodesLossNeedsNoToken) {
  options.lock_nodes = {"b"};
  BootstrapWithLocks();
  const uint64_t token = TokenOf("old");
  AwaitReleases();
  Strike({{'c', {}}});
  Repair("abc");
  Start("abc");
  EXPECT_GT(TokenOf("old"), token);
}

TEST_F(ClusterRepairLocksTest, R7_ARestoredMinorityGetsTheHighestToken) {
  options.lock_nodes = {"a", "b", "c"};
  BootstrapWithLocks();
  const TestStore::Data backup = StoreOf('a').Copy();
  Close("c");
  const uint64_t token = TokenOf("lost");
  Strike({{'a', backup}});
  Repair("abc");

  // Only "b" has granted that token, and it must not be needed to exceed it.
  Start("abc");
  AwaitHealth();
  Close("b");
  EXPECT_GT(TokenOf("new"), token);
}

TEST_F(ClusterRepairLocksTest, R7_ALostMajorityNeedsTheHighestToken) {
  options.lock_nodes = {"a", "b", "c"};
  BootstrapWithLocks();
  const TestStore::Data backup = StoreOf('a').Copy();
  Close("c");
  TokenOf("lost");
  Strike({{'a', backup}, {'b', {}}});
  ExpectRefusal("abc", "2 of the 3 lock nodes are damaged");

  repair_.highest_token = highest_;
  Repair("abc");
  ExpectHigherTokens();
}

// Only "c" keeps the highest token, and the new list omits that node.
TEST_F(ClusterRepairLocksTest, R7_AnUnfinishedChangeNeedsTheHighestToken) {
  options.lock_nodes = {"a", "b", "c"};
  Start("abcd");
  Change(1, "abcd");
  Settle("abcd");
  AwaitHealth();
  Close("b");
  const uint64_t token = TokenOf("lost");
  Strike({{'a', {}}});
  options.lock_nodes = {"a", "b", "d"};
  ExpectRefusal("abcd", "the highest fencing token may be lost");

  repair_.highest_token = token;
  Repair("abcd");
  Start("abcd");
  AwaitHealth();
  EXPECT_GT(TokenOf("new"), token);
}

TEST_F(ClusterRepairLocksTest, TheHighestTokenMayBeZeroIfNoneIsChecked) {
  options.lock_nodes = {"a", "b", "c"};
  Bootstrap();
  Strike({{'a', {}}, {'b', {}}});
  ExpectRefusal("abc", "or to 0 if nothing checks your tokens");
  repair_.highest_token = 0;
  Repair("abc");
  AuditRepair("abc");
}

}  // namespace
}  // namespace trivet::embed::cluster

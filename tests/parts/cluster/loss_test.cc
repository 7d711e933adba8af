// SPDX-License-Identifier: Apache-2.0
//
// Lost and restored stores, repaired with ReadmitAsync while the nodes run.

#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/layout.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/stopped_host.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/txn/repair.h"

namespace trivet::embed::cluster {
namespace {

class ClusterLossTest : public ClusterTest {
 protected:
  void AcceptLosses(const std::string& nodes) {
    for (const char node : nodes) {
      if (!absl::IsDataLoss(At(node).Health())) continue;
      Close({node});
      EXPECT_TRUE(
          AcceptLoss(StoppedHost::Open(&StoreOf(node), {node}).value()->roles())
              .ok());
      Start({node});
    }
  }

  void Readmit(const std::set<std::string>& damaged, char via,
               const std::string& nodes) {
    Start(nodes);
    RunUntil([&] {
      AcceptLosses(nodes);
      Awaiter<absl::Status> result;
      At(via).ReadmitAsync(damaged, 2 * kShort, result.Done());
      return Await(result).ok();
    });
    RunUntil([&] {
      AcceptLosses(nodes);
      return At(via).Status().stage == Stage::kSteady;
    });
  }
};

TEST_F(ClusterLossTest, ABackupFromBeforeAChangeOverwritesNothing) {
  Found();
  const std::string row = Moving('c', 'd');
  Count(row);
  Audit("abc");
  const TestStore::Data backup = StoreOf('c').Copy();
  Change(2, "abcd");
  Count(row);
  Audit("abcd");
  Close("c");
  StoreOf('c').Restore(MarkedAsBackup(backup));
  ASSERT_EQ(StoppedHost::Open(&StoreOf('c'), "c").value()->AcceptBackup(),
            absl::OkStatus());
  Start("c");
  RunUntil([this] { return absl::IsDataLoss(At('c').Health()); });
  AcceptLosses("c");
  EXPECT_FALSE(Set(2, "abcd", 'c', kShort).ok());
  Readmit({"c"}, 'b', "abcd");
  Change(3, "abcde");
  Audit("abcde");
}

TEST_F(ClusterLossTest, AnEmptiedNewNodeGetsAllCopiesAgain) {
  Found();
  CopyHalf();
  Restore('d', {});
  drops_ = nullptr;
  Change(2, "abcd");
  Audit("abcd");
}

TEST_F(ClusterLossTest, ARestoredNewNodeGetsAllCopiesAgain) {
  Found();
  CopyHalf();
  const TestStore::Data backup = StoreOf('d').Copy();
  const std::string row = Moving('c', 'd');
  Count(row, 'c');
  RunUntil([&] { return EntriesOf('c', Table::kMark).empty(); });
  Restore('d', backup);
  Count(Moving('c', 'd'));
  drops_ = nullptr;
  Change(2, "abcd");
  Audit("abcd");
}

TEST_F(ClusterLossTest, EmptiedMembersServeNothingUntilAllAreReadmitted) {
  Found();
  Change(2, "abCD");
  Audit("abcd");
  Restore('c', {});
  Restore('d', {});
  Begin(2, "abCD", 'c');
  Begin(3, "ab");
  AwaitWait(3, "use RepairCluster");
  EXPECT_THAT(At('c').Health(), Says("not a member"));
  Awaiter<absl::Status> only_one;
  At('b').ReadmitAsync({"c"}, 5 * kShort, only_one.Done());
  EXPECT_THAT(Await(only_one), Says("DEADLINE_EXCEEDED"));
  Readmit({"c", "d"}, 'a', "abcd");
  Change(3, "ab");
  Audit("ab");
}

TEST_F(ClusterLossTest, AMemberThatIsLostDuringAChangeLosesOnlyItsOwnRows) {
  Found();
  CopyHalf();
  Restore('c', {});
  drops_ = nullptr;
  Readmit({"c"}, 'a', "abcd");
  Change(3, "abd");
  const HashRing before = RingFor("abc");
  for (const auto& [key, first] : std::exchange(history_, {})) {
    if (before.Lookup(first.parts[0].group).id == "c")
      model_.erase(first.parts[0].group);
  }
  Audit("abd");
}

}  // namespace
}  // namespace trivet::embed::cluster

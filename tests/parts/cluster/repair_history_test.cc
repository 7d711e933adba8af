// SPDX-License-Identifier: Apache-2.0
//
// RepairCluster after random histories of load, crashes, changes of nodes and
// backups, in which any number of stores are lost or restored.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "tests/parts/cluster/repair_test.h"
#include "tests/parts/embed/test_store.h"
#include "trivet/parts/cluster/repair_cluster.h"

namespace trivet::embed::cluster {
namespace {

class ClusterRepairHistoryTest : public ClusterRepairTest,
                                 public testing::WithParamInterface<uint64_t> {
 protected:
  size_t Draw(size_t count) { return random_.Next() % count; }
  char AnyMember() { return members_[Draw(members_.size())]; }

  // Returns while the transfers are at a random stage.
  void BeginLoad() {
    for (int i = 0; i < 6; ++i) {
      Launch(NewTransfer(RowOn("abc"[Draw(3)]), RowOn("abc"[Draw(3)])),
             AnyMember());
    }
    const size_t end = SyncsOf(members_) + Draw(12);
    RunUntil([&] { return running_ == 0 || SyncsOf(members_) >= end; });
  }

  void LiveOneRound() {
    BeginLoad();
    for (const char node : members_) {
      if (Draw(3) == 0) backups_[node] = StoreOf(node).Copy();
    }
    if (Draw(2) == 0) Start({AnyMember()});
    Settle(members_);
    if (Draw(3) > 0) return;
    const std::vector<std::string> lists = {"abc", "abcd", "acd", "ab"};
    members_ = lists[Draw(lists.size())];
    Change(++list_number_, members_);
    Settle(members_);
  }

  // The first member always has a backup, so that some store has a table.
  void StrikeSomeNodes() {
    Disks replaced;
    for (const char node : members_) {
      if (Draw(2) == 0) continue;
      const bool is_emptied = node != 'a' && Draw(4) == 0;
      replaced[node] = is_emptied ? TestStore::Data() : backups_[node];
    }
    if (replaced.empty()) replaced['a'] = backups_['a'];
    Strike(replaced);
  }

  std::string RepairedMembers() {
    const std::string key = KeyOf(Table::kNodes);
    const NodeTable table =
        Unseal<NodeTable>(StoreOf('a').Copy()[key], key).value_or(NodeTable());
    std::string members;
    for (const auto& [node, weight] : table.members) members += node;
    return members;
  }

  internal::SplitMix64 random_{GetParam()};
  std::string members_ = "abc";
  uint64_t list_number_ = 1;
  Disks backups_;
};

TEST_P(ClusterRepairHistoryTest, ARepairKeepsAllThatHasSurvived) {
  Bootstrap();
  backups_ = DisksOf("abc");
  for (int round = 0; round < 5; ++round) LiveOneRound();
  BeginLoad();
  Strike({});
  EXPECT_EQ(CallRepair("abcd").status(), absl::OkStatus()) << "a false alarm";
  StrikeSomeNodes();

  repair_.may_delete_copies = true;
  const ClusterRepairReport report = Repair("abcd");
  const std::string members = RepairedMembers();
  for (const Transfer& transfer : transfers_) {
    if (PartsOf(transfer, members) != 1) continue;
    EXPECT_FALSE(report.losses.empty()) << transfer.key << " is incomplete";
  }
  AuditRepair(members);
}

INSTANTIATE_TEST_SUITE_P(, ClusterRepairHistoryTest,
                         testing::Range<uint64_t>(1, 21));

}  // namespace
}  // namespace trivet::embed::cluster

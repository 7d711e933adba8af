// SPDX-License-Identifier: Apache-2.0
//
// The stores and arguments with which RepairCluster changes nothing.

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/layout.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/cluster/repair_test.h"
#include "tests/parts/embed/test_store.h"
#include "trivet/parts/cluster/repair_cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet::embed::cluster {
namespace {

class ClusterRepairRefusalTest : public ClusterRepairTest {
 protected:
  void SetUp() override {
    Bootstrap();
    backups_ = DisksOf("abc");
    PayMany();
    Strike({{'c', {}}});
  }

  Disks backups_;
};

TEST_F(ClusterRepairRefusalTest, AStoreIsMissing) {
  ExpectRefusal("ac", "the store of node \"b\" is missing");
  ExpectRefusal("c", "none of the stores belongs to a cluster");
}

TEST_F(ClusterRepairRefusalTest, TwoFoldersAreSwapped) {
  StoreOf('a').Restore(survived_['b']);
  StoreOf('b').Restore(survived_['a']);
  ExpectRefusal("abc", "the store of node \"a\": it belongs to node \"b\"");
}

TEST_F(ClusterRepairRefusalTest, AStoreIsOfAnotherCluster) {
  Start("c");
  Change(1, "c", 'c');
  Close("c");
  ExpectRefusal("abc", "belong to different clusters");
}

TEST_F(ClusterRepairRefusalTest, AStoreIsOfAnotherProgram) {
  StoreOf('c').Restore(ManyRows(20));
  ExpectRefusal("abc", "may have the last copy of row");
  StoreOf('c').Restore({{KeyOf(Table::kFormat), kReplicasLayoutVersion}});
  ExpectRefusal("abc", "belongs to embed::ReplicatedRows");
  StoreOf('c').Restore({{KeyOf(Table::kFormat), "99"}});
  ExpectRefusal("abc", "use a newer trivet", absl::StatusCode::kUnimplemented);
}

TEST_F(ClusterRepairRefusalTest, AnEntryIsDamaged) {
  Write('b', KeyOf(Table::kNodes), "garbage");
  ExpectRefusal("abc", "the store of node \"b\"", absl::StatusCode::kDataLoss);
}

TEST_F(ClusterRepairRefusalTest, R4_AnEmptyStoreIsNotNamedAsDamaged) {
  StoreOf('b').Restore({});
  ExpectRefusal("abc", "the store of node \"b\" is empty");
}

TEST_F(ClusterRepairRefusalTest, R6_ABackupIsNotNamedAsDamaged) {
  StoreOf('b').Restore(backups_['b']);
  ExpectRefusal("abc", "the store of node \"b\" lacks");
}

TEST_F(ClusterRepairRefusalTest, ACheckNamesTheDamagedNode) {
  StoreOf('c').Restore(backups_['c']);
  repair_.damaged.clear();
  ExpectRefusal("abc", "the store of node \"c\" lacks");
}

TEST_F(ClusterRepairRefusalTest, TheOptionsAreNotThoseOfTheCluster) {
  options.lock_nodes = {"d"};
  ExpectRefusal("abc", "lock node \"d\" is not in the cluster");
  groups_ = GroupRule::WholeKey();
  ExpectRefusal("abc", "the cluster's rule is HashTag()");
}

TEST_F(ClusterRepairRefusalTest, AnArgumentIsInvalid) {
  constexpr auto kInvalid = absl::StatusCode::kInvalidArgument;
  const auto with = [&](const std::map<std::string, KeyValueStore*>& stores) {
    return RepairCluster(stores, {options, groups_, ring_}, {}).status();
  };
  EXPECT_THAT(with({{"a", nullptr}}), Says("is null"));
  EXPECT_THAT(with({{"", &StoreOf('a')}}), Says("a node's name"));
  EXPECT_THAT(with({{"a", &StoreOf('a')}, {"b", &StoreOf('a')}}),
              Says("have the same store"));
  ExpectRefusal("", "stores is empty", kInvalid);
  ExpectRefusal("ab", "the damaged node \"c\" has no store", kInvalid);
  groups_ = GroupRule();
  ExpectRefusal("abc", "groups", kInvalid);
  options.lock_nodes = {"c"};
  repair_.highest_token = uint64_t{1} << 48;
  ExpectRefusal("abc", "it must be at most", kInvalid);
}

}  // namespace
}  // namespace trivet::embed::cluster

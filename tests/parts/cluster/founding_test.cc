// SPDX-License-Identifier: Apache-2.0
//
// The founding of a cluster, and the adoption of existing data.

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/embed/stopped_host.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::cluster {
namespace {

class ClusterFoundingTest : public ClusterTest {
 protected:
  // Runs requests on Hosts that place their rows by the default ring.
  void RunHosts() {
    ring_.reset();
    const HashRing ring = RingFor("abc");
    Hosts hosts;
    hosts.options.work = RunVerb;
    hosts.OpenAll();
    for (size_t i = 0; i < 20; ++i) {
      const std::string row = absl::StrCat("old", i);
      history_[row] = {{{row, "+" + row}}, {CountInModel(row)}};
      EXPECT_EQ(
          hosts.Run({"abc"[i % 3]}, row, {{ring.Lookup(row).id, "+" + row}}),
          "1;");
    }
    TakeStoresOf(hosts);  // The last branch is in doubt.
  }

  void TakeStoresOf(Hosts& hosts) {
    for (const char* node : {"a", "b", "c"}) {
      hosts.CutPower(node);
      store(node).Restore(hosts.store(node).Copy());
    }
  }
};

TEST_F(ClusterFoundingTest, AllNodesMayPassTheirListAtOnce) {
  uint64_t number = 0;
  for (const std::string nodes : {"abc", "abcde"}) {
    ++number;
    Start(nodes);
    std::vector<Awaiter<absl::Status>> calls;
    calls.reserve(nodes.size());
    for (const char node : nodes) calls.push_back(Begin(number, nodes, node));
    for (auto& call : calls) EXPECT_EQ(Await(call), absl::OkStatus());
    CountMany();
    Audit(nodes);
  }
}

TEST_F(ClusterFoundingTest, AnEmptyClusterGetsTheEvenRingAndKeepsIt) {
  ring_.reset();
  Start("ab");
  Change(1, "ab");
  ring_.emplace();
  Start("a");
  ring_.emplace().placement = Placement::kEven;
  const HashRing even = RingFor("ab");
  for (const auto& [row, value] : ManyRows(50))
    EXPECT_EQ(At('a').OwnerOf(row), even.Lookup(row).id);
}

TEST_F(ClusterFoundingTest, OneServersRowsSpreadOverTheFirstList) {
  Plant("b", ManyRows(100));
  for (const char node : {'a', 'b', 'c'})
    Write(node, "own/id", std::string{node});
  Found();
  Audit("abc");
  Change(2, "de");
  Audit("de");
  for (const char node : {'a', 'b', 'c'})
    EXPECT_EQ(StoreOf(node).Copy()["own/id"], std::string{node});
}

TEST_F(ClusterFoundingTest, UndeclaredEntriesStopTheFoundingUntilTheyAreLocal) {
  for (const char node : {'a', 'b', 'c'})
    Write(node, "node_id", std::string{node});
  Start("abc");
  Begin(1, "abc");
  AwaitWait(1, "it has row \"node_id\"");
  Close("a");
  options.name = "a";
  EXPECT_TRUE(Host::Open(&StoreOf('a'), options).ok());
  groups_.local_prefixes.insert("node_id");
  Found();
  Change(2, "be");
  for (const char node : {'a', 'b', 'c'})
    EXPECT_EQ(StoreOf(node).Copy()["node_id"], std::string{node});
}

TEST_F(ClusterFoundingTest, TheKeysOfHostsOutlastAChange) {
  RunHosts();
  Start("abcde");
  Change(1, "abc");
  Audit("abc");
  for (const char node : {'a', 'b', 'c'}) SetClock(node, absl::Hours(20));
  Change(2, "e");
  Change(3, "ad", 'e');
  for (const auto& [key, first] : std::exchange(history_, {})) {
    const Cluster::Results again = Request(key, first.parts);
    EXPECT_TRUE(again == Cluster::Results(first.results) ||
                absl::IsAlreadyExists(again.status()));
  }
  Audit("ad");
  SetClock('d', absl::Hours(5));
  EXPECT_TRUE(
      RunUntil([this] { return EntriesOf('d', Table::kReceipt).empty(); }));
}

TEST_F(ClusterFoundingTest, TheRefusalOfAHostOutlastsAChange) {
  Hosts hosts;
  hosts.options.work = [](Rows&, const std::string&) {
    return absl::NotFoundError("closed");
  };
  hosts.OpenAll();
  EXPECT_THAT(hosts.Run("a", "k", {{"a", "+row"}}),
              testing::StartsWith("FAILED_PRECONDITION"));
  TakeStoresOf(hosts);
  Start("ab");
  Change(1, "a");
  EXPECT_EQ(RefusalOf(Request("k", {{"row", "+row"}}).status()),
            absl::NotFoundError("closed"));
  Change(2, "b");
  EXPECT_THAT(Request("k", {{"row", "+row"}}, 'b').status(),
              Says("ALREADY_EXISTS"));
}

TEST_F(ClusterFoundingTest, TheFirstListMustHaveEachHost) {
  RunHosts();
  Start("abc");
  EXPECT_THAT(Set(1, "ab"), Says("has worked with node \"c\""));
}

TEST_F(ClusterFoundingTest, AHostTakesNeitherItsStoreNorItsMessages) {
  Found();
  Hosts hosts;
  hosts.OpenAll();
  drops_ = [&](const std::string&, const Frame& frame) {
    EXPECT_FALSE(frame.to == "b" && hosts["b"].Deliver(Seal(frame)));
    return false;
  };
  Count(Moving('b', 'b'));
  EXPECT_THAT(hosts.warnings.Text(),
              testing::HasSubstr("is an embed::Cluster"));
  EXPECT_FALSE(
      At('a').Deliver(Seal(Frame{Frame::kToParticipant, 0, "b", "a", ""})));
  Close("a");
  options.name = "a";
  EXPECT_TRUE(StoppedHost::Open(&StoreOf('a'), "a").ok());
  EXPECT_THAT(Host::Open(&StoreOf('a'), options).status(),
              Says("open it with embed::Cluster"));
  EXPECT_THAT(Storage::Open(&StoreOf('a')).status(),
              Says("open it with embed::Cluster"));
}

TEST_F(ClusterFoundingTest, AnotherRuleIsRefused) {
  Found();
  groups_ = GroupRule::FirstFields(1, '/');
  Start("d");
  EXPECT_THAT(Set(2, "abcd"), Says("FirstFields(1, \"/\") on node \"d\""));
  EXPECT_THAT(Set(2, "abcd", 'd'), Says("the cluster's rule is HashTag()"));
  Close("a");
  EXPECT_THAT(Open('a'), Says("cannot change"));
}

TEST_F(ClusterFoundingTest, NewNodesFoundNoSecondCluster) {
  Found();
  auto on_new_node = Begin(2, "de", 'd');
  AwaitWait(2, "only version 1 of the list bootstraps", 'd');
  Change(2, "de");
  EXPECT_EQ(Await(on_new_node), absl::OkStatus());
  Audit("de");
}

TEST_F(ClusterFoundingTest, ANodeWithAClusterOrRowsCannotJoin) {
  Write('e', "zebra", "1");
  Found();
  Change(1, "d", 'd');
  EXPECT_THAT(Set(2, "abcd"), Says("node \"d\" belongs to another cluster"));
  EXPECT_THAT(Set(2, "abce"), Says("already has the row \"zebra\""));
  Restore('d', {});
  EXPECT_THAT(Set(1, "abcd", 'd'), Says("a higher number"));
  Change(2, "abcd");
  Audit("abcd");
}

TEST_F(ClusterFoundingTest, AStoreThatScansOnlyOnePrefixIsRefused) {
  struct ByPrefix : TestStore {
    absl::StatusOr<Entries> Scan(const std::string& first,
                                 const std::string& end,
                                 size_t limit) override {
      return first[0] == end[0] ? TestStore::Scan(first, end, limit)
                                : Entries();
    }
  } by_prefix;
  options.name = "a";
  EXPECT_TRUE(Host::Open(&by_prefix, options).ok());
  EXPECT_THAT(Cluster::Open(&by_prefix, {options, groups_, ring_}).status(),
              Says("total_order_seek"));
}

}  // namespace
}  // namespace trivet::embed::cluster

// SPDX-License-Identifier: Apache-2.0
//
// The code that src/manual/ring/route-keys.md shows.

#include <array>
#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "gtest/gtest.h"
#include "trivet/ring.h"

namespace trivet {
namespace ring_guide_test {
namespace {

using KeysByNode = std::map<std::string, std::set<std::string>>;

absl::StatusOr<HashRing> BuildCacheRing() {
  // [build]
  const absl::StatusOr<HashRing> built = HashRing::Builder()
                                             .Add("cache-1", 1, "east")
                                             .Add("cache-2", 2, "east")
                                             .Add("cache-3", 1, "west")
                                             .Build();
  if (!built.ok()) return built.status();
  const HashRing& ring = *built;
  // [/build]
  return ring;
}

// Stores 1000 keys, each on `replicas` nodes.
KeysByNode StoreKeys(const HashRing& ring, unsigned replicas) {
  KeysByNode stored;
  std::vector<const RingNode*> buffer(replicas);
  for (int i = 0; i < 1000; ++i) {
    const std::string key = absl::StrCat("user:", i);
    for (const RingNode* node : ring.PreferZones(key, absl::MakeSpan(buffer))) {
      stored[node->id].insert(key);
    }
  }
  return stored;
}

void CopyKeys(const HashRing& ring, const std::vector<RangeTransfer>& plan,
              KeysByNode& stored) {
  // [copy]
  // Each node's keys, sorted by token, so that a range takes a binary search.
  std::map<std::string, std::multimap<Token, std::string>> sorted;
  for (const auto& [node, keys] : stored) {
    for (const auto& key : keys) sorted[node].emplace(ring.TokenOf(key), key);
  }
  for (const auto& [range, from, to] : plan) {
    const auto& keys = sorted[from];
    auto at = keys.upper_bound(range.after);
    for (size_t left = keys.size(); left > 0; --left, ++at) {
      if (at == keys.end()) at = keys.begin();  // A range may wrap past zero.
      if (!range.Contains(at->first)) break;
      stored[to].insert(at->second);
    }
  }
  // [/copy]
}

TEST(RingGuide, TheEvenPlacementTakesLargeWeights) {
  // [even]
  HashRingOptions options;
  options.placement = Placement::kEven;
  HashRing::Builder builder(options);
  builder.Add("cache-1", 16384).Add("cache-2", 49152);  // Their megabytes.
  // [/even]
  EXPECT_NEAR(builder.Build().value().Shares()[0], 0.25, 0.001);
}

TEST(RingGuide, RoutesKeysAndSkipsUnhealthyNodes) {
  const HashRing ring = BuildCacheRing().value();
  // [lookup]
  const RingNode& owner = ring.Lookup("user:42");
  // [/lookup]
  EXPECT_EQ(owner.id, "cache-2");

  const std::set<std::string> down = {owner.id};
  // [healthy]
  const RingNode* healthy = ring.FirstWhere(
      "user:42",
      [&](const RingNode& node) { return down.count(node.id) == 0; });
  // [/healthy]
  ASSERT_NE(healthy, nullptr);
  EXPECT_EQ(healthy->id, "cache-1");
}

TEST(RingGuide, NewNodeReceivesExactlyItsKeys) {
  const HashRing ring = BuildCacheRing().value();
  // [add]
  const HashRing next =
      HashRing::Builder(ring).Add("cache-4", 1, "west").Build().value();
  const std::vector<RangeTransfer> plan = Diff(ring, next);
  // [/add]
  KeysByNode stored = StoreKeys(ring, 1);
  KeysByNode expected = stored;
  expected["cache-4"] = StoreKeys(next, 1).at("cache-4");
  CopyKeys(ring, plan, stored);
  EXPECT_EQ(stored, expected);
  EXPECT_NEAR(next.Shares().back(), 0.2, 0.04);
}

TEST(RingGuide, ReplicasAreInDifferentZones) {
  const HashRing ring = BuildCacheRing().value();
  // [replicas]
  std::array<const RingNode*, 2> buffer = {};
  const HashRing::NodeSpan replicas =
      ring.PreferZones("user:42", absl::MakeSpan(buffer));
  // [/replicas]
  ASSERT_EQ(replicas.size(), 2U);
  EXPECT_EQ(replicas[0], &ring.Lookup("user:42"));
  EXPECT_NE(replicas[0]->zone, replicas[1]->zone);
}

TEST(RingGuide, SurvivorsRestoreLostReplicas) {
  const HashRing ring = BuildCacheRing().value();
  // [repair]
  const HashRing smaller =
      HashRing::Builder(ring).Remove("cache-2").Build().value();
  const std::vector<RangeTransfer> repairs =
      Diff(ring, smaller, 2, ReplicaPolicy::kPreferZones);
  // [/repair]
  KeysByNode stored = StoreKeys(ring, 2);
  stored.erase("cache-2");
  CopyKeys(ring, repairs, stored);
  EXPECT_EQ(stored, StoreKeys(smaller, 2));
}

TEST(RingGuide, ReaderSeesUpdateFromAnotherThread) {
  const HashRing ring = BuildCacheRing().value();
  // [read]
  SharedRing shared(ring);
  SharedRing::Reader reader(shared);  // Keep one per thread.
  const std::string owner_id = reader.get().Lookup("user:42").id;
  // [/read]
  std::thread([&shared] {
    // [update]
    const absl::Status status = shared.Update([](const HashRing& current) {
      return HashRing::Builder(current).Remove("cache-2").Build();
    });
    // [/update]
    EXPECT_TRUE(status.ok()) << status;
  }).join();
  EXPECT_EQ(reader.get().Lookup("user:42").id, "cache-1");
  EXPECT_EQ(owner_id, "cache-2");
}

HashRing TenCaches() {
  HashRing::Builder builder;
  for (int i = 0; i < 10; ++i) builder.Add(absl::StrCat("cache-", i));
  return builder.Build().value();
}

TEST(RingGuide, BoundedLoadSpreadsAHotKey) {
  const HashRing ring = BuildCacheRing().value();
  std::string target;
  const auto send_request = [&target](const std::string& id) { target = id; };
  // [bounded]
  BoundedLoad load = BoundedLoad::Create(ring, /*epsilon=*/0.25).value();
  BoundedLoad::Unit unit = load.Assign("user:42");
  send_request(unit.id());
  load.Finish(std::move(unit));  // When the request has completed.
  // [/bounded]
  EXPECT_EQ(target, ring.Lookup("user:42").id);
  EXPECT_EQ(load.TotalLoad(), 0U);

  // The capacity of the owner, with half of the weight, is 1.25 x 80 / 2.
  for (int i = 0; i < 80; ++i) load.Assign("user:42");
  const NodeIndex owner = ring.LookupIndex("user:42");
  EXPECT_EQ(load.LoadOf(owner), 50U);
}

// The oldest request finishes first.
double PercentThatMissTheirOwner(double epsilon, size_t in_flight) {
  const HashRing ring = TenCaches();
  BoundedLoad load = BoundedLoad::Create(ring, epsilon).value();
  std::deque<BoundedLoad::Unit> units;
  int missed = 0;
  for (int i = 0; i < 10000; ++i) {
    const std::string key = absl::StrCat("user:", i);
    units.push_back(load.Assign(key));
    if (units.back().id() != ring.Lookup(key).id) ++missed;
    if (units.size() < in_flight) continue;
    load.Finish(std::move(units.front()));
    units.pop_front();
  }
  return missed / 100.0;
}

TEST(RingGuide, ASmallEpsilonCostsLocalityAtLowLoad) {
  const struct {
    size_t in_flight;
    double with_one;
    double with_a_quarter;
  } rows[] = {{4, 30, 30}, {8, 14, 70}, {32, 2, 40}, {256, 0, 4}};
  for (const auto& row : rows) {
    SCOPED_TRACE(row.in_flight);
    EXPECT_NEAR(PercentThatMissTheirOwner(1, row.in_flight), row.with_one, 0.5);
    EXPECT_NEAR(PercentThatMissTheirOwner(0.25, row.in_flight),
                row.with_a_quarter, 0.5);
  }
}

absl::Status UseHealthyNodes(const HashRing& ring,
                             const std::set<std::string>& down,
                             BoundedLoad& load) {
  // [skip_down]
  HashRing::Builder builder(ring);
  for (const RingNode& node : ring.nodes()) {
    if (down.count(node.id) > 0) builder.Remove(node.id);
  }
  const absl::StatusOr<HashRing> healthy = builder.Build();
  if (!healthy.ok()) return healthy.status();  // Every node is down.
  load.SetRing(*healthy);
  // [/skip_down]
  return absl::OkStatus();
}

TEST(RingGuide, BoundedLoadSkipsANodeWhileItIsDown) {
  const HashRing ring = TenCaches();
  BoundedLoad load = BoundedLoad::Create(ring, 1).value();
  BoundedLoad::Unit failed = load.Assign("hot");
  const std::string dead = failed.id();
  ASSERT_TRUE(UseHealthyNodes(ring, {dead, "has-left"}, load).ok());
  load.Finish(std::move(failed));
  for (int i = 0; i < 100; ++i) EXPECT_NE(load.Assign("hot").id(), dead);

  std::set<std::string> all;
  for (const RingNode& node : ring.nodes()) all.insert(node.id);
  EXPECT_FALSE(UseHealthyNodes(ring, all, load).ok());

  ASSERT_TRUE(UseHealthyNodes(ring, {}, load).ok());
  EXPECT_EQ(load.Assign("hot").id(), dead);
  EXPECT_EQ(load.TotalLoad(), 101U);
}

TEST(RingGuide, MatchesNginx) {
  // [nginx]
  HashRingOptions options;
  options.placement = Placement::kNginx;
  HashRing::Builder builder(options);
  builder.Add("127.0.1.1:18081");     // server 127.0.1.1:18081;
  builder.Add("127.0.1.2:18082", 2);  // server 127.0.1.2:18082 weight=2;
  // [/nginx]
  builder.Add("127.0.1.3:18083", 3);
  builder.Add("127.0.1.4:18084", 10);
  builder.Add("127.0.1.5:18085");
  const HashRing ring = builder.Build().value();

  // nginx's answers for this pool, from tests/golden/ring_nginx.tsv.
  int user = 0;
  for (const NodeIndex owner : {4U, 2U, 3U, 2U, 3U, 3U, 2U, 3U, 1U}) {
    EXPECT_EQ(ring.LookupIndex(absl::StrCat("user:", user++)), owner);
  }
}

}  // namespace
}  // namespace ring_guide_test
}  // namespace trivet

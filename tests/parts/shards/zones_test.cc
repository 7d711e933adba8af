// SPDX-License-Identifier: Apache-2.0
//
// The planner with zones and with awaited nodes.

#include "src/parts/shards/planner/zones.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/parts/shards/operator/report.h"
#include "src/parts/shards/planner/keeper.h"
#include "src/parts/shards/planner/planner.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "tests/parts/shards/table_text.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
namespace zones_test {
namespace {

using internal::ShardRow;
using internal::ShardTable;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The first letter of a node's id is its zone.
struct ZonedCluster {
  ZonedCluster(size_t shards, uint32_t replicas)
      : table{0, replicas, false, {}, std::vector<ShardRow>(shards)} {}

  void Add(const std::string& id, uint32_t weight = 1) {
    table.Enter({id, weight, ++sessions}, true);
    zones[id] = id.substr(0, 1);
  }
  void Kill(const std::string& id) {
    table.End(table.Find(id));
    for (ShardRow& row : table.rows) table.Strike(&row);
    table.RemoveUnused();
  }

  // Plans and completes moves until none is left. Returns their number.
  int Settle(bool knows_zones = true) {
    internal::PlanInput input = {std::vector(table.members.size(), true)};
    if (knows_zones) input.zones = internal::Zones(table, zones);
    int moves = 0;
    while (moves < 5000 && internal::PlanShards({}, input, &table)) {
      for (ShardRow& row : table.rows) {
        if (!row.is_moving()) continue;
        table.Offer(&row);
        if (row.is_offered()) table.Take(&row);
        ++moves;
      }
    }
    EXPECT_LT(moves, 5000);
    return moves;
  }

  ShardReport Report() const { return internal::Summarize(table, zones); }
  // In the order of the ids.
  std::vector<size_t> Loads() const {
    std::vector<size_t> loads;
    for (const auto& node : Report().nodes) loads.push_back(node.copies);
    return loads;
  }
  // The fewest zones that any shard is in.
  size_t Spread() const {
    size_t fewest = table.replicas;
    for (const ShardRow& row : table.rows) {
      std::set<char> used;
      for (const std::string& id : table.IdsOf(row)) used.insert(id[0]);
      fewest = std::min(fewest, used.size());
    }
    return fewest;
  }

  ShardTable table;
  internal::NodeZones zones;
  uint64_t sessions = 0;
};

ZonedCluster ClusterOf(const std::vector<std::string>& ids, uint32_t replicas) {
  ZonedCluster cluster(240, replicas);
  for (const std::string& id : ids) cluster.Add(id);
  return cluster;
}

TEST(ShardZonesTest, SpreadsAClusterThatIgnoredThem) {
  ZonedCluster cluster = ClusterOf({"a1", "a2", "b1", "b2", "c1", "c2"}, 2);
  cluster.Settle(/*knows_zones=*/false);
  const size_t crowded = cluster.Report().crowded.size();
  EXPECT_GT(crowded, 20U);
  EXPECT_LE(cluster.Settle(), static_cast<int>(2 * crowded));
  EXPECT_THAT(cluster.Report().crowded, IsEmpty());
  EXPECT_EQ(cluster.Spread(), 2U);
  EXPECT_THAT(cluster.Loads(), ::testing::Each(80));
}

TEST(ShardZonesTest, WeightsCountAsFarAsTheZonesAllow) {
  ZonedCluster cluster = ClusterOf({"a1", "b1", "b2", "c1"}, 2);
  cluster.Add("a2", 2);
  cluster.Add("c2", 2);
  cluster.Settle();
  EXPECT_THAT(cluster.Loads(), ElementsAre(60, 120, 60, 60, 60, 120));
  cluster.Add("a3", 9);  // Its zone can have only one copy of each shard.
  cluster.Settle();
  EXPECT_THAT(cluster.Loads(), ElementsAre(20, 40, 180, 48, 48, 48, 96));
  EXPECT_EQ(cluster.Spread(), 2U);
}

TEST(ShardZonesTest, ASmallZoneGetsEveryShard) {
  ZonedCluster cluster = ClusterOf({"a1", "a2", "a3", "a4", "a5", "b1"}, 2);
  cluster.Settle();
  EXPECT_THAT(cluster.Loads(), ElementsAre(48, 48, 48, 48, 48, 240));
}

TEST(ShardZonesTest, RebuildsWithoutAZoneAndSpreadsWhenItReturns) {
  ZonedCluster cluster = ClusterOf({"a1", "a2", "b1", "b2", "c1", "c2"}, 3);
  EXPECT_EQ(cluster.Settle(), 0);
  for (const char* const id : {"c1", "c2"}) cluster.Kill(id);
  EXPECT_LE(cluster.Settle(), 250);
  EXPECT_THAT(cluster.Loads(), ::testing::Each(180));
  EXPECT_THAT(cluster.Report().crowded, IsEmpty());
  for (const char* const id : {"c1", "c2"}) cluster.Add(id);
  EXPECT_EQ(cluster.Report().crowded.size(), 240U);
  EXPECT_LE(cluster.Settle(), 300);
  EXPECT_EQ(cluster.Spread(), 3U);
  EXPECT_THAT(cluster.Loads(), ::testing::Each(120));
  for (const auto& node : cluster.Report().nodes)
    EXPECT_NEAR(static_cast<double>(node.leads), 40, 5) << node.id;
}

TEST(ShardZonesTest, TheLastNodeOfAZoneCanLeave) {
  ZonedCluster cluster = ClusterOf({"a1", "a2", "b1"}, 2);
  cluster.Settle();
  cluster.table.members[2].weight = 0;
  cluster.Settle();
  EXPECT_THAT(cluster.Loads(), ElementsAre(240, 240, 0));
}

TEST(ShardZonesTest, AnyLayoutSettlesSpreadAndInProportion) {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    SCOPED_TRACE(seed);
    internal::SplitMix64 random(seed);
    ZonedCluster cluster(48, static_cast<uint32_t>(2 + seed % 2));
    std::set<char> zones;
    for (int node = 0; node < 8; ++node) {
      const auto zone = static_cast<char>('a' + random.Next() % (2 + seed % 3));
      zones.insert(zone);
      cluster.Add(absl::StrCat(std::string(1, zone), node),
                  static_cast<uint32_t>(1 + random.Next() % 3));
      if (node < 2) continue;
      cluster.Settle();
      const ShardReport report = cluster.Report();
      ASSERT_THAT(report.crowded, IsEmpty());
      ASSERT_EQ(cluster.Spread(), std::min(zones.size(), report.replicas));
      // Within a zone, a node with room is at most rounding behind another.
      for (const auto& a : report.nodes) {
        for (const auto& b : report.nodes) {
          if (a.zone != b.zone || a.copies == report.shards) continue;
          ASSERT_GE((a.copies + 2) * b.weight + size_t{2} * a.weight,
                    b.copies * a.weight)
              << a.id << b.id << " of " << absl::StrJoin(cluster.Loads(), " ");
        }
      }
    }
  }
}

// The copy of b has just been struck.
struct AbsenceTest : ::testing::Test {
  AbsenceTest() {
    options.steady = absl::Seconds(10);
    options.rebuild_after = absl::Seconds(30);
    keeper.Observe(options, now, table);
    table.End(1);
    table.Strike(table.rows.data());
    ++table.version;
    keeper.Observe(options, now, table);
  }
  std::string After(int seconds) {
    now = now + absl::Seconds(seconds);
    keeper.Act(options, now, &table);
    return RowText(table);
  }
  void Return(uint32_t weight) {
    table.Enter({"b", weight, 7}, true);
    keeper.Observe(options, now, table);
  }

  ShardOptions options;
  MonotonicTime now;
  ShardTable table = TableOf({"ab"});
  internal::ShardKeeper keeper;
};

TEST_F(AbsenceTest, AnotherNodeGetsTheCopyInTheEnd) {
  EXPECT_EQ(After(29), "a");
  EXPECT_EQ(After(1), "a>c");
}

TEST_F(AbsenceTest, ANodeThatReturnsGetsItOnceItIsSteady) {
  EXPECT_EQ(After(5), "a");
  Return(1);
  EXPECT_EQ(After(19), "a");
  EXPECT_EQ(After(1), "a>b");
}

TEST_F(AbsenceTest, ANodeThatHasReturnedGetsAnOverdueCopyAtOnce) {
  EXPECT_EQ(After(28), "a");
  Return(1);
  EXPECT_EQ(After(1), "a");
  EXPECT_EQ(After(1), "a>b");
}

TEST_F(AbsenceTest, ADrainedNodeIsNotAwaited) {
  Return(0);
  EXPECT_EQ(After(1), "a>c");
}

TEST_F(AbsenceTest, AShardThatRefusesWritesTakesANodeThatIsNotSteady) {
  options.min_copies = 2;
  table.End(2);
  table.Enter({"d", 1, 8}, true);
  keeper.Observe(options, now, table);
  EXPECT_EQ(After(1), "a>d");
}

// As after a few outages of the store.
TEST_F(AbsenceTest, AShardThatRefusesWritesIsRebuiltWhileNoNodeIsSteady) {
  options.min_copies = 2;
  table.Enter({"a", 1, 8}, true);
  table.Enter({"c", 1, 9}, true);
  table.version += 10;
  keeper.Observe(options, now, table);
  EXPECT_EQ(After(1), "a>c");
}

TEST(RebuildOrderTest, AShardThatRefusesWritesComesFirst) {
  ShardOptions options;
  options.min_copies = 2;
  ShardTable table = TableOf({"ab", "a"});
  table.replicas = 3;
  internal::ShardKeeper keeper;
  keeper.Observe(options, MonotonicTime(), table);
  keeper.Act(options, MonotonicTime(), &table);
  EXPECT_FALSE(table.rows[0].is_moving());
  EXPECT_TRUE(table.rows[1].is_moving());
}

TEST_F(AbsenceTest, AShardThatRefusesWritesDoesNotWait) {
  options.min_copies = 2;
  EXPECT_EQ(After(1), "a>c");
}

}  // namespace
}  // namespace zones_test
}  // namespace trivet

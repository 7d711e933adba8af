// SPDX-License-Identifier: Apache-2.0
//
// Balance, the number of moves, and the timing of the keeper.

#include "src/parts/shards/planner/planner.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/parts/shards/planner/keeper.h"
#include "src/parts/shards/table/shard_table.h"
#include "tests/parts/shards/balance.h"
#include "tests/parts/shards/table_text.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace planner_test {
namespace {

using internal::ShardRow;
using internal::ShardTable;

// Plans and completes moves until none is left. Returns their number.
int Settle(ShardTable* table) {
  int moves = 0;
  ShardOptions options;
  options.moves_per_node = 4;
  while (moves < 10'000 &&
         internal::PlanShards(
             options, {std::vector(table->members.size(), true)}, table)) {
    std::map<int, int> received;
    for (ShardRow& row : table->rows) {
      if (!row.is_moving()) continue;
      EXPECT_LE(++received[row.to], 4);
      table->Offer(&row);
      if (row.is_offered()) table->Take(&row);
      ++moves;
    }
  }
  return moves;
}

std::vector<int> Loads(const ShardTable& table) {
  std::vector<int> loads(table.members.size());
  for (const ShardRow& row : table.rows) {
    for (const auto copy : row.copies) ++loads[copy];
  }
  return loads;
}

std::vector<int> Leads(const ShardTable& table) {
  std::vector<int> leads(table.members.size());
  for (const ShardRow& row : table.rows) ++leads[row.leader()];
  return leads;
}

ShardTable Cluster(uint64_t nodes, size_t shards, uint32_t replicas) {
  ShardTable table = {0, replicas, false, {}, std::vector<ShardRow>(shards)};
  for (uint64_t i = 1; i <= nodes; ++i)
    table.Enter({absl::StrCat(i), 1, i}, true);
  Settle(&table);
  return table;
}

TEST(ShardPlannerTest, IsEvenAndMovesOnlyWhatItMust) {
  for (const uint32_t replicas : {1U, 2U, 3U}) {
    ShardTable table = Cluster(99, 4096, replicas);
    table.Enter({"new", 1, 100}, true);
    const int moves = Settle(&table);
    const std::vector<int> loads = Loads(table);
    EXPECT_EQ(moves, loads.back());
    for (const int load : loads) EXPECT_NEAR(load, 40.96 * replicas, 1);
    table.members[0].weight = 0;
    EXPECT_NEAR(Settle(&table), loads[0], 1);
    EXPECT_EQ(Loads(table)[0], 0);
  }
}

TEST(ShardPlannerTest, FollowsWeightsUpToOneCopyOfEachShard) {
  ShardTable table = TableOf(std::vector<std::string>(12));
  Settle(&table);
  table.members[0].weight = UINT32_MAX;
  table.members[1].weight = 3;
  Settle(&table);
  EXPECT_EQ(Loads(table), (std::vector{12, 9, 3}));
}

TEST(ShardPlannerTest, ReachesEveryShareAfterAnyChangeOfWeights) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    internal::SplitMix64 random(seed);
    const auto up_to = [&](uint64_t n) {
      return static_cast<uint32_t>(1 + random.Next() % n);
    };
    ShardTable table = {
        0, up_to(3), false, {}, std::vector<ShardRow>(up_to(24))};
    for (uint64_t i = 2 + up_to(5); i > 0; --i)
      table.Enter({absl::StrCat(i), 1, i}, true);
    for (int change = 0; change < 5; ++change) {
      for (auto& member : table.members) member.weight = up_to(5);
      ASSERT_LE(Settle(&table), 72) << seed;
      ASSERT_TRUE(IsBalanced(table)) << seed;
    }
  }
}

TEST(ShardPlannerTest, LeadersReturnToTheirShareAfterEachRestart) {
  for (const uint32_t replicas : {2U, 3U}) {
    for (uint64_t nodes = replicas; nodes <= 7; ++nodes) {
      ShardTable table = Cluster(nodes, 120, replicas);
      const double share = 120.0 / static_cast<double>(nodes);
      for (size_t node = 0; node < nodes; ++node) {
        const internal::ShardMember member = table.members[node];
        table.End(table.Find(member.id));
        for (ShardRow& row : table.rows) table.Strike(&row);
        if (node % 2 == 0) Settle(&table);
        table.Enter(member, true);
        Settle(&table);
        for (const int leads : Leads(table))
          ASSERT_NEAR(leads, share, 1 + share / 10) << replicas << nodes;
      }
    }
  }
}

TEST(ShardPlannerTest, ExchangesCopiesToEvenOutTheLeaders) {
  std::vector<std::string> rows;
  for (int i = 0; i < 8; ++i) rows.insert(rows.end(), {"ab", "ac", "bc"});
  ShardTable table = TableOf(rows);
  EXPECT_LE(Settle(&table), 16);
  EXPECT_EQ(Loads(table), (std::vector{16, 16, 16}));
  for (const int leads : Leads(table)) EXPECT_NEAR(leads, 8, 1);
}

struct ShardKeeperTest : ::testing::Test {
  // Returns the seconds until the keeper changes the table.
  int Wait(ShardTable table) {
    keeper.Observe(options, now, table);
    int seconds = 0;
    for (; seconds < 999 && !keeper.Act(options, now, &table); ++seconds)
      now = now + absl::Seconds(1);
    return seconds;
  }
  ShardOptions options;
  MonotonicTime now;
  internal::ShardKeeper keeper;
};

TEST_F(ShardKeeperTest, WaitsLongerAfterEachRestartAndAfterAFailedMove) {
  ShardTable table = TableOf({"a"});
  table.members.pop_back();
  for (const int seconds : {0, 0, 40, 80, 160, 160}) {
    table.members[1].session += uint64_t{1} << 40;  // Another process.
    EXPECT_EQ(Wait(table), seconds);
  }
  ShardTable moving = table;
  moving.rows[0].to = 1;
  keeper.Observe(options, now, moving);
  EXPECT_EQ(Wait(table), 60);
}

TEST_F(ShardKeeperTest, LostLeasesDelayBalancingButNoRebuild) {
  ShardTable uneven = TableOf({"ab", "ab", "ab"});
  for (const int seconds : {0, 20, 40}) {
    ++uneven.members[2].session;
    EXPECT_EQ(Wait(uneven), seconds);
  }
  ++uneven.members[2].session;
  uneven.replicas = 3;
  EXPECT_EQ(Wait(uneven), 0);
}

TEST_F(ShardKeeperTest, AFailedMoveBlocksItsShardAndASecondTheLink) {
  ShardTable table = TableOf({"a", "a", "a"});
  table.members.pop_back();
  keeper.Observe(options, now, table);
  for (const size_t shard : {0U, 1U, 2U, 0U}) {
    EXPECT_EQ(Wait(table), shard == 2 ? 60 : 0);
    ASSERT_TRUE(keeper.Act(options, now, &table));
    ASSERT_TRUE(table.rows[shard].is_moving());
    keeper.Observe(options, now, table);
    table.Cancel(&table.rows[shard]);
  }
}

TEST_F(ShardKeeperTest, EndsOnlyTheSessionWhoseLeaseEnded) {
  keeper.Observe(options, now, TableOf({"ab"}));
  keeper.OnLeaseEnded(now, "b", 77);
  EXPECT_EQ(Wait(TableOf({"ab"})), 999);
  keeper.OnLeaseEnded(now, "b", 2);
  EXPECT_EQ(Wait(TableOf({"ab"})), 2);
}

}  // namespace
}  // namespace planner_test
}  // namespace trivet

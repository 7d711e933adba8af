// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/cluster/sim/history.h"

#include <cstdint>
#include <map>
#include <string>

#include "gtest/gtest.h"
#include "trivet/testing/history.h"

namespace trivet::embed {
namespace {

testing::History HistoryOf(uint64_t seed) {
  testing::HistoryOptions options;
  options.seed = seed;
  return RunClusterHistory(options);
}

void CheckHistories(uint64_t count) {
  std::map<std::string, uint64_t> totals;
  for (uint64_t seed = 1; seed <= count; ++seed) {
    const testing::History history = HistoryOf(seed);
    ASSERT_EQ(history.violations.ToString(), "")
        << "see: cluster_sim cluster --trace --seeds " << seed;
    for (const auto& [name, value] : history.counters) totals[name] += value;
  }
  for (const char* const name :
       {"commits in one group", "commits in several groups",
        "confirmed repeats", "delayed copies", "finished changes",
        "forwarded frames", "invalid requests", "reads", "refusals",
        "unknown results"})
    EXPECT_GT(totals[name], 0U) << name;
}

TEST(ClusterHistoryTest, SomeHistories) { CheckHistories(4); }

TEST(ClusterHistoryTest, ManyHistories) { CheckHistories(200); }

// A suspended node's timer fires late, so its votes arrive after the deadline.
TEST(ClusterHistoryTest, ALateTimerLetsNoRequestCommitAfterItsTimeout) {
  EXPECT_EQ(HistoryOf(174125024).violations.ToString(), "");
}

TEST(ClusterHistoryTest, OneSeedGivesOneHistory) {
  EXPECT_EQ(HistoryOf(5).hash, HistoryOf(5).hash);
}

}  // namespace
}  // namespace trivet::embed

// SPDX-License-Identifier: Apache-2.0
//
// Operators' mistakes that no crash resembles.

#include <cstddef>
#include <iterator>
#include <string>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/host/completion.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
namespace operations {
namespace {

struct ShardMistakeTest : ShardOperationsTest {
  void SetUrl(const std::string& url) {
    for (const char name : {'a', 'b', 'c'}) machines[name].url = url;
  }
};

TEST_F(ShardMistakeTest, AnEmptyDiskIsNoticedWithoutItsRegisters) {
  Begin("abc", 2);
  Kill("a");
  volume('a') = {};
  auto& values = stores["store"].values;
  for (auto at = values.begin(); at != values.end();) {
    const bool is_own = absl::EndsWith(at->first, "/a");
    at = is_own ? values.erase(at) : std::next(at);
  }
  Start("a");
  ExpectAllCopies("abc", 1);
}

TEST_F(ShardMistakeTest, TheStoreOfARehearsalDeletesNothing) {
  Begin("abc", 1);
  Kill("abc");
  const Volume own = volume('a');
  const auto others = std::pair(volume('b'), volume('c'));
  stores["copy"] = stores["store"];
  SetUrl("copy");
  Start("abc");
  ExpectHealth('a', "OK");
  node('a').SetWeight(0);
  Await([&] { return node('a').HasLeft(); });
  Wait(absl::Minutes(10));
  Kill("abc");

  volume('a') = own;
  std::tie(volume('b'), volume('c')) = others;
  SetUrl("store");
  Start("abc");
  Fill(2);
  const size_t keys = Stored('a', 2);
  ASSERT_GT(keys, 0U);
  Kill("a");
  machines['a'].url = "copy";
  Start("a");
  Wait(absl::Minutes(2));
  EXPECT_EQ(Stored('a', 2), keys);
  ExpectHealth('a', "was last used with another copy of this store");
  Kill("a");
  SetUrl("store");
  Start("a");
  ExpectAllCopies("abc", 2);
}

TEST_F(ShardMistakeTest, AVolumeThatIsMountedLateReachesNoOtherCopy) {
  Begin("abc", 2);
  volume('a').shards.clear();
  volume('a').mark.medium = absl::DataLossError("it was mounted over");
  const size_t on_others = Stored('b', 1) + Stored('c', 1);
  EXPECT_LT(Write(2), kKeys);
  EXPECT_EQ(Stored('a', 2), 0U);
  EXPECT_EQ(Stored('b', 1) + Stored('c', 1) + Stored('b', 2) + Stored('c', 2),
            on_others);
  ExpectHealth('a', "it was mounted over");
  Fill(3);
  ExpectAllCopies("bc", 3);
}

TEST_F(ShardMistakeTest, ALeaderThatReachesNoPeerGivesWay) {
  notes_writes = true;
  options.min_copies = 2;
  Begin("abcd", 3);
  machines['a'].is_cut_off = true;
  Fill(2);
  EXPECT_EQ(node('a').Counters().leads, 0U);
  machines['a'].is_cut_off = false;
  ExpectAllCopies("abcd", 2);
}

TEST_F(ShardMistakeTest, CreateRefusesATableThatNoNodeCouldKeep) {
  options.shards = 30000;
  options.replicas = 2;
  EXPECT_THAT(router.Create(options, kFuture).get().ToString(),
              ::testing::HasSubstr("the limit is 262144; use fewer shards"));
  EXPECT_EQ(stores["store"].values["shards"].version, 0U);
}

}  // namespace
}  // namespace operations
}  // namespace trivet

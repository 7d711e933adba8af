// SPDX-License-Identifier: Apache-2.0
//
// Where copies go and how many a write needs: zones, reboots and the floor.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/shards/table/node_format.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/host/completion.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
namespace operations {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct ShardCopiesTest : ShardOperationsTest {
  ShardCopiesTest() {
    fault = [this](char, std::string_view call, ShardId) {
      sends += call == "Send" ? 1U : 0U;
      return absl::OkStatus();
    };
  }
  void NameZones() {
    for (const char name : {'a', 'b'}) machines[name].zone = "east";
    for (const char name : {'c', 'd'}) machines[name].zone = "west";
    for (const char name : {'e', 'f'}) machines[name].zone = "north";
  }
  ShardReport Diagnose() { return router.Diagnose(kFuture).get().value(); }

  size_t sends = 0;
};

TEST_F(ShardCopiesTest, AZoneIsLostWithItsDisks) {
  NameZones();
  Begin("abcdef", 2);
  EXPECT_EQ(Diagnose().nodes[2].zone, "west");
  EXPECT_THAT(Diagnose().crowded, IsEmpty());
  EXPECT_EQ(Notes(), "");
  Kill("cd");
  volume('c') = volume('d') = {};
  ExpectAllCopies("abef", 1);
  EXPECT_THAT(node('a').Report().crowded, IsEmpty());
  Kill("ab");
  ExpectAllCopies("ef", 1);
  Start("cd");
  Await([&] { return Diagnose().crowded.size() == options.shards; });
  ExpectAllCopies("cdef", 1);
  Await([&] { return Diagnose().crowded.empty(); });
}

TEST_F(ShardCopiesTest, ARollingRestartTurnsZonesOn) {
  NameZones();
  options.spread_over_zones = false;
  Begin("abcd", 2);
  EXPECT_EQ(stores["store"].values[internal::ZonesKey("shards")].version, 0U);
  options.spread_over_zones = true;
  for (const char* const name : {"a", "b", "c", "d"}) {
    Kill(name);
    Start(name);
    Settle("abcd");
    if (*name < 'd') ExpectNote("d no_zone: has no zone");
  }
  Await([&] { return Diagnose().crowded.empty(); });
  Kill("ab");
  ExpectAllCopies("cd", 1);
}

TEST_F(ShardCopiesTest, ADamagedRegisterOfZonesStopsNothing) {
  NameZones();
  Begin("ace", 2);
  stores["store"].values[internal::ZonesKey("shards")].value = "damage";
  ExpectNote("no_zone: cannot publish or read zones");
  EXPECT_THAT(node('a').SafetyWarnings(),
              ::testing::Contains(HasSubstr("shards/zones")));
  Start("d");
  ExpectAllCopies("acde", 1);
}

TEST_F(ShardCopiesTest, RebootsSendEachCopyOnlyBackToItsNode) {
  options.rebuild_after = absl::Minutes(1);
  Begin("abcd", 2);
  for (const char* const name : {"a", "b", "c", "d"}) {
    const auto own = volume(*name).shards;
    sends = 0;
    Kill(name);
    Wait(absl::Seconds(30));
    EXPECT_EQ(Write(1), kKeys);
    EXPECT_EQ(sends, 0U);
    Start(name);
    Await([&] {
      EXPECT_EQ(volume(*name).shards, own);  // Nothing is dropped first.
      return Report().short_of_copies.empty();
    });
    EXPECT_EQ(sends, own.size());
    ExpectAllCopies("abcd", 1);
  }
}

TEST_F(ShardCopiesTest, ANodeThatStaysAwayIsReplaced) {
  options.rebuild_after = absl::Minutes(1);
  Begin("abc", 2);
  Kill("c");
  ExpectNote("awaits: lets 16 shards wait for \"c\" for ");
  ExpectAllCopies("ab", 1);
  EXPECT_EQ(Notes(), "");
}

TEST_F(ShardCopiesTest, NodesThatBootOneAfterAnotherKeepTheirCopies) {
  options = ShardOptions::Durable(nullptr, 2);
  options.create_table = true;
  options.shards = 24;
  Begin("abc", 2);
  Kill("abc");
  sends = 0;
  for (const char* const name : {"a", "b", "c"}) {
    Wait(absl::Seconds(20));
    Start(name);
  }
  Wait(options.ttl);
  EXPECT_EQ(Write(2), kKeys);
  ExpectAllCopies("abc", 2);
  EXPECT_EQ(sends, 0U);
}

TEST_F(ShardCopiesTest, ABootWaitsOnlyForTheCopiesThatWritesNeed) {
  options.min_copies = 2;
  options.rebuild_after = absl::Minutes(1);
  Begin("abc", 3);
  Kill("abc");
  Start("a");
  ExpectNote(
      R"(a awaits: has just restarted, and lets 24 shards wait for "b")");
  Wait(absl::Seconds(30));
  Start("b");
  Wait(options.ttl);
  EXPECT_EQ(Write(2), kKeys);
  Start("c");
  ExpectAllCopies("abc", 2);
}

TEST_F(ShardCopiesTest, ANodeThatDoesNotBootWithItsDiskIsReplaced) {
  options.min_copies = 2;
  options.rebuild_after = absl::Minutes(1);
  Begin("ab", 2);
  Kill("ab");
  volume('b') = {};
  Start("ab");
  Wait(options.rebuild_after + 4 * options.ttl);
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardCopiesTest, ADeathAfterARestartDelaysNoUrgentRebuild) {
  options.min_copies = 2;
  options.rebuild_after = absl::Minutes(10);
  Begin("abc", 2);
  Kill("abc");
  Start("abc");
  Wait(absl::Seconds(30));
  Kill("c");
  Wait(4 * options.ttl);
  EXPECT_EQ(Write(2), kKeys);
}

TEST_F(ShardCopiesTest, DurableMovesShareTheirWritesOfTheTable) {
  options = ShardOptions::Durable(nullptr, 2);
  options.create_table = true;
  options.shards = 240;
  Begin("abcd", 2);
  const uint64_t before = stores["store"].values["shards"].version;
  sends = 0;
  Kill("d");
  ExpectAllCopies("abc", 1);
  EXPECT_GE(sends, 120U);
  EXPECT_LT(stores["store"].values["shards"].version - before, sends);
}

TEST_F(ShardCopiesTest, ALoneNodeServesReadsAndRefusesWrites) {
  options.min_copies = 2;
  Begin("ab", 2);
  Kill("b");
  ExpectNote(
      "a read_only: refuses writes for 24 shards with fewer live copies");
  EXPECT_EQ(Write(2), 0U);
  EXPECT_EQ(Readable(1), kKeys);
  const absl::Status refused = node('a').Write("key", 0).status();
  EXPECT_TRUE(absl::IsUnavailable(refused));
  EXPECT_THAT(refused.message(),
              HasSubstr("is live on 1 node, and min_copies is 2"));
  Start("c");
  Fill(2);
  ExpectAllCopies("ac", 2);
  EXPECT_EQ(Notes(), "");
}

}  // namespace
}  // namespace operations
}  // namespace trivet

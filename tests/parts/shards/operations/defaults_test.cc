// SPDX-License-Identifier: Apache-2.0
//
// Programs that have only the methods and options that the compiler demands.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/operations/cluster.h"
#include "tests/support/recorded_log.h"
#include "trivet/host/completion.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace defaults_test {
namespace {

using operations::kKeys;
using ::testing::HasSubstr;

constexpr const char* kKey = "key-0";

// As the first base, the log outlives the nodes.
struct Log {
  RecordedLog events;
};

struct ShardDefaultsTest : Log, operations::ShardOperationsTest {
  // Moves all shards, of which each has one copy.
  void MoveAll(char from, char to) {
    node(from).SetWeight(0);
    node(to).SetWeight(1);
    Await([&] { return Member(to).copies == options.shards; });
  }

  // Returns the value of kKey on the machine's volume, or 0 if it has none.
  int ValueOn(char name) {
    const ShardId shard = node(name).ShardOf(kKey);
    operations::Rows rows = volume(name).shards[shard];
    return rows[kKey];
  }

  void SetZone(std::string_view names, const char* zone) {
    for (const char name : names) machines[name].zone = zone;
  }

  bool IsSpread() {
    const auto report = router.Diagnose(kFuture).get().value();
    return report.crowded.empty() && report.short_of_copies.empty() &&
           report.moves.empty();
  }

  void ExpectMovesToEnd() {
    Wait(absl::Minutes(4));
    const uint64_t version = Report().version;
    Wait(2 * options.avoid_for);
    EXPECT_EQ(Report().version, version);
  }
};

TEST_F(ShardDefaultsTest, S66_AShardStaysIfItsHostHasNoSend) {
  has_send = false;
  options.event_log = &events;
  Begin("a", 1);
  Start("b");
  Wait(options.avoid_for);
  EXPECT_THAT(events.Text(), HasSubstr("implement ShardHost::Send"));
  Wait(2 * options.avoid_for);
  EXPECT_EQ(Stored('a', 1), kKeys);
  EXPECT_EQ(Readable(1), kKeys);
}

TEST_F(ShardDefaultsTest, AStatelessShardMovesWithoutSend) {
  has_send = false;
  options = ShardOptions::Stateless();
  options.shards = 24;
  machines['a'].has_local = machines['b'].has_local = false;
  Begin("a", 1);
  Start("b");
  Settle("ab");
  EXPECT_EQ(node('a').Counters().failed_sends, 0U);
}

TEST_F(ShardDefaultsTest, S67_AReadPassDelaysDropButNoMove) {
  Begin("a", 1);
  std::optional<ShardNode::ReadPass> pass = node('a').Read(kKey, 0).value();
  pass = node('a').Read(kKey, 0).value();
  Start("b");
  MoveAll('a', 'b');
  Fill(2);
  Wait(absl::Minutes(1));
  EXPECT_EQ(ValueOn('a'), 1);
  EXPECT_THAT(node('a').LastHostError().message(), HasSubstr("ReadPass"));
  pass.reset();
  Await([&] { return Stored('a', 1) == 0 && node('a').HasLeft(); });
}

TEST_F(ShardDefaultsTest, S67_AShardThatReturnsWaitsForAReadPass) {
  options.rebuild_after = absl::Minutes(1);  // The receiver drops nothing.
  Begin("a", 1);
  std::optional<ShardNode::ReadPass> pass = node('a').Read(kKey, 0).value();
  Start("b");
  MoveAll('a', 'b');
  Fill(2);
  node('a').SetWeight(1);
  node('b').SetWeight(0);
  Await([&] { return Member('a').copies >= options.shards - 1; });
  Wait(2 * options.avoid_for);
  EXPECT_EQ(ValueOn('a'), 1);
  pass.reset();
  MoveAll('b', 'a');
  EXPECT_EQ(ValueOn('a'), 2);
}

TEST_F(ShardDefaultsTest, AWriteToDiskNeedsAMajority) {
  options.min_copies = ShardOptions().min_copies;
  Begin("abc", 3);
  Kill("c");
  Fill(2);
  Kill("b");
  ExpectNote("fewer live copies than min_copies, which is 2");
  EXPECT_EQ(Write(3), 0U);
}

TEST_F(ShardDefaultsTest, AWriteToMemoryNeedsOneCopy) {
  options.min_copies = ShardOptions().min_copies;
  options.kept_data = false;
  options.begin_anew = true;
  machines['a'].has_local = machines['b'].has_local = false;
  Begin("ab", 2);
  Kill("b");
  Fill(2);
  EXPECT_EQ(Stored('a', 2), kKeys);
}

TEST_F(ShardDefaultsTest, AZoneIsEnoughToSpreadTheCopies) {
  SetZone("ab", "east");
  SetZone("cd", "west");
  Begin("abcd", 2);
  Await([&] { return IsSpread(); });
  EXPECT_EQ(Stored('a', 1) + Stored('b', 1), kKeys);
}

TEST_F(ShardDefaultsTest, AKeeperWithoutAZoneSpreadsTheCopies) {
  SetZone("ab", "east");
  SetZone("cd", "west");
  options.replicas = 2;
  Start("k");  // The first node becomes the keeper.
  ExpectHealth('k', "OK");
  node('k').SetWeight(0);
  Begin("abcd", 2);
  ExpectMovesToEnd();
  EXPECT_EQ(Stored('a', 1) + Stored('b', 1), kKeys);
}

// The small zone makes the two kinds of keeper want different tables.
TEST_F(ShardDefaultsTest, MovesEndWhileNodesDisagreeAboutZones) {
  SetZone("abc", "east");
  SetZone("d", "west");
  options.spread_over_zones = false;
  Begin("abcd", 2);
  options.spread_over_zones = true;
  for (const char* const name : {"b", "d", "a", "c"}) {
    Kill(name);
    Start(name);
    ExpectMovesToEnd();
    EXPECT_EQ(Readable(1), kKeys);
  }
  EXPECT_EQ(Stored('d', 1), kKeys);
}

TEST_F(ShardDefaultsTest, AProgramThatNeverReplicatesItsWritesIsWarned) {
  options.replicas = 2;
  Start("abc");
  Settle("abc");
  const auto write_all = [this](bool stamps) {
    for (int key = 0; key < 1000; ++key) {
      const auto pass = node('a').Write(std::to_string(key), 0);
      if (pass.ok() && stamps) pass->NextStamp();
    }
    Wait(absl::Seconds(1));
    return node('a').SafetyWarnings();
  };
  const auto warns = ::testing::Contains(HasSubstr("NextStamp"));
  EXPECT_THAT(write_all(/*stamps=*/false), warns);
  EXPECT_THAT(write_all(/*stamps=*/true), ::testing::Not(warns));
}

}  // namespace
}  // namespace defaults_test
}  // namespace trivet

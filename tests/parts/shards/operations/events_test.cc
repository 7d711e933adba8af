// SPDX-License-Identifier: Apache-2.0

#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/shards/table/node_format.h"
#include "tests/parts/shards/operations/cluster.h"
#include "tests/support/recorded_log.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
namespace events_test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// As the first base, the log outlives the nodes.
struct Events {
  RecordedLog events;
};
struct ShardEventsTest : Events, operations::ShardOperationsTest {
  ShardEventsTest() { options.event_log = &events; }
};

TEST_F(ShardEventsTest, JoinsMovesAndRestartsLogNothing) {
  options.min_copies = 2;
  Begin("abc", 3);
  Start("d");
  Settle("abcd");
  Kill("a");
  Start("a");
  Wait(absl::Minutes(2));
  Settle("abcd");
  EXPECT_THAT(events.Text(), IsEmpty());
}

TEST_F(ShardEventsTest, AnOutageOfTheStoreTakesAFewLines) {
  Begin("a", 1);
  machines['a'].lease_error = absl::UnavailableError("no route");
  Wait(absl::Hours(1));
  machines['a'].lease_error = absl::OkStatus();
  Wait(absl::Minutes(1));
  EXPECT_THAT(events.Names(),
              ::testing::UnorderedElementsAre(
                  "lock.store_failing", "lock.lease_lost", "shards.unhealthy",
                  "lock.store_failing_ended", "shards.unhealthy_ended"));
}

TEST_F(ShardEventsTest, LogsAFailingHostUntilItWorks) {
  fault = [](char, std::string_view, ShardId) {
    return absl::InternalError("bad sector");
  };
  Start("a");
  Wait(absl::Minutes(10));
  fault = [](char, std::string_view, ShardId) { return absl::OkStatus(); };
  Wait(absl::Minutes(5));
  EXPECT_THAT(events.Names(),
              ElementsAre("shards.host_failing", "shards.host_failing_ended"));
  EXPECT_THAT(events.Text(), HasSubstr("bad sector"));
}

TEST_F(ShardEventsTest, RefusedWritesNameTheRunbookOfADeadNode) {
  options.min_copies = 2;
  Begin("ab", 2);
  Kill("b");
  Wait(absl::Minutes(5));
  EXPECT_THAT(events.Names(), Contains("shards.read_only").Times(1));
  EXPECT_THAT(events.Text(), HasSubstr(" (runbook: shard-node-down)\n"));
}

TEST_F(ShardEventsTest, OneNodeLogsShardsWithoutALiveCopy) {
  Begin("abc", 1);
  Kill("c");
  Wait(absl::Minutes(1));
  EXPECT_THAT(events.Names(), ElementsAre("shards.waiting"));
}

TEST_F(ShardEventsTest, AnOutageOfTheStoreIsNoSafetyWarning) {
  Begin("a", 1);
  stores["store"].write_error = absl::UnavailableError("restarting");
  Wait(absl::Minutes(1));
  EXPECT_THAT(events.Names(), ElementsAre("shards.unhealthy"));
}

TEST_F(ShardEventsTest, LogsAnOutageOfTheStatusRegisterAlone) {
  stores["store"].fails_write = [](const auto& key, const auto& /*value*/) {
    return key == internal::StatusKey("shards", "a");
  };
  Begin("a", 1);
  Wait(absl::Minutes(5));
  EXPECT_THAT(events.Names(), ElementsAre("shards.status_failing"));
  EXPECT_THAT(node('a').Report().notes.at(0).text, HasSubstr("its status"));
}

TEST_F(ShardEventsTest, LogsAnOutageOfTheZonesRegisterAlone) {
  options.spread_over_zones = true;
  machines['a'].zone = "east";
  stores["store"].fails_write = [](const auto& key, const auto& /*value*/) {
    return key == internal::ZonesKey("shards");
  };
  Begin("a", 1);
  Wait(absl::Minutes(5));
  EXPECT_THAT(events.Names(), ElementsAre("shards.zones_failing"));
  EXPECT_THAT(node('a').Report().notes.at(0).text, HasSubstr("zones"));
}

TEST_F(ShardEventsTest, ASlowPlannedStopLogsNothing) {
  options.min_copies = 2;
  Begin("abc", 3);
  node('a').PrepareStop();
  Wait(absl::Seconds(10));
  ExpectHealth('a', "is stopping");
  EXPECT_THAT(events.Text(), IsEmpty());
}

TEST_F(ShardEventsTest, ADamagedStatusRegisterIsLoggedUnderOneName) {
  Begin("a", 1);
  auto& status = stores["store"].values[internal::StatusKey("shards", "a")];
  status = {"damage", status.version + 1};
  Wait(absl::Minutes(5));
  EXPECT_THAT(events.Names(), ElementsAre("shards.safety_warning"));
}

TEST_F(ShardEventsTest, LogsASafetyWarningAndAStop) {
  Begin("ab", 2);
  EXPECT_THAT(events.Names(),
              ElementsAre("shards.safety_warning", "shards.safety_warning"));
  volume('a').mark.write_error = absl::InternalError("bad sector");
  Wait(absl::Minutes(5));
  EXPECT_THAT(events.Names(), Contains("shards.stopped").Times(1));
}

}  // namespace

}  // namespace events_test
}  // namespace trivet

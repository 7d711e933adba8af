// SPDX-License-Identifier: Apache-2.0
//
// What a supervisor sees of a store that fails, briefly or for good.

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/replicas/entries.h"
#include "tests/parts/replicas/rows_test.h"
#include "tests/parts/replicas/world.h"
#include "trivet/parts/replicas/replicated_rows.h"

namespace trivet::embed::replicas {
namespace failing_store_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

struct ReplicaStoreTest : RowsTest {
  void SetUp() override {
    Found("abc");
    ASSERT_EQ(Do('a', "first", "ann add"), "1");
    leader = LeaderOf("ann");
    other = leader == 'a' ? 'b' : 'a';
  }

  Machine& disk() { return machines[leader]; }
  bool HasStopped() { return node(leader).node()->HasStopped(); }
  std::string Health() { return node(leader).Health().ToString(); }

  std::string KeyEndingWith(const std::string& end) {
    for (const auto& [key, value] : disk().data) {
      if (absl::EndsWith(key, end)) return key;
    }
    ADD_FAILURE() << "no key ends with " << end;
    return "";
  }

  // Breaks the checksum of each batch in the logs of the node `name`.
  void DamageLogs(char name) {
    const std::string table = KeyOf(Table::kShard);
    const size_t kind_at = table.size() + sizeof(uint16_t) + sizeof(uint32_t);
    for (auto& [key, value] : machines[name].data) {
      if (absl::StartsWith(key, table) && key.size() > kind_at &&
          key[kind_at] == kLog[0])
        value += "x";
    }
  }

  void ExpectStopAfterAMinute() {
    sim.RunFor(absl::Seconds(59));
    EXPECT_FALSE(HasStopped());
    EXPECT_NE(Health(), "OK");
    // Without requests, only the next mark finds the fault.
    sim.RunFor(absl::Seconds(2) + options.shards.poll);
    EXPECT_TRUE(HasStopped());
    EXPECT_THAT(warnings, HasSubstr("shards.stopped"));
  }

  void ExpectRecovery() {
    sim.RunFor(absl::Minutes(5));
    EXPECT_FALSE(HasStopped());
    EXPECT_EQ(Health(), "OK");
    EXPECT_EQ(Do(leader, "last", "ann add"), "2");
    ExpectEqualCopies();
  }

  char leader = 0;
  char other = 0;
};

TEST_F(ReplicaStoreTest, R11_AMinuteOfFailedWritesStopsTheNode) {
  disk().fails_writes = true;
  ExpectStopAfterAMinute();
  EXPECT_THAT(Health(), HasSubstr("for 60s, KeyValueStore::WriteAndSync"));
  EXPECT_THAT(Do(leader, "k", "ann add"), HasSubstr("the node has stopped"));
  EXPECT_EQ(Do(other, "", "ann get"), "1");

  disk().fails_writes = false;
  const Data stored = disk().data;
  sim.RunFor(absl::Minutes(1));
  EXPECT_EQ(disk().data, stored);
  Restart({&leader, 1});
  ExpectRecovery();
}

TEST_F(ReplicaStoreTest, R11_AFullDiskIsNotReportedAsLostData) {
  disk().write_code = absl::StatusCode::kResourceExhausted;
  disk().fails_writes = true;
  ExpectStopAfterAMinute();
  EXPECT_TRUE(absl::IsResourceExhausted(node(leader).Health()));
  EXPECT_THAT(Health(), HasSubstr("no data is lost"));
}

TEST_F(ReplicaStoreTest, R11_AMinuteOfFailedReadsStopsTheNode) {
  disk().fails_reads = true;
  ExpectStopAfterAMinute();
  EXPECT_THAT(Health(), HasSubstr("bad sector"));
}

TEST_F(ReplicaStoreTest, R11_ShorterFailuresDoNotAddUp) {
  for (bool* fault : {&disk().fails_writes, &disk().fails_reads,
                      &disk().fails_writes, &disk().fails_reads}) {
    *fault = true;
    sim.RunFor(absl::Seconds(55));
    *fault = false;
    sim.RunFor(absl::Seconds(1));
  }
  ExpectRecovery();
}

TEST_F(ReplicaStoreTest, R11_APauseOfTheProcessIsNoFailureOfTheStore) {
  disk().fails_writes = true;
  sim.RunFor(absl::Seconds(10));
  host(leader).Pause(absl::Minutes(5));
  sim.RunFor(absl::Minutes(5) + absl::Seconds(5));
  disk().fails_writes = false;
  ExpectRecovery();
}

TEST_F(ReplicaStoreTest, R11_ASlowStoreDoesNotStopTheNode) {
  disk().sync_max = absl::Minutes(3);
  sim.RunFor(absl::Minutes(20));
  disk().sync_max = absl::Milliseconds(1);
  ExpectRecovery();
}

TEST_F(ReplicaStoreTest, R11_NothingIsWrittenWhileTheMarkIsUnreadable) {
  for (const auto& [key, value] : disk().data) {
    if (absl::StartsWith(key, "\xFFtrivet/M")) disk().unreadable.insert(key);
  }
  sim.RunFor(options.shards.poll + absl::Seconds(1));
  const Data stored = disk().data;
  timeout = absl::Seconds(2);
  EXPECT_THAT(Do(other, "k", "ann add"), HasSubstr("DEADLINE"));
  EXPECT_EQ(disk().data, stored);
}

TEST_F(ReplicaStoreTest, S54_AMountStopsAnIdleNodeBeforeItsNextWrite) {
  disk().medium = absl::DataLossError("another volume");
  const Data stored = disk().data;
  sim.RunFor(options.shards.poll + absl::Seconds(1));
  EXPECT_TRUE(HasStopped());
  EXPECT_THAT(Health(), HasSubstr("another volume"));
  EXPECT_EQ(disk().data, stored);

  Restart({&leader, 1});
  EXPECT_THAT(disk().opened.ToString(), HasSubstr("another volume"));
  EXPECT_EQ(disk().data, stored);
}

TEST_F(ReplicaStoreTest, S54_NoAnswerComesFromTheNewVolume) {
  disk().on_call = [this] {
    disk().medium = absl::DataLossError("another volume");
    disk().data = {};
  };
  EXPECT_EQ(Do(other, "", "ann get"), "1");
  EXPECT_TRUE(HasStopped());
}

TEST_F(ReplicaStoreTest, S54_AWriteDuringAMountIsNotConfirmed) {
  machines[other].on_call = [this] {
    machines[other].medium = absl::DataLossError("another volume");
  };
  timeout = absl::Milliseconds(200);
  EXPECT_THAT(Do(leader, "k", "ann add"), HasSubstr("DEADLINE"));
}

TEST_F(ReplicaStoreTest, AnUnreadableRowStaysInHealthUntilItCanBeRead) {
  disk().unreadable = {KeyEndingWith(absl::StrCat(kRow, "ann"))};
  timeout = absl::Milliseconds(100);
  EXPECT_THAT(Do(other, "", "ann get"), HasSubstr("bad sector"));
  for (int second = 0; second < 300; ++second) {
    ASSERT_THAT(Health(), HasSubstr("bad sector"));
    sim.RunFor(absl::Seconds(1));
  }
  EXPECT_THAT(Health(), HasSubstr("ann"));
  EXPECT_FALSE(HasStopped());
  EXPECT_THAT(warnings, HasSubstr("embed.store_unreadable"));
  EXPECT_THAT(warnings, Not(HasSubstr("rann")));
  disk().unreadable = {};
  sim.RunFor(absl::Seconds(2));
  EXPECT_EQ(Health(), "OK");
}

TEST_F(ReplicaStoreTest, AFailedScanStaysInHealthUntilItSucceeds) {
  disk().unreadable = {KeyEndingWith(absl::StrCat(kRow, "ann"))};
  for (uint32_t shard = 0; shard < options.shards.shards; ++shard) {
    node(other).ListAsync(absl::StrCat(shard, ":"), absl::Milliseconds(100),
                          nullptr);
  }
  sim.RunFor(absl::Minutes(1));
  EXPECT_THAT(Health(), HasSubstr("Scan failed"));
  disk().unreadable = {};
  sim.RunFor(absl::Seconds(2));
  EXPECT_EQ(Health(), "OK");
}

TEST_F(ReplicaStoreTest, ADamagedReceiptStaysInHealthUntilItChanges) {
  const std::string key = KeyEndingWith("first");
  const std::string intact = disk().data[key];
  disk().data[key] += "x";
  timeout = absl::Milliseconds(100);
  EXPECT_THAT(Do(other, "first", "ann add"), HasSubstr("damaged"));
  sim.RunFor(absl::Minutes(1));
  EXPECT_TRUE(absl::IsDataLoss(node(leader).Health())) << Health();
  disk().data[key] = intact;
  sim.RunFor(absl::Seconds(2));
  EXPECT_EQ(Health(), "OK");
}

TEST_F(ReplicaStoreTest, ALeaderReportsItsDamagedBatchInsteadOfSendingIt) {
  Kill({&other, 1});
  ASSERT_EQ(Do(leader, "second", "ann add"), "2");
  DamageLogs(leader);
  Start({&other, 1});
  sim.RunFor(absl::Minutes(1));
  EXPECT_TRUE(absl::IsDataLoss(node(leader).Health())) << Health();

  Kill({&leader, 1});
  disk().data = {};
  Start({&leader, 1});
  EXPECT_EQ(Do(other, "third", "ann add"), "3");
  ASSERT_TRUE(Settle());
  ExpectEqualCopies();
}

TEST_F(ReplicaStoreTest, AFollowerReportsADamagedBatchThatItsLeaderLacks) {
  const Data backup = disk().data;
  ASSERT_EQ(Do(leader, "second", "ann add"), "2");
  host(leader).Crash();
  disk().data = backup;
  for (const char name : {'a', 'b', 'c'}) {
    if (name != leader) DamageLogs(name);
  }
  Start({&leader, 1});
  sim.RunFor(absl::Minutes(1));
  EXPECT_TRUE(absl::IsDataLoss(node(other).Health())) << node(other).Health();
}

}  // namespace
}  // namespace failing_store_test
}  // namespace trivet::embed::replicas

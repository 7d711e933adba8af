// SPDX-License-Identifier: Apache-2.0
//
// The order in which a CounterMachine reads and writes.

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/restore/counter_machine.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "tests/parts/shards/table_text.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace counter_test {
namespace {

struct ShardCounterTest : ::testing::Test {
  static VersionedValue Mark(uint64_t count) {
    return {internal::EncodeDiskCounter({"shards", "a", 7, count}), 1};
  }

  // Answers calls until the machine is idle, and returns the writes.
  std::string Run(bool knows_table = true) {
    std::string writes;
    while (machine.Advance(context, knows_table).ok() &&
           !effects.registers.empty()) {
      const auto call = effects.registers[0];
      effects.Clear();
      const bool is_local = call.is_local;
      VersionedValue& stored = is_local ? local : shared;
      if (call.write.has_value()) {
        EXPECT_FALSE(machine.is_proven());
        stored = {call.write->value, stored.version + 1};
        absl::StrAppend(&writes, is_local ? "disk " : "store ",
                        internal::DecodeDiskCounter(stored).value().count,
                        ", ");
      }
      EXPECT_TRUE(machine.OnDone(context, stored).ok());
    }
    return writes;
  }

  ShardOptions options;
  internal::ShardTable table = TableOf({"ab"});
  MonotonicTime wakeup;
  internal::ShardEffects effects;
  const internal::StepContext context = {
      options, table, internal::kNoMember, false, {}, &wakeup, &effects};
  internal::CounterMachine machine{options, "a", 0};
  VersionedValue local = Mark(5);
  VersionedValue shared = Mark(5);
};

TEST_F(ShardCounterTest, S16_RisesOnTheDiskFirstAndPassesAnyHalfRaisedMark) {
  EXPECT_EQ(Run(), "disk 6, store 6, disk 7, store 7, ");
  EXPECT_TRUE(machine.is_proven());
}

TEST_F(ShardCounterTest, S16_ACrashBetweenTheWritesDoesNoHarm) {
  local = Mark(6);
  EXPECT_EQ(Run(), "disk 6, store 6, disk 7, store 7, ");
}

TEST_F(ShardCounterTest, S15_ADiskThatIsBehindWaitsForAFreshTableWithoutIt) {
  local = Mark(4);
  EXPECT_EQ(Run(), "");
  table = TableOf({"b"});
  EXPECT_EQ(Run(/*knows_table=*/false), "");
  EXPECT_EQ(Run(), "disk 6, store 6, disk 7, store 7, ");
}

TEST_F(ShardCounterTest, S15_JudgesTheDiskAgainUnderANewLease) {
  Run();
  shared = Mark(20);  // A clone has run.
  machine.OnNewLease();
  EXPECT_EQ(Run(), "");
  EXPECT_TRUE(machine.is_behind());
  EXPECT_FALSE(machine.is_proven());
}

}  // namespace
}  // namespace counter_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Scripts for node a with one shard. Each step shows the shard's new access in
// brackets, then the calls of the host, then the row that is written.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/parts/shards/node/copy_machine.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/shard_machine.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/parts/shards/table_text.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace machine_test {
namespace {

using internal::ShardEffects;
using internal::ShardMachine;

struct ShardMachineTest : ::testing::Test {
  explicit ShardMachineTest(bool has_on_lost = false)
      : machine("a", 1, Options(has_on_lost), 0) {}

  static ShardOptions Options(bool has_on_lost) {
    ShardOptions options;
    if (has_on_lost) options.on_lost = [](ShardId) {};
    options.shards = 1;
    options.replicas = 2;
    options.min_copies = 1;
    return options;
  }

  std::string Step(ShardMachine::Event event) {
    ShardEffects effects;
    machine.Step(now, std::move(event), &effects);
    while (!effects.registers.empty()) {
      const internal::Register which = effects.registers.back().which;
      effects.registers.pop_back();
      machine.Step(now, ShardMachine::RegisterDone{which, VersionedValue()},
                   &effects);
    }
    std::vector<std::string> words;
    for (const auto& change : effects.gates) {
      const auto* const gate = std::get_if<ShardEffects::Gate>(&change);
      if (gate == nullptr) continue;
      words = {std::array{"[elsewhere]", "[lost]", "[none]", "[read]",
                          "[too few]", "[write]",
                          "[admit]"}[static_cast<size_t>(gate->access)]};
      drain = gate->drain;
    }
    for (const auto& call : effects.calls) {
      if (call.first) words.emplace_back("first");
      words.emplace_back(std::array{"lead", "follow", "send", "drop", "piece",
                                    "lose"}[call.kind]);
    }
    if (effects.write.has_value()) {
      proposed = internal::DecodeShardTable({effects.write->value, UINT64_MAX})
                     .value();
      proposed.version = effects.write->expected;
      words.push_back(RowText(proposed));
    }
    return absl::StrJoin(words, " ");
  }
  // Another node has written `row`.
  std::string Read(const std::string& row, const char* dead = "") {
    auto table = TableOf({row.substr(0, row.find('*'))}, dead);
    ++version;
    if (row.back() == '*') epoch = version;
    table.rows[0].epoch = epoch;
    return Step(ShardMachine::ReadDone{
        VersionedValue{internal::EncodeShardTable(table), version}});
  }
  std::string Stored() {
    epoch = proposed.rows[0].epoch;
    return Step(ShardMachine::WriteDone{proposed.version, ++version});
  }
  std::string Lease(uint64_t grants) {
    return Step(ShardMachine::Leases{grants, MonotonicTime::InfiniteFuture()});
  }
  std::string Join(const std::string& row, const char* dead = "") {
    EXPECT_EQ(Read(row, dead), "[none]");
    Lease(1);
    return Stored();
  }
  std::string Done(bool ok = true) {
    return Step(ShardMachine::CallDone{
        0, ok ? absl::OkStatus() : absl::InternalError("")});
  }
  std::string Drained() { return Step(ShardMachine::Drained{0, drain}); }
  std::string After(double seconds) {
    now = now + absl::Seconds(seconds);
    return Step(ShardMachine::Ticked{});
  }
  std::string More() {
    return Step(ShardMachine::CallDone{0, absl::OkStatus(), true});
  }
  void BeginMove(const char* row) {
    EXPECT_EQ(Join("ab"), "lead");
    EXPECT_EQ(Done(), "[write]");
    EXPECT_EQ(Read(row), "");
    EXPECT_EQ(After(0.02), "first piece");
  }
  void Seal(const char* row) {
    BeginMove(row);
    EXPECT_EQ(Done(), "[read]");
  }
  void Offer() {
    Seal("ab>c-a");
    EXPECT_EQ(Drained(), "send");
    EXPECT_EQ(Done(), "[none] abc>c-a*");
  }

  ShardMachine machine;
  MonotonicTime now;
  internal::ShardTable proposed;
  uint64_t version = 1;
  uint64_t epoch = 1;
  uint64_t drain = 0;
};

TEST_F(ShardMachineTest, HandsOverAndDrops) {
  Offer();
  EXPECT_EQ(Stored(), "[elsewhere]");
  EXPECT_EQ(Read("cb*"), "drop");
  EXPECT_EQ(Done(false), "");
  EXPECT_EQ(After(1), "drop");
  EXPECT_EQ(Done(), "");
}

TEST_F(ShardMachineTest, WithdrawsAnOfferThatIsNotTaken) {
  Offer();
  Stored();
  EXPECT_EQ(After(5.9), "");
  EXPECT_EQ(After(0.1), "ab*");
  EXPECT_EQ(Stored(), "[none] lead");
}

TEST_F(ShardMachineTest, RepeatsAnUnknownOfferAndStaysClosed) {
  Offer();
  EXPECT_EQ(Step(ShardMachine::WriteDone{version, absl::UnavailableError("")}),
            "");
  EXPECT_EQ(Step(ShardMachine::WriteDone{version - 1, version}), "");
  EXPECT_EQ(After(1), "abc>c-a*");
  EXPECT_EQ(Read("ab>c-a"), "abc>c-a*");
}

TEST_F(ShardMachineTest, ReplacesAFollowerInOneWrite) {
  Seal("ab>c-b");
  Drained();
  EXPECT_EQ(Done(), "[none] ac*");
  EXPECT_EQ(Stored(), "lead");
}

TEST_F(ShardMachineTest, DeclinesAfterFiveFailures) {
  Seal("ab>c-a");
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(After(1), "[write]");
    EXPECT_EQ(After(1), "piece");
    EXPECT_EQ(Done(), "[read]");
  }
  EXPECT_EQ(Drained(), "send");
  EXPECT_EQ(Done(false), "[write] ab*");
}

TEST_F(ShardMachineTest, FailedOpensDoNotCancelLaterMoves) {
  EXPECT_EQ(Join("ab"), "lead");
  // These failures end too soon for a partial Open.
  for (int i = 0; i < 7; ++i) {
    Done(false);
    EXPECT_EQ(After(1), "lead");
  }
  EXPECT_EQ(Read("ab>c-b"), "ab*");
  Stored();
  Done(false);
  EXPECT_EQ(After(2), "lead");
  EXPECT_EQ(Read("ab>c-b"), "");
}

TEST_F(ShardMachineTest, ReadsGoOnButNothingIsOfferedAfterACancelledMove) {
  Seal("ab>c-a");
  Drained();
  EXPECT_EQ(Read("ab>c-a*"), "");
  EXPECT_EQ(Done(), "[none] lead");
}

TEST_F(ShardMachineTest, TakesWritesUntilThePiecesAreSent) {
  BeginMove("ab>c-a");
  EXPECT_EQ(More(), "piece");
  EXPECT_EQ(More(), "piece");
  EXPECT_EQ(Done(), "[read]");
  EXPECT_EQ(Drained(), "send");
  EXPECT_EQ(Done(false), "[write]");
  EXPECT_EQ(After(1), "first piece");
  EXPECT_EQ(machine.Counters().pieces, 3U);
}

TEST_F(ShardMachineTest, GoodPiecesDoNotProlongAMoveThatFails) {
  BeginMove("ab>c-a");
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(Done(false), "");
    EXPECT_EQ(After(1), "first piece");
    EXPECT_EQ(More(), "piece");
    EXPECT_EQ(machine.HostErrors().at(0).call, "SendAhead");
  }
  EXPECT_EQ(Done(false), "ab*");
  // The follower opens the new epoch a little later.
  Stored();
  EXPECT_EQ(Drained(), "lead");
  Done(false);
  EXPECT_EQ(After(1), "lead");
  Done();
  EXPECT_EQ(machine.HostErrors().at(0).call, "SendAhead");
}

TEST_F(ShardMachineTest, ReadsGoOnWhileAPieceHangsAfterItsMove) {
  BeginMove("ab>c-a");
  EXPECT_EQ(Read("ab*", "c"), "[read]");
  EXPECT_EQ(Drained(), "");
  EXPECT_EQ(After(6), "");
  EXPECT_EQ(machine.HostErrors().at(0).call, "SendAhead");
  EXPECT_EQ(More(), "[none] lead");
  EXPECT_EQ(Done(), "[write]");
  EXPECT_EQ(Read("ab>c-a"), "");
  EXPECT_EQ(After(1), "first piece");
}

TEST_F(ShardMachineTest, APieceOutlastsALeaseThatIsRenewedLate) {
  BeginMove("ab>c-a");
  EXPECT_EQ(Step(ShardMachine::Leases{1, now}), "[none]");
  EXPECT_EQ(Lease(1), "[write]");
  EXPECT_EQ(Read("ab*"), "[none]");
  EXPECT_EQ(More(), "");
  EXPECT_EQ(machine.Counters().pieces, 1U);
  EXPECT_TRUE(machine.HostErrors().empty());
}

TEST_F(ShardMachineTest, ReadsStopIfTheLeaseEndedDuringAPiece) {
  BeginMove("ab>c-a");
  EXPECT_EQ(Lease(2), "[none] ab>c-a*");
  EXPECT_EQ(Stored(), "");
}

TEST_F(ShardMachineTest, ReceivesAndTakes) {
  EXPECT_EQ(Join("bc"), "[elsewhere] drop");
  EXPECT_EQ(Done(), "");
  EXPECT_EQ(Read("bc>a-b"), "[admit]");
  EXPECT_EQ(Read("bca>a-b*"), "[none] ac*");
  EXPECT_EQ(Stored(), "");
  EXPECT_EQ(Drained(), "lead");
  EXPECT_EQ(Done(false), "");
  EXPECT_EQ(After(1), "lead");
  EXPECT_EQ(Done(), "[write]");
}

TEST_F(ShardMachineTest, KeepsALeftoverUntilTheShardIsComplete) {
  EXPECT_EQ(Join("b"), "[elsewhere]");
  EXPECT_EQ(Read("b>a"), "drop");
  EXPECT_EQ(Done(), "[admit]");
  EXPECT_EQ(Read("b*"), "[elsewhere]");
  EXPECT_EQ(Drained(), "");
  EXPECT_EQ(Read("bc*"), "drop");
}

TEST_F(ShardMachineTest, AFollowerStrikesItsDeadLeader) {
  EXPECT_EQ(Join("ba"), "[elsewhere] follow");
  EXPECT_EQ(Done(), "[admit]");
  EXPECT_EQ(Read("ba", "b"), "a*");
  EXPECT_EQ(Stored(), "[none]");
  EXPECT_EQ(Drained(), "lead");
}

TEST_F(ShardMachineTest, ANewLeaseNeedsANewSession) {
  Join("ab");
  Done();
  EXPECT_EQ(Lease(2), "[none] ab*");
  EXPECT_EQ(Drained(), "");
  EXPECT_EQ(Stored(), "lead");
}

TEST_F(ShardMachineTest, ALateReportOfEndedPassesIsNoErrorOfTheHost) {
  Seal("ab>c-a");
  const uint64_t sealed = drain;
  EXPECT_EQ(After(1), "[write]");
  EXPECT_EQ(machine.HostErrors().at(0).call, "Pass");
  Step(ShardMachine::Drained{0, sealed});
  EXPECT_TRUE(machine.HostErrors().empty());
}

struct ShardOnLostTest : ShardMachineTest {
  ShardOnLostTest() : ShardMachineTest(/*has_on_lost=*/true) {}
};

TEST_F(ShardOnLostTest, S57_ComesOnceAndBeforeTheOffer) {
  Seal("ab>c-a");
  Drained();
  EXPECT_EQ(Done(), "[none] lose abc>c-a*");
  EXPECT_EQ(Read("ab>c-a"), "abc>c-a*");
}

TEST_F(ShardOnLostTest, ALeaseThatIsRenewedLateNeedsANewOpen) {
  Join("ab");
  Done();
  EXPECT_EQ(Step(ShardMachine::Leases{1, now}), "[none] lose");
  Drained();
  EXPECT_EQ(Lease(1), "ab*");
  EXPECT_EQ(Stored(), "lead");
}

TEST(CopyMachineTest, StartsAMoveAfterOneTurnForEachLeaderAhead) {
  const auto table = TableOf({"b>c", "b>a", "c>a", "a>b", "c>b"});
  const ShardOptions options;
  const MonotonicTime now;
  std::vector<int64_t> waits;
  for (ShardId shard = 0; shard < table.rows.size(); ++shard) {
    MonotonicTime wakeup = MonotonicTime::InfiniteFuture();
    ShardEffects effects;
    const internal::StepContext context = {
        options, table,   table.rows[shard].leader(), false, now,
        &wakeup, &effects};
    internal::CopyMachine copy(shard);
    copy.Advance(context);
    copy.OnCallDone(now, true);
    copy.Advance(context);
    waits.push_back(absl::ToInt64Milliseconds(wakeup - now));
  }
  EXPECT_EQ(waits, (std::vector<int64_t>{20, 20, 40, 60, 40}));
}

}  // namespace
}  // namespace machine_test
}  // namespace trivet

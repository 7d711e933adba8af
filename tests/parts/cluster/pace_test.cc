// SPDX-License-Identifier: Apache-2.0
//
// How often a node repeats its questions, and what it makes of the answers.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/parts/cluster/change/change_machine.h"
#include "src/parts/cluster/change/page_machine.h"
#include "src/parts/cluster/change/reports.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "trivet/host/monotonic_time.h"

namespace trivet::embed::cluster {
namespace {

// Returns the number of reports that a founder sends to "b" in ten seconds.
size_t CountReports(bool answers) {
  ChangeMachine machine({"a", std::nullopt, absl::Milliseconds(100)});
  ChangeMachine::Effects effects;
  MonotonicTime now;
  machine.Step(now, ChangeMachine::Ticked{}, &effects);  // Starts a chore.
  machine.Step(now, ChangeMachine::ChoreEnded{ChoreResult()}, &effects);
  machine.Step(
      now,
      ChangeMachine::Called{
          1, {1, {{"a", 1}, {"b", 1}}}, {}, MonotonicTime::InfiniteFuture()},
      &effects);
  effects.Clear();
  for (int tick = 0; tick < 100; ++tick) {
    if (answers) machine.Step(now, ChangeMachine::Reported{"b", {}}, &effects);
    now = now + absl::Milliseconds(100);
    machine.Step(now, ChangeMachine::Ticked{}, &effects);
  }
  return effects.letters.size();
}

TEST(ClusterPaceTest, ANodeThatAnswersIsAskedInEachInterval) {
  EXPECT_EQ(CountReports(/*answers=*/true), 100U);
}

// After 0.1, 0.2, 0.4, 0.8 and 1.6 s, and then once a second.
TEST(ClusterPaceTest, ReportsToASilentNodeBackOff) {
  EXPECT_EQ(CountReports(/*answers=*/false), 13U);
}

TEST(ClusterPaceTest, QuestionsAboutAPieceBackOff) {
  PageMachine pages(/*seed=*/1);
  std::vector<Letter> letters;
  MonotonicTime now;
  pages.Start({{"b", Piece()}}, now, &letters);
  letters.clear();
  for (int tick = 0; tick < 100; ++tick) {
    now = now + absl::Milliseconds(100);
    pages.AskAgain(now, now, &letters);
  }
  EXPECT_EQ(letters.size(), 13U);
}

// Returns what a lone node waits for after its proposal to end table 2 has
// failed. By then, the node has the table with the number `current`.
std::string WaitAfterRefusal(uint64_t current) {
  ChangeMachine machine({"a", std::nullopt, absl::Milliseconds(100)});
  ChangeMachine::Effects effects;
  ChoreResult chore;
  chore.report.phase = Report::Phase::kReady;
  NodeTable& table = chore.report.table;
  table.stage = NodeTable::Stage::kSwitched;
  table.members = table.list.nodes = {{"a", 1}};
  for (const uint64_t number : {uint64_t{2}, current}) {
    table.number = number;
    machine.Step({}, ChangeMachine::TableChanged{}, &effects);
    machine.Step({}, ChangeMachine::ChoreEnded{chore}, &effects);
  }
  machine.Step({}, ChangeMachine::Decided{absl::AbortedError("no")}, &effects);
  return machine.wait().value_or(Wait()).text;
}

TEST(ClusterPaceTest, TheRefusalOfAnOvertakenProposalIsNotShown) {
  EXPECT_EQ(WaitAfterRefusal(2), "no");
  EXPECT_EQ(WaitAfterRefusal(3), "the nodes are voting");
}

// A receiver that cannot store a page asks for it from its start again.
TEST(ClusterPaceTest, OnlyANewOffsetCountsAsProgress) {
  PageMachine pages(/*seed=*/0);
  std::vector<Letter> letters;
  MonotonicTime now;
  Piece piece;
  piece.bytes = "abc";
  piece.size = 3;
  pages.Start({{"b", piece}}, now, &letters);
  const auto reply = [&](uint64_t offset) {
    now = now + absl::Seconds(1);
    return pages.OnReply("b", {letters.size(), offset}, now, &letters);
  };
  EXPECT_FALSE(reply(0));
  EXPECT_TRUE(reply(2));
  EXPECT_EQ(pages.FindStalled(now), "");
  EXPECT_FALSE(reply(0));
  EXPECT_FALSE(reply(2));
  EXPECT_EQ(pages.FindStalled(now), "b");
  EXPECT_TRUE(reply(3));
}

}  // namespace
}  // namespace trivet::embed::cluster

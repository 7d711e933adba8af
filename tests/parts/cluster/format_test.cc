// SPDX-License-Identifier: Apache-2.0
//
// The stored layout and the messages, against tests/golden/cluster_v1.txt.

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/golden_pairs.h"
#include "tests/parts/embed/later_release.h"
#include "tests/parts/embed/test_store.h"
#include "trivet/parts/embed/groups.h"

namespace trivet::embed::cluster {
namespace {

using ClusterFormatTest = ClusterTest;

TEST_F(ClusterFormatTest, TheGoldenStoresFinishTheirChange) {
  for (const std::string node : {"a", "b"})
    store(node).Restore(GoldenPairs("entry_" + node, "cluster_v1"));
  ring_.reset();
  Start("ab");
  EXPECT_EQ(At('b').Status().stage, Stage::kCopying);
  Change(2, "b");
  model_ = {{"copied", "1"}, {"marked", "1"}};
  history_["k1"] = {{{"copied", "+copied"}}, {"1"}};
  history_["k2"] = {{{"marked", "+marked"}}, {"1"}};
  Audit("b");
}

TEST_F(ClusterFormatTest, AChangeSkipsUnknownFieldsOfEntriesAndMessages) {
  for (const std::string node : {"a", "b"}) {
    store(node).Restore(
        WithLaterFields(GoldenPairs("entry_" + node, "cluster_v1")));
  }
  drops_ = [this](const std::string& link, Frame frame) {
    if (frame.kind >= Frame::kReport && frame.kind <= Frame::kPieceReply)
      frame.payload = WithLaterField(frame.payload);
    EXPECT_TRUE(At(link[1]).Deliver(WithLaterField(Seal(frame))));
    return true;
  };
  ring_.reset();
  Start("ab");
  Change(2, "b");
  model_ = {{"copied", "1"}, {"marked", "1"}};
  history_["k2"] = {{{"marked", "+marked"}}, {"1"}};
  Audit("b");
}

TEST_F(ClusterFormatTest, TheGoldenRefusalStillRefuses) {
  for (const std::string node : {"a", "b"})
    store(node).Restore(GoldenPairs("entry_" + node, "cluster_v1"));
  Start("ab");
  Change(2, "b");
  for (const auto& [key, value] : GoldenPairs("entry", "cluster_forward_v1"))
    Write('b', key, value);
  EXPECT_THAT(Request("k3", {{"copied", "+copied"}}, 'b').status(),
              Says("no funds"));
}

TEST_F(ClusterFormatTest, ForwardingKeepsItsBytes) {
  using Kind = TryAnswer::Kind;
  const Ticket ticket = {300, 7};
  const Bundle tries = {Seal(
      ForwardedTry{Verb::kForwarded, 5, ticket, 9, "key", "trace", "order"})};
  Bundle answers;
  for (const Kind kind : {Kind::kReturned, Kind::kCommitted, Kind::kRefused}) {
    answers.push_back(Seal(TryAnswer{5,
                                     ticket,
                                     kind,
                                     "text",
                                     {"b", {2, 3}},
                                     true,
                                     absl::StatusCode::kNotFound}));
  }
  const TestStore::Data messages = {
      {"vote", Seal(ByGroup{{kTicketGroup, {Seal(ticket)}}, {"g", {"one"}}})},
      {"tries", Seal(Frame{Frame::kForwardedTries, 1, "a", "b", Seal(tries)})},
      {"answers", Seal(Frame{Frame::kTryAnswers, 1, "a", "b", Seal(answers)})}};
  EXPECT_EQ(messages, GoldenPairs("message", "cluster_forward_v1"));
}

TEST_F(ClusterFormatTest, MessagesKeepTheirBytes) {
  NodeTable table = {300,
                     7,
                     NodeTable::Stage::kSwitched,
                     {2, {{"a", 3}}},
                     {{"a", 4}},
                     {"b"},
                     {"c"},
                     GroupRule::FirstFields(2, '\xFE'),
                     SmallRing()};
  table.ring.secret = "s";
  const Report report = {1,
                         table,
                         Report::Phase::kReady,
                         "obstacle",
                         5,
                         6,
                         {{"b", 8}},
                         groups_,
                         "datum",
                         {"d"},
                         {9, {{"e", 1}}},
                         true,
                         false};
  const Copies page = {{"x", "1"}, {"y", std::nullopt}};
  const ByGroup work = {{"g", {"one", "two"}}};
  const auto frame = [](uint64_t kind, const std::string& payload) {
    return Seal(Frame{kind, 1, "a", "b", payload});
  };
  const TestStore::Data messages = {
      {"run", Seal(GroupOrder{Verb::kRun, 300, work})},
      {"read", Seal(GroupOrder{Verb::kRead, 300, work})},
      {"results", Seal(work)},
      {"set_table", Seal(TableOrder{Verb::kSetTable, table, {{"b", 8}}})},
      {"to_participant", frame(Frame::kToClusterParticipant, "x")},
      {"to_coordinator", frame(Frame::kToClusterCoordinator, "y")},
      {"report", frame(Frame::kReport, Seal(report))},
      {"piece",
       frame(Frame::kPiece, Seal(Piece{300, 7, 9, 8, 13, 0, 5, Seal(page)}))},
      {"piece_reply", frame(Frame::kPieceReply, Seal(PieceReply{5, 13}))}};
  EXPECT_EQ(messages, GoldenPairs("message", "cluster_v1"));
}

}  // namespace
}  // namespace trivet::embed::cluster

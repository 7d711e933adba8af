// SPDX-License-Identifier: Apache-2.0
//
// The steps of a change: begin, cancel, switch, and the retirement of nodes.

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet::embed::cluster {
namespace {

using ClusterChangeTest = ClusterTest;

TEST_F(ClusterChangeTest, OneCallOnTheNewNodeAddsIt) {
  Found();
  Change(2, "abcd", 'd');
  Audit("dabc");
  EXPECT_EQ(At('d').Status().members, Weights("abcd"));
  EXPECT_EQ(At('d').Status().waits_for, "");
  EXPECT_EQ(warnings.Text(), "");
}

TEST_F(ClusterChangeTest, AnOldListChangesNothing) {
  Found();
  Change(2, "ab");
  Start("b");
  EXPECT_THAT(Set(1, "abc", 'b', kLong / 4),
              Says("ABORTED: list 1 is ignored"));
  EXPECT_THAT(Set(1, "abcd", 'd'), Says("ABORTED"));
  EXPECT_THAT(Set(2, "abc", 'b'), Says("list 2 is a=1 b=1"));
  Audit("ab");
}

TEST_F(ClusterChangeTest, AMistypedNodeBeginsNothingAndIsLogged) {
  Found();
  EXPECT_THAT(Set(2, "abcx", 'a', kShort),
              Says("has not begun, so call again: node \"x\" does not answer"));
  auto mistyped = Begin(2, "abcx");
  RunUntil([this] {
    return absl::StrContains(warnings.Text(),
                             "the change of nodes waits: node \"x\"");
  });
  CountMany();
  EXPECT_EQ(At('a').Status().stage, Stage::kSteady);
  Change(2, "abcd");
  EXPECT_FALSE(Await(mistyped).ok());
}

TEST_F(ClusterChangeTest, ACancelledNodeReturnsWithOldCopies) {
  Found();
  const std::string row = Moving('c', 'd');
  Count(row);
  CopyHalf();
  CutPower("d");
  CountMany();
  Change(3, "abc");
  Erase(row);
  Audit("abc");
  drops_ = nullptr;
  Start("d");
  Change(4, "abcd");
  Audit("abcd");
}

TEST_F(ClusterChangeTest, AFullDiskIsNamedAndTheChangeCanBeCancelled) {
  Found();
  CopyHalf();
  StoreOf('d').Set(TestStore::kLosesWrite);
  drops_ = nullptr;
  AwaitWait(2, "disk full");
  CountMany();
  StoreOf('b').Set(TestStore::kLosesWrite);
  EXPECT_THAT(Set(3, "abc", 'a', kShort), Says("DEADLINE_EXCEEDED"));
  StoreOf('b').Set(TestStore::kNone);
  Change(3, "abc");
  Audit("abc");
}

TEST_F(ClusterChangeTest, ABranchInDoubtDelaysOnlyTheSwitch) {
  Found();
  const std::string row = Moving('c', 'd');
  drops_ = [&](const std::string& link, const Frame& frame) {
    return link == "bc" && frame.kind != Frame::kReport &&
           !PreparedValue('c', row).empty();
  };
  Count(row, 'b');
  Begin(2, "abcd");
  AwaitWait(2, "awaits the decision of b.coordinator");
  EXPECT_EQ(At('a').Status().stage, Stage::kCopying);
  Count(Moving('a', 'd'));
  drops_ = nullptr;
  Change(2, "abcd");
  Audit("abcd");
}

// A restart ends c's pause after it has reported that it is ready.
TEST_F(ClusterChangeTest, TheVoteSeesAWriteAfterTheReport) {
  Found();
  bool is_ready = false;
  drops_ = [&](const std::string& link, const Frame& frame) {
    const Report report = ReportIn(frame);
    if (link == "ca" && report.table.is_copying() &&
        report.phase == Report::Phase::kReady)
      is_ready = true;
    return is_ready && link == "ac";
  };
  Begin(2, "abcd");
  RunUntil([&] { return is_ready && HasPreparedSwitch('a'); });
  const std::string paused = Moving('c', 'd');
  EXPECT_TRUE(Read({paused, "?" + paused}, 'c').ok());
  drops_ = [](const std::string&, const Frame& frame) {
    return frame.to == "c" || frame.kind == Frame::kPiece;
  };
  Start("c");
  const std::string row = Moving('c', 'd');
  EXPECT_EQ(TextOf(Transact({row, "+" + row}, 'c')), CountInModel(row));
  drops_ = [](const std::string&, const Frame& frame) {
    return frame.kind == Frame::kPiece;
  };
  RunUntil([&] { return !HasPreparedSwitch('a'); });
  drops_ = nullptr;
  Change(2, "abcd");
  Audit("abcd");
}

TEST_F(ClusterChangeTest, ASwitchInDoubtStopsOnlyTheMovingGroups) {
  Found();
  drops_ = [this](const std::string& link, const Frame&) {
    return link == "ac" && HasPreparedSwitch('c');
  };
  Begin(2, "abcd");
  RunUntil([this] { return At('d').Status().stage == Stage::kSwitched; });
  Start("c");
  const std::string moving = Moving('c', 'd');
  EXPECT_THAT(Transact({moving, "+" + moving}, 'c', kShort).status(),
              Says("is moving"));
  Count(Moving('c', 'c'), 'c');
  drops_ = nullptr;
  Change(2, "abcd");
  Audit("abcd");
}

TEST_F(ClusterChangeTest, TheEndAwaitsTheLeaversLastAcknowledgement) {
  Found();
  const std::string row = Moving('c', 'a', "ab");
  drops_ = [&](const std::string& link, const Frame& frame) {
    return link == "cb" && frame.kind != Frame::kReport &&
           frame.kind != Frame::kPiece &&
           !At('b').Status().host.coordinator.unfinished.empty();
  };
  Count(row, 'b');
  Begin(2, "ab");
  RunUntil([this] { return At('a').Status().members.size() == 2; });
  EXPECT_THAT(Set(2, "ab", 'a', 5 * kShort), Says("goes on by itself"));
  drops_ = nullptr;
  Change(2, "ab");
  Close("c");
  Start("ab");
  Audit("ab");
}

TEST_F(ClusterChangeTest, ALateBranchOfARemovedNodeLocksNothing) {
  Found();
  const std::string row = Moving('a', 'a', "ab");
  Count(row, 'c');
  std::string late;
  drops_ = [&](const std::string&, const Frame& frame) {
    if (!absl::StrContains(frame.payload, "=late")) return false;
    if (frame.to == "a") late = Seal(frame);
    return true;
  };
  // The group on a second node keeps the request from being forwarded.
  const std::string other = Moving('b', 'b', "ab");
  At('c').CommitAsync("late",
                      {{row, "=late " + row}, {other, "=late " + other}}, kLong,
                      nullptr);
  Change(2, "ab");
  Close("c");
  const int sent = sent_to["c"];
  EXPECT_TRUE(At('a').Deliver(late));
  RunUntil([&] { return sent_to["c"] > sent; });
  EXPECT_TRUE(Transact({"", "+own/sync"}, 'a').ok());
  EXPECT_EQ(PreparedValue('a', row), "");
}

TEST_F(ClusterChangeTest, ARemovedNodeIsRetiredAndItsNameIsFree) {
  Found();
  CountMany('c');
  Change(2, "ab", 'c');
  EXPECT_THAT(Request("k", {{"g", "+g"}}, 'c').status(),
              Says("it was removed"));
  EXPECT_THAT(At('c').Health(), Says("it was removed"));
  EXPECT_TRUE(EntriesOf('c', Table::kReceipt).empty());
  Audit("ab");
  for (const char node : {'c', 'a', 'b'}) {
    Awaiter<absl::Status> stopped;
    At(node).StopAsync(kLong, stopped.Done());
    EXPECT_EQ(Await(stopped), absl::OkStatus());
    Close({node});
  }
  sent_to.clear();
  Start("ab");  // A start audits each known node.
  CountMany();
  EXPECT_EQ(sent_to["c"], 0);

  Start("c");
  Change(3, "abc");
  CountMany('c');
  Change(4, "ab");
  Restore('c', {});
  Change(5, "abc");
  CountMany('b');
  CountMany('c');
  Audit("abc");
  EXPECT_EQ(warnings.Text(), "");
}

TEST_F(ClusterChangeTest, ALockOutlastsAChange) {
  options.lock_nodes = {"a", "b", "c"};
  Found();
  const auto lock = [this](char via, absl::Duration timeout) {
    Awaiter<absl::StatusOr<Lease>> lease;
    At(via).locks()->LockAsync("x", timeout, lease.Done());
    return Await(lease);
  };
  const absl::StatusOr<Lease> held = lock('b', kLong);
  ASSERT_TRUE(held.ok());
  Change(2, "abCd");
  EXPECT_FALSE(lock('d', kShort).ok());
  Audit("cabd");
}

}  // namespace
}  // namespace trivet::embed::cluster

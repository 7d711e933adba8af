// SPDX-License-Identifier: Apache-2.0
//
// Requests, reads and local transactions on fixed nodes.

#include <atomic>
#include <chrono>
#include <cstddef>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/real_time.h"
#include "trivet/host/completion.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::cluster {
namespace {

using ClusterRequestTest = ClusterTest;

TEST(GroupRuleTest, DerivesTheGroup) {
  EXPECT_EQ(GroupRule::WholeKey().GroupOf("a{b}"), "a{b}");
  EXPECT_EQ(GroupRule::HashTag().GroupOf("cart:{42}:items"), "42");
  EXPECT_EQ(GroupRule::FirstBytes(4).GroupOf("0042cart"), "0042");
  EXPECT_EQ(GroupRule::FirstBytes(4).GroupOf("00"), "00");
  GroupRule rule = GroupRule::FirstFields(2, ':');
  rule.local_prefixes = {"own"};
  EXPECT_EQ(rule.GroupOf("user:42:cart"), "user:42");
  EXPECT_EQ(rule.GroupOf("user:42"), "user:42");
  EXPECT_EQ(rule.GroupOf("user"), "user");
  EXPECT_EQ(rule.GroupOf(":user:42:cart"), ":user:42");
  EXPECT_EQ(rule.GroupOf("own:id"), "");
}

TEST_F(ClusterRequestTest, PartsCommitTogetherAndKeepTheirOrder) {
  Found();
  const std::string x = Moving('b', 'b');
  const std::string y = Moving('c', 'c');
  EXPECT_THAT(Request("k", {{x, "+" + x}, {y, "!no funds"}}).status(),
              Says("FAILED_PRECONDITION"));
  history_["k"] = {{{y, "+" + y}, {x, "+" + x}, {y, "+" + y}},
                   {CountInModel(y), CountInModel(x), CountInModel(y)}};
  Repeat('a');
  Audit("bca");
  EXPECT_EQ(TextOf(Read({y, "?" + y})), "2");
  EXPECT_EQ(TextOf(Transact({y, "?" + y}, 'c')), "2");
  EXPECT_THAT(Transact({y, "?" + y}, 'b').status(),
              Says("OUT_OF_RANGE: node \"c\" owns"));
}

TEST_F(ClusterRequestTest, WorkOutsideItsGroupIsRefusedOnOneNode) {
  Start("a");
  Change(1, "a");
  const auto is_refused = Says("row \"bag\", which is in group \"bag\"");
  EXPECT_THAT(Request("k", {{"player", "+bag"}}).status(), is_refused);
  EXPECT_THAT(Request("k", {{"player", "?bag"}, {"bag", "?bag"}}).status(),
              is_refused);
  EXPECT_THAT(Transact({"player", "-bag"}, 'a').status(), is_refused);
  EXPECT_THAT(Transact({"", "+bag"}, 'a').status(), is_refused);
  EXPECT_THAT(Read({"player", "?bag"}).status(), is_refused);
  EXPECT_THAT(Read({"bag", "+bag"}).status(), Says("use CommitAsync"));
  EXPECT_THAT(Request("k", {{"x", "+own/x"}}).status(), Says("local rows"));
  EXPECT_EQ(TextOf(Transact({"", "+own/x"}, 'a')), "1");
  Audit("a");
}

TEST_F(ClusterRequestTest, AKeyCountsInEachGroupSeparately) {
  Found();
  for (const std::string order : {"order1", "order2"})
    EXPECT_EQ(Request("pay", {{order, "+" + order}}),
              Cluster::Results({CountInModel(order)}));
}

TEST_F(ClusterRequestTest, ARefusalKeepsItsCodeAndARepeatSaysSo) {
  Found();
  for (const std::string& row : {Moving('a', 'a'), Moving('b', 'b')}) {
    for (const bool is_repeat : {false, true}) {
      const absl::Status refused = Request("key", {{row, "!gone"}}).status();
      EXPECT_EQ(RefusalOf(refused), absl::NotFoundError("gone"));
      EXPECT_EQ(IsRepeatedRefusal(refused), is_repeat) << refused;
    }
  }
}

TEST_F(ClusterRequestTest, ARefusedReadStoresNothing) {
  Start("a");
  Change(1, "a");
  const absl::Status refused = Read({"row", "!gone"}).status();
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(RefusalOf(refused), absl::NotFoundError("gone"));
  EXPECT_TRUE(EntriesOf('a', Table::kReceipt).empty());
}

TEST_F(ClusterRequestTest, AReadStoresNothingAndSeesACommitThatIsInDoubt) {
  Found();
  Audit("abc");
  const size_t receipts = EntriesOf('c', Table::kReceipt).size();
  const std::string row = Moving('c', 'c');
  drops_ = [&](const std::string& link, const Frame&) {
    return link == "bc" && !PreparedValue('c', row).empty();
  };
  Count(row, 'b');
  for (const char via : {'a', 'c'}) {
    Awaiter<Cluster::Result> value;
    At(via).ReadAsync({row, "?" + row}, kShort, value.Done());
    EXPECT_THAT(Await(value).status(), Says("DEADLINE_EXCEEDED"));
  }
  drops_ = nullptr;
  for (const char via : {'a', 'c'})
    EXPECT_EQ(TextOf(Read({row, "?" + row}, via)), "1");
  Audit("abc");
  EXPECT_EQ(EntriesOf('c', Table::kReceipt).size(), receipts + 1);
  EXPECT_TRUE(EntriesOf('c', Table::kRequestKey).empty());
}

TEST_F(ClusterRequestTest, BadInputIsRefusedAtOnce) {
  options.lock_nodes = {"a"};
  Start("ab");
  EXPECT_THAT(Request("", {{"g", "+g"}}).status(), Says("key has 0 bytes"));
  EXPECT_THAT(Request("k", {}).status(), Says("parts is empty"));
  EXPECT_THAT(Request("k", {{"", "+g"}}).status(), Says("group is empty"));
  const std::string half(600'000, 'x');
  EXPECT_THAT(Request("k", {{"g", half}, {"h", half}}).status(),
              Says("max_work_bytes is 1048576"));
  EXPECT_THAT(Set(0, "a"), Says("NodeList.number is 0"));
  EXPECT_THAT(Set(1, ""), Says("the number of nodes is 0"));
  EXPECT_THAT(Set(1, "A"), Says("a weight above 0"));
  EXPECT_THAT(Set(1, "b", 'b'), Says("lacks lock node \"a\""));
  EXPECT_THAT(Set(1, "a", 'b'), Says("lacks this node"));
  groups_ = {};
  EXPECT_THAT(Open('c'), Says("ClusterOptions.groups is not set"));
  groups_ = GroupRule::FirstBytes(0);
  EXPECT_THAT(Open('c'), Says("groups.count is 0"));
  groups_ = GroupRule::WholeKey();
  ring_.emplace(SmallRing()).arc_bits = 3;
  EXPECT_THAT(Open('c'), Says("arc_bits"));
}

TEST_F(ClusterRequestTest, CallsTakeTokensAndWaitForTheFounding) {
  Start("a");
  const auto get = [this](auto future) {
    RunUntil([&] {
      return future.wait_for(std::chrono::seconds(0)) ==
             std::future_status::ready;
    });
    return future.get();
  };
  Cluster& node = At('a');
  EXPECT_THAT(node.Health(), Says("list it in SetNodesAsync"));
  EXPECT_EQ(node.OwnerOf("g"), "");
  auto request = node.CommitAsync("k", {{"g", "+g"}}, kLong, kFuture);
  auto local = node.TransactAsync("h", Locally("h 2"), kLong, kFuture);
  EXPECT_TRUE(get(node.SetNodesAsync({1, {{"a", 1}}}, kLong, kFuture)).ok());
  EXPECT_TRUE(get(std::move(request)).ok());
  EXPECT_EQ(TextOf(get(std::move(local))), "2");
  EXPECT_EQ(TextOf(get(node.ReadAsync({"g", "?g"}, kLong, kFuture))), "1");
  EXPECT_FALSE(get(node.CommitAsync("", {}, kLong, kFuture)).ok());
  const auto with_options = [&](const std::string& work) {
    CommitOptions in_line;
    in_line.line = "g";
    return get(node.CommitAsync(work, {{"g", work}}, kLong, kFuture, in_line));
  };
  EXPECT_EQ(with_options("+g"), Cluster::Results({"2"}));
  EXPECT_THAT(with_options("!gone"), IsRefusal("gone"));
  EXPECT_THAT(get(node.ReadmitAsync({"x"}, kLong, kFuture)),
              Says("\"x\" is not in the cluster"));
  auto change =
      node.SetNodesAsync({2, Weights("ax")}, absl::InfiniteDuration(), kFuture);
  EXPECT_TRUE(get(node.StopAsync(kLong, kFuture)).ok());
  EXPECT_THAT(get(std::move(change)), Says("stopping"));
}

TEST_F(ClusterRequestTest, TheDestructorAnswersEachCall) {
  Start("a");
  auto change = At('a').SetNodesAsync({1, Weights("ax")}, kLong, kFuture);
  auto request = At('a').CommitAsync("k", {{"g", "+g"}}, kLong, kFuture);
  auto local = At('a').TransactAsync("g", Locally("g 1"), kLong, kFuture);
  EXPECT_THAT(Transact({"g", "+g"}, 'a', kShort).status(),
              Says("DEADLINE_EXCEEDED: node \"a\" is not a member"));
  At('a').executor()->Post([this] { Close("a"); });
  RunUntil([this] { return !Runs('a'); });
  EXPECT_THAT(change.get(), Says("CANCELLED"));
  EXPECT_THAT(request.get().status(), Says("CANCELLED"));
  EXPECT_THAT(local.get().status(), Says("CANCELLED"));
}

TEST_F(ClusterRequestTest, TooLargeResultsAreNotRetried) {
  const std::string x = Moving('b', 'b');
  const std::string y = Moving('c', 'c');
  const std::string half(600'000, 'x');
  Plant("abc", {{x, half}, {y, half}, {"z", half + half}});
  Found();
  EXPECT_THAT(Read({"z", "?z"}).status(), Says("FAILED_PRECONDITION"));
  EXPECT_TRUE(Request("k", {{x, "?" + x}, {y, "?" + y}}).ok());
  Change(2, "a");
  EXPECT_THAT(Request("k", {{x, "?" + x}, {y, "?" + y}}).status(),
              Says("ALREADY_EXISTS"));
}

TEST_F(ClusterRequestTest, TheRefusalOfATooLargeResultIsStored) {
  Plant("a", {{"z", std::string(1'200'000, 'x')}});
  Start("a");
  Change(1, "a");
  EXPECT_THAT(Request("k", {{"z", "?z"}}),
              IsRefusal(testing::HasSubstr("max_work_bytes")));
  Erase("z");
  EXPECT_TRUE(IsRepeatedRefusal(Request("k", {{"z", "?z"}}).status()));
}

TEST_F(ClusterRequestTest, StatusShowsAnUnreadableRowAndAFailingStore) {
  Start("a");
  Change(1, "a");
  const auto failed_for = [&] {
    return At('a').Status().host.store_failed_for;
  };
  StoreOf('a').SetUnreadable("x");
  At('a').ReadAsync({"x", "?x"}, kShort, nullptr);
  RunUntil([&] { return !At('a').Health().ok(); });
  EXPECT_THAT(At('a').Health(), Says("cannot read the entry \"x\""));
  EXPECT_EQ(failed_for(), absl::ZeroDuration());
  StoreOf('a').SetUnreadable("");
  RunUntil([&] { return At('a').Health().ok(); });

  StoreOf('a').mounted_at_sync = 0;
  RunUntil([&] { return failed_for() > absl::ZeroDuration(); });
  EXPECT_THAT(At('a').Health(), Says("another volume"));
}

// If an overloaded owner answered nothing until its whole backlog had run, all
// callers would time out. Simulated handlers take no time, so this test uses
// real threads.
TEST_F(ClusterRequestTest, AnOwnerConfirmsRequestsBeforeItsBacklogHasRun) {
  constexpr int kBacklog = 20;
  Event one_is_confirmed;
  std::atomic<int> runs = 0;
  options.work = [&](Rows& rows, const std::string& work) {
    if (work[0] != '=') return RunVerb(rows, work);
    LetTimePass(absl::Milliseconds(21));  // This exceeds the time of a round.
    if (++runs == kBacklog) {
      EXPECT_TRUE(one_is_confirmed.Wait());
    }
    return RunVerb(rows, work);
  };
  Found();
  std::vector<std::string> rows(kBacklog);
  for (std::string& row : rows) row = Moving('b', 'b');
  Count(Moving('b', 'b'));  // Afterwards, "a" forwards its requests.

  int confirmed = 0;
  for (const std::string& row : rows) {
    At('a').CommitAsync("k", {{row, "=1 " + row}}, kLong,
                        [&](const Cluster::Results& results) {
                          EXPECT_EQ(results.status(), absl::OkStatus());
                          one_is_confirmed.Notify();
                          ++confirmed;
                        });
  }
  RunUntil([&] { return confirmed == kBacklog; });
  nodes_.clear();  // The handler refers to local variables.
}

TEST_F(ClusterRequestTest, AReceiptCostsTwiceItsKeyItsWorkAndAbout70Bytes) {
  Start("a");
  Change(1, "a");
  const std::string key(36, 'k');
  const std::string row(20, 'r');
  ASSERT_EQ(Request(key, {{row, "+" + row}}), Cluster::Results({"1"}));
  size_t stored = 0;
  for (const Table table : {Table::kReceipt, Table::kReceiptByAge}) {
    for (const auto& [name, value] : EntriesOf('a', table))
      stored += name.size() + value.size();
  }
  EXPECT_NEAR(static_cast<double>(stored), 2 * 36 + 21 + 1 + 70, 10);
}

TEST_F(ClusterRequestTest, ReceiptsExpire) {
  Found();
  // The requests came first, because this retention also limits their time.
  options.storage.key_retention = absl::Seconds(1);
  Start("abcde");
  Change(2, "ad");
  for (const char node : {'a', 'b', 'd'}) {
    EXPECT_TRUE(RunUntil([&] {
      return EntriesOf(node, Table::kReceipt).empty() &&
             EntriesOf(node, Table::kReceiptByAge).empty();
    }));
  }
}

TEST_F(ClusterRequestTest, AnUnreadableExpiredReceiptBlocksNoChangeOfNodes) {
  Start("abcd");
  Change(1, "abc");
  Count(Moving('b', 'b'));
  RunUntil([this] { return !EntriesOf('b', Table::kReceipt).empty(); });
  const auto receipts = EntriesOf('b', Table::kReceipt);
  ASSERT_EQ(receipts.size(), 1U);
  StoreOf('b').SetUnreadable(receipts[0].first);
  SetClock('b', 2 * options.storage.key_retention);

  EXPECT_EQ(Set(2, "abcd"), absl::OkStatus());
  RunUntil([this] { return !At('b').Health().ok(); });
  EXPECT_THAT(At('b').Health(), Says("bad sector"));

  StoreOf('b').SetUnreadable("");
  EXPECT_TRUE(
      RunUntil([this] { return EntriesOf('b', Table::kReceipt).empty(); }));
}

}  // namespace
}  // namespace trivet::embed::cluster

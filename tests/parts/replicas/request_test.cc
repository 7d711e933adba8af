// SPDX-License-Identifier: Apache-2.0
//
// Requests, their limits, and Open.

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/replicas/messages.h"
#include "tests/parts/replicas/rows_test.h"
#include "tests/parts/replicas/world.h"
#include "tests/support/commit_matchers.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::replicas {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ReplicaRequestTest = RowsTest;

TEST_F(ReplicaRequestTest, AKeyTakesEffectOnceInEachGroupThroughAnyNode) {
  machines['d'].weight = 0;
  Found("abcd");
  for (const char via : {'d', 'a', 'b', 'c'})
    EXPECT_EQ(Do(via, "k", "ann add"), "1");
  EXPECT_THAT(Do('a', "k", "ann take"), HasSubstr("ALREADY_EXISTS"));
  for (int i = 0; i < 10; ++i)
    EXPECT_EQ(Do('a', "k", absl::StrCat(i, " add")), "1");
  EXPECT_EQ(node('d').node()->Counters().copies, 0U);
}

// A replicated row is stored under its shard, so it may have the same key.
TEST_F(ReplicaRequestTest, AnEntryUnderTheLocalPrefixStaysOnItsNode) {
  const std::string key = std::string(KeyValueStore::kLocalPrefix) + "schema";
  machines['a'].data[key] = "own";
  Found("abc");
  EXPECT_EQ(Do('a', "k", key + " add"), "1");
  EXPECT_EQ(machines['a'].data[key], "own");
  EXPECT_EQ(machines['b'].data.count(key), 0U);
}

TEST_F(ReplicaRequestTest, ARefusalIsStoredButARetriedErrorIsNot) {
  Found("abc");
  timeout = absl::Seconds(1);
  EXPECT_EQ(Do('a', "1", "ann take"), "FAILED_PRECONDITION: refused: empty");
  EXPECT_THAT(Do('a', "2", "ann wait"),
              ContainsRegex("DEADLINE.*unknown verb"));
  EXPECT_EQ(Do('a', "3", "ann add"), "1");
  EXPECT_THAT(Call('b', "1", {"ann", "ann take"}), IsRefusal("empty"));
  EXPECT_EQ(Do('b', "2", "ann wait"), "1");
}

TEST_F(ReplicaRequestTest, ARepeatedRefusalSaysSoAndKeepsTheHandlersCode) {
  using Code = absl::StatusCode;
  Found("abc");
  for (const auto& [work, code] :
       {std::pair("ann take", Code::kNotFound),
        {"ann throw", Code::kFailedPrecondition},
        {"ann echo 4000000", Code::kInvalidArgument}}) {
    const absl::Status first = Call('a', work, {"ann", work}).status();
    EXPECT_EQ(first.code(), Code::kFailedPrecondition);
    EXPECT_EQ(RefusalOf(first).code(), code);
    EXPECT_FALSE(IsRepeatedRefusal(first)) << first;
    const absl::Status read = Call('b', "", {"ann", work}).status();
    EXPECT_EQ(read, first);
    Restart("abc");
    const absl::Status repeat = Call('c', work, {"ann", work}).status();
    EXPECT_EQ(RefusalOf(repeat), RefusalOf(first));
    EXPECT_TRUE(IsRepeatedRefusal(repeat)) << repeat;
  }
}

// The caller follows the contract, and takes a new key after the rejection.
TEST_F(ReplicaRequestTest, AnEarlierCallCannotCommitAfterItsKeyWasRejected) {
  machines['d'].weight = 0;
  Found("abcd");
  std::vector<std::pair<char, std::string>> held;
  delay = [&](char from, char to, const std::string& bytes) {
    if (from != 'd') return absl::ZeroDuration();
    held.emplace_back(to, bytes);
    return absl::InfiniteDuration();
  };
  timeout = absl::Seconds(1);
  EXPECT_THAT(Do('d', "old", "ann take"), HasSubstr("DEADLINE"));
  delay = nullptr;
  EXPECT_THAT(Call('a', "old", {"ann", "ann take"}), IsRefusal("empty"));
  EXPECT_EQ(Do('a', "refill", "ann add"), "1");
  ASSERT_FALSE(held.empty());
  for (const auto& [to, bytes] : held) EXPECT_TRUE(node(to).Deliver(bytes));
  sim.RunFor(timeout);
  EXPECT_EQ(Do('a', "new", "ann take"), "0");
}

TEST_F(ReplicaRequestTest, ACallbackThatAlwaysRetriesLetsTheDestructorEnd) {
  Found("abc");
  ReplicatedRows& rows = node('a');
  int cancelled = 0;
  const std::function<void()> call = [&] {
    rows.CommitAsync("k", {"ann", "ann add"}, timeout,
                     [&](const ReplicatedRows::Result& result) {
                       cancelled += absl::IsCancelled(result.status()) ? 1 : 0;
                       call();
                     });
  };
  call();
  Kill("a");
  sim.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(cancelled, 1 + 100'000);
}

TEST_F(ReplicaRequestTest, ReceiptsOutlastAChangedRetentionAndThenExpire) {
  options.key_retention = absl::Seconds(40);
  Found("abc");
  EXPECT_EQ(Do('a', "1", "ann add"), "1");
  options.key_retention = absl::Seconds(100);
  Restart("abc");
  for (const auto& [key, repeat] : {std::pair("2", "1"), {"3", "4"}}) {
    sim.RunFor(absl::Seconds(70));
    EXPECT_EQ(Do('a', key, "ann add"), key);
    EXPECT_EQ(Do('a', "1", "ann add"), repeat);
  }
}

// The manual gives this formula.
TEST_F(ReplicaRequestTest, AReceiptCostsTwiceItsKeyItsResultAndAbout100Bytes) {
  options.log_bytes = 0;
  Found("abc");
  const auto stored = [this] {
    size_t bytes = 0;
    for (const auto& [key, value] : machines['b'].data)
      bytes += key.size() + value.size();
    return static_cast<double>(bytes);
  };
  const double before = stored();
  for (int i = 100; i < 300; ++i)
    EXPECT_EQ(
        Do('a', absl::StrCat(i, std::string(33, 'k')), "ann echo 20").size(),
        20U);
  EXPECT_NEAR((stored() - before) / 200, 2 * 36 + 20 + 100, 10);
}

TEST_F(ReplicaRequestTest, ACallEndsBeforeItsReceiptExpires) {
  options.key_retention = absl::Seconds(20);
  machines['d'].weight = 0;
  Found("abcd");
  delay = [](char, char to, const auto&) {
    return to == 'd' ? absl::InfiniteDuration() : absl::ZeroDuration();
  };
  const absl::Duration began = sim.Elapsed();
  EXPECT_THAT(Do('d', "1", "ann add"), HasSubstr("has not answered"));
  EXPECT_LT(sim.Elapsed() - began, absl::Seconds(11));
  EXPECT_EQ(Do('a', "", "ann get"), "1");
}

TEST_F(ReplicaRequestTest, ABadRequestFailsAtOnceAndAlone) {
  Found("abc");
  timeout = absl::Milliseconds(100);
  const std::string longest(480, 'r');
  for (const auto& [work, error] :
       Data{{"ann fill 4000000", "limit is 1048576"},
            {"ann echo 4000000", "limit is 1048576"},
            {"ann/" + longest + " add", "1 to 480"},
            {"ann throw", "thrown"},
            {"bob add", "only one group"}})
    EXPECT_THAT(Ask('a', work.substr(0, 9), {"ann", work}),
                ContainsRegex("FAILED_PRECONDITION.*" + error));
  EXPECT_THAT(Do('a', "", "ann add"), HasSubstr("use CommitAsync"));
  for (const std::string& error :
       {Do('a', longest, "ann add"), Ask('a', "k", {"", "ann add"}),
        Ask('a', "k", {"ann", std::string(2 << 20, 'w')})})
    EXPECT_THAT(error, HasSubstr("INVALID_ARGUMENT"));
  EXPECT_EQ(Do('a', "", "ann get"), "0");
  EXPECT_EQ(Do('a', std::string(256, 'k'), longest + " fill 1048000"),
            "1048000");
  ExpectEqualCopies();
}

TEST_F(ReplicaRequestTest, EachRowIsListedOnce) {
  piece_bytes = 100;
  Found("abc");
  Data left;
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(Do('a', "k", absl::StrCat(i, "/:\xFF add")), "1");
    left[absl::StrCat(i, "/:\xFF")] = "x";
  }
  const auto list = [&](const std::string& cursor) {
    return Await<absl::StatusOr<RowPage>>(
        [&](auto done) { node('b').ListAsync(cursor, timeout, done); });
  };
  RowPage page;
  do {
    page = list(page.next).value();
    for (const auto& [row, value] : page.rows) {
      ASSERT_EQ(left[row], value);
      left.erase(row);
    }
  } while (!page.next.empty());
  EXPECT_TRUE(left.empty());
  for (const char* cursor : {"4:", "x:", "1"})
    EXPECT_TRUE(absl::IsInvalidArgument(list(cursor).status()));
}

TEST_F(ReplicaRequestTest, OverloadOfOneShardIsRefusedAndSparesTheOthers) {
  Found("abc");
  ASSERT_NE(router.ShardOf("ann"), router.ShardOf("bob"));
  const Part large = {"ann", "ann add " + std::string(1'000'000, ' ')};
  delay = [](char, char, const std::string& bytes) {
    return bytes.size() > 1000 ? absl::InfiniteDuration()
                               : absl::ZeroDuration();
  };
  const char via = LeaderOf("ann") == 'a' ? 'b' : 'a';
  for (int i = 0; i < 34; ++i)
    node(via).CommitAsync(absl::StrCat(i), large, absl::Seconds(1), nullptr);
  EXPECT_THAT(Do(via, "k", "ann add"), HasSubstr("RESOURCE_EXHAUSTED"));
  EXPECT_EQ(Do(via, "k", "bob add"), "1");
  sim.RunFor(absl::Seconds(2));
  EXPECT_EQ(Do(via, "k", "ann add"), "1");
}

TEST_F(ReplicaRequestTest, TheLogsShareOneBudget) {
  options.log_bytes = 50'000;
  Found("abc");
  for (int i = 0; i < 200; ++i)
    EXPECT_EQ(Do('a', absl::StrCat(i), absl::StrCat(i % 10, " fill 2000")),
              "2000");
  size_t stored = 0;
  for (const auto& [key, value] : machines['b'].data) stored += value.size();
  EXPECT_LT(stored, 90'000U);
  EXPECT_NEAR(static_cast<double>(node('b').Status().log_bytes), 45'000, 5000);
}

TEST_F(ReplicaRequestTest, AStoreWithOtherDataIsRefusedAndUnchanged) {
  for (const std::string& key :
       {std::string("ann"), std::string("\xFFz"), KeyOf(Table::kFormat)}) {
    const Data other = machines['a'].data = {{key, "1"}};
    Start("a");
    EXPECT_TRUE(absl::IsFailedPrecondition(machines['a'].opened));
    EXPECT_EQ(machines['a'].data, other);
  }
}

TEST_F(ReplicaRequestTest, AnotherRuleIsRefusedByTheStoreAndByThePeers) {
  Found("abc");
  EXPECT_EQ(Do('a', "k", "ann add"), "1");
  options.groups = GroupRule::WholeKey();
  Start("d");
  timeout = absl::Seconds(1);
  EXPECT_THAT(Do('d', "", "ann get"), HasSubstr("DEADLINE"));
  EXPECT_THAT(warnings, HasSubstr("\"d\" has another GroupRule"));
  Restart("a");
  EXPECT_TRUE(absl::IsFailedPrecondition(machines['a'].opened));
}

TEST_F(ReplicaRequestTest, OnlyTheNodeWithTheWrongRuleIsUnhealthy) {
  Found("abc");
  const GroupRule right = std::exchange(options.groups, GroupRule::WholeKey());
  machines['e'].weight = 0;
  Start("de");
  node('e').ReadAsync({"ann", "ann get"}, absl::Seconds(1), nullptr);
  sim.RunFor(absl::Minutes(1));
  for (const char name : {'d', 'e'})
    EXPECT_THAT(node(name).Health().ToString(), HasSubstr("GroupRule differs"));
  for (const char name : {'a', 'b', 'c'})
    EXPECT_EQ(node(name).Health(), absl::OkStatus());
  options.groups = right;
  Restart("de");
  sim.RunFor(absl::Seconds(30));
  for (const char name : {'d', 'e'}) {
    EXPECT_EQ(Do(name, "k", "ann add"), "1");
    EXPECT_EQ(node(name).Health(), absl::OkStatus());
  }
}

TEST_F(ReplicaRequestTest, AZoneIsEnoughToSpreadTheReplicas) {
  options.zone = "east";
  Found("abcd");
  options.zone = "west";
  Start("e");
  const auto has_every_shard = [&] {
    return node('e').node()->Counters().copies == options.shards.shards;
  };
  EXPECT_EQ(sim.RunUntil(has_every_shard, absl::Minutes(5)), absl::OkStatus());
}

TEST_F(ReplicaRequestTest, AStoppedNodeRefusesAtOnceWithItsReason) {
  Found("abc");
  options.shards.shards = 77;
  Start("d");
  sim.RunFor(absl::Seconds(5));
  EXPECT_THAT(Do('d', "k", "ann add"),
              ContainsRegex("UNAVAILABLE: the node has stopped: .*77"));
}

TEST_F(ReplicaRequestTest, AForeignMessageIsDropped) {
  Found("abc");
  Bundle bundle;
  delay = [&](char, char to, const std::string& bytes) {
    if (to == 'b') bundle = Unseal<Bundle>(bytes).value_or(Bundle());
    return absl::ZeroDuration();
  };
  EXPECT_EQ(Do('b', "k", "ann add"), "1");
  EXPECT_TRUE(node('b').Deliver(Seal(bundle)));
  EXPECT_FALSE(node('c').Deliver(Seal(bundle)));
  EXPECT_FALSE(node('b').Deliver(Seal(bundle).substr(1)));
  bundle.cluster = "other";
  EXPECT_FALSE(node('b').Deliver(Seal(bundle)));
}

}  // namespace
}  // namespace trivet::embed::replicas

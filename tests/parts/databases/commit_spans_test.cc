// SPDX-License-Identifier: Apache-2.0
//
// When a span begins and ends, and what its rows then prove.

#include "src/parts/databases/commit_spans.h"

#include <chrono>
#include <cstdint>
#include <fstream>
#include <functional>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/decisions.h"
#include "src/parts/databases/recovery_clock.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace commit_spans_test {
namespace {

using Ending = internal::CommitEnding;
using Retention = Database::RowRetention;
using ::std::chrono::hours;
using ::std::chrono::seconds;
using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

// A table that has only abort rows.
struct Table : Database {
  const std::string& id() const override { return name; }
  bool can_prepare() const override { return prepares; }
  uint64_t generation() override { return promotions; }
  absl::StatusOr<DecisionRow> Settle(const TxnId& txn) override {
    ++writes;
    if (during_write) std::exchange(during_write, nullptr)();
    if (!error.ok()) return error;
    rows.insert(txn.ToString());
    return DecisionRow{txn, std::nullopt};
  }
  absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only) override {
    return std::vector<DecisionRow>(rows.count(only->ToString()),
                                    {*only, std::nullopt});
  }

  absl::Status SetRowRetention(const std::vector<TxnId>& txns,
                               RowRetention retention) override {
    for (const TxnId& txn : txns) retentions[txn] = retention;
    return absl::OkStatus();
  }

  std::map<TxnId, RowRetention> retentions;
  const std::string name = "pg.7001.5-public";
  bool prepares = true;
  uint64_t promotions = 2;
  absl::Status error;
  int writes = 0;
  std::function<void()> during_write;
  std::set<std::string> rows;
};

struct CommitSpansTest : ::testing::Test {
  TxnId Enter() { return spans.Enter(&table, now); }
  TxnId Commit(Ending::Kind kind = Ending::kCommitted) {
    TxnId id = Enter();
    spans.Leave(&table, id, {kind, {&table}});
    spans.MarkCommits(&table);
    return id;
  }
  void TendAfter(seconds time) {
    EXPECT_EQ(spans.Tend(&table, now += time), absl::OkStatus());
  }
  std::string Verdict(const TxnId& id) const {
    Table copy = table;
    copy.error = absl::OkStatus();
    return internal::SettleOne(&copy, id).status().ToString();
  }

  Table table;
  internal::CommitSpans spans{"ffffffffffffff0123456789abcdef01"};
  internal::RecoveryTime now;
};

TEST_F(CommitSpansTest, WritesAndReadsTheGoldenRows) {
  std::ifstream golden("tests/golden/database_id_v4.txt");
  std::string id;
  std::string begin;
  std::string end;
  ASSERT_TRUE(golden >> id >> begin >> end);
  for (int i = 0; i < 6; ++i) Commit();
  EXPECT_EQ(Commit().ToString(), id);
  spans.Close(&table);
  EXPECT_THAT(table.rows, ElementsAre(begin, end));

  const TxnId txn = TxnId::Parse(id).value();
  EXPECT_THAT(Verdict(txn), HasSubstr("its decision was deleted"));
  table.rows = {begin};
  EXPECT_EQ(Verdict(txn), "OK");
  table.rows = {};
  EXPECT_THAT(Verdict(txn), HasSubstr("has lost the rows of its time"));
  table.rows = {id};
  EXPECT_EQ(Verdict(txn), "OK");
}

TEST(DecisionFormatTest, NamesTheGoldenLossRow) {
  std::ifstream golden("tests/golden/database_loss_row_v1.txt");
  std::string id;
  std::string database;
  std::string row;
  ASSERT_TRUE(golden >> id >> database >> row);
  EXPECT_EQ(internal::LossRow(TxnId::Parse(id).value(), database).ToString(),
            row);
}

TEST_F(CommitSpansTest, ASpanEndsWithinAMinuteButAfterItsTransactions) {
  const TxnId first = Commit();
  const TxnId slow = Enter();
  TendAfter(seconds(40));
  EXPECT_EQ(Commit().coordinator, first.coordinator);
  TendAfter(seconds(10));
  const TxnId later = Commit();
  EXPECT_NE(later.coordinator, first.coordinator);
  EXPECT_EQ(Verdict(first), "OK");
  spans.Leave(&table, slow, {Ending::kAborted});
  TendAfter(seconds(5));
  EXPECT_THAT(Verdict(first), HasSubstr("it had ended"));
  EXPECT_EQ(Verdict(later), "OK");
}

TEST_F(CommitSpansTest, AnIdleProcessWritesOneRowAnHour) {
  TendAfter(hours(2));
  EXPECT_THAT(table.rows, IsEmpty());
  Commit();
  TendAfter(seconds(50));
  table.writes = 0;
  for (int minute = 0; minute < 150; ++minute) TendAfter(seconds(60));
  EXPECT_EQ(table.writes, 2);
}

TEST_F(CommitSpansTest, ASpanThatNobodyTendsIsReplacedBeforeItsRowExpires) {
  const TxnId first = Commit();
  now += hours(3);
  EXPECT_NE(Commit().coordinator, first.coordinator);
}

TEST_F(CommitSpansTest, ABranchThatMayBePreparedCanStillBeAborted) {
  const TxnId open = Commit(Ending::kOpen);
  spans.Close(&table);
  EXPECT_THAT(table.rows, Contains(open.ToString()));
  EXPECT_EQ(Verdict(open), "OK");

  std::vector<TxnId> many(100);
  for (TxnId& id : many) id = Commit(Ending::kOpen);
  const TxnId committed = Commit();
  spans.Close(&table);
  EXPECT_THAT(Verdict(committed), HasSubstr("it had ended"));
  for (const TxnId& id : many) EXPECT_EQ(Verdict(id), "OK");
}

TEST_F(CommitSpansTest, AnEndedSpanKeepsOnlyTheRowsThatMayBeNeeded) {
  const TxnId durable = Commit(Ending::kAborted);
  const TxnId commit = Commit();
  const TxnId latest = Commit(Ending::kAborted);
  spans.ConfirmRollbacks(spans.prepares(),
                         [](const Database*, const TxnId&) { return true; });
  ASSERT_TRUE(spans.Tend(&table, now += hours(1), /*may_end=*/false).ok());
  EXPECT_EQ(table.retentions,
            (std::map<TxnId, Retention>{{commit, Retention::kLong}}));
  TendAfter(seconds(5));
  EXPECT_EQ(Verdict(latest), "OK");
  EXPECT_EQ(table.retentions,
            (std::map<TxnId, Retention>{
                {durable, Retention::kMinute},
                {commit, Retention::kMinute},
                {internal::BeginRow(commit.coordinator), Retention::kMinute},
                {internal::EndRow(commit.coordinator), Retention::kDay}}));
}

TEST_F(CommitSpansTest, ATableThatWentBackGetsNoAbortFromTheEndOfASpan) {
  Commit(Ending::kOpen);
  table.rows.clear();
  spans.Close(&table);
  EXPECT_THAT(table.rows, IsEmpty());
}

TEST_F(CommitSpansTest, AFailOverBeginsASpanAndMayHaveLostTheLastOne) {
  const TxnId before = Commit();
  table.rows.clear();
  ++table.promotions;
  EXPECT_EQ(Verdict(before), "OK");
  Commit();
  EXPECT_THAT(table.rows, ElementsAre(HasSubstr("#3.")));
}

TEST_F(CommitSpansTest, CommitsGoOnWithoutASpanAndDoNotRepeatItsWrite) {
  table.error = absl::UnavailableError("no standby");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Verdict(Commit()), "OK");
  EXPECT_EQ(table.writes, 1);
  table.error = absl::OkStatus();
  TendAfter(seconds(5));
  EXPECT_THAT(Commit().coordinator, EndsWith("-2"));
}

TEST_F(CommitSpansTest, ConcurrentFirstCommitsShareTheSpanOrItsFailure) {
  for (const bool fails : {true, false}) {
    table.error = fails ? absl::UnavailableError("down") : absl::OkStatus();
    table.writes = 0;
    now += hours(1);
    std::future<TxnId> second;
    table.during_write = [&] {
      second = std::async(std::launch::async, [this] { return Enter(); });
      EXPECT_EQ(second.wait_for(std::chrono::milliseconds(50)),
                std::future_status::timeout);
    };
    const TxnId first = Enter();
    EXPECT_EQ(second.get().coordinator, first.coordinator);
    EXPECT_EQ(internal::HasSpan(first), !fails);
    EXPECT_EQ(table.writes, 1);
  }
}

TEST_F(CommitSpansTest, RecoveryReportsASpanThatCannotBeginOrEnd) {
  Commit();
  table.error = absl::UnavailableError("no standby");
  const auto error = [&] {
    return spans.Tend(&table, now += seconds(50)).ToString();
  };
  EXPECT_THAT(error(),
              AllOf(HasSubstr("cannot record"), HasSubstr("no standby")));
  table.error = absl::OkStatus();
  const TxnId slow = Enter();
  TendAfter(seconds(5));
  spans.Leave(&table, slow, {Ending::kAborted});
  table.error = absl::UnavailableError("no standby");
  EXPECT_THAT(error(), HasSubstr("no standby"));
  table.error = absl::OkStatus();
  TendAfter(seconds(5));
  EXPECT_THAT(Verdict(slow), HasSubstr("it had ended"));
}

TEST_F(CommitSpansTest, ACommitWritesNoRowBesideItsOwnLock) {
  table.prepares = false;
  EXPECT_THAT(Commit().coordinator, Not(EndsWith("-1")));
  EXPECT_THAT(table.rows, IsEmpty());
  TendAfter(seconds(5));
  EXPECT_THAT(Commit().coordinator, EndsWith("-1"));
  EXPECT_THAT(table.rows, SizeIs(1));
}

}  // namespace
}  // namespace commit_spans_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Requests whose only branch is on the node that takes them.

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/embed/journal/layout.h"
#include "tests/embed/hosts.h"
#include "tests/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/embed/host.h"
#include "trivet/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace embed {
namespace one_write_test {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class OneWriteTest : public ::testing::Test {
 protected:
  Awaiter<absl::StatusOr<Outcome>> Start(const std::string& key,
                                         const std::string& work) {
    RunOptions run;
    run.key = key;
    run.trace = "trace";
    Awaiter<absl::StatusOr<Outcome>> outcome;
    nodes_["a"].RunOnceWithAsync(run, {{"a", work}}, kPatience, outcome.Done());
    return outcome;
  }
  Outcome Commit(const std::string& key, const std::string& work) {
    auto pending = Start(key, work);
    return nodes_.Await(pending).value();
  }

  // Leaves row "x" and key "held" prepared on "a", until "b" opens.
  Awaiter<Host::Results> Hold() {
    nodes_.options.coordinator.prepare_timeout = kPatience;
    nodes_.Hurry();
    EXPECT_EQ(nodes_.Open("a"), absl::OkStatus());
    auto holder = nodes_.Start("a", "held", {{"a", "x -1"}, {"b", "y 1"}});
    const std::string table = KeyOf(Table::kBranch);
    nodes_.RunUntil([&] {
      return !nodes_.store("a").Scan(table, EndOf(table), 1)->empty();
    });
    return holder;
  }

  Hosts nodes_;
};

TEST_F(OneWriteTest, EachCommitTakesOneSyncAndIsCounted) {
  constexpr size_t kCommits = 20;
  nodes_.OpenAll();
  Commit("first", "y 1");  // Follows the writes of Open.
  const HostStatus before = nodes_["a"].Status();
  for (size_t i = 0; i < kCommits; ++i) Commit(std::to_string(i), "x 1");
  const HostStatus after = nodes_["a"].Status();
  EXPECT_GE(after.syncs - before.syncs, kCommits);
  EXPECT_LE(after.syncs - before.syncs, kCommits + 1);  // The log's id.
  EXPECT_EQ(after.coordinator_counters.commits, kCommits + 1);
  EXPECT_EQ(after.coordinator_counters.requests_committed, kCommits + 1);
  nodes_.CutPower("a");
  ASSERT_EQ(nodes_.Open("a"), absl::OkStatus());
  EXPECT_EQ(nodes_.Read("a", "x"), "20");
}

TEST_F(OneWriteTest, KeysRefusalsAndLimitsKeepTheirRules) {
  nodes_.options.participant.max_work_bytes = 8;
  nodes_.OpenAll();
  EXPECT_FALSE(Commit("k", "x 1").key_has_committed);
  EXPECT_TRUE(Commit("k", "x 1").key_has_committed);
  for (const char* node : {"a", "b"}) {
    EXPECT_EQ(nodes_.Run(node, "k", {{"a", "x 1"}}), "1;");
    EXPECT_THAT(nodes_.Run(node, "k", {{"a", "x 2"}}),
                StartsWith("ALREADY_EXISTS"));
  }
  EXPECT_EQ(Commit("no", "refuse").RefusalStatus(),
            absl::FailedPreconditionError("refused"));
  EXPECT_THAT(Commit("big", "x 10000").reason, HasSubstr("max_work_bytes"));
  EXPECT_EQ(nodes_.Read("a", "x"), "1");
}

TEST_F(OneWriteTest, TheWorkHasOneStateAndSeesItsContext) {
  nodes_.options.work = [runs = 0](Rows& rows, const std::string&) mutable {
    const TxnContext& context = rows.context();
    return std::to_string(++runs) + context.key + context.trace +
           context.id.ToString();
  };
  nodes_.OpenAll();
  const Outcome first = Commit("k", "");
  EXPECT_EQ(first.results.at(0), "1ktrace" + first.id.ToString());
  EXPECT_THAT(nodes_.Run("b", "l", {{"a", ""}}), StartsWith("2l"));
  nodes_.Close("a");
  ASSERT_EQ(nodes_.Open("a"), absl::OkStatus());
  EXPECT_NE(Commit("m", "").id, first.id);
}

TEST_F(OneWriteTest, APreparedRowOrKeyMakesItWait) {
  const auto holder = Hold();
  const auto same_key = nodes_.Start("a", "held", {{"a", "z 1"}});
  const auto same_row = nodes_.Start("a", "waits", {{"a", "x 10"}});
  EXPECT_THAT(nodes_.Finish(nodes_.Start("a", "late", {{"a", "x 100"}},
                                         absl::Milliseconds(50))),
              StartsWith("DEADLINE_EXCEEDED"));
  ASSERT_EQ(nodes_.Open("b"), absl::OkStatus());
  EXPECT_EQ(nodes_.Finish(holder), "-1;1;");
  EXPECT_THAT(nodes_.Finish(same_key), StartsWith("ALREADY_EXISTS"));
  EXPECT_EQ(nodes_.Finish(same_row), "9;");
  EXPECT_EQ(nodes_.Read("a", "x"), "9");
}

TEST_F(OneWriteTest, WorkThatOutlastsItsCallDoesNotCommit) {
  Event has_timed_out;
  nodes_.options.work = [&](Rows& rows, const std::string& work) {
    has_timed_out.Wait();
    return AddToRows(rows, work);
  };
  nodes_.OpenAll();
  EXPECT_THAT(nodes_.Finish(nodes_.Start("a", "k", {{"a", "x 1"}},
                                         absl::Milliseconds(100))),
              StartsWith("DEADLINE_EXCEEDED"));
  has_timed_out.Notify();
  EXPECT_EQ(nodes_.Read("a", "x"), "0");
}

// The work breaks the store, so that its own write is the one that fails.
TEST_F(OneWriteTest, AFailedWriteDelaysTheCommitAndAStop) {
  nodes_.options.work = [&](Rows& rows, const std::string& work) {
    nodes_.store("a").Set(TestStore::kLosesWrite);
    return AddToRows(rows, work);
  };
  nodes_.OpenAll();
  auto pending = Start("k", "x 1");
  nodes_.RunUntil([&] { return !nodes_["a"].Health().ok(); });
  Awaiter<absl::Status> stopped;
  nodes_["a"].StopAsync(kPatience, stopped.Done());
  const size_t syncs = nodes_.store("a").syncs;
  nodes_.RunUntil([&] { return nodes_.store("a").syncs > syncs + 2; });
  EXPECT_FALSE(pending.IsReady() || stopped.IsReady());
  nodes_.store("a").Set(TestStore::kNone);
  EXPECT_EQ(nodes_.Await(stopped), absl::OkStatus());
  ASSERT_TRUE(pending.IsReady());
  const Outcome outcome = pending.Wait().value();
  EXPECT_EQ(outcome.decision, Decision::kCommit);
  EXPECT_FALSE(outcome.key_has_committed);
}

TEST_F(OneWriteTest, ARepeatAfterAFailedWriteAndACrashTakesEffectOnce) {
  nodes_.OpenAll();
  int paid = 0;
  for (const auto fault :
       {TestStore::kLosesWrite, TestStore::kWritesAndFails}) {
    const std::string key = std::to_string(++paid);
    nodes_.store("a").Set(fault);
    auto first = Start(key, "x 1");
    nodes_.RunUntil([&] { return !nodes_["a"].Health().ok(); });
    nodes_.CutPower("a");
    EXPECT_TRUE(absl::IsCancelled(first.Wait().status()));
    nodes_.store("a").Set(TestStore::kNone);
    ASSERT_EQ(nodes_.Open("a"), absl::OkStatus());
    EXPECT_EQ(Commit(key, "x 1").results.at(0), key);
    EXPECT_EQ(nodes_.Read("a", "x"), key);
  }
}

TEST_F(OneWriteTest, ACommitEndsTheWarningThatAllBranchesFail) {
  nodes_.options.work =
      [](Rows&, const std::string& work) -> absl::StatusOr<std::string> {
    if (work == "fail") return absl::UnavailableError("busy");
    return work;
  };
  nodes_.OpenAll();
  const auto warns = [&] {
    return !nodes_["a"].Status().participant.warnings.empty();
  };
  for (int i = 0; i < 500 && !warns(); ++i) {
    nodes_.Finish(nodes_.Start("a", std::to_string(i), {{"a", "fail"}},
                               absl::Milliseconds(50)));
  }
  ASSERT_TRUE(warns());
  Commit("k", "");
  EXPECT_FALSE(warns());
}

}  // namespace
}  // namespace one_write_test
}  // namespace embed
}  // namespace trivet

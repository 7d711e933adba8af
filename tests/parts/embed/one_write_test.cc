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
#include "src/parts/embed/journal/layout.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace embed {
namespace one_write_test {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class OneWriteTest : public ::testing::Test {
 protected:
  Awaiter<CommitResult> Start(const std::string& key, const std::string& work) {
    CommitOptions options;
    options.trace = "trace";
    Awaiter<CommitResult> results;
    nodes_["a"].CommitAsync(key, {{"a", work}}, kPatience, results.Done(),
                            options);
    return results;
  }
  absl::Status ErrorOf(const std::string& key, const std::string& work) {
    auto pending = Start(key, work);
    return nodes_.Await(pending).status();
  }
  // Returns the result of the only branch.
  std::string Commit(const std::string& key, const std::string& work) {
    auto pending = Start(key, work);
    return nodes_.Await(pending).value().at(0);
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
  EXPECT_EQ(Commit("k", "x 1"), "1");
  for (const char* node : {"a", "b"}) {
    EXPECT_EQ(nodes_.Run(node, "k", {{"a", "x 1"}}), "1;");
    EXPECT_THAT(nodes_.Run(node, "k", {{"a", "x 2"}}),
                StartsWith("ALREADY_EXISTS"));
  }
  EXPECT_EQ(RefusalOf(ErrorOf("no", "refuse")),
            absl::FailedPreconditionError("refused"));
  const absl::Status too_large = ErrorOf("big", "x 10000");
  EXPECT_EQ(too_large.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(too_large.ToString(), HasSubstr("max_work_bytes"));
  EXPECT_EQ(nodes_.Read("a", "x"), "1");
}

TEST_F(OneWriteTest, TheWorkHasOneStateAndSeesItsContext) {
  nodes_.options.work = [runs = 0](Rows& rows, const std::string&) mutable {
    const TxnContext& context = rows.context();
    return std::to_string(++runs) + context.key + context.trace +
           context.id.ToString();
  };
  nodes_.OpenAll();
  const std::string first = Commit("k", "");
  EXPECT_THAT(first, StartsWith("1ktracea.coordinator#"));
  EXPECT_THAT(nodes_.Run("b", "l", {{"a", ""}}), StartsWith("2l"));
  nodes_.Close("a");
  ASSERT_EQ(nodes_.Open("a"), absl::OkStatus());
  const auto id_in = [](const std::string& result) {
    return TxnId::Parse(result.substr(result.find("a.coordinator"))).value();
  };
  EXPECT_NE(id_in(Commit("m", "")), id_in(first));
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
  EXPECT_EQ(nodes_.Finish(pending), "1;");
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
    EXPECT_EQ(Commit(key, "x 1"), key);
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

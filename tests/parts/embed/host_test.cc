// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/embed/host.h"

#include <atomic>
#include <cstddef>
#include <optional>
#include <random>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/stamps.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/invalid_requests.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {
namespace embed {

namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

std::vector<Branch> Payment() { return {{"a", "x -1"}, {"b", "y 1"}}; }

TEST(HostTest, ARequestTakesEffectOnceOnAnyNode) {
  Hosts nodes;
  nodes.OpenAll();
  for (const char* node : {"a", "b", "c"}) {
    EXPECT_EQ(nodes.Run(node, "k", Payment()), "-1;1;");
    EXPECT_EQ(nodes.Read("b", "y"), "1");
  }
  EXPECT_THAT(nodes.Run("a", "k", {{"b", "y 2"}}),
              StartsWith("ALREADY_EXISTS"));
  EXPECT_THAT(nodes.Run("a", "no", {{"a", "x 1"}, {"b", "refuse"}}),
              StartsWith("FAILED_PRECONDITION"));
  EXPECT_THAT(nodes.Run("a", "", Payment()), StartsWith("INVALID_ARGUMENT"));
  EXPECT_THAT(nodes.Run("a", "n", {{"b.coordinator", ""}}),
              StartsWith("INVALID_ARGUMENT"));
  EXPECT_EQ(nodes.Read("a", "x"), "-1");
  Awaiter<Host::Found> found;
  nodes["c"].LookUpAsync("k", "b", kPatience, found.Done());
  EXPECT_EQ(nodes.Await(found).value(), "1");
  nodes["c"].LookUpAsync("no", "b", kPatience, found.Done());
  EXPECT_EQ(nodes.Await(found).value(), std::nullopt);
  nodes.Settle();
  EXPECT_EQ(nodes.warnings.Text(), "");
}

TEST(HostTest, AnOwnBranchNeedsNoNetworkAndSeesItsContext) {
  struct : TxnObserver {
    void OnBegin(const ObservedTxn& txn) override { trace = txn.trace; }
    std::string trace;
  } observer;
  Hosts nodes;
  nodes.options.participant.observer = &observer;
  nodes.options.send = [](const auto&, const auto&) { ADD_FAILURE(); };
  nodes.options.work = [](Rows& rows, const std::string& work) {
    return rows.context().key + rows.context().trace + work;
  };
  nodes.OpenAll();
  CommitOptions options;
  options.trace = "t";
  Awaiter<CommitResult> results;
  nodes["a"].CommitAsync("k", {{"a", "w"}}, kPatience, results.Done(), options);
  EXPECT_EQ(nodes.Finish(results), "ktw;");
  EXPECT_EQ(observer.trace, "t");
}

TEST(HostTest, ARequestWithOptionsCanGetARefusalAsAnError) {
  Hosts nodes;
  nodes.options.work =
      [](Rows& rows, const std::string& work) -> absl::StatusOr<std::string> {
    if (work == "refuse") return absl::NotFoundError("gone");
    return rows.context().trace;
  };
  nodes.OpenAll();
  const auto run = [&](const std::string& work) {
    CommitOptions options;
    options.trace = "traced";
    Awaiter<Host::Results> results;
    nodes["a"].CommitAsync(work, {{"b", work}}, kPatience / 2, results.Done(),
                           options);
    return nodes.Finish(results);
  };
  EXPECT_EQ(run("accept"), "traced;");
  EXPECT_THAT(run("refuse"), StartsWith("FAILED_PRECONDITION"));
}

TEST(HostTest, AnInvalidRequestDoesNotWaitForANodeThatIsDown) {
  Hosts nodes;
  nodes.OpenAll();
  nodes.copies = [](const std::string& to, const std::string& /*bytes*/) {
    return to == "b" ? 0 : 1;
  };
  // After this timeout, requests for "b" wait until that node answers.
  ASSERT_THAT(
      nodes.Finish(nodes.Start("a", "k", Payment(), absl::Milliseconds(200))),
      StartsWith("DEADLINE_EXCEEDED"));
  for (const InvalidRequest& request : InvalidRequests(
           "a.coordinator", nodes.options.coordinator, "k", "a", "b")) {
    Awaiter<CommitResult> results;
    nodes["a"].CommitAsync(request.key, request.branches, kPatience / 2,
                           results.Done(), request.options);
    const absl::Status status = nodes.Await(results).status();
    ASSERT_TRUE(request.IsRejectedBy(status))
        << request.error << ": " << status;
  }
}

TEST(HostTest, MistakesAreNamed) {
  Hosts nodes;
  EXPECT_THAT(nodes.Open("").ToString(), HasSubstr("HostOptions.name"));
  nodes.options.lock_nodes = {"a", "b"};
  EXPECT_THAT(nodes.Open("a").ToString(), HasSubstr("has 2 names"));
  nodes.options.lock_nodes = {"a", "b", "a"};
  EXPECT_THAT(nodes.Open("a").ToString(), HasSubstr("twice"));
  nodes.options.lock_nodes = {};
  nodes.options.work = nullptr;
  nodes.OpenAll();
  std::string message;
  nodes.copies = [&](const std::string& to, const std::string& bytes) {
    if (to == "b") message = bytes;
    return 1;
  };
  EXPECT_THAT(nodes.Run("a", "k", {{"b", ""}}), HasSubstr("has no RowWork"));
  EXPECT_FALSE(nodes["c"].Deliver(message));
  for (size_t size = 0; size < message.size(); ++size)
    EXPECT_FALSE(nodes["b"].Deliver(message.substr(0, size)));
  EXPECT_THAT(nodes.warnings.Text(), HasSubstr("it is for node \"b\""));
  EXPECT_THAT(nodes.warnings.Text(), HasSubstr("bytes are damaged"));
}

TEST(HostTest, OpenFailsCleanlyAtEachWriteAndThenSucceeds) {
  for (size_t writes = 0;; ++writes) {
    Hosts nodes;
    nodes.store("a").last_sync = writes;
    const absl::Status status = nodes.Open("a");
    if (status.ok()) break;
    ASSERT_TRUE(absl::IsUnavailable(status)) << status;
    nodes.CutPower("a");
    ASSERT_EQ(nodes.Open("a"), absl::OkStatus());
    EXPECT_EQ(nodes.Run("a", "k", {{"a", "x 1"}}), "1;");
  }
}

TEST(HostTest, E3_APowerCutAtEachSyncLosesNoCommit) {
  for (const char* victim : {"a", "b"}) {
    Hosts nodes;
    nodes.Hurry();
    nodes.OpenAll();
    for (size_t syncs = 0; syncs < 8; ++syncs) {
      nodes.store(victim).last_sync = nodes.store(victim).syncs + syncs;
      const std::string key = std::to_string(syncs + 1);
      auto first = nodes.Start("a", key, Payment());
      nodes.RunUntil([&] {
        return !nodes[victim].Health().ok() ||
               (first.IsReady() &&
                nodes["a"].Status().coordinator.unfinished.empty());
      });
      const bool was_told = first.IsReady() && first.Wait().ok();
      nodes.CutPower(victim);
      ASSERT_EQ(nodes.Open(victim), absl::OkStatus());
      if (was_told) {
        EXPECT_EQ(nodes.Read("b", "y"), key);
      }
      EXPECT_EQ(nodes.Run("c", key, Payment()),
                absl::StrCat("-", key, ";", key, ";"));
      nodes.Settle();
    }
  }
}

TEST(HostTest, E2_WorkResumesWhenTheDiskDoes) {
  Hosts nodes;
  nodes.Hurry();
  nodes.OpenAll();
  int paid = 0;
  for (const char* victim : {"a", "b", "c"}) {
    for (const auto fault :
         {TestStore::kLosesWrite, TestStore::kWritesAndFails}) {
      nodes.store(victim).Set(fault);
      const auto pending = nodes.Start("c", std::to_string(++paid), Payment());
      nodes.RunUntil([&] { return !nodes[victim].Health().ok(); });
      EXPECT_THAT(nodes[victim].Status().health.ToString(),
                  HasSubstr("disk full"));
      nodes.store(victim).Set(TestStore::kNone);
      EXPECT_EQ(nodes.Finish(pending), absl::StrCat(-paid, ";", paid, ";"));
      EXPECT_EQ(nodes[victim].Health(), absl::OkStatus());
    }
  }
  nodes.RunUntil([&] {
    return absl::StrContains(nodes.warnings.Text(), "store_failing_ended");
  });
}

TEST(HostTest, AKeyCountsOnEachNodeSeparately) {
  Hosts nodes;
  nodes.OpenAll();
  EXPECT_EQ(nodes.Run("a", "k", {{"a", "x 1"}}), "1;");
  EXPECT_EQ(nodes.Run("a", "k", {{"b", "x 2"}}), "2;");
  EXPECT_THAT(nodes.Run("a", "k", {{"a", "x 1"}, {"c", "x 1"}}),
              StartsWith("ALREADY_EXISTS"));
}

TEST(HostTest, HealthShowsFailingReadsAndRecoversWithoutRequests) {
  Hosts nodes;
  nodes.OpenAll();
  nodes.store("a").fails_gets = true;
  EXPECT_THAT(nodes.Read("a", "x"), HasSubstr("bad sector"));
  nodes.RunUntil([&] { return absl::IsUnavailable(nodes["a"].Health()); });
  nodes.store("a").fails_gets = false;
  nodes.RunUntil([&] { return nodes["a"].Health().ok(); });
}

TEST(HostTest, TheLoopRunsWhileTheDiskHangs) {
  Hosts nodes;
  nodes.OpenAll();
  nodes.store("a").Set(TestStore::kStalls);
  const auto pending = nodes.Start("a", "k", Payment());
  EXPECT_THAT(nodes.Finish(nodes.Start("a", "short", {{"a", "z 1"}},
                                       absl::Milliseconds(50))),
              StartsWith("DEADLINE_EXCEEDED"));
  EXPECT_GT(nodes["a"].Status().syncs, 0U);
  EXPECT_EQ(nodes.Run("b", "other", {{"c", "z 1"}}), "1;");
  nodes.store("a").Set(TestStore::kNone);
  EXPECT_EQ(nodes.Finish(pending), "-1;1;");
}

TEST(HostTest, ARequestForASilentNodeLocksNoRowElsewhere) {
  Hosts nodes;
  ASSERT_TRUE(nodes.Open("a").ok());
  nodes.Start("a", "first", {{"b", ""}});
  nodes.RunUntil([&] {
    return nodes["a"].Status().coordinator_counters.messages_sent > 1;
  });
  LetTimePass(absl::Seconds(2));
  EXPECT_THAT(
      nodes.Finish(nodes.Start("a", "k", Payment(), absl::Milliseconds(100))),
      StartsWith("DEADLINE_EXCEEDED"));
  EXPECT_EQ(nodes["a"].Status().participant_counters.messages_received, 0U);
  ASSERT_TRUE(nodes.Open("b").ok());
  EXPECT_EQ(nodes.Run("a", "k", Payment()), "-1;1;");
}

// Clients that each repeat a payment on the next node until it has committed.
class Payers {
 public:
  Payers(Hosts* nodes, int clients, int payments, int rows)
      : nodes_(*nodes), payments_(payments), rows_(rows) {
    for (; begun_ < clients; ++begun_) due_.push_back(begun_);
  }

  bool RunUntil(int paid) {
    return nodes_.RunUntil([&] {
      for (const int number : std::exchange(due_, {})) Pay(number);
      return paid_ >= paid;
    });
  }

  void ExpectBalances() {
    for (int row = 0; row < rows_; ++row) {
      EXPECT_EQ(nodes_.Read("a", std::to_string(row)),
                std::to_string(-payments_ / rows_));
      EXPECT_EQ(nodes_.Read("b", std::to_string(row)),
                std::to_string(payments_ / rows_));
    }
  }

 private:
  void Pay(int number) {
    const std::string row = std::to_string(number % rows_);
    nodes_[{"abc"[++calls_ % 3]}].CommitAsync(
        std::to_string(number), {{"a", row + " -1"}, {"b", row + " 1"}},
        kPatience, [this, number](const Host::Results& results) {
          if (!results.ok()) return due_.push_back(number);
          ++paid_;
          if (begun_ < payments_) due_.push_back(begun_++);
        });
  }

  Hosts& nodes_;
  const int payments_;
  const int rows_;
  int begun_ = 0;
  int paid_ = 0;
  int calls_ = 0;
  std::vector<int> due_;
};

TEST(HostTest, HotRowsServe32ClientsWithoutAlarm) {
  Hosts nodes;
  nodes.OpenAll();
  Payers payers(&nodes, 32, 200, 1);
  payers.RunUntil(200);
  payers.ExpectBalances();
  EXPECT_THAT(nodes.warnings.Text(), Not(HasSubstr("resource")));
  for (const char* node : {"a", "b"})
    EXPECT_EQ(nodes[node].Status().participant.obstacle, absl::OkStatus());
}

TEST(HostTest, EachTryHasANewStamp) {
  std::atomic<int> tries{0};
  Hosts nodes;
  nodes.options.work = [&](Rows&, const auto&) -> absl::StatusOr<std::string> {
    if (++tries == 1) return absl::AbortedError("again");
    return "";
  };
  std::string sent;
  nodes.copies = [&](const auto&, const std::string& bytes) {
    sent += bytes;
    return 1;
  };
  nodes.OpenAll();
  EXPECT_EQ(nodes.Run("a", "k", {{"b", ""}}), ";");
  EXPECT_THAT(sent, HasSubstr(WithStamp(2, "")));
}

TEST(HostTest, BalancesSurvivePowerCutsAndABadNetwork) {
  std::mt19937 random(
      static_cast<unsigned>(::testing::UnitTest::GetInstance()->random_seed()));
  Hosts nodes;
  nodes.Hurry();
  nodes.copies = [&](const auto&, const auto&) {
    return random() % 10 == 0 ? 2 * static_cast<int>(random() % 2) : 1;
  };
  nodes.OpenAll();
  Payers payers(&nodes, 8, 200, 10);
  for (int paid = 10; paid <= 200 && payers.RunUntil(paid); paid += 10) {
    const std::string victim = {"abc"[random() % 3]};
    nodes.CutPower(victim);
    ASSERT_EQ(nodes.Open(victim), absl::OkStatus());
  }
  payers.ExpectBalances();
  nodes.Settle();
}

TEST(HostTest, OtherThreadsMayCallAndAreAnsweredOnTheLoop) {
  Hosts nodes;
  nodes.OpenAll();
  Host& host = nodes["a"];
  int answers = 0;
  const auto count = [&](const auto& result) {
    EXPECT_EQ(result.status(), absl::OkStatus());
    EXPECT_FALSE(host.executor()->MayBlock());
    ++answers;
  };
  std::thread threads[4];
  for (int t = 0; t < 4; ++t) {
    threads[t] = std::thread([&, t] {
      for (int i = 0; i < 5; ++i) {
        host.CommitAsync(absl::StrCat(t, i), Payment(), kPatience, count);
        host.TransactAsync(Locally("x 2"), kPatience, count);
        EXPECT_TRUE(host.Status().health.ok());
      }
    });
  }
  nodes.RunUntil([&] { return answers == 40; });
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(nodes.Read("a", "x"), "20");
}

TEST(HostTest, StopLeavesNoRowLockedAndItsCallbackMayDestroyTheHost) {
  Hosts nodes;
  nodes.OpenAll();
  auto running = nodes.Start("a", "k", Payment());
  bool is_closed = false;
  nodes["a"].StopAsync(kPatience, [&](const absl::Status& status) {
    EXPECT_EQ(status, absl::OkStatus());
    nodes.Close("a");
    is_closed = true;
  });
  EXPECT_THAT(nodes.Run("a", "late", Payment()), HasSubstr("stopping"));
  nodes.RunUntil([&] { return is_closed; });
  EXPECT_EQ(nodes.Read("b", "y"), running.Wait().ok() ? "1" : "0");
}

TEST(HostTest, TheDestructorAnswersAllCallsAlsoTheirOwn) {
  Hosts nodes;
  nodes.options.coordinator.prepare_timeout = kPatience;
  nodes.OpenAll();
  Host& host = nodes["a"];
  int cancelled = 0;
  const auto count = [&](const auto& result) {
    cancelled += absl::IsCancelled(result.status());
  };
  host.CommitAsync("k", {{"a", "x 1"}, {"dead", ""}}, kPatience,
                   [&](const Host::Results& results) {
                     count(results);
                     host.CommitAsync("k", Payment(), kPatience, count);
                     host.TransactAsync(Locally("z 1"), kPatience, count);
                   });
  nodes.RunUntil([&] {
    return nodes.store("a")
               .Scan(KeyOf(Table::kBranch), KeyOf(Table::kClock), 1)
               ->size() == 1;
  });
  host.TransactAsync(Locally("x 1"), kPatience, count);
  Awaiter<absl::Status> stopped;
  host.StopAsync(absl::Milliseconds(1), stopped.Done());
  EXPECT_TRUE(absl::IsDeadlineExceeded(nodes.Await(stopped)));
  host.StopAsync(kPatience, stopped.Done());
  nodes.Close("a");
  EXPECT_EQ(cancelled, 4);
  EXPECT_TRUE(absl::IsCancelled(stopped.Wait()));
}

TEST(HostTest, SendMayDestroyTheHost) {
  Hosts nodes;
  nodes.options.send = [&](const auto&, const auto&) { nodes.Close("a"); };
  nodes.OpenAll();
  EXPECT_THAT(nodes.Run("a", "k", Payment()), StartsWith("CANCELLED"));
}

TEST(HostTest, AnExceptionLeavesPollAndLosesNoWork) {
  Hosts nodes;
  ASSERT_TRUE(nodes.Open("a").ok());
  nodes["a"].CommitAsync("1", {{"a", "x 1"}}, kPatience,
                         [](const auto&) { throw std::runtime_error("mine"); });
  const auto other = nodes.Start("a", "2", {{"a", "y 1"}});
  EXPECT_THROW(nodes.RunUntil([] { return false; }), std::runtime_error);
  EXPECT_EQ(nodes.Finish(other), "1;");
  EXPECT_EQ(nodes.Read("a", "x"), "1");
}

}  // namespace

}  // namespace embed
}  // namespace trivet

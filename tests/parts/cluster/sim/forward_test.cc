// SPDX-License-Identifier: Apache-2.0
//
// Requests that node "a" forwards to "b", the owner of their only group.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/sim/sim_cluster.h"
#include "tests/support/commit_matchers.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/testing/fault_options.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

namespace trivet::embed::forward_test {
namespace {

using ::testing::HasSubstr;

class ClusterForwardTest : public ::testing::Test {
 protected:
  struct Load {
    int commits = 0;
    std::vector<absl::Duration> times;  // The shortest is first.
  };

  explicit ClusterForwardTest(const testing::FaultOptions& faults = {})
      : world_(faults) {
    world_.drops = [this](const Frame& frame) {
      ++frames_[frame.kind];
      if (frame.kind == Frame::kForwardedTries) {
        last_try_ = frame;
        copies_ += static_cast<int>(Unseal<cluster::Bundle>(frame.payload)
                                        .value_or(cluster::Bundle())
                                        .size());
      }
      return frame.kind == dropped_kind_;
    };
    world_.options.host.work = [this](Rows& rows, const std::string& work) {
      ++runs_;
      trace_ = rows.context().trace;
      return failure_.ok() ? RunListVerb(rows, work) : failure_;
    };
  }

  // Afterwards "a" has a ticket, and `row_` is " first".
  void Start() {
    ASSERT_EQ(world_.SetNodes(1, "abc"), absl::OkStatus());
    row_ = world_.NewGroupOn('b');
    ASSERT_EQ(Append("first"), absl::OkStatus());
    Pass(absl::Milliseconds(100));
  }
  // In this mode no refusal is stored, so only a ticket can stop a late copy.
  void StartInReplay() {
    world_.options.host.storage.replay_after_repair = true;
    Start();
  }
  void Pass(absl::Duration time) { world_.sim().RunFor(time); }
  void Restart(char node) {
    world_.host(node).PowerLoss();
    world_.Start({node});
  }

  absl::Status Append(const std::string& key, char via = 'a',
                      absl::Duration timeout = SimCluster::kTimeout) {
    return world_.Request(via, key, {AppendTo(row_, key)}, timeout).status();
  }
  Later<Cluster::Results> BeginAppend(const std::string& key) {
    auto result = world_.BeginRequest('a', key, {AppendTo(row_, key)});
    Pass(absl::Milliseconds(20));
    return result;
  }
  absl::Status Stop(char node, absl::Duration timeout) {
    return world_.Await(SimCluster::Begin<absl::Status>(
        [&](auto done) { world_[node].StopAsync(timeout, done); }));
  }
  std::string Row() { return world_.Read('c', row_).value(); }

  // Loses the forwarded try of the request "late", and then its sender.
  void Strand() {
    dropped_kind_ = Frame::kForwardedTries;
    BeginAppend("late");
    Restart('a');
    dropped_kind_ = 0;
  }
  void Refuse(char via) {
    failure_ = absl::NotFoundError("no such account");
    EXPECT_EQ(Append("late", via).code(),
              absl::StatusCode::kFailedPrecondition);
    failure_ = absl::OkStatus();
  }
  std::string RowAfterALateCopy() {
    EXPECT_GT(copies_, 0) << "nothing was forwarded";
    world_.Deliver(last_try_);
    return Row();
  }

  uint64_t Syncs() {
    return world_['a'].Status().host.syncs + world_['b'].Status().host.syncs;
  }

  // Each of the `clients` sends one request after another.
  Load RunLoad(int clients, int requests, bool is_hot) {
    Load load;
    const std::function<void()> next = [&] {
      const std::string key = absl::StrCat("k", --requests);
      if (requests < 0) {
        --clients;
        return;
      }
      world_['a'].CommitAsync(
          key, {AppendTo(is_hot ? row_ : world_.NewGroupOn('b'), "x")},
          SimCluster::kTimeout,
          [&, began = world_.sim().Elapsed()](const CommitResult& result) {
            load.times.push_back(world_.sim().Elapsed() - began);
            if (result.ok()) ++load.commits;
            next();
          });
    };
    for (int i = clients; i > 0; --i) next();
    EXPECT_EQ(
        world_.sim().RunUntil([&] { return clients == 0; }, absl::Hours(1)),
        absl::OkStatus());
    std::sort(load.times.begin(), load.times.end());
    return load;
  }

  std::map<uint64_t, int> frames_;
  int copies_ = 0;  // This counts each copy of each forwarded try.
  Frame last_try_;
  uint64_t dropped_kind_ = 0;
  int runs_ = 0;
  std::string trace_;
  absl::Status failure_;  // The handler returns it, unless it is OK.
  std::string row_;
  TxnObserver observer_;
  SimCluster world_;
};

// --- What is forwarded ------------------------------------------------------

TEST_F(ClusterForwardTest, F1_ARequestTakesOneSyncAndTwoMessages) {
  Start();
  const uint64_t syncs = Syncs();
  frames_.clear();
  EXPECT_EQ(RunLoad(1, 20, /*is_hot=*/false).commits, 20);
  EXPECT_EQ(Syncs() - syncs, 20);
  EXPECT_EQ(frames_, (std::map<uint64_t, int>{{Frame::kForwardedTries, 20},
                                              {Frame::kTryAnswers, 20}}));
}

TEST_F(ClusterForwardTest, F1_RequestsForAHotRowShareTheirSyncs) {
  Start();
  const uint64_t syncs = Syncs();
  EXPECT_EQ(RunLoad(32, 640, /*is_hot=*/true).commits, 640);
  EXPECT_LE(Syncs() - syncs, 64);
}

TEST_F(ClusterForwardTest, F1_TheOutcomeIsThatOfTwoPhases) {
  Start();
  CommitOptions options;
  options.trace = "trace of the caller";
  const auto run = [&](const std::string& key, const std::string& word) {
    return world_.Await(SimCluster::Begin<CommitResult>([&](CommitDone done) {
      world_['a'].CommitAsync(key, {AppendTo(row_, word)}, SimCluster::kTimeout,
                              std::move(done), options);
    }));
  };
  const absl::Status no_account = absl::NotFoundError("no such account");
  for (const bool is_repeat : {false, true}) {
    failure_ = is_repeat ? absl::OkStatus() : no_account;
    const absl::Status refused = run("refused", "x").status();
    EXPECT_EQ(RefusalOf(refused), no_account);
    EXPECT_EQ(IsRepeatedRefusal(refused), is_repeat) << refused;
    EXPECT_THAT(refused.ToString(), HasSubstr("participant \"b\""));
  }
  for (int call = 0; call < 2; ++call)
    EXPECT_EQ(run("k", "x").value(), std::vector<std::string>{" first x"});
  EXPECT_EQ(run("k", "y").status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_EQ(trace_, options.trace);
  EXPECT_EQ(copies_, 5);
}

TEST_F(ClusterForwardTest, F1_ForwardingLowersNoLimitOfSize) {
  world_.options.host.coordinator.max_work_bytes = 300;
  world_.options.host.participant.max_work_bytes = 300;
  Start();
  const auto longest_row_via = [&](char via, const std::string& row) {
    int key = 100;
    while (
        world_.Request(via, absl::StrCat(++key), {AppendTo(row, "x")}).ok()) {
    }
    return world_.Read('b', row).value().size();
  };
  const std::string remote = world_.NewGroupOn('b');
  const std::string local = world_.NewGroupOn('b');
  ASSERT_EQ(remote.size(), local.size());
  EXPECT_EQ(longest_row_via('a', remote), longest_row_via('b', local));
  EXPECT_GT(copies_, 0);
}

TEST_F(ClusterForwardTest, F1_ANodeWithAnObserverForwardsNothing) {
  world_.options.host.coordinator.observer = &observer_;
  Start();
  EXPECT_EQ(Append("k"), absl::OkStatus());
  EXPECT_EQ(copies_, 0);
}

// --- Late copies ------------------------------------------------------------

TEST_F(ClusterForwardTest, F2_ATryOutlivesItsSenderUntilItsDeadline) {
  Start();
  Strand();
  Pass(absl::Seconds(4));
  EXPECT_EQ(RowAfterALateCopy(), " first late");
}

TEST_F(ClusterForwardTest, F2_ACopyFailsAfterItsCallHasTimedOut) {
  Start();
  dropped_kind_ = Frame::kForwardedTries;
  EXPECT_THAT(Append("late", 'a', absl::Seconds(1)).ToString(),
              HasSubstr("node \"b\" has not answered a forwarded request"));
  EXPECT_EQ(RowAfterALateCopy(), " first");
}

TEST_F(ClusterForwardTest, F2_ACopyFailsAfterItsOwnRefusal) {
  StartInReplay();
  Refuse('a');
  EXPECT_EQ(RowAfterALateCopy(), " first");
}

TEST_F(ClusterForwardTest, F2_ACopyFailsAfterTheRefusalOfARepeat) {
  StartInReplay();
  Strand();
  Refuse('c');
  EXPECT_EQ(RowAfterALateCopy(), " first");
}

TEST_F(ClusterForwardTest, F2_ACopyFailsAfterTheOwnersRestart) {
  StartInReplay();
  Strand();
  Refuse('c');
  Restart('b');
  Pass(world_.sim().Elapsed());  // The new clock passes the ticket's time.
  EXPECT_EQ(RowAfterALateCopy(), " first");
}

TEST_F(ClusterForwardTest, F2_ACopyFailsAfterARefusalOnAnotherOwner) {
  world_.options.host.coordinator.prepare_timeout = SimCluster::kTimeout;
  StartInReplay();
  Strand();
  const NodeList without_rows_on_b = {2, {{"a", 1}, {"b", 0}, {"c", 1}}};
  ASSERT_EQ(world_.Await(SimCluster::Begin<absl::Status>([&](auto done) {
    world_['c'].SetNodesAsync(without_rows_on_b, SimCluster::kTimeout, done);
  })),
            absl::OkStatus());
  Refuse('c');
  ASSERT_EQ(world_.SetNodes(3, "abc"), absl::OkStatus());
  EXPECT_EQ(RowAfterALateCopy(), " first");
}

TEST_F(ClusterForwardTest, F2_ACopyFailsAfterItsReceiptHasExpired) {
  world_.options.host.coordinator.prepare_timeout = SimCluster::kTimeout;
  // With the same retention on the sender, the try's deadline would pass first.
  world_.configure = [](char node, ClusterOptions& options) {
    if (node == 'b') options.host.storage.key_retention = absl::Seconds(1);
  };
  Start();
  ASSERT_EQ(Append("late"), absl::OkStatus());
  Pass(absl::Seconds(20));
  EXPECT_EQ(RowAfterALateCopy(), " first late");
}

TEST_F(ClusterForwardTest, E7_AnEndlessCallTakesEffectOnce) {
  world_.options.host.storage.key_retention = absl::Seconds(4);
  Start();
  dropped_kind_ = Frame::kTryAnswers;
  const auto result = world_.BeginRequest('a', "pay", {AppendTo(row_, "pay")},
                                          absl::InfiniteDuration());
  Pass(absl::Milliseconds(100));
  world_.sim().Partition("a", "b");
  Pass(absl::Seconds(65));
  dropped_kind_ = 0;
  world_.sim().Heal();
  const absl::Status status = world_.Await(result).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_THAT(status.ToString(), HasSubstr("no outcome after 2s"));
  Pass(absl::Seconds(30));
  EXPECT_EQ(Row(), " first pay");
}

TEST_F(ClusterForwardTest, F3_ACopyFailsAfterTheTryHasComeBack) {
  Start();
  failure_ = absl::UnavailableError("try again");
  dropped_kind_ = Frame::kTryAnswers;
  BeginAppend("late");
  dropped_kind_ = 0;
  ASSERT_EQ(Stop('a', absl::Seconds(1)), absl::OkStatus());
  failure_ = absl::OkStatus();
  EXPECT_EQ(RowAfterALateCopy(), " first");
}

TEST_F(ClusterForwardTest, F3_ATryThatExpiresOnABusyOwnerAddsNoBranch) {
  Start();
  dropped_kind_ = Frame::kForwardedTries;
  const auto result = BeginAppend("k");
  Pass(absl::Milliseconds(4930));
  frames_.clear();
  world_.Deliver(last_try_);
  Pass(absl::Milliseconds(40));
  EXPECT_EQ(frames_[Frame::kTryAnswers], 1);
  EXPECT_EQ(runs_, 1);
  EXPECT_EQ(world_.Await(result).status(), absl::OkStatus());
}

// --- Silence ----------------------------------------------------------------

TEST_F(ClusterForwardTest, F4_ALostTryOrAnswerIsRepeatedAndCountsOnce) {
  Start();
  for (const uint64_t kind : {Frame::kForwardedTries, Frame::kTryAnswers}) {
    dropped_kind_ = kind;
    const auto result = BeginAppend(absl::StrCat(kind));
    dropped_kind_ = 0;
    EXPECT_EQ(world_.Await(result).status(), absl::OkStatus());
  }
  EXPECT_EQ(copies_, 4);
  EXPECT_EQ(RowAfterALateCopy(), " first 10 11");
}

TEST_F(ClusterForwardTest, F4_ThePausesBetweenCopiesGrow) {
  Start();
  dropped_kind_ = Frame::kForwardedTries;
  // As after a rollback of the owner, the next try runs in two phases.
  EXPECT_EQ(Append("k"), absl::OkStatus());
  EXPECT_EQ(copies_, 7);  // They leave after 0, 0.1, 0.2, and so on to 3.2 s.
}

TEST_F(ClusterForwardTest, F4_TheOwnerDropsCopiesOfARunningTry) {
  Start();
  Strand();
  for (int i = 0; i < 5; ++i) world_.Deliver(last_try_);
  EXPECT_EQ(Row(), " first late");
  EXPECT_EQ(world_['b'].Status().host.coordinator_counters.commits, 1);
}

class ClusterFarOwnerTest : public ClusterForwardTest {
 protected:
  ClusterFarOwnerTest() : ClusterForwardTest(Faults()) {}
  static testing::FaultOptions Faults() {
    testing::FaultOptions faults;
    faults.delay_min = faults.delay_max = absl::Milliseconds(75);
    return faults;
  }
};

TEST_F(ClusterFarOwnerTest, F4_ARequestTakesOneRoundTripAndIsSentOnce) {
  Start();
  const Load load = RunLoad(8, 200, /*is_hot=*/false);
  EXPECT_EQ(load.commits, 200);
  EXPECT_LT(load.times.back(), absl::Milliseconds(165));
  EXPECT_GE(copies_, 190);
  EXPECT_LE(copies_, 200);
}

class ClusterSlowOwnerTest : public ClusterForwardTest {
 protected:
  ClusterSlowOwnerTest() : ClusterForwardTest(Faults()) {}
  static testing::FaultOptions Faults() {
    testing::FaultOptions faults;
    faults.delay_min = faults.delay_max;
    faults.slow_sync = 0.1;
    faults.slow_sync_max = absl::Milliseconds(400);
    return faults;
  }
};

TEST_F(ClusterSlowOwnerTest, F4_ASlowSyncRunsNoRequestTwice) {
  Start();
  runs_ = 0;
  const Load load = RunLoad(8, 400, /*is_hot=*/false);
  EXPECT_EQ(load.commits, 400);
  EXPECT_EQ(runs_, 400);
  EXPECT_GT(load.times.back(), absl::Milliseconds(200));
  EXPECT_GT(copies_, 200);
}

// --- Audits and changes -----------------------------------------------------

TEST_F(ClusterForwardTest, F5_ARestoreIsNoticedAfterAPartitionAndARestart) {
  Start();
  Pass(absl::Seconds(3));
  const KeyValueStore::Entries backup = world_.BackUp('b');
  EXPECT_EQ(RunLoad(1, 5, /*is_hot=*/true).commits, 5);
  EXPECT_GT(copies_, 0);
  Pass(absl::Milliseconds(100));
  world_.sim().Partition("a", "b");
  Pass(absl::Seconds(7));
  world_.sim().Heal();
  Restart('a');
  world_.Restore('b', backup);
  Pass(absl::Seconds(5));
  EXPECT_EQ(world_['b'].Health().code(), absl::StatusCode::kDataLoss);
}

TEST_F(ClusterForwardTest, F5_ARestartedOwnerFirstGetsTwoPhases) {
  Start();
  Restart('b');
  failure_ = absl::NotFoundError("no such account");
  for (const char* const key : {"x", "y", "z"}) EXPECT_FALSE(Append(key).ok());
  EXPECT_EQ(copies_, 1);
}

TEST_F(ClusterForwardTest, F5_AnUnansweredTryDelaysNoChange) {
  Start();
  dropped_kind_ = Frame::kTryAnswers;
  const auto result = BeginAppend("k");
  ASSERT_EQ(world_.SetNodes(2, "ac"), absl::OkStatus());
  world_.Close('b');
  EXPECT_EQ(world_.SetNodes(3, "acd"), absl::OkStatus());
  EXPECT_EQ(world_.Await(result).status(), absl::OkStatus());
  EXPECT_EQ(Row(), " first k");
}

// --- Waiting for a ticket ---------------------------------------------------

TEST_F(ClusterFarOwnerTest, F8_ACrowdWaitsForOneTicket) {
  Start();
  Pass(absl::Seconds(3));
  const Load load = RunLoad(100, 100, /*is_hot=*/true);
  EXPECT_EQ(load.commits, 100);
  EXPECT_EQ(copies_, 99);
  EXPECT_LT(load.times.back(), absl::Milliseconds(500));
}

TEST_F(ClusterForwardTest, F8_ABlockedFetchDelaysOtherRowsOnlyBriefly) {
  Start();
  const std::string free_row = world_.NewGroupOn('b');
  Pass(absl::Seconds(3));
  // Without a recent answer, "c" would only probe "b", and lock nothing.
  ASSERT_EQ(Append("recent", 'c'), absl::OkStatus());
  Pass(absl::Milliseconds(20));
  // This transaction gets no vote, and so keeps `row_` locked.
  world_.sim().PartitionOneWay("b", "c");
  world_.BeginRequest(
      'c', "stuck",
      {AppendTo(row_, "x"), AppendTo(world_.NewGroupOn('c'), "x")});
  Pass(absl::Milliseconds(20));
  const auto blocked = BeginAppend("blocked");

  const absl::Duration began = world_.sim().Elapsed();
  EXPECT_EQ(world_.Request('a', "free", {AppendTo(free_row, "x")}).status(),
            absl::OkStatus());
  EXPECT_LT(world_.sim().Elapsed() - began, absl::Milliseconds(300));
  EXPECT_FALSE(blocked->has_value());
}

TEST_F(ClusterForwardTest, F8_RefusedFetchesHoldNoRequestBack) {
  Start();
  Pass(absl::Seconds(3));
  failure_ = absl::NotFoundError("sold out");
  const Load load = RunLoad(200, 200, /*is_hot=*/true);
  EXPECT_EQ(load.commits, 0);
  EXPECT_EQ(copies_, 0);
  EXPECT_LT(load.times.back(), absl::Milliseconds(200));
}

// --- Stopping ---------------------------------------------------------------

TEST_F(ClusterForwardTest, F6_NoTryCommitsAfterItsSenderHasStopped) {
  Start();
  dropped_kind_ = Frame::kForwardedTries;
  BeginAppend("late");
  EXPECT_THAT(Stop('a', absl::Seconds(1)).ToString(),
              HasSubstr("node \"b\" has not answered a forwarded request"));
  EXPECT_EQ(Stop('a', absl::Seconds(5)), absl::OkStatus());
  EXPECT_EQ(RowAfterALateCopy(), " first");
}

TEST_F(ClusterForwardTest, ACallbackThatAlwaysRetriesLetsTheDestructorEnd) {
  Start();
  Cluster& node = world_['a'];
  int calls = 0;
  const std::function<void()> call = [&] {
    ++calls;
    node.CommitAsync("k", {}, SimCluster::kTimeout,
                     [&](const Cluster::Results&) { call(); });
  };
  call();
  world_.Close('a');
  EXPECT_GT(calls, 1);
}

TEST_F(ClusterForwardTest, F6_AnOwnerAnswersItsRunningTriesBeforeItStops) {
  Start();
  dropped_kind_ = Frame::kForwardedTries;
  const auto result = BeginAppend("k");
  world_.Deliver(last_try_);
  ASSERT_EQ(Stop('b', absl::Seconds(1)), absl::OkStatus());
  world_.Close('b');
  EXPECT_EQ(world_.Await(result).status(), absl::OkStatus());
}

}  // namespace
}  // namespace trivet::embed::forward_test

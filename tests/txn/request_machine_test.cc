// SPDX-License-Identifier: Apache-2.0

#include "src/txn/requests/request_machine.h"

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace request_machine_test {
namespace {

using ::testing::HasSubstr;
using ::trivet::internal::Outcome;

using Machine = internal::RequestMachine;

Outcome Committed() { return {{}, Decision::kCommit, ""}; }
Outcome Aborted(Vote::Obstacle obstacle = Vote::kNoObstacle) {
  Outcome outcome = {{}, Decision::kAbort, "east is slow"};
  outcome.obstacle = obstacle;
  return outcome;
}

// The effects of all steps add up.
struct RequestMachineTest : ::testing::Test {
  void Step(Machine::Event event) { machine.Step(now, std::move(event), &out); }
  void Submit(absl::Duration timeout = absl::Seconds(8),
              std::vector<std::string> participants = {"east"},
              std::string line = "") {
    Step(Machine::Submitted{++calls, std::move(participants), now + timeout,
                            absl::Seconds(5), std::move(line)});
  }
  void Answer(const Machine::Try& attempt, Outcome outcome) {
    Step(Machine::Answered{attempt.call, attempt.serial, std::move(outcome)});
  }
  void Pass(absl::Duration time) {
    const MonotonicTime end = now + time;
    while ((now = machine.NextWakeup()) <= end) Step(Machine::Ticked{});
    now = end;
  }
  // Leaves one try running, one request queued, and a limit of one.
  void Overload() {
    Submit(absl::Hours(1));
    Submit(absl::Hours(1));
    Answer(out.tries.at(0), Aborted(Vote::kOverload));
    Pass(absl::Seconds(1));
    ASSERT_EQ(out.tries.size(), 2U);
  }

  Machine machine{/*seed=*/1, /*standby_poll=*/absl::Seconds(1)};
  Machine::Effects out;
  MonotonicTime now;
  uint64_t calls = 0;
};

// The participant runs one branch in 0.1 s, in order. It drops an aborted one,
// unless that has begun. Each client sends its next request at once.
int CommitsInAMinute(int clients) {
  constexpr absl::Duration kStep = absl::Milliseconds(10);
  Machine machine(/*seed=*/1, absl::InfiniteDuration());
  Machine::Effects out;
  MonotonicTime now;
  MonotonicTime busy_until;
  std::list<std::pair<Machine::Try, MonotonicTime>> queue;  // With deadlines.
  std::optional<Machine::Try> running;
  uint64_t calls = 0;
  int commits = 0;
  for (int idle = clients; now < MonotonicTime() + absl::Seconds(70);
       now = now + kStep) {
    for (; idle > 0; --idle) {
      machine.Step(
          now,
          Machine::Submitted{
              ++calls, {"east"}, now + absl::Seconds(2), absl::Seconds(5)},
          &out);
    }
    for (auto at = queue.begin(); at != queue.end();) {
      const bool is_done = now >= busy_until && running.has_value() &&
                           running->call == at->first.call;
      if (!is_done && now < at->second) {
        ++at;
        continue;
      }
      machine.Step(now,
                   Machine::Answered{at->first.call, at->first.serial,
                                     is_done ? Committed() : Aborted()},
                   &out);
      at = queue.erase(at);
    }
    machine.Step(now, Machine::Ticked{}, &out);
    for (const Machine::Try& one : out.tries)
      queue.emplace_back(one, now + one.timeout);
    if (now >= busy_until && !queue.empty()) {
      running = queue.front().first;
      busy_until = now + 10 * kStep;
    }
    for (const Machine::Finished& one : out.finished) {
      ++idle;
      if (one.result.ok() && now >= MonotonicTime() + absl::Seconds(10))
        ++commits;
    }
    out.Clear();
  }
  return commits;
}

TEST(OverloadTest, ManyClientsWithShortTimeOutsKeepTheRate) {
  EXPECT_EQ(CommitsInAMinute(6), 600);
  for (const int clients : {20, 60, 600})
    EXPECT_GE(CommitsInAMinute(clients), 540) << clients;
}

TEST_F(RequestMachineTest, ASilentParticipantMustAnswerALookUpFirst) {
  const auto submit = [&] {
    Submit(absl::Hours(1), {"east", "west"});
    Step(Machine::LinksChecked{});
    return out.tries.back();
  };
  Outcome timed_out = Aborted();
  timed_out.silent = {"west"};
  Answer(submit(), timed_out);
  const Machine::Try probe = submit();
  EXPECT_EQ(probe.probe, "west");
  Answer(probe, Aborted());  // Its database is down.
  Pass(absl::Milliseconds(30));
  EXPECT_EQ(submit().probe, "west");
  Answer(Machine::Try(out.tries.back()), Committed());
  EXPECT_EQ(out.tries.back().probe, std::nullopt);
  EXPECT_EQ(submit().probe, std::nullopt);
}

TEST_F(RequestMachineTest, ARequestProbesAParticipantThatKeepsFailingIt) {
  Submit(absl::Hours(1), {"east", "west"});
  Outcome failed = Aborted();
  failed.no_voter = "west";
  for (int round = 0; round < 3; ++round) {
    Step(Machine::LinksChecked{});
    EXPECT_EQ(out.tries.back().probe, std::nullopt);
    Answer(Machine::Try(out.tries.back()), failed);
    Pass(absl::Seconds(1));
  }
  Step(Machine::LinksChecked{});
  EXPECT_EQ(out.tries.back().probe, "west");
  Answer(Machine::Try(out.tries.back()), failed);
  Submit(absl::Hours(1), {"east", "west"});
  Step(Machine::LinksChecked{});
  EXPECT_EQ(out.tries.back().probe, "west") << "a new request probes it too";
}

TEST_F(RequestMachineTest, TriesAtAHeldRowGetRarerUntilTheRequestIsLate) {
  Submit(absl::Seconds(30));
  const auto tries_in_15_seconds = [&] {
    int tries = 0;
    for (int step = 0; step < 150; ++step) {
      for (const Machine::Try& attempt : std::exchange(out.tries, {})) {
        Answer(attempt, Aborted(Vote::kHeldRow));
        ++tries;
      }
      Pass(absl::Milliseconds(100));
    }
    return tries;
  };
  EXPECT_LT(tries_in_15_seconds(), 20);
  EXPECT_GT(tries_in_15_seconds(), 60);
}

TEST_F(RequestMachineTest, SlowRequestsDoNotKeepANewOneWaiting) {
  for (int i = 0; i < 3; ++i) Submit(absl::Hours(1));
  Pass(absl::Seconds(5));
  for (size_t i = 0; i < 3; ++i) Answer(out.tries.at(i), Aborted());
  Pass(absl::Seconds(1));
  ASSERT_EQ(out.tries.size(), 4U) << "the limit is one";
  Submit();
  Submit();
  ASSERT_EQ(out.tries.back().call, 4U);
  Answer(out.tries.back(), Committed());
  EXPECT_EQ(out.tries.back().call, 5U);
}

TEST_F(RequestMachineTest, TheLastTryEndsWithTheRequest) {
  Submit();
  EXPECT_EQ(out.tries.at(0).timeout, absl::Seconds(5));
  Pass(absl::Seconds(5));
  Answer(out.tries.at(0), Aborted());
  Pass(absl::Seconds(4));
  EXPECT_LT(out.tries.at(1).timeout, absl::Seconds(3));
  EXPECT_EQ(
      out.finished.at(0).result.status(),
      absl::DeadlineExceededError("east is slow (prepare_timeout is 5s)"));
  Answer(out.tries.at(1), Committed());
  EXPECT_EQ(out.finished.size(), 1U);
  EXPECT_EQ(machine.NextWakeup(), MonotonicTime::InfiniteFuture());
}

TEST_F(RequestMachineTest, ANoVoteJustBeforeTheTimeOutLimitsTheTries) {
  Submit(absl::Hours(1));
  Submit(absl::Hours(1));
  Pass(absl::Milliseconds(4500));
  Answer(out.tries.at(0), Aborted(Vote::kConflict));
  Pass(absl::Milliseconds(100));
  EXPECT_EQ(out.tries.size(), 2U);
  Answer(out.tries.at(1), Committed());
  EXPECT_EQ(out.tries.size(), 3U);
}

TEST_F(RequestMachineTest, AQueuedRequestBeginsWhenATryEnds) {
  Overload();
  Submit(absl::Seconds(8), {"north"});
  EXPECT_EQ(out.tries.at(2).call, 3U) << "other participants have no limit";
  Answer(out.tries.at(1), Committed());
  EXPECT_EQ(out.tries.at(3).call, 1U);
}

TEST_F(RequestMachineTest, AQueuedRequestLearnsWhetherOthersWereAnswered) {
  Overload();
  Submit();
  Pass(absl::Seconds(8));
  EXPECT_EQ(out.finished.at(0).result.status(),
            absl::DeadlineExceededError("east is slow"));
  Submit(absl::Hours(1));
  Submit();
  Answer(out.tries.at(1), Committed());
  Pass(absl::Seconds(4));
  EXPECT_EQ(out.finished.at(2).kind, Machine::Finished::kOverloaded);
  EXPECT_THAT(out.finished.at(2).result.status().ToString(),
              HasSubstr("overloaded: 2 requests run"));
}

TEST_F(RequestMachineTest, NoRowsAreLockedWhileAParticipantIsCutOff) {
  Submit(absl::Seconds(8), {"east", "west"});
  ASSERT_TRUE(out.check_links);
  Step(Machine::LinksChecked{{"west", "north"}});
  Pass(absl::Milliseconds(500));
  for (const Machine::Try& attempt : out.tries)
    EXPECT_EQ(attempt.probe, "west");
  Answer(out.tries.at(1), Committed());
  EXPECT_FALSE(out.tries.at(2).probe.has_value());
  Answer(out.tries.at(0), Committed());
  EXPECT_TRUE(out.finished.empty()) << "a late look-up is not the outcome";
}

TEST_F(RequestMachineTest, AStandbyRefusesOnlyOnceThereIsALeader) {
  Step(Machine::HealthChanged{absl::UnavailableError("no term")});
  Submit();
  for (const absl::Status& answer :
       {absl::OkStatus(), absl::UnavailableError("ask b")}) {
    EXPECT_TRUE(out.finished.empty());
    ASSERT_TRUE(std::exchange(out.check_standby, false));
    Step(Machine::StandbyChecked{answer});
    Pass(absl::Seconds(1));
  }
  EXPECT_EQ(out.finished.at(0).result.status().message(), "ask b");
  EXPECT_TRUE(out.tries.empty());
}

TEST_F(RequestMachineTest, ARunningTryOutlivesTheStop) {
  Overload();
  Step(Machine::Closed{absl::CancelledError("stopped")});
  ASSERT_EQ(out.finished.size(), 1U);
  EXPECT_TRUE(absl::IsCancelled(out.finished[0].result.status()));
  Answer(out.tries.at(1), Committed());
  EXPECT_EQ(out.finished.at(1).result.value().decision, Decision::kCommit);
}

TEST_F(RequestMachineTest, AllRequestsShareOneProbe) {
  for (int i = 0; i < 100; ++i) {
    Submit(
        i < 10 ? absl::Milliseconds(10) + absl::Seconds(8 * i) : absl::Hours(1),
        {"east", "west"});
    Step(Machine::LinksChecked{{"west"}});
  }
  Pass(absl::Milliseconds(200));
  ASSERT_EQ(out.tries.size(), 1U);
  EXPECT_THAT(out.finished.at(0).result.status().ToString(),
              HasSubstr("\"west\" does not answer"));
  Pass(absl::Minutes(1));
  EXPECT_LT(out.tries.size(), 25U);
  Answer(std::exchange(out.tries, {}).back(), Committed());
  ASSERT_EQ(out.tries.size(), 4U) << "the backlog starts slowly";
  EXPECT_EQ(out.tries[0].call, 11U) << "two older requests are late";
  Answer(out.tries[0], Committed());
  EXPECT_EQ(out.tries.size(), 6U);
}

// A route's branches reach the machine unchecked.
TEST_F(RequestMachineTest, AParticipantThatIsNamedTwiceIsProbedOnce) {
  Submit(absl::Seconds(8), {"east", "west", "west"});
  Step(Machine::LinksChecked{{"west"}});
  Answer(Machine::Try(out.tries.at(0)), Committed());
  ASSERT_EQ(out.tries.size(), 2U);
  EXPECT_EQ(out.tries[1].call, 1U);
  Pass(absl::Seconds(9));
  EXPECT_EQ(out.finished.size(), 1U);
}

TEST_F(RequestMachineTest, ALineRunsTwoAtATimeOldestFirst) {
  for (int i = 0; i < 5; ++i) Submit(absl::Seconds(8), {"east"}, "item");
  ASSERT_EQ(out.tries.size(), 2U);
  Submit(absl::Seconds(8), {"east"}, "other item");
  EXPECT_EQ(out.tries.at(2).call, 6U);
  Answer(out.tries.at(0), Aborted());
  EXPECT_EQ(out.tries.at(3).call, 3U) << "a pause keeps no place";
  Pass(absl::Milliseconds(100));
  Answer(out.tries.at(1), Committed());
  EXPECT_EQ(out.tries.at(4).call, 1U);
  EXPECT_EQ(out.tries.size(), 5U);
}

TEST_F(RequestMachineTest, ASlowTryLosesItsPlaceAndStillCommits) {
  for (int i = 0; i < 5; ++i) Submit(absl::Seconds(8), {"east"}, "item");
  Pass(absl::Milliseconds(249));
  ASSERT_EQ(out.tries.size(), 2U);
  Pass(absl::Milliseconds(1));
  ASSERT_EQ(out.tries.size(), 4U);
  Answer(out.tries.at(0), Committed());
  EXPECT_EQ(out.finished.at(0).result.value().decision, Decision::kCommit);
  EXPECT_EQ(out.tries.size(), 4U) << "it has no place to give";
}

TEST_F(RequestMachineTest, RepeatsShareAPlaceAndTheFewestFailuresGoFirst) {
  for (int i = 0; i < 3; ++i) Submit(absl::Seconds(8), {"east"}, "item");
  for (size_t i = 0; i < 3; ++i) {
    Answer(out.tries.at(i), Aborted());
    Pass(absl::Milliseconds(10));
  }
  ASSERT_EQ(out.tries.size(), 4U);
  Answer(out.tries.at(3), Aborted());
  Pass(absl::Milliseconds(10));
  Answer(out.tries.at(4), Committed());
  EXPECT_EQ(out.tries.at(3).call, 1U);
  EXPECT_EQ(out.tries.at(4).call, 2U);
  EXPECT_EQ(out.tries.at(5).call, 3U);
  Submit(absl::Seconds(8), {"east"}, "item");
  EXPECT_EQ(out.tries.at(6).call, 4U) << "the other place is free";
}

TEST_F(RequestMachineTest, ATimeOutInALineAlsoNamesTheLastFailure) {
  Submit(absl::Milliseconds(100), {"east"}, "item");
  for (int i = 0; i < 2; ++i) Submit(absl::Seconds(8), {"east"}, "item");
  Answer(out.tries.at(0), Aborted());
  Pass(absl::Milliseconds(100));
  EXPECT_THAT(out.finished.at(0).result.status().ToString(),
              HasSubstr("in line \"item\"; before that: east is slow"));
}

// Two tries take 200 ms together, and four times as many buyers come.
TEST_F(RequestMachineTest, ALineThatIsTooLongKeepsItsRate) {
  constexpr absl::Duration kTry = absl::Milliseconds(200);
  Submit();  // From this try, the machine learns how long one takes.
  Pass(kTry);
  Answer(std::exchange(out.tries, {}).at(0), Committed());
  for (int round = 0; round < 100; ++round) {
    const std::vector<Machine::Try> running = std::exchange(out.tries, {});
    for (int i = 0; i < 8; ++i) {
      Submit(absl::Seconds(2), {"east"}, "item");
      Pass(kTry / 8);
    }
    for (const Machine::Try& attempt : running) {
      EXPECT_GE(attempt.timeout, kTry);
      Answer(attempt, Committed());
    }
    ASSERT_EQ(out.tries.size(), 2U);
  }
}

TEST_F(RequestMachineTest, ARequestFollowsItsNewRoute) {
  Submit(absl::Hours(1), {"east", "west"});
  Step(Machine::LinksChecked{{"west"}});
  Step(Machine::Rerouted{1, std::vector<std::string>{"north"}});
  EXPECT_EQ(out.tries.at(1).call, 1U);
  Step(Machine::Rerouted{1, absl::UnavailableError("removed")});
  EXPECT_TRUE(out.finished.empty()) << "its try may still commit";
  Answer(out.tries.at(1), Aborted());
  Pass(absl::Seconds(1));
  EXPECT_EQ(out.finished.at(0).result.status().message(), "removed");
}

}  // namespace

}  // namespace request_machine_test
}  // namespace trivet

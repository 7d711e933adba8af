// SPDX-License-Identifier: Apache-2.0

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/symptoms.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/recorded_log.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {
namespace driver_events_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::UnorderedElementsAre;

struct TxnEventsTest : ::testing::Test, TxnObserver {
  void SetUp() override {
    ParticipantOptions participant;
    participant.event_log = &events;
    participant.observer = this;
    world.OpenShard("a", participant);
    world.OpenShard("b", participant);
    CoordinatorOptions coordinator;
    coordinator.event_log = &events;
    coordinator.observer = this;
    world.CrashBank();
    world.OpenBank(coordinator);
  }

  void OnBegin(const ObservedTxn& txn) override {
    steps[txn.role] += "begin(" + txn.trace + ")";
  }
  void OnVote(const ObservedTxn& txn, std::string_view participant,
              const Vote& vote) override {
    absl::StrAppend(&steps[txn.role], " ", std::string(participant),
                    vote.kind == Vote::kNo ? ":no@" : ":yes@",
                    absl::ToInt64Seconds(txn.elapsed));
  }
  void OnDecision(const ObservedTxn& txn, std::optional<Decision> decision,
                  std::string_view reason) override {
    absl::StrAppend(&steps[txn.role],
                    decision == Decision::kCommit ? " commit" : " abort:",
                    std::string(reason));
  }
  void OnApplied(const ObservedTxn& txn,
                 std::string_view participant) override {
    absl::StrAppend(&steps[txn.role], " ", std::string(participant),
                    ":applied");
  }
  void OnEnd(const ObservedTxn& txn) override { steps[txn.role] += " end"; }

  Answer Pay(const std::string& work_of_b = "secret",
             const std::string& trace = "t") {
    internal::RunOptions options;
    options.trace = trace;
    const Answer answer =
        world.Begin({{"a", "secret"}, {"b", work_of_b}}, options);
    world.executor.RunUntilIdle();
    return answer;
  }
  void Wait(int seconds) { world.executor.AdvanceBy(absl::Seconds(seconds)); }

  RecordedLog events;
  std::map<std::string, std::string> steps;
  DriverWorld world{{}};
  TestResource& b = world.shards["b"].resource;
};

TEST_F(TxnEventsTest, EachRoleReportsTheStepsOfACommit) {
  b.hold = true;
  Pay();
  Wait(2);
  b.apply_status = absl::UnavailableError("not yet");
  b.Release();
  Wait(2);
  b.apply_status = absl::OkStatus();
  Wait(600);
  EXPECT_EQ(steps["bank"],
            "begin(t) a:yes@0 b:yes@2 commit a:applied b:applied end");
  EXPECT_EQ(steps["b"], "begin(t) b:yes@2 commit b:applied end");
  EXPECT_THAT(events.Names(), IsEmpty());
}

TEST_F(TxnEventsTest, EachRoleReportsTheStepsOfAnAbort) {
  Pay("no: no funds");
  EXPECT_EQ(steps["bank"], "begin(t) a:yes@0 b:no@0 abort:no funds end");
  EXPECT_EQ(steps["a"], "begin(t) a:yes@0 abort: a:applied end");
  EXPECT_EQ(steps["b"], "begin(t) b:no@0 end");
}

TEST_F(TxnEventsTest, DestructionEndsWhatHasBegun) {
  b.hold = true;
  Pay();
  world.CrashBank();
  world.CrashShard("b");
  b.Release();
  Wait(1);
  EXPECT_EQ(steps["bank"], "begin(t) a:yes@0 end");
  EXPECT_EQ(steps["b"], "begin(t) end");
}

TEST_F(TxnEventsTest, AResourceReadsTheTraceOfAResentRequest) {
  std::string seen;
  b.on_call = [&](const std::string& call) {
    if (call != "prepare") return;
    seen = TraceOfBranch(b.prepared.begin()->first);
    EXPECT_EQ(TraceOfBranch({"other", {1, 1}}), "");
  };
  const std::string longest(CommitOptions::kTraceBytesMax, 't');
  world.net.lose = [](const Envelope&) { return true; };
  const Answer answer = Pay("w", longest);
  world.net.lose = nullptr;
  Wait(1);
  EXPECT_EQ(seen, longest);
  EXPECT_EQ(TraceOfBranch(answer.id()), "");
  EXPECT_THAT(
      Pay("w", longest + "t").status().ToString(),
      ::testing::MatchesRegex("INVALID_ARGUMENT: trace .*1025.*1024.*"));
}

TEST(SymptomsTest, APeerThatIsHeardFromIsSilentOnlyIfItNeverVotes) {
  internal::Symptoms symptoms;
  for (int second = 0; second <= 10; ++second) {
    const MonotonicTime now = MonotonicTime() + absl::Seconds(second);
    symptoms.NoteMessage("b", "b", now - absl::Seconds(1));
    symptoms.NoteSilence("b", 0, now);
    internal::RoleReport report;
    symptoms.Warn(now + absl::Minutes(1), &report);
    EXPECT_EQ(report.problems.empty(), second < 10);
  }
}

TEST_F(TxnEventsTest, ASilentPeerIsLoggedOnce) {
  world.net.lose = [](const Envelope& envelope) { return envelope.to == "b"; };
  for (int i = 0; i < 360; ++i) {
    Pay();
    Wait(10);
  }
  world.net.lose = nullptr;
  Pay();
  Wait(2);
  EXPECT_THAT(events.Names(),
              ElementsAre("txn.peer_silent", "txn.peer_silent_ended"));
}

TEST_F(TxnEventsTest, ABranchInDoubtIsLoggedUntilItsCoordinatorReturns) {
  b.hold = true;
  Pay("no: late");
  world.CrashBank();
  b.Release();
  Wait(3600);
  world.OpenBank();
  Wait(60);
  EXPECT_THAT(events.Names(),
              ElementsAre("txn.in_doubt", "txn.in_doubt_ended"));
  EXPECT_THAT(events.Text(), HasSubstr(" (runbook: request-stuck)\n"));
}

TEST_F(TxnEventsTest, AFailingResourceIsLoggedWithoutItsText) {
  b.apply_status = absl::InternalError("cannot apply secret");
  Pay();
  for (int i = 0; i < 20; ++i) {
    Pay("no: cannot prepare secret");
    Wait(1);
  }
  EXPECT_THAT(events.Names(),
              UnorderedElementsAre("txn.resource_failing", "txn.unapplied",
                                   "txn.unacknowledged"));
  EXPECT_THAT(world.shards["b"].role->Status().warnings,
              ElementsAre(HasSubstr("secret")));
  EXPECT_THAT(events.Text(), Not(HasSubstr("secret")));
}

TEST_F(TxnEventsTest, FailingRequestsAreCountedAndLoggedButLookUpsAreNot) {
  world.net.lose = [](const Envelope&) { return true; };
  for (const bool is_look_up : {true, false}) {
    EXPECT_EQ(world.bank->Counters().aborts, 0u);
    for (int key = 0; key < 10; ++key) {
      internal::RoleAccess::Request(
          *world.bank, {std::nullopt, absl::StrCat(key), is_look_up},
          {{"a", ""}}, absl::Seconds(1),
          [](const auto& outcome) { EXPECT_FALSE(outcome.ok()); });
    }
    Wait(60);
  }
  EXPECT_EQ(world.bank->Counters().requests_unanswered, 10u);
  EXPECT_THAT(events.Text(), HasSubstr("10 got no answer in time"));
  EXPECT_THAT(events.Names(),
              ::testing::Contains("txn.requests_failing_ended").Times(1));
}

TEST_F(TxnEventsTest, AStopIsOneError) {
  Pay();
  Wait(5);
  world.log.FailNextAppend(absl::DataLossError("bad sector"),
                           MemoryLogStore::Written::kNo);
  Pay();
  Wait(5);
  EXPECT_EQ(events.Text(),
            "error txn.stopped: role \"bank\": it has stopped for good: "
            "DATA_LOSS: bad sector\n");
}

struct TxnDebugTest : TxnEventsTest {
  TxnDebugTest() { events.set_level(LogEvent::Level::kDebug); }
};

TEST_F(TxnDebugTest, ShowsEachStepWithItsTraceButNoWork) {
  Pay("no: secret");
  EXPECT_THAT(events.Text(), HasSubstr(R"("b" votes no; trace "t")"));
  EXPECT_THAT(events.Text(), Not(HasSubstr("secret")));
}

}  // namespace

}  // namespace driver_events_test
}  // namespace trivet

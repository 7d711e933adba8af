// SPDX-License-Identifier: Apache-2.0
//
// A caller's wait for the acks of its commit (CO-38, PA-60, RQ-10).

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/calls/call_desk.h"
#include "src/txn/calls/call_format.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/real_time.h"
#include "tests/txn/driver_fixture.h"
#include "tests/txn/keyed_world.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace driver_await_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr absl::Duration kBound = absl::Milliseconds(2500);

CommitOptions AtTheDecision() {
  CommitOptions options;
  options.await_apply = false;
  return options;
}

// The parameter says whether the call is Commit or TryCommit.
struct AwaitTest : ::testing::TestWithParam<bool>, KeyedWorld {
  CommitReply Begin(const CommitOptions& options = {}) const {
    return GetParam() ? world.Commit("k", transfer, absl::Minutes(1), options)
                      : world.TryCommit(transfer, options);
  }

  // The transfer commits, but "west" cannot apply it.
  CommitReply BeginToWait() {
    west.data.apply_status = absl::UnavailableError("not yet");
    CommitReply reply = Begin();
    world.executor.RunUntilIdle();
    EXPECT_THAT(east.data.committed, SizeIs(1));
    EXPECT_FALSE(reply.has_come());
    return reply;
  }

  static void ExpectOk(const CommitReply& reply) {
    ASSERT_THAT(reply.result(), HasCommitted());
    EXPECT_THAT(reply.result().value(), ElementsAre("did debit", "did credit"));
  }
};

INSTANTIATE_TEST_SUITE_P(, AwaitTest, ::testing::Bool(),
                         [](const ::testing::TestParamInfo<bool>& has_key) {
                           return has_key.param ? "Commit" : "TryCommit";
                         });

TEST_P(AwaitTest, OkComesOnceEveryParticipantHasApplied) {
  const CommitReply reply = BeginToWait();
  west.data.apply_status = absl::OkStatus();
  ASSERT_TRUE(world.executor.RunUntil([&] { return reply.has_come(); },
                                      absl::Seconds(1)));
  ExpectOk(reply);
  EXPECT_THAT(west.data.committed, SizeIs(1));
}

TEST_P(AwaitTest, TheBoundEndsTheWaitWithOk) {
  const CommitReply reply = BeginToWait();
  world.executor.AdvanceBy(kBound - absl::Milliseconds(1));
  EXPECT_FALSE(reply.has_come());
  world.executor.AdvanceBy(absl::Milliseconds(1));
  ExpectOk(reply);
  west.data.apply_status = absl::OkStatus();
  world.executor.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(west.data.committed, SizeIs(1));
}

TEST_P(AwaitTest, PrepareTimeoutEndsOnlyTheWaitOfTryCommit) {
  west.data.apply_status = absl::UnavailableError("not yet");
  CommitOptions options;
  options.prepare_timeout = absl::Seconds(1);
  const CommitReply reply = Begin(options);
  world.executor.AdvanceBy(absl::Seconds(1));
  EXPECT_EQ(reply.has_come(), !GetParam());
  world.executor.AdvanceBy(kBound);
  ExpectOk(reply);
}

TEST_P(AwaitTest, AStopEndsTheWaitWithOk) {
  const CommitReply reply = BeginToWait();
  world.log.FailNextAppend(absl::InternalError("bad disk"),
                           MemoryLogStore::Written::kNo);
  EXPECT_FALSE(Settled(world.TryCommit({{"east", "w"}})).ok());
  EXPECT_FALSE(world.bank->Health().ok());
  ExpectOk(reply);
}

TEST_P(AwaitTest, TheDestructorEndsTheWaitWithOk) {
  const CommitReply reply = BeginToWait();
  world.CrashBank();
  ExpectOk(reply);
}

TEST_P(AwaitTest, ADrainLetsTheWaitEndWithOkBeforeItIsDone) {
  const CommitReply reply = BeginToWait();
  bool drained = false;
  world.bank->Drain([&] {
    drained = true;
    ExpectOk(reply);
  });
  world.executor.RunUntilIdle();
  EXPECT_FALSE(reply.has_come());
  west.data.apply_status = absl::OkStatus();
  world.executor.AdvanceBy(absl::Seconds(1));
  EXPECT_TRUE(drained);
}

TEST_P(AwaitTest, ADrainIsDoneOnlyAfterARefusalWasReported) {
  west.data.refusal = absl::OutOfRangeError("sold out");
  const CommitReply reply = Begin();
  bool drained = false;
  world.bank->Drain([&] {
    drained = true;
    EXPECT_THAT(reply.result(), IsRefusal("sold out"));
  });
  world.executor.RunUntilIdle();
  EXPECT_TRUE(drained);
}

// Once a participant has applied the commit, the answer must be OK.
TEST_P(AwaitTest, TheDestructorAtAnyMomentAnswersOnce) {
  bool had_come = false;
  for (int steps = 0; !had_come; ++steps) {
    KeyedWorld fresh;
    const CommitReply reply = GetParam() ? fresh.world.Commit("k", transfer)
                                         : fresh.world.TryCommit(transfer);
    int run = 0;
    fresh.world.executor.RunUntil([&] { return run++ == steps; }, kBound);
    had_come = reply.has_come();
    fresh.world.CrashBank();
    ASSERT_TRUE(reply.has_come()) << steps;
    EXPECT_TRUE(reply.status().ok() || (absl::IsCancelled(reply.status()) &&
                                        fresh.east.data.committed.empty()))
        << steps << ": " << reply.status();
  }
}

TEST_P(AwaitTest, WithoutAwaitApplyOkComesAtTheDecision) {
  west.data.apply_status = absl::UnavailableError("not yet");
  const CommitReply reply = Begin(AtTheDecision());
  world.executor.RunUntilIdle();
  ExpectOk(reply);
  EXPECT_THAT(west.data.committed, IsEmpty());
}

TEST_P(AwaitTest, PA60_AnAwaitedAckDoesNotWaitForAnotherSync) {
  EXPECT_THAT(Settled(Begin()), HasCommitted());
  EXPECT_EQ(east.log.patient_appends, 0);
  EXPECT_EQ(west.log.patient_appends, 0);
}

TEST_P(AwaitTest, PA60_AnyOtherAckSharesALaterSync) {
  EXPECT_THAT(Settled(Begin(AtTheDecision())), HasCommitted());
  EXPECT_EQ(east.log.patient_appends, 1);
  EXPECT_EQ(west.log.patient_appends, 1);
}

struct AwaitingRequestTest : ::testing::Test, KeyedWorld {
  AwaitingRequestTest() {
    west.data.apply_status = absl::UnavailableError("not yet");
  }

  // Commits at "west" through a front end, and returns the virtual time that
  // the call has taken.
  absl::Duration TimeOfFrontEnd(const CommitOptions& options) {
    const auto desk = std::make_shared<internal::CallDesk>(
        *world.bank, &world.executor,
        [this](absl::FunctionRef<void(Coordinator&)> use) {
          use(*world.bank);
        });
    const auto carry = [&](const std::string& /*address*/,
                           const std::string& call, absl::Duration timeout,
                           CoordinatorClient::ReplyDone done) {
      std::string bytes;
      desk->Serve(internal::DecodeCall(call).value_or(internal::RemoteCall()),
                  [&bytes](const internal::RemoteReply& reply) {
                    bytes = internal::EncodeReply(reply);
                  });
      EXPECT_TRUE(
          world.executor.RunUntil([&] { return !bytes.empty(); }, timeout));
      std::move(done)(bytes);
    };
    const auto client =
        CoordinatorClient::Create("bank", {"here"}, carry).value();
    const MonotonicTime start = world.executor.Now();
    EXPECT_THAT(client->Commit("k", {{"west", "w"}}, kPatience, options),
                HasCommitted());
    return world.executor.Now() - start;
  }
};

TEST_F(AwaitingRequestTest, RQ10_TheDeadlineEndsTheWaitWithOk) {
  const CommitReply reply = world.Commit("k", transfer, absl::Seconds(1));
  world.executor.AdvanceBy(absl::Milliseconds(999));
  EXPECT_FALSE(reply.has_come());
  world.executor.AdvanceBy(absl::Milliseconds(1));
  EXPECT_THAT(reply.result(), HasCommitted());
  EXPECT_EQ(world.bank->Counters().requests_committed, 1U);
  EXPECT_EQ(world.bank->Counters().requests_unanswered, 0U);
}

TEST_F(AwaitingRequestTest, RQ10_TheWaitOutlastsTheTimeoutOfATry) {
  const CommitReply reply =
      world.Commit("k", transfer, absl::Minutes(1),
                   WithPrepareTimeout(absl::Milliseconds(100)));
  world.executor.AdvanceBy(kBound - absl::Milliseconds(1));
  EXPECT_FALSE(reply.has_come());
  world.executor.AdvanceBy(absl::Milliseconds(1));
  EXPECT_THAT(reply.result(), HasCommitted());
  EXPECT_EQ(world.bank->Counters().aborts, 0U);
}

TEST_F(AwaitingRequestTest, RQ10_ATryLeavesItsLineAtTheDecision) {
  CommitOptions in_line;
  in_line.line = "item 42";
  const auto commit = [&](const char* key, const char* participant) {
    return world.Commit(key, {{participant, "w"}}, absl::Minutes(1), in_line);
  };
  // The first two requests take both places of the line.
  const std::vector<CommitReply> waiting = {commit("a", "west"),
                                            commit("b", "west")};
  EXPECT_THAT(Settled(commit("c", "east")), HasCommitted());
  for (const CommitReply& reply : waiting) EXPECT_FALSE(reply.has_come());
}

TEST_F(AwaitingRequestTest, AFrontEndWaitsToo) {
  EXPECT_EQ(TimeOfFrontEnd({}), kBound);
}

TEST_F(AwaitingRequestTest, AFrontEndMayReturnAtTheDecision) {
  EXPECT_EQ(TimeOfFrontEnd(AtTheDecision()), absl::ZeroDuration());
}

}  // namespace
}  // namespace driver_await_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// The core's roles on a host's own loop, log and resource.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/invalid_requests.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/own_adapters.h"
#include "tests/txn/driver_fixture.h"
#include "tests/txn/keyed_world.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace driver_own_host_test {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct OwnHostTest : ::testing::Test {
  // Returns kUnknown if there is no answer within `time`.
  absl::Status OpenEast(absl::Duration time = absl::ZeroDuration()) {
    absl::Status status = absl::UnknownError("no answer");
    Participant::OpenAsync(
        &world.executor, &world.net, &log, &row, "east", {},
        [&](absl::StatusOr<std::unique_ptr<Participant>> opened) {
          status = opened.status();
          if (opened.ok()) east = *std::move(opened);
        });
    EXPECT_TRUE(absl::IsUnknown(status));
    world.executor.AdvanceBy(time);
    world.net.Connect("east",
                      [this](Envelope e) { east->Receive(std::move(e)); });
    return status;
  }
  CommitReply Request(const std::string& key,
                      std::vector<Branch> branches) const {
    CommitReply reply = world.Commit(key, std::move(branches));
    EXPECT_FALSE(reply.has_come());
    return reply;
  }

  DriverWorld world{{"west"}};
  LoopLog log{&world.executor};
  OneRow row;
  std::unique_ptr<Participant> east;
};

TEST_F(OwnHostTest, OpenOnTheLoopNamesTheWayOut) {
  EXPECT_THAT(
      Participant::Open(&world.executor, &world.net, &log, &row, "east", {})
          .status()
          .ToString(),
      AllOf(HasSubstr("DEADLINE_EXCEEDED"),
            HasSubstr("Participant::OpenAsync")));
  EXPECT_EQ(OpenEast(), absl::OkStatus());
}

TEST_F(OwnHostTest, OpenAsyncReportsAFailedOrStalledLog) {
  log.FailNextAppend(absl::InternalError("bad disk"),
                     MemoryLogStore::Written::kYes);
  EXPECT_THAT(OpenEast().ToString(), HasSubstr("bad disk"));
  log.Hold();
  EXPECT_THAT(OpenEast(absl::Minutes(2)).ToString(),
              HasSubstr("Append has not completed in 60s"));
  log.Release();
  EXPECT_EQ(OpenEast(absl::Minutes(2)), absl::OkStatus());
}

TEST_F(OwnHostTest, RequestsWaitForABusyRowOrKeyWithoutAnAlarm) {
  ASSERT_EQ(OpenEast(), absl::OkStatus());
  world.Begin({{"east", "1"}, {"down", "1"}}, {absl::Seconds(30), "a"});
  world.executor.RunUntilIdle();
  const CommitReply same_key = Request("a", {{"east", "1"}});
  const CommitReply same_row = Request("b", {{"east", "2"}});
  for (const char* key : {"c", "d", "e", "f"}) Request(key, {{"east", "2"}});
  world.executor.AdvanceBy(absl::Seconds(20));
  EXPECT_GT(world.bank->Counters().aborts, 100U);
  EXPECT_EQ(east->Status().obstacle, absl::OkStatus());
  EXPECT_THAT(east->Status().warnings, IsEmpty());
  world.executor.AdvanceBy(absl::Seconds(20));
  EXPECT_EQ(same_key.status(), absl::OkStatus());
  EXPECT_EQ(same_row.status(), absl::OkStatus());
}

TEST_F(OwnHostTest, RQ9_AnInvalidRequestDoesNotWaitForASilentParticipant) {
  const auto north = std::make_unique<KeyedShard>(&world, "north");
  const CommitReply valid = Request("a", {{"east", "1"}, {"north", "1"}});
  world.executor.AdvanceBy(absl::Seconds(8));
  for (const InvalidRequest& request :
       InvalidRequests("bank", {}, "b", "north", "east")) {
    const CommitReply answer = world.Commit(request.key, request.branches,
                                            absl::Seconds(30), request.options);
    world.executor.RunUntilIdle();
    EXPECT_TRUE(request.IsRejectedBy(answer.status()))
        << request.error << ": " << answer.status();
  }
  EXPECT_FALSE(valid.has_come());
  ASSERT_EQ(OpenEast(), absl::OkStatus());
  world.executor.AdvanceBy(absl::Minutes(1));
  EXPECT_TRUE(valid.status().ok()) << valid.status();
  EXPECT_EQ(north->data.committed.size(), 1U);
}

TEST_F(OwnHostTest, AStopIsNoRefusal) {
  ASSERT_EQ(OpenEast(), absl::OkStatus());
  const CommitReply refused = Request("a", {{"east", "no funds"}});
  world.executor.RunUntilIdle();
  EXPECT_THAT(refused.status(), IsRefusal("no funds"));
  world.log.FailNextAppend(absl::FailedPreconditionError("bad disk"),
                           MemoryLogStore::Written::kYes);
  for (const char* const key : {"b", "c"}) {
    const CommitReply stopped = Request(key, {{"east", "1"}});
    world.executor.RunUntilIdle();
    EXPECT_THAT(stopped.status().ToString(),
                AllOf(HasSubstr("UNAVAILABLE"), HasSubstr("bad disk")));
  }
}

TEST_F(OwnHostTest, ADrainOrTheDestructorEndsARequest) {
  const CommitReply drained = Request("a", {{"down", "1"}});
  world.bank->Drain([] {});
  world.executor.AdvanceBy(absl::Seconds(6));
  EXPECT_TRUE(absl::IsCancelled(drained.status()));
  world.CrashBank();
  world.OpenBank();
  const CommitReply destroyed = Request("a", {{"down", "1"}});
  world.CrashBank();
  EXPECT_TRUE(absl::IsCancelled(destroyed.status()));
}

TEST_F(OwnHostTest, AStalledLogIsNamedUntilItAnswers) {
  DriverWorld::Shard& west = world.shards["west"];
  for (MemoryLogStore* const stalled : {&world.log, &west.log}) {
    const auto status = [&] {
      return stalled == &west.log ? west.role->Status() : world.bank->Status();
    };
    stalled->Hold();
    world.Begin({{"west", "1"}});
    world.executor.AdvanceBy(absl::Seconds(9));
    EXPECT_THAT(status().warnings, IsEmpty());
    world.executor.AdvanceBy(absl::Seconds(51));
    EXPECT_THAT(
        status().warnings,
        Contains(HasSubstr("LogStore::Append has not completed in 60s")));
    EXPECT_FALSE(status().obstacle.ok());
    stalled->Release();
    world.executor.AdvanceBy(absl::Minutes(5));
    EXPECT_THAT(status().warnings, IsEmpty());
  }
}

TEST_F(OwnHostTest, ADroppedAppendIsNamed) {
  world.log.Hold();
  world.Run({{"west", "1"}});
  world.log.Crash();
  EXPECT_THAT(world.bank->Status().warnings,
              ElementsAre(HasSubstr("destroyed its `done`")));
}

TEST_F(OwnHostTest, HiddenMarkersAreNamed) {
  row.has_markers = true;
  ASSERT_EQ(OpenEast(), absl::OkStatus());
  EXPECT_THAT(east->Status().warnings,
              ElementsAre(HasSubstr("a wrapper hides the resource's markers")));
}

}  // namespace

}  // namespace driver_own_host_test
}  // namespace trivet

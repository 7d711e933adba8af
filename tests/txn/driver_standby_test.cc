// SPDX-License-Identifier: Apache-2.0
//
// A standby takes over a participant whose process is still running.

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/codec.h"
#include "src/txn/peer_table.h"
#include "tests/support/fenced_resource.h"
#include "tests/support/memory_log_store.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
namespace driver_standby_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class SharedLog final : public MemoryLogStore {
 public:
  bool IsShared() const override { return is_shared; }

  bool is_shared = true;
};

Envelope Abort(const TxnId& id) {
  internal::PeerTable peers;
  Envelope envelope = {"bank", "east", ""};
  internal::AppendFrame(
      DecisionNotice{{peers.Intern(id.coordinator), id.number},
                     Decision::kAbort},
      peers, &envelope.payload);
  return envelope;
}

struct StandbyTest : ::testing::Test {
  // Opens "east" in another process, and routes its envelopes there.
  std::unique_ptr<Participant> TakeOver(Resource* resource) {
    auto role = Participant::Open(&world.executor, &world.net, &log, resource,
                                  "east", {})
                    .value();
    RouteTo(role.get());
    world.executor.RunUntilIdle();
    return role;
  }
  void RouteTo(Participant* role) {
    world.net.Connect("east",
                      [role](Envelope e) { role->Receive(std::move(e)); });
  }

  // Leaves east in doubt until west's resource is released.
  Answer BeginAndHold() {
    west.hold = true;
    const Answer answer =
        world.Begin({{"east", "w"}, {"west", "w"}}, {absl::Hours(1)});
    world.executor.RunUntilIdle();
    return answer;
  }

  // The old process scans for orphans while its successor is in doubt.
  void CommitAcrossAScan() {
    const Answer answer = BeginAndHold();
    world.executor.AdvanceBy(ParticipantOptions().orphan_scan);
    west.Release();
    world.executor.RunUntilIdle();
    EXPECT_EQ(answer.decision(), Decision::kCommit);
    EXPECT_EQ(west.committed.size(), 1U);
  }

  static void ExpectDeposed(const Participant& role) {
    EXPECT_TRUE(absl::IsAborted(role.Health())) << role.Health();
    EXPECT_THAT(role.Health().ToString(), HasSubstr("deposed by a later Open"));
  }

  DriverWorld world{{"west"}};
  TestResource& west = world.shards["west"].resource;
  SharedLog log;
  TestResource data;
  Epoch stored = 0;
  FencedResource first{&data, &stored};
  FencedResource second{&data, &stored};
};

TEST_F(StandbyTest, P7_TheOldProcessDoesNotAbortItsSuccessorsBranchAsAnOrphan) {
  const auto old = TakeOver(&first);
  const auto standby = TakeOver(&second);
  CommitAcrossAScan();
  EXPECT_EQ(data.committed, west.committed);
  ExpectDeposed(*old);
  EXPECT_EQ(standby->Health(), absl::OkStatus());
  EXPECT_THAT(standby->Status().warnings, IsEmpty());
}

// The coordinator keeps the commit until it is applied, and the fence stops
// any abort that reaches the old process.
TEST_F(StandbyTest, P7_TheOldProcessDoesNotApplyAPresumedAbort) {
  const auto old = TakeOver(&first);
  const Answer answer = BeginAndHold();
  const auto standby = TakeOver(&second);
  data.apply_status = absl::UnavailableError("busy");
  west.Release();
  world.executor.RunUntilIdle();
  ASSERT_EQ(answer.decision(), Decision::kCommit);
  ASSERT_EQ(world.bank->Status().unfinished.size(), 1U);

  data.apply_status = absl::OkStatus();
  old->Receive(Abort(answer.id()));
  world.executor.AdvanceBy(absl::Seconds(1));
  EXPECT_THAT(data.committed, ElementsAre(answer.id()));
  ExpectDeposed(*old);
}

TEST_F(StandbyTest, P7_OpenRefusesASharedLogWithoutAFence) {
  struct OnlyIdentified final : TestResource {
    absl::StatusOr<Identity> Identify(const std::string& /*name*/) override {
      return Identity{"data", 0};
    }
  } identified;
  const auto expect_refusal = [&](Resource* resource) {
    const absl::Status status = Participant::Open(&world.executor, &world.net,
                                                  &log, resource, "east", {})
                                    .status();
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr("implement Resource::Fence"));
  };
  const auto running = TakeOver(&first);
  expect_refusal(&data);
  EXPECT_EQ(world.Run({{"east", "w"}}).decision(), Decision::kCommit);
  expect_refusal(&identified);
}

TEST_F(StandbyTest, WithoutAFenceTheCommitSurvivesAScan) {
  log.is_shared = false;
  const auto old = TakeOver(&data);
  const auto standby = TakeOver(&data);
  CommitAcrossAScan();
  EXPECT_EQ(data.committed, west.committed);
}

TEST_F(StandbyTest, TheCommitOfASuccessorsBranchIsNoDataLoss) {
  log.is_shared = false;
  const auto old = TakeOver(&data);
  const auto standby = TakeOver(&data);
  BeginAndHold();
  RouteTo(old.get());
  west.Release();
  world.executor.RunUntilIdle();
  ExpectDeposed(*old);
}

TEST_F(StandbyTest, TheOldProcessStopsSoonAfterItsFirstNoVote) {
  const auto old = TakeOver(&first);
  const auto standby = TakeOver(&second);
  RouteTo(old.get());
  EXPECT_EQ(world.Run({{"east", "w"}}).decision(), Decision::kAbort);
  world.executor.AdvanceBy(ParticipantOptions().inquire_min);
  ExpectDeposed(*old);
}

TEST_F(StandbyTest, OpenFailsWithTheFenceAndCallsNothingElse) {
  stored = 7;
  const absl::Status status =
      Participant::Open(&world.executor, &world.net, &log, &first, "east", {})
          .status();
  EXPECT_EQ(status, absl::AbortedError("fencing the resource of participant "
                                       "\"east\" at epoch 1: stale epoch"));
  EXPECT_EQ(data.lists, 0);
}

TEST_F(StandbyTest, AbortedFromAResourceWithoutAFenceIsRetried) {
  log.is_shared = false;
  const auto role = TakeOver(&data);
  data.apply_status = absl::AbortedError("serialization failure");
  const Answer answer = world.Run({{"east", "w"}});
  data.apply_status = absl::OkStatus();
  world.executor.AdvanceBy(absl::Seconds(1));
  EXPECT_THAT(data.committed, ElementsAre(answer.id()));
}

}  // namespace
}  // namespace driver_standby_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// What a role reports about unfinished work, and how a participant drains.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/codec.h"
#include "src/txn/peer_table.h"
#include "tests/support/fork.h"
#include "tests/support/memory_log_store.h"
#include "tests/txn/driver_fixture.h"
#include "tests/txn/keyed_world.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
namespace driver_status_test {
namespace {

using ::testing::ElementsAre;
using ::testing::FieldsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct RoleStatusTest : ::testing::Test {
  // Leaves "a" in doubt until b's resource is released.
  Answer BeginAndHold() {
    b.resource.hold = true;
    const Answer answer =
        world.Begin({{"a", "w"}, {"b", "w"}}, {absl::Hours(1)});
    world.executor.RunUntilIdle();
    return answer;
  }
  void Release() {
    b.resource.Release();
    world.executor.RunUntilIdle();
  }
  void StartDrain() {
    a.role->Drain([this] { drained = true; });
    world.executor.RunUntilIdle();
  }

  bool drained = false;
  DriverWorld world{{"a", "b"}};
  DriverWorld::Shard& a = world.shards["a"];
  DriverWorld::Shard& b = world.shards["b"];
  const absl::Status read_only = absl::UnavailableError("read-only ledger");
  const absl::Duration minute = absl::Minutes(1);
};

TEST_F(RoleStatusTest, FollowsABranchFromDoubtThroughAFailingApply) {
  const Answer answer = BeginAndHold();
  world.executor.AdvanceBy(minute);
  const RoleStatus in_doubt = a.role->Status();
  a.resource.apply_status = read_only;
  Release();
  EXPECT_THAT(in_doubt.unfinished,
              ElementsAre(FieldsAre(answer.id(), UnfinishedBranch::kInDoubt,
                                    "bank", minute, absl::OkStatus())));
  world.executor.AdvanceBy(2 * minute);
  EXPECT_THAT(a.role->Status().unfinished,
              ElementsAre(FieldsAre(answer.id(), UnfinishedBranch::kUnapplied,
                                    "bank", 2 * minute, read_only)));
  a.resource.apply_status = absl::OkStatus();
  world.executor.AdvanceBy(minute);
  EXPECT_THAT(a.role->Status().unfinished, IsEmpty());
}

TEST_F(RoleStatusTest, ListsAPrepareThatNeverVotes) {
  BeginAndHold();
  EXPECT_THAT(b.role->Status().unfinished, IsEmpty());
  world.CrashBank();  // No abort will arrive.
  world.executor.AdvanceBy(10 * minute);
  EXPECT_THAT(
      b.role->Status().unfinished,
      ElementsAre(FieldsAre(
          ::testing::_, UnfinishedBranch::kUnapplied, "bank", 10 * minute,
          absl::DeadlineExceededError("preparing the branch has not ended"))));
  Release();
}

TEST_F(RoleStatusTest, AnAbortDuringPrepareIsNoErrorUntilThatIsOverdue) {
  b.resource.hold = true;
  world.Run({{"a", "no: funds"}, {"b", "w"}});
  b.resource.hold = false;
  EXPECT_EQ(b.role->Status().unfinished.at(0).last_error, absl::OkStatus());
  world.executor.AdvanceBy(minute);
  EXPECT_TRUE(
      absl::IsDeadlineExceeded(b.role->Status().unfinished.at(0).last_error));
  Release();
  EXPECT_THAT(b.role->Status().unfinished, IsEmpty());
}

TEST_F(RoleStatusTest, TheCoordinatorNamesAMissingAckAlsoAfterARestart) {
  const Answer answer = BeginAndHold();
  world.CrashShard("a");
  Release();
  const auto waits_for_a =
      ElementsAre(FieldsAre(answer.id(), UnfinishedBranch::kUnacknowledged, "a",
                            minute, absl::OkStatus()));
  world.executor.AdvanceBy(minute);
  EXPECT_THAT(world.bank->Status().unfinished, waits_for_a);
  world.CrashBank();
  world.OpenBank();
  world.executor.AdvanceBy(minute);
  EXPECT_THAT(world.bank->Status().unfinished, waits_for_a);
}

TEST_F(RoleStatusTest, AMixedOutcomeStaysUntilItsVerdictIsRemoved) {
  BeginAndHold();
  const TxnId id = a.role->InDoubt().at(0).id;
  ASSERT_EQ(a.role->Resolve(id, Decision::kAbort), absl::OkStatus());
  EXPECT_THAT(a.role->Status().unfinished, IsEmpty());
  Release();
  world.executor.AdvanceBy(minute);
  EXPECT_THAT(a.role->Status().unfinished,
              ElementsAre(FieldsAre(id, UnfinishedBranch::kMixed, "bank",
                                    minute, absl::OkStatus())));
  ASSERT_EQ(a.role->Resolve(id, Decision::kAbort), absl::OkStatus());
  EXPECT_THAT(a.role->Status().unfinished, IsEmpty());
}

TEST_F(RoleStatusTest, WarnsWhileTheOrphanScanFails) {
  struct Unlistable final : TestResource {
    void ListPrepared(
        absl::AnyInvocable<void(absl::StatusOr<Ids>) &&> done) override {
      if (is_mended) return TestResource::ListPrepared(std::move(done));
      std::move(done)(absl::PermissionDeniedError("no grant"));
    }
    bool is_mended = false;
  } resource;
  MemoryLogStore log;
  const auto role =
      Participant::Open(&world.executor, &world.net, &log, &resource, "c", {})
          .value();
  EXPECT_THAT(role->Status().warnings, ElementsAre(HasSubstr("no grant")));
  resource.is_mended = true;
  world.executor.AdvanceBy(minute);
  EXPECT_THAT(role->Status().warnings, IsEmpty());
}

TEST_F(RoleStatusTest, AFenceThatStopsTheRoleIsNoWarning) {
  struct Fenced final : TestResource {
    absl::Status Fence(const std::string&, Epoch) override {
      return absl::OkStatus();
    }
    void ListPrepared(
        absl::AnyInvocable<void(absl::StatusOr<Ids>) &&> done) override {
      if (lists == 0) return TestResource::ListPrepared(std::move(done));
      scan = std::move(done);
    }
    absl::AnyInvocable<void(absl::StatusOr<Ids>) &&> scan;
  } resource;
  MemoryLogStore log;
  const auto role =
      Participant::Open(&world.executor, &world.net, &log, &resource, "c", {})
          .value();
  world.net.Connect(
      "c", [&](Envelope envelope) { role->Receive(std::move(envelope)); });
  for (int i = 0; i < 2; ++i) {  // The second refusal finds a scan under way.
    EXPECT_EQ(world.Run({{"c", "no: fenced"}}).decision(), Decision::kAbort);
    world.executor.AdvanceBy(minute);
  }
  std::move(resource.scan)(absl::AbortedError("a later epoch has fenced it"));
  world.executor.RunUntilIdle();
  EXPECT_FALSE(role->Status().health.ok());
  EXPECT_THAT(role->Status().warnings, IsEmpty());
}

TEST_F(RoleStatusTest, ListsAPrepareThatHasNotVotedOnceItIsAborted) {
  b.resource.hold = true;
  world.Run({{"a", "no: funds"}, {"b", "w"}});
  EXPECT_THAT(b.role->Status().unfinished,
              ElementsAre(::testing::Field(&UnfinishedBranch::state,
                                           UnfinishedBranch::kUnapplied)));
  Release();
}

TEST_F(RoleStatusTest, AVerdictIsUnappliedUntilDurableAndMixedOnlyIfWrong) {
  BeginAndHold();
  a.log.Hold();
  ASSERT_EQ(a.role->Resolve(a.role->InDoubt().at(0).id, Decision::kCommit),
            absl::OkStatus());
  const auto unapplied = ElementsAre(
      ::testing::Field(&UnfinishedBranch::state, UnfinishedBranch::kUnapplied));
  EXPECT_THAT(a.role->Status().unfinished, unapplied);
  a.resource.apply_status = read_only;
  a.log.Release();
  Release();  // The coordinator commits too.
  EXPECT_THAT(a.role->Status().unfinished, unapplied);
}

TEST_F(RoleStatusTest, NamesEveryFailedAddressOfThePeer) {
  struct Broken final : Transport {
    void Send(Envelope) override {}
    TransportStatus Diagnose() const override {
      const absl::Status refused = absl::UnavailableError("refused");
      return {{{"bank", "one", false, 0, 0, 0, refused},
               {"shop", "two", false, 0, 0, 0, refused},
               {"bank", "three", true, 0, 0, 0, {}},
               {"bank", "four", false, 0, 0, 0, refused}},
              0,
              {}};
    }
  } broken;
  BeginAndHold();
  BeginAndHold();
  world.CrashShard("a");
  const auto role =
      Participant::Open(&world.executor, &broken, &a.log, &a.resource, "a", {})
          .value();
  EXPECT_THAT(role->Status().unfinished,
              ::testing::AllOf(
                  ::testing::SizeIs(2),
                  ::testing::Each(::testing::Field(
                      &UnfinishedBranch::last_error,
                      absl::UnavailableError("one: refused; four: refused")))));
  Release();
}

TEST_F(RoleStatusTest, AForkedChildReportsNoWorkAndDrainsAtOnce) {
  BeginAndHold();
  EXPECT_TRUE(InChild([&] {
    a.role->Drain([this] { drained = true; });
    const RoleStatus status = a.role->Status();
    return drained && status.unfinished.empty() && !status.health.ok();
  }));
  Release();
}

TEST_F(RoleStatusTest, ADrainFromTheDestructorsCallbackEndsToo) {
  BeginAndHold();
  Participant* const role = a.role.get();
  role->Drain([&] { role->Drain([this] { drained = true; }); });
  world.CrashShard("a");
  EXPECT_TRUE(drained);
}

TEST_F(RoleStatusTest, AFrameForAnotherCoordinatorCostsOnlyItself) {
  internal::PeerTable peers;
  Envelope envelope{"a", "bank", ""};
  const std::string own = world.Run({{"a", "w"}}).id().coordinator;
  for (const std::string& name : {own, std::string("other"), own})
    internal::AppendFrame(DecisionAck{{peers.Intern(name), {1, 1}}}, peers,
                          &envelope.payload);
  const TxnCounters before = world.bank->Counters();
  world.bank->Receive(std::move(envelope));
  EXPECT_EQ(world.bank->Counters().misaddressed, 1U);
  EXPECT_EQ(world.bank->Counters().messages_received,
            before.messages_received + 2);
}

TEST_F(RoleStatusTest, DrainVotesNoAndWaitsForTheDecisionTheApplyAndTheAck) {
  const Answer answer = BeginAndHold();
  StartDrain();
  EXPECT_EQ(world.Run({{"a", "new"}}).reason(), "the participant is draining");
  EXPECT_EQ(a.resource.prepared.size(), 1U);
  a.resource.apply_status = read_only;
  Release();
  world.executor.AdvanceBy(minute);
  EXPECT_FALSE(drained);

  a.log.Hold();
  a.resource.apply_status = absl::OkStatus();
  world.executor.AdvanceBy(minute);
  EXPECT_THAT(a.resource.committed, ElementsAre(answer.id()));
  EXPECT_FALSE(drained);
  a.log.Release();
  world.executor.RunUntilIdle();
  EXPECT_TRUE(drained);
}

TEST_F(RoleStatusTest, DrainEndsWhenTheParticipantStops) {
  BeginAndHold();
  StartDrain();
  a.log.FailNextAppend(read_only, MemoryLogStore::Written::kNo);
  Release();
  EXPECT_TRUE(std::exchange(drained, false));
  EXPECT_EQ(a.role->Status().health, read_only);
  StartDrain();
  EXPECT_TRUE(drained);
}

TEST_F(RoleStatusTest, TheDestructorEndsADrain) {
  BeginAndHold();
  StartDrain();
  EXPECT_FALSE(drained);
  world.CrashShard("a");
  EXPECT_TRUE(drained);
}

TEST(PrepareFrameTest, NeverExceedsTheSizeThatRoutesAreCheckedWith) {
  internal::PeerTable peers;
  const std::string name(512, 'n');
  const std::string work(1 << 21, 'w');
  const TxnNumber last = {UINT64_MAX, UINT64_MAX};
  std::string frame;
  internal::AppendFrame(PrepareRequest{{peers.Intern(name), last}, last, work},
                        peers, &frame);
  // The size of work takes its fifth byte only from 256 MiB.
  EXPECT_EQ(frame.size() + 1,
            internal::PrepareFrameSizeMax(name.size(), work.size()));
}

TEST(SharedSyncTest, OnlyResolvedWaitsForTheNextSync) {
  DriverWorld world({});
  const auto east = std::make_unique<KeyedShard>(&world, "east");
  EXPECT_EQ(world.Run({{"east", "w"}}).decision(), Decision::kCommit);
  EXPECT_EQ(east->log.forced_appends(), 2U);
  EXPECT_EQ(east->log.patient_appends, 1);
}

TEST(RequestKeyTest, NeedsAResourceThatImplementsItAndHasALimit) {
  DriverWorld world({"east"});
  const Answer keyed =
      world.Begin({{"east", "w"}}, {{}, std::string(256, 'k')});
  const Answer too_long =
      world.Begin({{"east", "w"}}, {{}, std::string(257, 'k')});
  world.executor.RunUntilIdle();
  EXPECT_EQ(
      keyed.reason(),
      "the resource does not implement PrepareOnce, which a request key needs");
  EXPECT_TRUE(world.shards["east"].resource.committed.empty());
  EXPECT_EQ(too_long.reason(),
            "INVALID_ARGUMENT: key has 257 bytes; it must have 0 to 256");
}

}  // namespace
}  // namespace driver_status_test
}  // namespace trivet

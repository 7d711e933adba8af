// SPDX-License-Identifier: Apache-2.0
//
// The repairs on a host's own log and resource.

#include "trivet/txn/repair.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/support/fenced_resource.h"
#include "tests/support/memory_log_store.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace repair_test {
namespace {

using ::testing::ElementsAre;
using ::testing::FieldsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

enum class Kind { kBare, kFenced, kIdentified };

struct OwnResource : FencedResource {
  explicit OwnResource(Kind of) : FencedResource(&data, &epoch), kind(of) {}

  absl::Status Fence(const std::string& name, Epoch at) override {
    if (kind == Kind::kBare) return absl::UnimplementedError("no fence");
    return FencedResource::Fence(name, at);
  }
  absl::StatusOr<Identity> Identify(const std::string& /*name*/) override {
    if (kind != Kind::kIdentified) return absl::UnimplementedError("no id");
    Identity identity = {id, epoch};
    if (hides_markers) internal::ResourceAccess::AnnounceMarkers(&identity);
    return identity;
  }

  const Kind kind;
  TestResource data;
  std::string id = "ours";
  Epoch epoch = 0;
  bool hides_markers = false;
};

struct RepairTest : ::testing::Test {
  explicit RepairTest(Kind kind = Kind::kIdentified) : resource(kind) {
    for (int start = 0; start < 20; ++start)
      EXPECT_EQ(Start(), absl::OkStatus());
  }

  StoppedRole East() {
    world.net.Disconnect("east");
    east.reset();
    return {"east", log.get(), &resource};
  }
  StoppedRole Bank() {
    world.CrashBank();
    return {"bank", &world.log};
  }
  void LoseLog() {
    East();
    log = std::make_unique<MemoryLogStore>();
  }

  // Returns the participant's health after it has had time to recover.
  absl::Status Start() {
    East();
    auto opened = Participant::Open(&world.executor, &world.net, log.get(),
                                    &resource, "east", {});
    if (!opened.ok()) return opened.status();
    east = *std::move(opened);
    world.net.Connect("east",
                      [this](Envelope e) { east->Receive(std::move(e)); });
    world.executor.AdvanceBy(absl::Minutes(1));
    return east->Health();
  }

  // It commits, and east does not learn that.
  TxnId LeaveInDoubt() {
    int sent = 0;
    world.net.lose = [&](const Envelope& e) {
      return e.to == "east" && ++sent > 1;
    };
    const Answer answer = world.Run({{"east", "work"}});
    world.net.lose = nullptr;
    EXPECT_EQ(answer.decision(), Decision::kCommit);
    return answer.id();
  }

  void ExpectService() {
    ASSERT_EQ(Start(), absl::OkStatus());
    EXPECT_EQ(world.Run({{"east", "next"}}).decision(), Decision::kCommit);
    EXPECT_THAT(world.bank->Status().unfinished, IsEmpty());
    EXPECT_THAT(resource.data.prepared, IsEmpty());
  }

  DriverWorld world{{}};
  std::unique_ptr<MemoryLogStore> log = std::make_unique<MemoryLogStore>();
  OwnResource resource;
  std::unique_ptr<Participant> east;
};

struct AnyResourceTest : RepairTest, ::testing::WithParamInterface<Kind> {
  AnyResourceTest() : RepairTest(GetParam()) {}

  // Without a fence, a new log needs no acceptance.
  void LoseLogAndAccept() {
    LoseLog();
    const bool is_noticed = GetParam() != Kind::kBare;
    if (is_noticed) {
      EXPECT_FALSE(Start().ok());
    }
    EXPECT_EQ(AcceptLoss({East()}).ok(), is_noticed);
    EXPECT_TRUE(absl::IsNotFound(AcceptLoss({East()}).status()));
  }
};
INSTANTIATE_TEST_SUITE_P(Repair, AnyResourceTest,
                         ::testing::Values(Kind::kBare, Kind::kFenced,
                                           Kind::kIdentified));

TEST_P(AnyResourceTest, ServesAgainAfterItsOwnLogIsLost) {
  ExpectService();
  LoseLogAndAccept();
  ExpectService();
}

TEST_P(AnyResourceTest, RestoresACommitThatWasPreparedWhenTheLogWasLost) {
  const TxnId id = LeaveInDoubt();
  LoseLogAndAccept();
  EXPECT_THAT(Start().ToString(), HasSubstr("RestoreCommit"));
  EXPECT_THAT(ResolveTransaction({East()}, id, Decision::kCommit).ToString(),
              HasSubstr("RestoreCommit"));
  resource.data.apply_status = absl::UnavailableError("disk");
  EXPECT_THAT(RestoreCommit(East(), id, "work").ToString(), HasSubstr("disk"));
  resource.data.apply_status = absl::OkStatus();
  EXPECT_TRUE(absl::IsDataLoss(Start()));
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(RestoreCommit(East(), id, "work"), absl::OkStatus());
  EXPECT_THAT(resource.data.committed, ElementsAre(id));
  ExpectService();
}

TEST_P(AnyResourceTest, RestoresACommitThatWasAppliedButNotAcknowledged) {
  const TxnId id = LeaveInDoubt();
  resource.data.prepared.clear();
  LoseLogAndAccept();
  EXPECT_EQ(RestoreCommit(East(), id, ""), absl::OkStatus());
  ExpectService();
}

TEST_P(AnyResourceTest, ListsTheBranchesOfLogAndResource) {
  const TxnId id = LeaveInDoubt();
  const TxnId unrecorded = {id.coordinator, {id.number.epoch, 9}};
  resource.data.prepared[unrecorded] = "other";
  const RepairReport report = InspectRoles({Bank(), East()}).value();
  ASSERT_EQ(report.transactions.size(), 2U);
  EXPECT_THAT(report.transactions[0],
              FieldsAre(id, Decision::kCommit,
                        ElementsAre(FieldsAre("east", "prepared", true,
                                              std::nullopt, "work"))));
  EXPECT_EQ(report.transactions[1].id, unrecorded);
  EXPECT_THAT(report.losses, IsEmpty());
  EXPECT_THAT(report.unread, IsEmpty());
  EXPECT_EQ(InspectTransaction({East()}, id).value().decision, std::nullopt);
  EXPECT_TRUE(
      absl::IsNotFound(InspectTransaction({Bank()}, unrecorded).status()));
  world.OpenBank();
  ExpectService();
}

TEST_P(AnyResourceTest, ResolvesWithoutTheCoordinator) {
  const TxnId id = LeaveInDoubt();
  const TxnId unrecorded = {id.coordinator, {id.number.epoch, 9}};
  resource.data.prepared[unrecorded] = "other";
  EXPECT_THAT(
      ResolveTransaction({Bank(), East()}, id, Decision::kAbort).ToString(),
      HasSubstr("the recorded decision is commit"));
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(ResolveTransaction({East()}, unrecorded, Decision::kAbort),
              absl::OkStatus());
    EXPECT_EQ(ResolveTransaction({East()}, id, Decision::kCommit),
              absl::OkStatus());
  }
  EXPECT_THAT(ResolveTransaction({East()}, id, Decision::kAbort).ToString(),
              HasSubstr("cannot abort"));
  EXPECT_THAT(RestoreCommit(East(), unrecorded, "").ToString(),
              HasSubstr("has an abort"));
  EXPECT_THAT(RestoreCommit(East(), id, "wrong").ToString(),
              HasSubstr("other work"));
  ASSERT_EQ(Start(), absl::OkStatus());
  EXPECT_THAT(resource.data.committed, ElementsAre(id));
  EXPECT_THAT(resource.data.aborted, ElementsAre(unrecorded));
  EXPECT_THAT(east->InDoubt(), IsEmpty());
}

TEST_F(RepairTest, InspectingWithTheWrongLogKeepsTheRightOneUsable) {
  East();
  MemoryLogStore wrong;
  const RepairReport report =
      InspectRoles({{"east", &wrong, &resource, /*epoch=*/100}}).value();
  EXPECT_THAT(report.losses, ElementsAre(HasSubstr("used with another log")));
  EXPECT_THAT(report.unread, ElementsAre(HasSubstr("prepared branches")));
  EXPECT_THAT(RestoreCommit({"east", &wrong, &resource}, {"bank#1", {1, 1}}, "")
                  .ToString(),
              HasSubstr("AcceptLoss first"));
  EXPECT_THAT(wrong.Records(), IsEmpty());
  ExpectService();
}

TEST_F(RepairTest, AcceptsNewData) {
  resource.id = "new";
  resource.epoch = 0;
  EXPECT_TRUE(absl::IsDataLoss(Start()));
  EXPECT_THAT(AcceptLoss({East()}).value().losses,
              ElementsAre(HasSubstr("belongs to another resource")));
  ExpectService();
}

TEST_F(RepairTest, AcceptsTheOutdatedLogOfACoordinatorAlone) {
  MemoryLogStore backup;
  for (const std::string& record : world.log.Records()) backup.Plant(record);
  for (int start = 0; start < 2; ++start) {
    Bank();
    world.OpenBank();
    ExpectService();
  }
  const auto open = [&] {
    world.bank =
        Coordinator::Open(&world.executor, &world.net, &backup, "bank", {})
            .value();
  };
  open();
  world.Run({{"east", "w"}});
  EXPECT_THAT(world.bank->Health().ToString(), HasSubstr("AcceptLoss"));
  world.bank.reset();
  East();
  EXPECT_THAT(
      AcceptLoss({{"bank", &backup}, {"east", log.get()}}).status().ToString(),
      HasSubstr("leave that participant out"));
  EXPECT_EQ(AcceptLoss({{"bank", &backup}}).status(), absl::OkStatus());
  open();
  ExpectService();
  Bank();
}

TEST_F(RepairTest, SaysThatItCannotReadMarkersThatAWrapperHides) {
  EXPECT_THAT(InspectRoles({East()}).value(),
              FieldsAre(IsEmpty(), IsEmpty(), IsEmpty()));
  resource.hides_markers = true;
  EXPECT_THAT(
      InspectRoles({East()}).value().unread,
      ElementsAre(HasSubstr("derive its wrapper from ResourceWrapper")));
  EXPECT_EQ(Start(), absl::OkStatus());
}

TEST_F(RepairTest, RetiresAParticipantWhoseDataIsGone) {
  LeaveInDoubt();
  EXPECT_THAT(RetireParticipant({Bank(), East()}, "east").status().ToString(),
              HasSubstr("has 1 prepared"));
  const std::vector<StoppedRole> logs = {Bank(), {"east", log.get()}};
  EXPECT_THAT(RetireParticipant(logs, "east").status().ToString(),
              HasSubstr("pass only the coordinator"));
  EXPECT_THAT(RetireParticipant({Bank()}, "east").value(),
              ElementsAre(HasSubstr("for 1 commit")));
  EXPECT_EQ(RetireParticipant(logs, "east").status(), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(RetireParticipant(logs, "east").status()));
  EXPECT_THAT(InspectRoles(logs).value().transactions, IsEmpty());
  world.OpenBank();
  world.executor.RunUntilIdle();
  EXPECT_THAT(world.bank->Status().unfinished, IsEmpty());
}

TEST_F(RepairTest, NamesACallbackThatNeedsTheCallingLoop) {
  const RepairOptions brief = {absl::Milliseconds(1)};
  LoseLog();
  log->Hold();
  const absl::Status late = AcceptLoss({East()}, brief).status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(late));
  EXPECT_THAT(late.ToString(), HasSubstr("set RepairOptions.poll"));
  EXPECT_THAT(AcceptLoss({East()}, {brief.timeout, [] {}}).status().ToString(),
              HasSubstr("LogStore::Append of \"east\""));
  EXPECT_EQ(
      AcceptLoss({East()}, {brief.timeout, [&] { log->Release(); }}).status(),
      absl::OkStatus());

  resource.data.hold = true;
  EXPECT_THAT(InspectRoles({East()}, brief).status().ToString(),
              HasSubstr("Resource::ListPrepared"));
  resource.data.Release();
  log->Hold();  // The records around the fence.
  EXPECT_THAT(InspectRoles({East()}, brief).status().ToString(),
              HasSubstr("set RepairOptions.poll"));
  log->Release();
  ExpectService();
}

TEST_F(RepairTest, CanBeRepeatedAfterAFailedAppend) {
  for (const auto written :
       {MemoryLogStore::Written::kNo, MemoryLogStore::Written::kYes}) {
    LoseLog();
    log->FailNextAppend(absl::UnavailableError("disk"), written);
    EXPECT_THAT(AcceptLoss({East()}).status().ToString(), HasSubstr("disk"));
    EXPECT_EQ(AcceptLoss({East()}).ok(),
              written == MemoryLogStore::Written::kNo);
    ExpectService();
  }
}

TEST_F(RepairTest, UsesUpOnlyTheGivenEpoch) {
  const TxnId id = LeaveInDoubt();
  StoppedRole role = East();
  role.epoch = 100;
  EXPECT_EQ(ResolveTransaction({role}, id, Decision::kCommit),
            absl::OkStatus());
  EXPECT_EQ(Start(), absl::OkStatus());
  EXPECT_EQ(resource.epoch, 101U);
}

TEST_F(RepairTest, RefusesWrongArguments) {
  const std::vector<std::vector<StoppedRole>> cases = {
      {},
      {{"east", nullptr}},
      {{"", log.get()}},
      {East(), East()},
      {Bank(), Bank()},
      {{"west", log.get(), &resource}},
      {{"till", &world.log}},
      {{"bank", &world.log, &resource}}};
  for (const std::vector<StoppedRole>& roles : cases)
    EXPECT_TRUE(absl::IsInvalidArgument(AcceptLoss(roles).status()));
  EXPECT_THAT(
      InspectRoles({East()}, {absl::ZeroDuration()}).status().ToString(),
      HasSubstr("must be positive"));
  EXPECT_TRUE(absl::IsInvalidArgument(RestoreCommit(East(), {}, "")));
  EXPECT_TRUE(
      absl::IsInvalidArgument(RestoreCommit(Bank(), {"bank#1", {1, 1}}, "")));
  world.OpenBank();
  ExpectService();
}

}  // namespace
}  // namespace repair_test
}  // namespace trivet

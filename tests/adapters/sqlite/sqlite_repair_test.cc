// SPDX-License-Identifier: Apache-2.0
//
// The repairs on a SqliteResource and a host's own logs.

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/parts/roles/account.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sqlite_repair_test {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct SqliteRepairTest : ::testing::Test {
  void SetUp() override {
    StartBank();
    ASSERT_EQ(StartEast(), absl::OkStatus());
    for (int i = 0; i < 3; ++i) Pay();
  }
  void TearDown() override {
    Bank();
    East();
  }

  StoppedRole Bank() {
    net.Unregister("bank");
    bank.reset();
    return {"bank", &bank_log};
  }
  StoppedRole East() {
    net.Unregister("east");
    east.reset();
    return {"east", log, data.get()};
  }
  void StartBank() {
    CoordinatorOptions patient;
    patient.prepare_timeout = kPatience;
    bank = Coordinator::Open(threads.get(), &net, &bank_log, "bank", patient)
               .value();
    net.Register("bank", [this](Envelope e) { bank->Receive(std::move(e)); });
  }
  absl::Status StartEast() {
    auto opened = Participant::Open(threads.get(), &net, East().log, data.get(),
                                    "east", {});
    if (!opened.ok()) return opened.status();
    east = *std::move(opened);
    net.Register("east", [this](Envelope e) { east->Receive(std::move(e)); });
    return absl::OkStatus();
  }
  void LoseData() {
    East();
    data = SqliteResource::Open(folder.Sub("new"), SqliteAccount()).value();
  }
  void Pay() const {
    EXPECT_EQ(bank->TryCommit({{"east", "k 1"}}).status(), absl::OkStatus());
    Eventually([&] { return bank->Status().unfinished.empty(); });
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport net{threads.get()};
  MemoryLogStore bank_log, first_log, new_log;
  MemoryLogStore* log = &first_log;
  std::unique_ptr<SqliteResource> data =
      SqliteResource::Open(folder.Sub("east"), SqliteAccount()).value();
  std::unique_ptr<Coordinator> bank;
  std::unique_ptr<Participant> east;
};

TEST_F(SqliteRepairTest, MarkersOutliveALostLog) {
  EXPECT_TRUE(internal::ResourceAccess::AnnouncesMarkers(
      data->Identify("east").value()));
  const TxnId last =
      TxnId::Parse(SqliteFile(folder.Sub("east"))
                       .Run("SELECT coordinator || '/' || epoch || '.' || "
                            "sequence FROM trivet_marker ORDER BY sequence"))
          .value();
  log = &new_log;
  EXPECT_TRUE(absl::IsDataLoss(StartEast()));
  EXPECT_EQ(InspectTransaction({East()}, last).value().decision,
            Decision::kCommit);
  EXPECT_EQ(AcceptLoss({East()}).value().losses.size(), 1U);
  ASSERT_EQ(StartEast(), absl::OkStatus());
  Pay();
  EXPECT_THAT(InspectRoles({Bank(), East()}).value().losses, IsEmpty());
}

TEST_F(SqliteRepairTest, BothLogsAcceptLostDataInOneCall) {
  LoseData();
  EXPECT_THAT(AcceptLoss({Bank(), East()}).value().losses,
              Contains(HasSubstr("lacks 3 of the commits")));
  StartBank();
  ASSERT_EQ(StartEast(), absl::OkStatus());
  Pay();
}

TEST_F(SqliteRepairTest, AParticipantAloneAcceptsNewDataWithoutACount) {
  LoseData();
  EXPECT_THAT(AcceptLoss({East()}).value().losses,
              Contains(HasSubstr("earlier commits may be missing")));
  ASSERT_EQ(StartEast(), absl::OkStatus());
  Pay();
}

TEST_F(SqliteRepairTest, AParticipantAloneAcceptsABackupInTwoCalls) {
  ASSERT_EQ(SqliteFile(folder.Sub("east"))
                .Run("VACUUM INTO '" + folder.Sub("new") + "'"),
            "");
  ASSERT_EQ(StartEast(), absl::OkStatus());
  for (int i = 0; i < 3; ++i) Pay();
  LoseData();
  EXPECT_THAT(AcceptLoss({East()}).value().losses,
              Contains(HasSubstr("earlier commits may be missing")));
  ASSERT_EQ(StartEast(), absl::OkStatus());
  Eventually([&] { return absl::IsDataLoss(east->Health()); });
  EXPECT_THAT(east->Health().ToString(), HasSubstr("AcceptLoss"));
  EXPECT_THAT(AcceptLoss({East()}).value().losses,
              Contains(HasSubstr("lacks 2 of the commits")));
  ASSERT_EQ(StartEast(), absl::OkStatus());
  Pay();
}

TEST_F(SqliteRepairTest, ResolvingLeavesNeitherDoubtNorVerdict) {
  CommitOptions patient;
  patient.prepare_timeout = absl::Hours(1);
  bank->TryCommitAsync(
      {{"east", "k 1"}, {"absent", ""}}, [](const CommitResult& /*result*/) {},
      patient);
  Eventually([&] { return !east->InDoubt().empty(); });
  const TxnId id = InspectRoles({East()}).value().transactions.at(0).id;
  Bank();
  EXPECT_EQ(ResolveTransaction({East()}, id, Decision::kCommit),
            absl::OkStatus());
  ASSERT_EQ(StartEast(), absl::OkStatus());
  Eventually([&] {
    return SqliteFile(folder.Sub("east")).Run("SELECT count(*) FROM entry") ==
           "4";
  });
  EXPECT_THAT(east->InDoubt(), IsEmpty());
  EXPECT_THAT(east->Verdicts(), IsEmpty());
}

TEST_F(SqliteRepairTest, RetiringFreesTheFile) {
  EXPECT_THAT(AcceptLoss({{"west", &new_log, data.get()}}).status().ToString(),
              HasSubstr("belongs to participant \"east\""));
  EXPECT_EQ(RetireParticipant({Bank(), East()}, "east").status(),
            absl::OkStatus());
  EXPECT_EQ(data->Identify("west").status(), absl::OkStatus());
}

}  // namespace
}  // namespace sqlite_repair_test
}  // namespace trivet

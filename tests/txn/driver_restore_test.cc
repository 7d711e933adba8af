// SPDX-License-Identifier: Apache-2.0
//
// A coordinator whose log is has gone back in time logs.

#include <fstream>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/hex.h"
#include "tests/support/memory_log_store.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace driver_restore_test {
namespace {

using ::testing::HasSubstr;

absl::StatusOr<std::unique_ptr<Coordinator>> OpenOn(DriverWorld* world,
                                                    LogStore* log) {
  return Coordinator::Open(&world->executor, &world->net, log, "bank", {});
}

void ExpectOutdated(const absl::Status& status) {
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("has gone back in time"));
}

TEST(RestoredLogTest, StopsItsCoordinatorAndStaysRefusedAfterRestarts) {
  DriverWorld world({"a"});
  MemoryLogStore backup;
  for (const std::string& record : world.log.Records()) backup.Plant(record);
  for (int start = 0; start < 2; ++start) {
    world.CrashBank();
    world.OpenBank();
    ASSERT_EQ(world.Run({{"a", "w"}}).decision(), Decision::kCommit);
  }
  world.CrashBank();
  world.bank = OpenOn(&world, &backup).value();
  world.net.Connect("bank",
                    [&](Envelope e) { world.bank->Receive(std::move(e)); });
  EXPECT_THAT(world.Run({{"a", "w"}}).reason(), HasSubstr("log is outdated"));
  ExpectOutdated(world.bank->Health());
  world.CrashBank();
  for (int start = 0; start < 5; ++start) {
    ExpectOutdated(OpenOn(&world, &backup).status());
  }
}

TEST(RestoredLogTest, TheGoldenMarkIsRefused) {
  DriverWorld world({});
  MemoryLogStore log;
  std::ifstream golden("tests/golden/txn_outdated_log_v1.txt");
  for (std::string line; std::getline(golden, line);) {
    if (line[0] != '#') log.Plant(BytesFromHex(line));
  }
  ExpectOutdated(OpenOn(&world, &log).status());
}

TEST(RestoredLogTest, ADeposedCoordinatorDoesNotMarkTheLog) {
  DriverWorld world({"a"});
  const std::unique_ptr<Coordinator> old = std::move(world.bank);
  world.OpenBank();
  ASSERT_EQ(world.Run({{"a", "w"}}).decision(), Decision::kCommit);
  world.net.Connect("bank", [&](Envelope e) { old->Receive(std::move(e)); });
  old->TryCommitAsync({{"a", "w"}}, [](const CommitResult&) {});
  world.executor.RunUntilIdle();
  EXPECT_TRUE(absl::IsAborted(old->Health())) << old->Health();
  EXPECT_EQ(OpenOn(&world, &world.log).status(), absl::OkStatus());
}

TEST(RestoredLogTest, AResourcesReasonIsNoEvidence) {
  DriverWorld world({"a"});
  EXPECT_EQ(world.Run({{"a", "no: finished long ago"}}).reason(),
            "the resource says: finished long ago");
  EXPECT_EQ(world.bank->Health(), absl::OkStatus());
}

}  // namespace
}  // namespace driver_restore_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// P8: a resource with an identity is used only with its own, current log.

#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/fenced_resource.h"
#include "tests/support/memory_log_store.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"

namespace trivet {
namespace driver_identity_test {
namespace {

using ::testing::HasSubstr;

struct IdentifiedResource : FencedResource {
  explicit IdentifiedResource(std::string name)
      : FencedResource(&data, &epoch), id(std::move(name)) {}

  absl::StatusOr<Identity> Identify(const std::string&) override {
    if (!error.ok()) return error;
    Identity identity = {id, epoch};
    if (after_identify) std::exchange(after_identify, nullptr)();
    return identity;
  }

  TestResource data;
  std::string id;
  Epoch epoch = 0;
  absl::Status error;
  std::function<void()> after_identify;
};

struct IdentityTest : ::testing::Test {
  absl::Status Open(MemoryLogStore* with, Resource* resource) {
    const auto role = Participant::Open(&world.executor, &world.net, with,
                                        resource, "east", {});
    world.executor.RunUntilIdle();
    return role.status();
  }

  // However often it is tried, and without touching the prepared branch.
  void ExpectMismatch(MemoryLogStore* with, IdentifiedResource* resource,
                      const std::string& words) {
    resource->data.prepared[{"bank#1", {1, 1}}] = "w";
    const Epoch before = resource->epoch;
    for (int attempt = 0; attempt < 10; ++attempt) {
      const absl::Status status = Open(with, resource);
      EXPECT_TRUE(absl::IsDataLoss(status)) << status;
      EXPECT_THAT(std::string(status.message()), HasSubstr(words));
    }
    EXPECT_EQ(std::exchange(resource->data.prepared, {}).size(), 1U);
    EXPECT_EQ(resource->epoch, before);
  }

  void SetUp() override {
    for (int start = 0; start < 3; ++start) ASSERT_TRUE(Open(&log, &ours).ok());
  }

  DriverWorld world{{}};
  MemoryLogStore log;
  IdentifiedResource ours{"ours"};
};

TEST_F(IdentityTest, AnEmptyLogIsRefused) {
  MemoryLogStore empty;
  ExpectMismatch(&empty, &ours, "has been used with another log");
  EXPECT_TRUE(empty.Records().empty());
  EXPECT_TRUE(Open(&log, &ours).ok());
}

TEST_F(IdentityTest, AnotherInstallationsLogIsRefusedAndStaysUsable) {
  MemoryLogStore their_log;
  IdentifiedResource theirs("theirs");
  ASSERT_TRUE(Open(&their_log, &theirs).ok());
  ExpectMismatch(&their_log, &ours, "belongs to another resource");
  EXPECT_TRUE(Open(&their_log, &theirs).ok());
}

TEST_F(IdentityTest, ARestoredLogNeverOpens) {
  MemoryLogStore backup;
  backup.Plant(log.Records().back());
  ASSERT_TRUE(Open(&log, &ours).ok());
  ExpectMismatch(&backup, &ours, "put the current log back");
  EXPECT_TRUE(Open(&log, &ours).ok());
}

TEST_F(IdentityTest, RestoredDataIsRefused) {
  IdentifiedResource backup("ours");
  backup.epoch = ours.epoch - 1;
  ExpectMismatch(&log, &backup, "is at epoch 2 but was at 3");
  EXPECT_TRUE(Open(&log, &ours).ok());
}

TEST_F(IdentityTest, AnOpenBetweenIdentifyAndTheClaimIsNoMismatch) {
  ours.after_identify = [&] { EXPECT_TRUE(Open(&log, &ours).ok()); };
  EXPECT_TRUE(Open(&log, &ours).ok());
  ours.after_identify = [&] {
    EXPECT_TRUE(Open(&log, &ours).ok());
    ours.error = absl::UnavailableError("down");
  };
  EXPECT_TRUE(absl::IsUnavailable(Open(&log, &ours)));
}

TEST_F(IdentityTest, AResourceThatIsReplacedBetweenTwoReadsIsRefused) {
  ours.after_identify = [&] {
    EXPECT_TRUE(Open(&log, &ours).ok());
    ours.id = "theirs";
  };
  EXPECT_TRUE(absl::IsDataLoss(Open(&log, &ours)));
}

TEST_F(IdentityTest, ANewResourceTakesOverALogWithoutAnId) {
  MemoryLogStore old_log;
  TestResource hand_written;
  ASSERT_TRUE(Open(&old_log, &hand_written).ok());
  IdentifiedResource fresh("fresh");
  EXPECT_TRUE(Open(&old_log, &fresh).ok());
  ExpectMismatch(&old_log, &ours, "belongs to another resource");
}

TEST_F(IdentityTest, AFailedWriteOfTheIdLeavesTheResourceUnused) {
  MemoryLogStore new_log;
  IdentifiedResource fresh("fresh");
  new_log.FailNextAppend(absl::UnavailableError("disk"),
                         MemoryLogStore::Written::kNo);
  EXPECT_TRUE(absl::IsUnavailable(Open(&new_log, &fresh)));
  EXPECT_EQ(fresh.epoch, 0U);
  EXPECT_TRUE(Open(&new_log, &fresh).ok());
}

TEST_F(IdentityTest, AFailedIdentifyDeposesNoProcess) {
  ours.error = absl::UnavailableError("down");
  EXPECT_THAT(std::string(Open(&log, &ours).message()),
              HasSubstr("identifying the resource of participant \"east\""));
  IdentifiedResource nameless("");
  EXPECT_TRUE(absl::IsInvalidArgument(Open(&log, &nameless)));
  ours.error = absl::OkStatus();
  ASSERT_TRUE(Open(&log, &ours).ok());
  EXPECT_EQ(ours.epoch, 4U);
}

}  // namespace
}  // namespace driver_identity_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// How a participant reaches a resource's markers through a ResourceWrapper.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/memory_log_store.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/resource_wrapper.h"

namespace trivet {
namespace driver_markers_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Records whether each Fence has asked for markers. Every audit passes.
class MarkedResource : public TestResource, private internal::Markers {
 public:
  absl::Status Fence(const std::string& /*participant*/, Epoch epoch) override {
    fences.push_back(TakeWaivers(epoch).has_value());
    if (fences.back() && !can_keep_markers)
      return absl::UnimplementedError("no table for markers");
    return absl::OkStatus();
  }

  bool can_keep_markers = true;
  std::vector<bool> fences;
  int audits = 0;

 private:
  internal::Markers* markers() override { return this; }

  void Audit(const std::string& /*coordinator*/, AuditRequest /*request*/,
             AuditDone done) override {
    ++audits;
    AuditResult result;
    result.is_conclusive = true;
    std::move(done)(result);
  }

  absl::StatusOr<internal::RepairAccess> OpenForRepair(
      const std::string& /*participant*/) override {
    return absl::UnimplementedError("the markers are only in memory");
  }
};

struct FenceWatcher : ResourceWrapper {
  using ResourceWrapper::ResourceWrapper;

  absl::Status Fence(const std::string& participant, Epoch epoch) override {
    epochs.push_back(epoch);
    return error.ok() ? ResourceWrapper::Fence(participant, epoch) : error;
  }

  std::vector<Epoch> epochs;
  absl::Status error;
};

struct WrappedMarkersTest : ::testing::Test {
  absl::Status Open() {
    auto opened = Participant::Open(&world.executor, &world.net, &log, &wrapper,
                                    "east", {});
    if (!opened.ok()) return opened.status();
    east = *std::move(opened);
    world.net.Connect("east",
                      [this](Envelope e) { east->Receive(std::move(e)); });
    return absl::OkStatus();
  }

  void ExpectACommit() {
    const CommitReply reply = world.TryCommit({{"east", "w"}});
    world.executor.AdvanceBy(absl::Seconds(5));
    EXPECT_THAT(reply.result(), HasCommitted());
  }

  DriverWorld world{{}};
  MemoryLogStore log;
  MarkedResource resource;
  FenceWatcher wrapper{&resource};
  std::unique_ptr<Participant> east;
};

TEST_F(WrappedMarkersTest, AWrapperSeesTheFenceThatTurnsMarkersOn) {
  ASSERT_EQ(Open(), absl::OkStatus());
  EXPECT_THAT(wrapper.epochs, ElementsAre(1U));
  EXPECT_THAT(resource.fences, ElementsAre(true));
  ExpectACommit();
  EXPECT_GT(resource.audits, 0);
  EXPECT_THAT(east->Status().warnings, IsEmpty());
}

TEST_F(WrappedMarkersTest, AResourceThatCannotKeepMarkersIsFencedWithoutThem) {
  resource.can_keep_markers = false;
  ASSERT_EQ(Open(), absl::OkStatus());
  EXPECT_THAT(resource.fences, ElementsAre(true, false));
  ExpectACommit();
  EXPECT_EQ(resource.audits, 0);
}

TEST_F(WrappedMarkersTest, AFenceThatAWrapperFailsLeavesNoMarkersForAnother) {
  wrapper.error = absl::UnavailableError("the database is down");
  EXPECT_EQ(Open().code(), absl::StatusCode::kUnavailable);
  ASSERT_EQ(resource.Fence("east", /*epoch=*/7), absl::OkStatus());
  EXPECT_THAT(resource.fences, ElementsAre(false));
}

TEST_F(WrappedMarkersTest, RestoreCommitRefusesAResourceWithMarkers) {
  const absl::Status status =
      RestoreCommit({"east", &log, &wrapper}, {"bank#1", {1, 1}}, "w");
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(status.ToString(), HasSubstr("it has markers"));
}

}  // namespace
}  // namespace driver_markers_test
}  // namespace trivet

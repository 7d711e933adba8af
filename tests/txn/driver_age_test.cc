// SPDX-License-Identifier: Apache-2.0
//
// What a role keeps, sends and reports after a long time, or after a restart.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/manual_executor.h"
#include "tests/support/recorded_log.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"

namespace trivet::driver_age_test {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;

// The first commit is not applied until time passes, but later ones are.
struct StuckCommitTest : ::testing::Test, DriverWorld {
  using DriverWorld::Run;

  StuckCommitTest() : DriverWorld({}) {
    ParticipantOptions options;
    options.max_remembered_bytes = 1 << 20;  // 2,048 branches.
    OpenShard("east", options);
    shards["east"].resource.apply_status = absl::InternalError("broken");
    EXPECT_EQ(Run({{"east", "stuck"}}).decision(), Decision::kCommit);
    shards["east"].resource.apply_status = absl::OkStatus();
  }

  void Commit(int count, const std::string& work) {
    for (int i = 0; i < count; ++i)
      ASSERT_EQ(Run({{"east", work}}).decision(), Decision::kCommit) << i;
  }
  auto Warnings() { return shards["east"].role->Status().warnings; }
};

TEST_F(StuckCommitTest, LaterPayloadsLeaveTheLog) {
  Commit(100, std::string(size_t{1} << 20, 'w'));
  CrashShard("east");
  size_t bytes = 0;
  const auto count = [&](LogIndex /*index*/, std::string_view record) {
    bytes += record.size();
    return absl::OkStatus();
  };
  ASSERT_TRUE(shards["east"].log.Claim(0, count).ok());
  EXPECT_LT(bytes, size_t{34} << 20);
}

TEST_F(StuckCommitTest, WarnsEarlyRefusesAtTheLimitAndRecovers) {
  Commit(255, "work");
  EXPECT_THAT(Warnings(), Not(Contains(HasSubstr("max_remembered_bytes"))));
  Commit(1, "work");
  EXPECT_THAT(Warnings(), Contains(HasSubstr("max_remembered_bytes")));
  Commit(2048 - 256, "work");
  EXPECT_THAT(Run({{"east", "work"}}).reason(),
              HasSubstr("max_remembered_bytes is 1048576"));

  executor.AdvanceBy(absl::Minutes(2));
  Commit(1, "work");
  EXPECT_THAT(Warnings(), Not(Contains(HasSubstr("max_remembered_bytes"))));
}

TEST(GoneCoordinatorTest, IsNotAskedForAHorizonForEver) {
  DriverWorld world({"east"});
  ASSERT_EQ(world.Run({{"east", "work"}}).decision(), Decision::kCommit);
  world.CrashBank();
  int sent = 0;
  world.net.on_send = [&](const Envelope& /*envelope*/) { ++sent; };
  world.executor.AdvanceBy(absl::Minutes(12));
  EXPECT_GT(std::exchange(sent, 0), 10);
  world.executor.AdvanceBy(absl::Hours(1));
  EXPECT_EQ(sent, 0);
}

TEST(GoneCoordinatorTest, IsNotAskedForAnythingOnceItHasDrained) {
  DriverWorld world({"east", "west"});
  ASSERT_EQ(world.Run({{"east", "work"}}).decision(), Decision::kCommit);
  ASSERT_EQ(world.Run({{"west", "work"}, {"east", "no: shut"}}).decision(),
            Decision::kAbort);
  world.bank->Drain([&] { world.CrashBank(); });
  world.executor.RunUntilIdle();
  ASSERT_EQ(world.bank, nullptr);

  int sent = 0;
  world.net.on_send = [&](const Envelope& /*envelope*/) { ++sent; };
  world.executor.AdvanceBy(absl::Minutes(1));
  world.CrashShard("east");
  world.OpenShard("east");
  world.executor.AdvanceBy(absl::Minutes(1));
  EXPECT_EQ(sent, 0);
}

// Runs the first timer at once if it is due, as another thread could.
class EagerExecutor final : public Executor {
 public:
  explicit EagerExecutor(ManualExecutor* inner) : inner_(inner) {}

  MonotonicTime Now() const override { return inner_->Now(); }
  void Post(Task task) override { inner_->Post(std::move(task)); }
  void PostAt(MonotonicTime when, Task task) override {
    inner_->PostAt(when, std::move(task));
    if (!std::exchange(has_posted_, true)) inner_->RunUntilIdle();
  }
  bool MayBlock() const override { return false; }

 private:
  ManualExecutor* const inner_;
  bool has_posted_ = false;
};

// East has voted on a commit that it never hears of.
struct RestartTest : ::testing::Test, DriverWorld {
  RestartTest() : DriverWorld({"east"}) {
    int to_east = 0;
    net.lose = [&](const Envelope& e) {
      return e.to == "east" && ++to_east > 1;
    };
    EXPECT_EQ(DriverWorld::Run({{"east", "work"}}).decision(),
              Decision::kCommit);
    net.lose = [](const Envelope& /*envelope*/) { return true; };
    CrashBank();
    CrashShard("east");
  }

  void ExpectAlarmOnlyLater(const std::string& alarm) {
    executor.AdvanceBy(absl::Seconds(5));
    EXPECT_EQ(events.Text(), "");
    executor.AdvanceBy(absl::Minutes(1));
    EXPECT_THAT(events.Names(), Contains(alarm));
  }

  EagerExecutor eager{&executor};
  RecordedLog events;
};

TEST_F(RestartTest, ARecoveredBranchIsNotReportedAsStuck) {
  ParticipantOptions options;
  options.event_log = &events;
  Shard& east = shards["east"];
  const auto role = Participant::Open(&eager, &net, &east.log, &east.resource,
                                      "east", options);
  ASSERT_EQ(role.status(), absl::OkStatus());
  ExpectAlarmOnlyLater("txn.in_doubt");
}

TEST_F(RestartTest, ARecoveredCommitIsNotReportedAsStuck) {
  CoordinatorOptions options;
  options.event_log = &events;
  const auto role = Coordinator::Open(&eager, &net, &log, "bank", options);
  ASSERT_EQ(role.status(), absl::OkStatus());
  ExpectAlarmOnlyLater("txn.unacknowledged");
}

}  // namespace
}  // namespace trivet::driver_age_test

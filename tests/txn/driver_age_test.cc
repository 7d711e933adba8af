// SPDX-License-Identifier: Apache-2.0
//
// What a participant keeps and sends after a long time.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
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

}  // namespace
}  // namespace trivet::driver_age_test

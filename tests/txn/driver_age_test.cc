// SPDX-License-Identifier: Apache-2.0
//
// What a participant keeps and sends after a long time.

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"

namespace trivet::driver_age_test {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;

// The commit of the first request cannot be applied, but later ones can.
struct StuckCommitTest : ::testing::Test, DriverWorld {
  StuckCommitTest() : DriverWorld({"west"}) {
    ParticipantOptions options;
    options.max_remembered_bytes = 1 << 20;  // 2,048 branches.
    OpenShard("east", options);
    shards["west"].resource.apply_status = absl::InternalError("broken");
    EXPECT_EQ(Run({{"west", "stuck"}}).decision(), Decision::kCommit);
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

  shards["west"].resource.apply_status = absl::OkStatus();
  executor.AdvanceBy(absl::Minutes(2));
  Commit(1, "work");
  EXPECT_THAT(Warnings(), Not(Contains(HasSubstr("max_remembered_bytes"))));
}

}  // namespace
}  // namespace trivet::driver_age_test

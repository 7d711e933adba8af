// SPDX-License-Identifier: Apache-2.0
//
// One client renews many leases.

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/lock_client_fixture.h"
#include "tests/lock/support/slow_link.h"
#include "trivet/lock/lock_client.h"

namespace trivet::many_leases_test {
namespace {

struct ManyLeasesTest : LockClientFixture {
  // Takes the leases evenly over one interval of renewals.
  void TakeLeases(int count) {
    for (int i = 0; i < count; ++i) {
      leases.push_back(Start(*client, std::to_string(i), absl::Minutes(1)));
      executor_.AdvanceBy(absl::Seconds(5) / count);
    }
    executor_.AdvanceBy(absl::Seconds(10));
  }

  SlowLink link{&executor_, &flaky_};
  const std::unique_ptr<LockClient> client =
      LockClient::Create(&executor_, &link, "me", {}).value();
  std::vector<Locked> leases;
};

TEST_F(ManyLeasesTest, APauseOfABusyLinkStartsNoStormOfRenewals) {
  link.cost = absl::Milliseconds(21);  // The renewals use 84 % of the link.
  TakeLeases(200);
  link.Pause(absl::Seconds(4));
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_EQ(client->Counters().grants, 200U);
  EXPECT_EQ(client->Counters().losses, 0U);
}

TEST_F(ManyLeasesTest, ARenewalWithoutAReplyIsRepeatedWhileOthersAreAnswered) {
  TakeLeases(50);
  size_t renewals = 0;
  flaky_.fate = [&](Op /*op*/) {
    const bool is_lost = flaky_.calls.back().key.lock == "7" && ++renewals == 1;
    return is_lost ? Fate::kHoldRequest : Fate::kAnswer;
  };
  ASSERT_TRUE(
      executor_.RunUntil([&] { return renewals == 1; }, absl::Seconds(5)));
  executor_.AdvanceBy(absl::Milliseconds(2200));
  EXPECT_EQ(renewals, 2U);
  flaky_.fate = nullptr;
  flaky_.DeliverHeld();
}

}  // namespace
}  // namespace trivet::many_leases_test

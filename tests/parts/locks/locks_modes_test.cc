// SPDX-License-Identifier: Apache-2.0
//
// RunShared and RunOncePer.

#include <future>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/host/completion.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace locks_modes_test {
namespace {

using ::testing::ContainsRegex;

struct LocksModesTest : ::testing::Test {
  // Returns "ran", "skipped" or the error's code.
  std::string RunOnce(const absl::Status& result, bool stops = false) {
    const auto ran = locks->RunOncePer(
        "job", absl::Hours(1), kPatience,
        [&](const HeldLock&) {
          if (stops) locks->RequestStop();
          return result;
        },
        options);
    if (!ran.ok()) return absl::StatusCodeToString(ran.status().code());
    return *ran ? "ran" : "skipped";
  }

  const std::unique_ptr<Locks> locks = Locks::Open("memory:").value();
  OnceOptions options = {false, absl::FromUnixSeconds(1'700'000'000)};
};

TEST_F(LocksModesTest, ATimeOutNamesTheSharedHolders) {
  std::vector<Lease> leases;
  leases.reserve(5);
  for (int i = 0; i < 5; ++i)
    leases.push_back(locks->LockShared("a#shared", kPatience, 6).value());
  const auto work = [&](const HeldLock& held) {
    EXPECT_GE(held.slot(), 0);
    EXPECT_THAT(std::string(locks->Lock("a#shared", {}).status().message()),
                ContainsRegex("shared holders: \"[^\"]*\" in slot 0, .*, and "
                              "2 more$"));
    return absl::DataLossError("");
  };
  EXPECT_TRUE(
      absl::IsDataLoss(locks->RunShared("a#shared", kPatience, work, 6)));
  auto last = locks->client()->LockSharedAsync("a#shared", {}, kFuture, 6);
  EXPECT_TRUE(last.get().ok());
}

TEST_F(LocksModesTest, AFailedRunUsesUpItsPeriod) {
  EXPECT_EQ(RunOnce(absl::InternalError("")), "INTERNAL");
  EXPECT_EQ(RunOnce(absl::OkStatus()), "skipped");
  options.at += absl::Hours(1);
  EXPECT_EQ(RunOnce(absl::OkStatus()), "ran");
}

TEST_F(LocksModesTest, UntilSuccessCountsOnlyWorkThatWasCompleted) {
  options.until_success = true;
  EXPECT_EQ(RunOnce(absl::InternalError("")), "INTERNAL");
  EXPECT_EQ(RunOnce(absl::OkStatus()), "ran");
  EXPECT_EQ(RunOnce(absl::OkStatus()), "skipped");
  options.at += absl::Hours(1);
  EXPECT_EQ(RunOnce(absl::OkStatus(), /*stops=*/true), "ABORTED");
  const auto other =
      LockClient::Create(locks->executor(), locks->backend(), "other", {})
          .value();
  auto again = other->LockOncePerAsync("job", absl::Hours(1), kPatience,
                                       kFuture, options);
  EXPECT_TRUE(again.get().value().has_value());
}

TEST_F(LocksModesTest, ReusedOptionsRunTheJobInLaterPeriods) {
  OnceOptions reused;
  reused.until_success = true;
  int runs = 0;
  const auto work = [&](const HeldLock& /*held*/) {
    ++runs;
    return absl::OkStatus();
  };
  Eventually([&] {
    EXPECT_TRUE(
        locks->RunOncePer("job", absl::Seconds(1), kPatience, work, reused)
            .ok());
    return runs == 2;
  });
}

TEST(OnceOptionsTest, ATimeThatWasSetOrChangedStays) {
  const absl::Time before = absl::Now();
  OnceOptions changed;
  EXPECT_GE(changed.at, before);
  changed.at -= absl::Hours(1);
  EXPECT_EQ(changed.TimeOfCall(), changed.at);
  const OnceOptions set = {true, before};
  EXPECT_EQ(set.TimeOfCall(), before);
}

}  // namespace
}  // namespace locks_modes_test
}  // namespace trivet

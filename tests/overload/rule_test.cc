// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/rule.h"

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace trivet {
namespace overload {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr double kBest = 100;

Result GoodResult() {
  Result result;
  result.goodput = result.worst = 90;
  result.longest_call = result.wait_max = absl::Seconds(1);
  return result;
}

TEST(OverloadRuleTest, AShortCollapseBreaksTheWholeRule) {
  Result result = GoodResult();
  EXPECT_THAT(Violations(Promise::kWholeRule, result, kBest), IsEmpty());
  result.worst = 69;
  EXPECT_THAT(Violations(Promise::kWholeRule, result, kBest),
              ElementsAre("GOODPUT"));
  EXPECT_THAT(Violations(Promise::kSecondHalf, result, kBest), IsEmpty());
  result.goodput = 69;
  EXPECT_THAT(Violations(Promise::kSecondHalf, result, kBest),
              ElementsAre("GOODPUT"));
}

TEST(OverloadRuleTest, OnlyDistantNodesMayThrottleLate) {
  EXPECT_EQ(PromiseAt(absl::Milliseconds(1), Promise::kSecondHalf),
            Promise::kWholeRule);
  EXPECT_EQ(PromiseAt(absl::Milliseconds(100), Promise::kSecondHalf),
            Promise::kSecondHalf);
}

TEST(OverloadRuleTest, BystandersMustKeepMore) {
  Result result = GoodResult();
  result.worst = 79;
  EXPECT_THAT(Violations(Promise::kBystanders, result, kBest),
              ElementsAre("GOODPUT"));
}

TEST(OverloadRuleTest, LateCallsSlowRecoveryAndLostLeasesAreMarked) {
  Result result = GoodResult();
  result.longest_call = absl::Seconds(2);
  result.recovery = absl::Seconds(11);
  result.lost_leases = 1;
  EXPECT_THAT(Violations(Promise::kNoGoodput, result, kBest),
              ElementsAre("LOST", "LATE", "RECOVERY"));
  EXPECT_THAT(Violations(Promise::kOnlyLeases, result, kBest),
              ElementsAre("LOST"));
}

TEST(OverloadRuleTest, OnlyFailedCallsJustifyAWarningOfOverload) {
  Result result = GoodResult();
  result.warnings = {"lock.store_failing", "txn.overloaded"};
  EXPECT_THAT(Violations(Promise::kWholeRule, result, kBest),
              ElementsAre("ALARM:lock.store_failing", "ALARM:txn.overloaded"));
  result.failures = 1;
  EXPECT_THAT(Violations(Promise::kWholeRule, result, kBest),
              ElementsAre("ALARM:lock.store_failing"));
}

}  // namespace
}  // namespace overload
}  // namespace trivet

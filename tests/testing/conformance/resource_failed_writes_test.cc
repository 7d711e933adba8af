// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite finds a resource that reports success after a failed write, and
// blames no resource that handles the failure.

#include <memory>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/broken_by.h"
#include "tests/testing/conformance/ledger.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"

namespace trivet::ledger {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::IsSupersetOf;
using ::testing::Not;

std::vector<std::string> Broken(Habit habit) {
  return BrokenBy<testing::ResourceSuite>(
      [=] { return std::make_unique<LedgerSubject>(habit); });
}

template <typename Subject = LedgerSubject>
std::string Report(Habit habit) {
  return testing::DescribeFindings(testing::TryAll<testing::ResourceSuite>(
      [=] { return std::make_unique<Subject>(habit); }));
}

TEST(ResourceFailedWrites, AResourceMayReportTheErrorOrRetry) {
  for (const Habit habit :
       {Habit::kReports, Habit::kRetries, Habit::kPreparesAfterItsNo}) {
    const std::string report = Report(habit);
    EXPECT_THAT(report, HasSubstr(" 0 broken"));
    EXPECT_THAT(report, Not(HasSubstr("IsReported")));
  }
}

TEST(ResourceFailedWrites, StoppingOrRefusingGetsOnlyAdvice) {
  EXPECT_THAT(Broken(Habit::kStopsUntilRestart), IsEmpty());
  EXPECT_THAT(Report(Habit::kStopsUntilRestart),
              HasSubstr("ADVICE AFailedCommitIsReported: recover from"));
  EXPECT_THAT(Broken(Habit::kRefuses), IsEmpty());
  EXPECT_THAT(Report(Habit::kRefuses),
              HasSubstr("ADVICE AFailedPrepareIsReported: do not set"));
}

TEST(ResourceFailedWrites, EachIgnoredFailureBreaksItsOwnPromise) {
  EXPECT_THAT(Broken(Habit::kIgnoresInPrepare),
              ElementsAre("AFailedPrepareIsReported"));
  EXPECT_THAT(Broken(Habit::kIgnoresInPrepareOnce),
              ElementsAre("AFailedPrepareOnceIsReported"));
  EXPECT_THAT(Broken(Habit::kIgnoresInCommit),
              ElementsAre("AFailedCommitIsReported"));
  EXPECT_THAT(Broken(Habit::kIgnoresInAbort),
              ElementsAre("AFailedAbortIsReported"));
  EXPECT_THAT(Broken(Habit::kIgnoresInFence),
              ElementsAre("AFailedFenceIsReported"));
  EXPECT_THAT(Report(Habit::kIgnoresInCommit),
              HasSubstr("Apply returned OK after a failed write"));
}

// These caches also break the promises about a standby.
TEST(ResourceFailedWrites, AChangeThatIsOnlyInMemoryIsFound) {
  EXPECT_THAT(
      Broken(Habit::kIgnoresAndCaches),
      IsSupersetOf({"AFailedPrepareIsReported", "AFailedPrepareOnceIsReported",
                    "AFailedCommitIsReported", "AFailedAbortIsReported",
                    "AFailedFenceIsReported"}));
  EXPECT_THAT(
      Broken(Habit::kReportsButCaches),
      IsSupersetOf({"AFailedCommitIsReported", "AFailedAbortIsReported"}));
}

TEST(ResourceFailedWrites, TheCodeThatStopsTheParticipantIsFound) {
  EXPECT_THAT(Broken(Habit::kReturnsAborted),
              ElementsAre("AFailedCommitIsReported", "AFailedAbortIsReported",
                          "AFailedFenceIsReported"));
}

TEST(ResourceFailedWrites, TheReportNamesAMissingHook) {
  struct NeverFails final : LedgerSubject {
    using LedgerSubject::LedgerSubject;
    bool FailNextCommitOfStore() override { return false; }
  };
  struct NeverRestarts final : LedgerSubject {
    using LedgerSubject::LedgerSubject;
    bool Restart() override { return false; }
  };
  EXPECT_THAT(Report<NeverFails>(Habit::kIgnoresInCommit),
              HasSubstr("NOT CHECKED AFailedCommitIsReported: success after a "
                        "failed write would go unnoticed; to make a write "
                        "fail, implement FailNextCommitOfStore()"));
  EXPECT_THAT(Report<NeverRestarts>(Habit::kIgnoresInCommit),
              HasSubstr("NOT CHECKED AFailedCommitIsReported: to test this, "
                        "implement Restart()"));
}

}  // namespace
}  // namespace trivet::ledger

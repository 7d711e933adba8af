// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite finds each mistake in how a resource keeps its refusals.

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
namespace resource_refusals_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

std::vector<std::string> Broken(RefusalFlaw flaw) {
  return BrokenBy<testing::ResourceSuite>(
      [=] { return std::make_unique<LedgerSubject>(Habit::kReports, flaw); });
}

template <typename Subject = LedgerSubject>
std::string Report(RefusalFlaw flaw) {
  return testing::DescribeFindings(testing::TryAll<testing::ResourceSuite>(
      [=] { return std::make_unique<Subject>(Habit::kReports, flaw); }));
}

TEST(ResourceRefusals, ACorrectResourceKeepsEveryPromise) {
  EXPECT_THAT(Broken(RefusalFlaw::kNone), IsEmpty());
  EXPECT_THAT(Report(RefusalFlaw::kNone), Not(HasSubstr("Refusal")));
}

TEST(ResourceRefusals, APlainRefusalIsFound) {
  EXPECT_THAT(Report(RefusalFlaw::kVotesPlainly),
              HasSubstr("ARefusalIsStored: PrepareOnce refused a new key with "
                        "another vote than Vote::StoredRefusal"));
}

TEST(ResourceRefusals, AWrongAnswerToARepeatIsFound) {
  for (const RefusalFlaw flaw :
       {RefusalFlaw::kForgets, RefusalFlaw::kFindsOnlyIfItStores,
        RefusalFlaw::kLosesTheReason, RefusalFlaw::kLosesTheCode,
        RefusalFlaw::kIgnoresTheWork}) {
    EXPECT_THAT(
        Broken(flaw),
        ElementsAre("ARefusalIsStored", "ARefusalOutlivesARestart",
                    "ARefusalOutlivesAPowerCut", "ARefusalBindsAStandby",
                    "AFailedRefusalIsReported"))
        << static_cast<int>(flaw);
  }
}

TEST(ResourceRefusals, ARefusalThatIsNotDurableIsFound) {
  EXPECT_THAT(
      Broken(RefusalFlaw::kOnlyInMemory),
      ElementsAre("ARefusalOutlivesARestart", "ARefusalOutlivesAPowerCut",
                  "ARefusalBindsAStandby", "AFailedRefusalIsReported"));
  EXPECT_THAT(Broken(RefusalFlaw::kNotSynced),
              ElementsAre("ARefusalOutlivesAPowerCut"));
}

TEST(ResourceRefusals, EachOtherFlawBreaksItsOwnPromise) {
  EXPECT_THAT(Broken(RefusalFlaw::kAlwaysStores),
              ElementsAre("ARefusalIsStoredOnlyOnRequest"));
  EXPECT_THAT(Broken(RefusalFlaw::kLoadedOnlyAtOpen),
              ElementsAre("ARefusalBindsAStandby"));
  for (const RefusalFlaw flaw :
       {RefusalFlaw::kNotFenced, RefusalFlaw::kStoredBeforeTheFence})
    EXPECT_THAT(Broken(flaw), ElementsAre("AFenceCoversRefusals"));
  EXPECT_THAT(Broken(RefusalFlaw::kShownByFindKey),
              ElementsAre("FindKeyShowsNoRefusal"));
  for (const RefusalFlaw flaw : {RefusalFlaw::kIgnoresAFailedWrite,
                                 RefusalFlaw::kPlainAfterAFailedWrite})
    EXPECT_THAT(Broken(flaw), ElementsAre("AFailedRefusalIsReported"));
}

TEST(ResourceRefusals, AResourceWithKeysCannotPassUnchecked) {
  struct WithoutHook final : LedgerSubject {
    using LedgerSubject::LedgerSubject;
    std::string refused_work() override { return ""; }
  };
  const std::string report = Report<WithoutHook>(RefusalFlaw::kForgets);
  EXPECT_THAT(report, HasSubstr("BROKEN ARefusalIsStored: the resource "
                                "implements PrepareOnce, so implement "
                                "refused_work()"));
  EXPECT_THAT(report, HasSubstr(" 1 broken"));
}

}  // namespace
}  // namespace resource_refusals_test
}  // namespace trivet::ledger

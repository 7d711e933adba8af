// SPDX-License-Identifier: Apache-2.0
//
// KeyValueStoreSuite passes a correct store, and finds each planted mistake.

#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/broken_by.h"
#include "tests/testing/conformance/key_value_subject.h"
#include "trivet/testing/conformance/key_value_store_suite.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet::key_value_test {
namespace {

using ::testing::HasSubstr;
using ::trivet::testing::Finding;
using ::trivet::testing::KeyValueStoreSuite;

Finding Check(std::string_view promise, LoggedStore&& subject) {
  return PromiseNamed<KeyValueStoreSuite>(promise).check(subject);
}

TEST(KeyValueSuiteTest, ACorrectStoreKeepsEveryPromise) {
  EXPECT_EQ(testing::DescribeFindings(testing::TryAll<KeyValueStoreSuite>(
                [] { return std::make_unique<LoggedStore>(); })),
            "19 kept, 0 broken, 0 not checked");
}

struct Planted {
  const char* name;
  Mistake mistake;
  const char* promise;
  const char* finding;
};

void PrintTo(const Planted& planted, std::ostream* out) {
  *out << planted.name;
}

constexpr Planted kPlanted[] = {
    {"StoresText", Mistake::kStoresText, "KeysAndValuesAreAnyBytes",
     "not as text"},
    {"EmptyIsNull", Mistake::kEmptyIsNull, "AnEmptyValueIsNotAMissingKey",
     "returned nullopt"},
    {"SmallMap", Mistake::kSmallMap, "ALargeValueIsKept", "too large"},
    {"WrongKeySizeMax", Mistake::kWrongKeySizeMax, "TheLongestKeysStayApart",
     "keys of 511 bytes"},
    {"RefusesLongScanBound", Mistake::kRefusesLongScanBound,
     "TheLongestKeysStayApart", "Scan from"},
    {"LimitsKeysOfBatch", Mistake::kLimitsKeysOfBatch, "ABatchOfManyKeysIsKept",
     "too large"},
    {"LimitsBytesOfBatch", Mistake::kLimitsBytesOfBatch,
     "ABatchOfManyBytesIsKept", "too large"},
    {"SignedOrder", Mistake::kSignedOrder, "ScansMatchAnOrderedMap", "memcmp"},
    {"PrefixExtractor", Mistake::kPrefixExtractor, "ScansMatchAfterReopening",
     "across all prefixes"},
    {"ShortPages", Mistake::kShortPages, "ScansMatchAnOrderedMap",
     "returned no more entries"},
    {"KeepsSnapshot", Mistake::kKeepsSnapshot, "ReadsSeeTheLastWrite",
     "keep no snapshot"},
    {"BoundToThread", Mistake::kBoundToThread, "AnotherThreadMayMakeTheCalls",
     "bad reader slot"},
    {"NoSync", Mistake::kNoSync, "AWriteOutlivesAPowerCut", "sync each write"},
    {"SyncsOnlyAtCheckpoints", Mistake::kSyncsOnlyAtCheckpoints,
     "AWriteOutlivesAPowerCut", "sync each write"},
    {"NoSyncOfDeletes", Mistake::kNoSyncOfDeletes, "AWriteOutlivesAPowerCut",
     "sync each write"},
    {"BuffersInMemory", Mistake::kBuffersInMemory, "AWriteOutlivesAKill",
     "only in memory"},
    {"SkipsUnchanged", Mistake::kSkipsUnchanged, "EarlierDataOutlivesAPowerCut",
     "changes nothing"},
    {"CommitsEachKey", Mistake::kCommitsEachKey, "ABatchIsWholeOrAbsent",
     "only a part"},
    {"WritesEachKeyAndSyncsOnce", Mistake::kWritesEachKeyAndSyncsOnce,
     "ABatchIsWholeOrAbsent", "only a part"},
    {"SplitsLargeBatches", Mistake::kSplitsLargeBatches,
     "ALargeBatchIsWholeOrAbsent", "only a part"},
    {"NeverRecovers", Mistake::kNeverRecovers, "ARepeatSucceedsAfterAnError",
     "cannot resume"},
    {"LeavesTransactionOpen", Mistake::kLeavesTransactionOpen,
     "ARepeatSucceedsAfterAnError", "roll the failed transaction back"},
    {"KeepsFailedLog", Mistake::kKeepsFailedLog, "ARepeatOutlivesAPowerCut",
     "files that are intact"},
    {"IgnoresFailedSync", Mistake::kIgnoresFailedSync,
     "ARepeatOutlivesAPowerCut", "after a failed write or sync"},
    {"RefusesUnsyncedTail", Mistake::kRefusesUnsyncedTail,
     "ABatchIsWholeOrAbsent", "did not open again"},
    {"NoFileLock", Mistake::kNoFileLock, "ASecondOpenerIsRefused", "flock"},
    {"FalseMediumAlarm", Mistake::kFalseMediumAlarm, "AnUnchangedMediumIsOk",
     "another inode"},
};

using KeyValueMistakeTest = ::testing::TestWithParam<Planted>;

TEST_P(KeyValueMistakeTest, IsFound) {
  const Planted& planted = GetParam();
  const Finding finding = Check(planted.promise, LoggedStore(planted.mistake));
  EXPECT_EQ(finding.kind, Finding::kBroken);
  EXPECT_THAT(finding.text, HasSubstr(planted.finding));
}

INSTANTIATE_TEST_SUITE_P(Each, KeyValueMistakeTest,
                         ::testing::ValuesIn(kPlanted),
                         ::testing::PrintToStringParamName());

// A subject with only the required methods.
class WithoutHooks : public LoggedStore {
 public:
  using LoggedStore::LoggedStore;
  bool Stop(End how) override {
    return how == End::kClose && LoggedStore::Stop(how);
  }
  std::optional<absl::Status> OpenRival() override { return std::nullopt; }
  bool FailNextWrite() override { return false; }
  bool StopAfterDiskCalls(int /*count*/) override { return false; }
};

TEST(KeyValueSuiteTest, APromiseWithoutItsHookIsNotChecked) {
  const std::vector<std::vector<std::string>> hooks = {
      {"AWriteOutlivesAKill", "Stop(kKill)"},
      {"AWriteOutlivesAPowerCut", "a missing sync would go unnoticed"},
      {"EarlierDataOutlivesAPowerCut", "Stop(kPowerLoss)"},
      {"ABatchIsWholeOrAbsent", "Stop(kKill) or Stop(kPowerLoss)"},
      {"ALargeBatchIsWholeOrAbsent", "Stop(kKill) or Stop(kPowerLoss)"},
      {"ARepeatSucceedsAfterAnError", "FailNextWrite()"},
      {"ARepeatOutlivesAPowerCut", "Stop(kPowerLoss)"},
      {"ASecondOpenerIsRefused", "OpenRival()"}};
  for (const std::vector<std::string>& hook : hooks) {
    const Finding finding = Check(hook[0], WithoutHooks(Mistake::kNoSync));
    EXPECT_EQ(finding.kind, Finding::kNotChecked) << hook[0];
    EXPECT_THAT(finding.text, HasSubstr(hook[1]));
  }
}

TEST(KeyValueSuiteTest, ACrashHookWithoutEffectProvesNothing) {
  struct IdleHook : LoggedStore {
    using LoggedStore::LoggedStore;
    bool StopAfterDiskCalls(int /*count*/) override { return true; }
  };
  const Finding finding =
      Check("ABatchIsWholeOrAbsent", IdleHook(Mistake::kCommitsEachKey));
  EXPECT_EQ(finding.kind, Finding::kNotChecked);
  EXPECT_THAT(finding.text, HasSubstr("StopAfterDiskCalls(0)"));
}

TEST(KeyValueSuiteTest, APowerCutAloneFindsOneCommitForEachKey) {
  struct WithoutKill : LoggedStore {
    using LoggedStore::LoggedStore;
    bool Stop(End how) override {
      return how != End::kKill && LoggedStore::Stop(how);
    }
  };
  EXPECT_EQ(Check("ABatchIsWholeOrAbsent", WithoutKill()).kind, Finding::kKept);
  EXPECT_THAT(
      Check("ABatchIsWholeOrAbsent", WithoutKill(Mistake::kCommitsEachKey))
          .text,
      HasSubstr("only a part"));
}

}  // namespace
}  // namespace trivet::key_value_test

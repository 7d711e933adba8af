// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite catches mistakes in row locks, syncs and markers. The resource
// has no request keys, which would reveal some of them by accident.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/testing/conformance/broken_by.h"
#include "tests/testing/conformance/resource_with_markers.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace resource_mistakes_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

enum Variant {
  // These three keep the contract.
  kVotesNo,
  kWaits,
  kNamesNoObstacle,

  kNoRowLocks,
  kRecoversWithoutLocks,
  kLocksWhenListed,
  kStandbyHasNoLocks,
  kConflictDropsDone,
  kReadsBeforeItWaits,
  kAbortKeepsTheLock,
  kPrepareNotSynced,
  kApplyNotSynced,
  kFenceNotSynced,
  kHidesMarkers,
  kAbortLeavesAMarker,
  kAuditAlwaysAgrees,
  kAuditCountsAllCoordinators,
  kIdWithoutCoordinator,
  kIdWithoutEpoch,
  kConflictIsARefusal,
  kRepeatUnlocksTheRow,
  kAbortNeedsItsWork,
};

template <typename T>
using Done = absl::AnyInvocable<void(T) &&>;

struct Tables {
  std::map<std::string, int> rows;
  std::map<TxnId, std::pair<std::string, int>> branches;  // Row and new value.
  std::set<TxnId> markers;
  Epoch epoch = 0;
};

// The work is the name of a row to increment.
class Counters final : public ResourceWithMarkers {
 public:
  Counters(Variant variant, Tables* data, Tables* disk)
      : variant_(variant), data_(*data), disk_(*disk) {
    if (variant == kStandbyHasNoLocks) LoadLocks();
  }

  void ListPrepared(Done<absl::StatusOr<std::vector<TxnId>>> done) override {
    if (epoch_ != data_.epoch) return std::move(done)(absl::AbortedError(""));
    if (variant_ == kLocksWhenListed) LoadLocks();
    std::vector<TxnId> ids;
    ids.reserve(data_.branches.size());
    for (const auto& branch : data_.branches) ids.push_back(branch.first);
    std::move(done)(ids);
  }

  void Prepare(const TxnId& id, std::string row, Done<Vote> done) override {
    if (epoch_ != data_.epoch) return std::move(done)(Vote::kNo);
    for (const auto& [known, branch] : data_.branches) {
      if ((variant_ == kIdWithoutCoordinator && known.number == id.number) ||
          (variant_ == kIdWithoutEpoch && known.coordinator == id.coordinator &&
           known.number.sequence == id.number.sequence))
        return std::move(done)(Vote::kYes);
    }
    const int read = data_.rows[row];
    if (locks_.insert(row).second || data_.branches.count(id) > 0 ||
        variant_ == kNoRowLocks) {
      std::move(done)(Store(id, row, read));
    } else if (variant_ == kWaits || variant_ == kReadsBeforeItWaits) {
      waiter_ = [this, id, row, read, done = std::move(done)]() mutable {
        std::move(done)(
            Store(id, row, variant_ == kWaits ? data_.rows[row] : read));
      };
    } else if (variant_ != kConflictDropsDone) {
      Vote vote(Vote::kNo, "the row is busy");
      vote.is_refusal = variant_ == kConflictIsARefusal;
      if (variant_ != kNamesNoObstacle && !vote.is_refusal)
        vote.obstacle = Vote::kConflict;
      std::move(done)(vote);
    }
  }

  void Apply(const TxnId& id, Decision decision, std::string work,
             Done<absl::Status> done) override {
    if (epoch_ != data_.epoch) return std::move(done)(absl::AbortedError(""));
    const bool commits = decision == Decision::kCommit;
    if (variant_ == kRepeatUnlocksTheRow) locks_.erase(work);
    if (const auto branch = data_.branches.extract(id)) {
      const auto& [row, value] = branch.mapped();
      if (commits) data_.rows[row] = value;
      if (commits || variant_ == kAbortLeavesAMarker) data_.markers.insert(id);
      if (commits || variant_ != kAbortKeepsTheLock)
        locks_.erase(variant_ == kAbortNeedsItsWork ? work : row);
      SyncUnless(kApplyNotSynced);
      if (waiter_) std::exchange(waiter_, nullptr)();
    }
    const bool is_lost = commits && data_.markers.count(id) == 0;
    std::move(done)(is_lost ? absl::DataLossError("") : absl::OkStatus());
  }

  absl::Status Fence(const std::string&, Epoch epoch) override {
    if (epoch <= data_.epoch) return absl::AbortedError("");
    data_.epoch = epoch_ = epoch;
    SyncUnless(kFenceNotSynced);
    if (variant_ != kRecoversWithoutLocks && variant_ != kLocksWhenListed &&
        variant_ != kStandbyHasNoLocks)
      LoadLocks();
    return absl::OkStatus();
  }
  absl::StatusOr<Identity> Identify(const std::string&) override {
    return IdentityAt(data_.epoch);
  }
  void Audit(const std::string& coordinator, AuditRequest request,
             Done<absl::StatusOr<AuditResult>> done) override {
    uint64_t count = 0;
    for (const TxnId& id : data_.markers)
      count += id.coordinator == coordinator ||
               variant_ == kAuditCountsAllCoordinators;
    const bool agrees =
        variant_ == kAuditAlwaysAgrees ||
        (request.statement && request.statement->acknowledged == count);
    std::move(done)(AuditResult{true, {}, agrees ? "" : "another count"});
  }

 private:
  internal::Markers* markers() override {
    return variant_ == kHidesMarkers ? nullptr : this;
  }

  Vote Store(const TxnId& id, const std::string& row, int read) {
    locks_.insert(row);
    data_.branches[id] = {row, read + 1};
    SyncUnless(kPrepareNotSynced);
    return Vote::kYes;
  }
  void LoadLocks() {
    for (const auto& branch : data_.branches)
      locks_.insert(branch.second.first);
  }
  void SyncUnless(Variant mistake) {
    if (variant_ != mistake) disk_ = data_;
  }

  const Variant variant_;
  Tables& data_;
  Tables& disk_;
  Epoch epoch_ = 0;
  std::set<std::string> locks_;
  absl::AnyInvocable<void()> waiter_;
};

class WithoutHooks : public testing::ResourceSubject {
 public:
  explicit WithoutHooks(Variant variant) : variant_(variant) {}

  Resource* resource() override { return primary_.get(); }
  Resource* standby_resource() override { return standby_.get(); }
  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override { return std::to_string(++works_); }
  int CountDone() override {
    int sum = 0;
    for (const auto& row : data_.rows) sum += row.second;
    return sum;
  }
  bool Restart() override {
    primary_ = Open();
    return true;
  }

 protected:
  void DropUnsynced() { data_ = disk_; }

 private:
  std::unique_ptr<Counters> Open() {
    return std::make_unique<Counters>(variant_, &data_, &disk_);
  }

  const Variant variant_;
  const testing::Pace pace_{[](absl::Duration) {}};
  Tables data_;
  Tables disk_;
  int works_ = 0;
  std::unique_ptr<Counters> primary_ = Open();
  std::unique_ptr<Counters> standby_ = Open();
};

class WithHooks final : public WithoutHooks {
 public:
  using WithoutHooks::WithoutHooks;
  std::pair<std::string, std::string> NewConflictingWorkPair() override {
    const std::string increment = NewWork();  // Both change the same row.
    return {increment, increment};
  }
  bool RestartWithoutUnsyncedWrites() override {
    DropUnsynced();
    return Restart();
  }
};

std::vector<std::string> Broken(Variant variant) {
  return BrokenBy<testing::ResourceSuite>(
      [=] { return std::make_unique<WithHooks>(variant); });
}

template <typename Subject>
std::string Report(Variant variant) {
  return testing::DescribeFindings(testing::TryAll<testing::ResourceSuite>(
      [=] { return std::make_unique<Subject>(variant); }));
}

TEST(ResourceMistakes, AContenderMayVoteNoOrWait) {
  for (const Variant variant : {kVotesNo, kWaits}) {
    EXPECT_THAT(Broken(variant), IsEmpty());
    EXPECT_THAT(Report<WithHooks>(variant),
                ::testing::Not(HasSubstr("ADVICE")));
  }
}

TEST(ResourceMistakes, AMissingObstacleGetsOnlyAdvice) {
  EXPECT_THAT(Broken(kNamesNoObstacle), IsEmpty());
  EXPECT_THAT(
      Report<WithHooks>(kNamesNoObstacle),
      HasSubstr("ADVICE RowsAreLockedUntilTheCommit: set Vote::obstacle"));
}

TEST(ResourceMistakes, WrongRowLocksAreCaught) {
  for (const Variant variant : {kNoRowLocks, kConflictDropsDone}) {
    EXPECT_THAT(
        Broken(variant),
        ElementsAre("RowsAreLockedUntilTheCommit", "AnAbortUnlocksItsRows",
                    "RowLocksOutliveARestart", "RowLocksBindAStandby"));
  }
  EXPECT_THAT(Broken(kReadsBeforeItWaits),
              ElementsAre("RowsAreLockedUntilTheCommit",
                          "RowLocksOutliveARestart", "RowLocksBindAStandby"));
  EXPECT_THAT(Broken(kAbortKeepsTheLock), ElementsAre("AnAbortUnlocksItsRows"));
}

TEST(ResourceMistakes, RecoveredRowsWithoutLocksAreCaught) {
  for (const Variant variant : {kRecoversWithoutLocks, kLocksWhenListed}) {
    EXPECT_THAT(Broken(variant),
                ElementsAre("RowLocksOutliveARestart", "RowLocksBindAStandby"));
  }
  EXPECT_THAT(Broken(kStandbyHasNoLocks), ElementsAre("RowLocksBindAStandby"));
}

TEST(ResourceMistakes, MissingSyncsAreCaught) {
  for (const Variant variant : {kPrepareNotSynced, kApplyNotSynced})
    EXPECT_THAT(Broken(variant),
                ::testing::Contains("EachStepOutlivesAPowerCut"));
  EXPECT_THAT(Broken(kFenceNotSynced), ElementsAre("AFenceOutlivesAPowerCut"));
}

TEST(ResourceMistakes, WrongMarkersAreCaught) {
  EXPECT_THAT(Broken(kHidesMarkers), ElementsAre("AnIdentityAnnouncesMarkers"));
  EXPECT_THAT(
      Broken(kAbortLeavesAMarker),
      ElementsAre("OnlyACommitLeavesAMarker", "AnAuditCountsTheCommits"));
  EXPECT_THAT(Broken(kAuditAlwaysAgrees),
              ElementsAre("AnAuditCountsTheCommits"));
}

TEST(ResourceMistakes, MistakesThatNeedVariedInputsAreCaught) {
  const std::map<Variant, std::string> promises = {
      {kAuditCountsAllCoordinators, "AnAuditCountsTheCommits"},
      {kIdWithoutCoordinator, "ListsWhatIsPrepared"},
      {kIdWithoutEpoch, "ListsWhatIsPrepared"},
      {kConflictIsARefusal, "RowsAreLockedUntilTheCommit"},
      {kRepeatUnlocksTheRow, "RowsAreLockedUntilTheCommit"},
      {kAbortNeedsItsWork, "AnAbortUnlocksItsRows"}};
  for (const auto& [variant, promise] : promises)
    EXPECT_THAT(Broken(variant), ::testing::Contains(promise)) << variant;
}

TEST(ResourceMistakes, ARefusedConflictIsCaughtEvenIfTheHolderAborts) {
  EXPECT_THAT(Broken(kConflictIsARefusal),
              ::testing::Contains("AnAbortUnlocksItsRows"));
}

TEST(ResourceMistakes, TheReportNamesEachMissingHook) {
  const std::string report = Report<WithoutHooks>(kPrepareNotSynced);
  EXPECT_THAT(report,
              HasSubstr("NOT CHECKED EachStepOutlivesAPowerCut: a missing sync "
                        "would go unnoticed; to simulate a power cut, "
                        "implement RestartWithoutUnsyncedWrites()"));
  EXPECT_THAT(report, HasSubstr("NOT CHECKED RowLocksOutliveARestart: to test "
                                "this, implement NewConflictingWorkPair()"));
  EXPECT_THAT(report, HasSubstr(" 0 broken"));
}

}  // namespace
}  // namespace resource_mistakes_test
}  // namespace trivet

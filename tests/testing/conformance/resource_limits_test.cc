// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite finds a narrow field or a blocking call in a resource.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/limit_mistakes.h"
#include "tests/testing/conformance/resource_with_markers.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace resource_limits_test {
namespace {

template <typename T>
using Done = absl::AnyInvocable<void(T) &&>;

// Keeps each branch in a row, whose key is made from the transaction's id.
class Rows final : public testing::ResourceSubject, public ResourceWithMarkers {
 public:
  using Suite = testing::ResourceSuite;
  explicit Rows(std::string_view mistake) : mistake_(mistake), disk_(mistake) {}

  Resource* resource() override { return this; }
  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override { return "work"; }
  std::string NewWorkOfTheLargestSize() override {
    return std::string(size_t{1} << 20, 'w');
  }
  int CountDone() override { return static_cast<int>(markers_.size()); }
  bool Restart() override { return true; }
  bool HoldUpStore(bool held) override { return disk_.HoldUp(held); }

  void ListPrepared(Done<absl::StatusOr<std::vector<TxnId>>> done) override {
    disk_.Run("ListPrepared", [this, reply = std::move(done)]() mutable {
      std::vector<TxnId> ids;
      ids.reserve(branches_.size());
      for (const auto& [key, id] : branches_) ids.push_back(id);
      std::move(reply)(ids);
    });
  }
  void Prepare(const TxnId& id, std::string, Done<Vote> done) override {
    if (Has("refuses long ids") && id.coordinator.size() > 200)
      return std::move(done)(Vote::kNo);
    disk_.Run("Prepare", [this, id, reply = std::move(done)]() mutable {
      branches_.emplace(KeyOf(id), id);
      std::move(reply)(Vote::kYes);
    });
  }
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   Done<Vote> done) override {
    const std::string& work = request.work;
    const auto [stored, is_new] = works_.emplace(
        request.key,
        Has("work of 64 KiB") ? work.substr(0, size_t{64} << 10) : work);
    if (is_new) return Prepare(id, work, std::move(done));
    std::move(done)(stored->second == work ? Vote::ReadOnly()
                                           : Vote::OtherWork());
  }
  void Apply(const TxnId& id, Decision decision, std::string,
             Done<absl::Status> done) override {
    disk_.Run("Apply", [this, id, decision, reply = std::move(done)]() mutable {
      if (branches_.erase(KeyOf(id)) > 0 && decision == Decision::kCommit)
        markers_.push_back(MarkerOf(id.coordinator));
      std::move(reply)(absl::OkStatus());
    });
  }

  absl::Status Fence(const std::string& participant, Epoch epoch) override {
    if (Has("refuses long names") && participant.size() > 200)
      return absl::InvalidArgumentError("the name is too long");
    if (Has("refuses large epochs") && epoch > INT32_MAX)
      return absl::InvalidArgumentError("the epoch is too large");
    if (Has("fence of 32 bits")) epoch = In32Bits(epoch);
    if (Has("fence in a double")) epoch = InADouble(epoch);
    if (epoch <= fences_[participant]) return absl::AbortedError("replaced");
    fences_[Has("name of 511 bytes") ? participant.substr(0, 511)
                                     : participant] = epoch;
    return absl::OkStatus();
  }
  void Audit(const std::string& coordinator, AuditRequest request,
             Done<absl::StatusOr<AuditResult>> done) override {
    uint64_t count = 0;
    for (const std::string& marker : markers_)
      count += marker == MarkerOf(coordinator);
    const bool agrees =
        request.statement && request.statement->acknowledged == count;
    std::move(done)(AuditResult{true, {}, agrees ? "" : "another count"});
  }

 private:
  bool Has(std::string_view mistake) const { return mistake == mistake_; }

  std::string KeyOf(TxnId id) const {
    if (Has("id of 64 bytes")) return id.ToString().substr(0, 64);
    if (Has("id of 512 bytes")) return id.ToString().substr(0, 512);
    if (Has("coordinator of 511 bytes"))
      id.coordinator = id.coordinator.substr(0, 511);
    if (Has("epoch in a double")) id.number.epoch = InADouble(id.number.epoch);
    if (Has("sequence in a double"))
      id.number.sequence = InADouble(id.number.sequence);
    return id.ToString();
  }
  std::string MarkerOf(const std::string& coordinator) const {
    return Has("marker of 511 bytes") ? coordinator.substr(0, 511)
                                      : coordinator;
  }

  const std::string_view mistake_;
  const testing::Pace pace_{[](absl::Duration) {}};
  HangingStore disk_;
  std::map<std::string, TxnId> branches_;
  std::map<std::string, std::string> works_;  // By request key.
  std::map<std::string, Epoch> fences_;
  std::vector<std::string> markers_;
};

TEST(ResourceLimits, NarrowIdsAreFound) {
  ExpectFound<Rows>("id of 64 bytes", "TheLongestIdsStayApart");
  ExpectFound<Rows>("id of 512 bytes", "TheLongestIdsStayApart");
  ExpectFound<Rows>("coordinator of 511 bytes", "TheLongestIdsStayApart");
  ExpectFound<Rows>("epoch in a double", "TheLargestNumbersStayApart");
  ExpectFound<Rows>("sequence in a double", "TheLargestNumbersStayApart");
  ExpectFound<Rows>("marker of 511 bytes", "AnAuditKeepsTheLongestNamesApart");
}

TEST(ResourceLimits, NarrowFencesAreFound) {
  ExpectFound<Rows>("fence of 32 bits", "TheLargestEpochsStayApart");
  ExpectFound<Rows>("fence in a double", "TheLargestEpochsStayApart");
  ExpectFound<Rows>("name of 511 bytes", "TheLongestNameIsKept");
}

TEST(ResourceLimits, TruncatedWorkIsFound) {
  ExpectFound<Rows>("work of 64 KiB", "TheLargestWorkIsKept");
}

TEST(ResourceLimits, RefusingALargeValueGetsOnlyAdvice) {
  for (const testing::Finding& finding :
       {FindingOf<Rows>("refuses long ids", "TheLongestIdsStayApart"),
        FindingOf<Rows>("refuses long names", "TheLongestNameIsKept"),
        FindingOf<Rows>("refuses large epochs", "TheLargestEpochsStayApart")}) {
    EXPECT_EQ(finding.kind, testing::Finding::kKept) << finding.text;
    EXPECT_THAT(finding.advice, ::testing::StartsWith("the resource "));
  }
}

TEST(ResourceLimits, ABlockingResourceIsFound) {
  ExpectBlockingFound<Rows>("Prepare");
  ExpectBlockingFound<Rows>("Apply");
  ExpectBlockingFound<Rows>("ListPrepared");
}

}  // namespace
}  // namespace resource_limits_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite catches a refusal that rests on a branch which has not ended.

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/broken_by.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet::resource_pending_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

enum class Mistake { kNone, kCountsDebitsAsSpent, kIgnoresDeposits };

// An account with kRoom units. A work is the number of units to add.
class Units final : public Resource, public testing::ResourceSubject {
 public:
  explicit Units(Mistake mistake) : mistake_(mistake) {}

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    std::vector<TxnId> ids;
    ids.reserve(prepared_.size());
    for (const auto& [id, change] : prepared_) ids.push_back(id);
    std::move(done)(ids);
  }
  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    std::move(done)(Reserve(id, std::stoi(work)));
  }
  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    const auto branch = prepared_.extract(id);
    if (branch && decision == Decision::kCommit) balance_ += branch.mapped();
    std::move(done)(absl::OkStatus());
  }

  Resource* resource() override { return this; }
  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override { return "-1"; }
  int CountDone() override { return kRoom - balance_; }
  std::pair<std::string, std::string> NewDependentWorkPair() override {
    return {"1", std::to_string(-kRoom - 1)};
  }

 private:
  Vote Reserve(const TxnId& id, int change) {
    int debits = 0;
    int deposits = 0;
    for (const auto& [other, pending] : prepared_)
      (pending < 0 ? debits : deposits) += pending;
    int most = balance_ + change;
    if (mistake_ == Mistake::kCountsDebitsAsSpent) most += debits;
    if (mistake_ != Mistake::kIgnoresDeposits) most += deposits;
    if (most < 0) return Vote::Refusal("no units");
    if (balance_ + change + debits < 0) return Vote::Conflict("it depends");
    prepared_[id] = change;
    return Vote::Yes();
  }

  const Mistake mistake_;
  const testing::Pace pace_{[](absl::Duration) {}};
  int balance_ = kRoom;
  std::map<TxnId, int> prepared_;
};

std::vector<std::string> Broken(Mistake mistake) {
  return BrokenBy<testing::ResourceSuite>(
      [=] { return std::make_unique<Units>(mistake); });
}

TEST(ResourcePending, ARefusalThatRestsOnAPendingBranchIsCaught) {
  EXPECT_THAT(Broken(Mistake::kNone), IsEmpty());
  EXPECT_THAT(Broken(Mistake::kCountsDebitsAsSpent),
              ElementsAre("AReservationCausesNoRefusal"));
  EXPECT_THAT(Broken(Mistake::kIgnoresDeposits),
              ElementsAre("APendingCommitCausesNoRefusal"));
}

}  // namespace
}  // namespace trivet::resource_pending_test

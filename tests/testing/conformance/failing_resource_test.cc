// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite on a resource that fails; see failing_calls.h.

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/testing/conformance/failing_calls.h"
#include "tests/testing/conformance/ledger.h"
#include "tests/testing/conformance/resource_with_markers.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet::failing_calls {
namespace {

using ledger::Done;

class FailingResource final : public ResourceWithMarkers {
 public:
  FailingResource(FailingCalls* calls, Resource* inner)
      : calls_(*calls), inner_(inner) {}

  void Wrap(Resource* inner) { inner_ = inner; }

  absl::Status Fence(const std::string& participant, Epoch epoch) override {
    return calls_.Fails() ? OwnError() : inner_->Fence(participant, epoch);
  }
  absl::StatusOr<Identity> Identify(const std::string& participant) override {
    if (calls_.Fails()) return OwnError();
    return inner_->Identify(participant);
  }
  void ListPrepared(Done<absl::StatusOr<std::vector<TxnId>>> done) override {
    if (!calls_.Failed(done)) inner_->ListPrepared(std::move(done));
  }
  void Prepare(const TxnId& id, std::string work, Done<Vote> done) override {
    if (calls_.Failed(done, Vote(Vote::kNo, kOwnError))) return;
    inner_->Prepare(id, std::move(work), std::move(done));
  }
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   Done<Vote> done) override {
    if (calls_.Failed(done, Vote(Vote::kNo, kOwnError))) return;
    inner_->PrepareOnce(id, std::move(request), std::move(done));
  }
  void Apply(const TxnId& id, Decision decision, std::string work,
             Done<absl::Status> done) override {
    EXPECT_FALSE(id.coordinator.empty()) << "the id is a placeholder";
    if (calls_.Failed(done)) return;
    inner_->Apply(id, decision, std::move(work), std::move(done));
  }
  void FindKey(std::string key,
               Done<absl::StatusOr<std::optional<std::string>>> done) override {
    if (!calls_.Failed(done)) inner_->FindKey(std::move(key), std::move(done));
  }
  void Audit(const std::string& coordinator, AuditRequest request,
             Done<absl::StatusOr<AuditResult>> done) override {
    if (calls_.Failed(done)) return;
    internal::ResourceAccess::MarkersOf(inner_)->Audit(
        coordinator, std::move(request), std::move(done));
  }

 private:
  FailingCalls& calls_;
  Resource* inner_;
};

class FailingLedger : public FailingSubject<ledger::LedgerSubject> {
 public:
  using Suite = testing::ResourceSuite;
  static constexpr std::array kFailures = {Failure::kError, Failure::kException,
                                           Failure::kSilence};
  using FailingSubject::FailingSubject;

  Resource* resource() override { return &primary_; }
  Resource* standby_resource() override { return &standby_; }
  bool Restart() override {
    if (!has_hooks()) return false;
    LedgerSubject::Restart();
    primary_.Wrap(LedgerSubject::resource());
    return true;
  }

 private:
  FailingResource primary_{&calls(), LedgerSubject::resource()};
  FailingResource standby_{&calls(), LedgerSubject::standby_resource()};
};

TEST(FailingResourceTest, FirstCalls) { Sweep<FailingLedger>(kFirstCalls); }
TEST(FailingResourceTest, AllCalls) { Sweep<FailingLedger>(kAllCalls); }

TEST(FailingResourceTest, TheReasonOfANoVoteIsShown) {
  const Plan after_the_fence = {/*first_call=*/1};
  EXPECT_EQ(Try<FailingLedger>("TheLongestIdsStayApart", after_the_fence).text,
            "Prepare never voted yes despite free capacity (Prepare voted no: "
            "no such table)");
}

TEST(FailingResourceTest, AMissingHookHidesNoFailure) {
  for (const char* const promise :
       {"AYesOutlivesARestart", "AKeyOutlivesARestart",
        "RowLocksOutliveARestart", "EachStepOutlivesAPowerCut",
        "ARefusalOutlivesARestart"}) {
    ExpectBrokenWithoutHooks<FailingLedger>(promise, /*first_call=*/1);
  }
}

TEST(FailingResourceTest, AnExceptionOnAThreadIsFound) {
  ExpectExceptionOnThreadFound<FailingLedger>("CallsMayOverlapOnAnyThread", 3);
}

TEST(FailingResourceTest, ADeadlockIsFound) {
  ExpectDeadlockFound<FailingLedger>("DoneMayCallTheResource");
}

// Like a resource whose calls each wait for a connection that never comes.
TEST(FailingResourceTest, ASlowFailureUsesUpThePatience) {
  struct Slow final : FailingLedger {
    using FailingLedger::FailingLedger;
    testing::Pace pace() const override { return real_time; }
    Resource* resource() override {
      real_time.Pass(real_time.patience());
      return FailingLedger::resource();
    }

    const testing::Pace real_time{absl::Milliseconds(250)};
  };
  FailingCalls calls({/*first_call=*/0});
  EXPECT_EQ(Try<Slow>("ApplyDoesWhatWasDecided", &calls).kind,
            testing::Finding::kBroken);
  EXPECT_EQ(calls.count(), 1U);
}

}  // namespace
}  // namespace trivet::failing_calls

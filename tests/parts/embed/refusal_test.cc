// SPDX-License-Identifier: Apache-2.0
//
// E9: a refusal is stored with its key, by a Storage's resource and by a Host.

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/opened_storage.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::refusal_test {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class StorageRefusalTest : public OpenedStorage {
 protected:
  Vote Refuse(const std::string& key, bool stores_refusal = true) {
    Awaiter<Vote> vote;
    resource_->PrepareOnce(Txn(1), {key, "refuse", stores_refusal},
                           vote.Done());
    return vote.Wait();
  }
};

TEST_F(StorageRefusalTest, ARefusalIsDurableBeforeItsVote) {
  EXPECT_EQ(Refuse("k").cause, Vote::kStoredRefusal);
  CutPowerAndOpen();
  EXPECT_EQ(Refuse("k").cause, Vote::kRepeatedRefusal);
  EXPECT_EQ(VoteOf(*resource_, 2, "x 1", "k").cause, Vote::kOtherWork);
  EXPECT_EQ(Find("k"), "none");
}

TEST_F(StorageRefusalTest, ADoubtfulRefusalIsNotStoredButAStoredOneIsFound) {
  const Vote doubtful = Refuse("k", /*stores_refusal=*/false);
  EXPECT_TRUE(doubtful.is_refusal);
  EXPECT_EQ(doubtful.cause, Vote::kNoCause);
  EXPECT_EQ(Refuse("k").cause, Vote::kStoredRefusal);
  EXPECT_EQ(Refuse("k", /*stores_refusal=*/false).cause,
            Vote::kRepeatedRefusal);
}

TEST_F(StorageRefusalTest, ARefusalThatCannotBeWrittenIsRetried) {
  store_.Set(TestStore::kLosesWrite);
  EXPECT_THAT(Shown(Refuse("k")), StartsWith("retry"));
}

TEST_F(StorageRefusalTest, KeysThatDifferInTheirZeroBytesAreSeparate) {
  for (const std::string& key :
       {std::string("k"), std::string("k\0", 2), std::string(256, '\0')})
    EXPECT_EQ(Refuse(key).cause, Vote::kStoredRefusal);
}

TEST_F(StorageRefusalTest, AKeyThatIsTooLongIsAMistake) {
  EXPECT_EQ(Refuse(std::string(258, 'k')).cause, Vote::kTooLarge);
}

TEST_F(StorageRefusalTest, TwoBranchesOnOneRowAreRefusedForGood) {
  const auto other = storage_->NewResource("q", AddToRows);
  ASSERT_EQ(other->Fence("q", 1), absl::OkStatus());
  ASSERT_EQ(Prepare(1, "x 1", "k"), "yes: 1");
  const Vote vote = VoteOf(*other, 1, "x 2", "k");
  EXPECT_EQ(vote.cause, Vote::kStoredRefusal);
  EXPECT_THAT(vote.reason, HasSubstr("merge them"));
}

class HostRefusalTest : public ::testing::Test {
 protected:
  void SetUp() override {
    nodes_.options.work = AddWithoutDebts;
    nodes_.OpenAll();
  }

  absl::Status Commit(const std::string& via, const std::string& key,
                      std::vector<Branch> branches) {
    auto pending = nodes_.Start(via, key, std::move(branches));
    return nodes_.Await(pending).status();
  }
  absl::Status Withdraw(const std::string& via, const std::string& key) {
    return Commit(via, key, {{"b", "x -1"}});
  }
  void Deposit() {
    EXPECT_EQ(Commit("a", "deposit", {{"b", "x 1"}}), absl::OkStatus());
  }
  void RestartB(bool replay_after_repair) {
    nodes_.options.storage.replay_after_repair = replay_after_repair;
    nodes_.CutPower("b");
    ASSERT_EQ(nodes_.Open("b"), absl::OkStatus());
  }

  Hosts nodes_;
};

// Node "b" would commit its own repeat in one write.
TEST_F(HostRefusalTest, ARepeatGetsTheFirstRefusalThroughAnyNode) {
  const absl::Status first = Withdraw("b", "k");
  EXPECT_THAT(first, IsRefusal("no funds"));
  EXPECT_FALSE(IsRepeatedRefusal(first)) << first;
  Deposit();
  RestartB(/*replay_after_repair=*/false);
  for (const char* via : {"a", "b", "c"}) {
    const absl::Status repeat = Withdraw(via, "k");
    EXPECT_EQ(RefusalOf(repeat), absl::OutOfRangeError("no funds"));
    EXPECT_TRUE(IsRepeatedRefusal(repeat)) << repeat;
    EXPECT_TRUE(absl::IsAlreadyExists(Commit(via, "k", {{"b", "x 2"}})));
  }
  EXPECT_EQ(Withdraw("a", "new"), absl::OkStatus());
}

TEST_F(HostRefusalTest, ANodeWithoutWorkRefusesForGood) {
  nodes_.options.work = nullptr;
  RestartB(/*replay_after_repair=*/false);
  EXPECT_THAT(Withdraw("a", "k"), IsRefusal(HasSubstr("has no RowWork")));
  EXPECT_TRUE(IsRepeatedRefusal(Withdraw("a", "k")));
}

TEST_F(HostRefusalTest, TheReplayNeitherStoresNorFindsRefusals) {
  EXPECT_THAT(Withdraw("a", "before"), IsRefusal("no funds"));
  RestartB(/*replay_after_repair=*/true);
  EXPECT_THAT(Withdraw("a", "during"), IsRefusal("no funds"));
  EXPECT_EQ(Commit("a", "deposit", {{"b", "x 2"}}), absl::OkStatus());
  EXPECT_EQ(Withdraw("b", "before"), absl::OkStatus());

  RestartB(/*replay_after_repair=*/false);
  EXPECT_EQ(Withdraw("a", "during"), absl::OkStatus());
  // The commit takes precedence over the refusal that is still stored.
  EXPECT_EQ(Withdraw("a", "before"), absl::OkStatus());
  EXPECT_EQ(nodes_.Read("b", "x"), "0");
}

TEST_F(HostRefusalTest, ANodeWarnsOfTheReplayInItsLogAndItsStatus) {
  EXPECT_THAT(nodes_["b"].Status().participant.warnings, IsEmpty());
  RestartB(/*replay_after_repair=*/true);
  EXPECT_THAT(nodes_["b"].Status().participant.warnings,
              Contains(HasSubstr("replay_after_repair")));
  EXPECT_TRUE(nodes_.RunUntil([this] {
    return absl::StrContains(nodes_.warnings.Text(), "replay_after_repair");
  }));
  EXPECT_EQ(nodes_["b"].Health(), absl::OkStatus());
}

}  // namespace
}  // namespace trivet::embed::refusal_test

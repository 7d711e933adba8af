// SPDX-License-Identifier: Apache-2.0
//
// The order and the limits of waits, in virtual time.

#include "src/parts/embed/rows/row_locks.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace embed {

namespace {

class RowLocksTest : public ::testing::Test {
 protected:
  struct Request : RowRequest {
    bool Try() override {
      if (test->locks_.IsBlocked(*this)) return false;
      BranchEntry& branch = test->held_[rank.stamp];
      branch.rows = rows;
      test->locks_.Lock(branch, rank, test->now_);
      absl::StrAppend(&test->events_, "+", rank.stamp);
      return true;
    }
    void GiveUp(absl::Status /*why*/) override {
      absl::StrAppend(&test->events_, "-", rank.stamp);
    }
    RowLocksTest* test = nullptr;
  };

  // Each letter is a row. These return the grants and the ends of waits.
  std::string Ask(uint64_t stamp, const std::string& rows) {
    auto request = std::make_unique<Request>();
    request->test = this;
    request->txn = &txn_;
    request->rank.stamp = stamp;
    request->deadline = now_ + absl::Seconds(5);
    for (const char row : rows) request->rows[{row}];
    locks_.Submit(std::move(request));
    return Pass(0);
  }
  std::string Commit(uint64_t stamp) {
    locks_.Unlock(held_[stamp], /*has_committed=*/true, now_);
    return Pass(0);
  }
  std::string Pass(int milliseconds) {
    now_ = now_ + absl::Milliseconds(milliseconds);
    locks_.Advance(now_);
    return std::exchange(events_, "");
  }

  const TxnId txn_ = {};
  RowLocks locks_;
  MonotonicTime now_;
  std::map<uint64_t, BranchEntry> held_;
  std::string events_;
};

TEST_F(RowLocksTest, TheOldestWaiterIsNextWhateverTheOrderOfArrival) {
  EXPECT_EQ(Ask(1, "x"), "+1");
  for (const unsigned stamp : {4U, 2U, 3U}) EXPECT_EQ(Ask(stamp, "x"), "");
  EXPECT_EQ(Pass(3900), "");
  EXPECT_EQ(Commit(1), "+2");
  EXPECT_EQ(Commit(2), "+3");
}

TEST_F(RowLocksTest, ABranchWithSeveralRowsDoesNotStarve) {
  EXPECT_EQ(Ask(1, "x"), "+1");
  EXPECT_EQ(Ask(2, "xy"), "");
  EXPECT_EQ(Ask(3, "y"), "");
  EXPECT_EQ(Commit(1), "+2");
}

TEST_F(RowLocksTest, AStuckHolderEndsWaitsAndDelaysNoOtherRow) {
  EXPECT_EQ(Ask(1, "x"), "+1");
  EXPECT_EQ(Ask(2, "xy"), "");
  EXPECT_EQ(Ask(3, "y"), "");
  EXPECT_EQ(Pass(4000), "-2+3");
  EXPECT_EQ(Ask(4, "x"), "-4");
}

TEST_F(RowLocksTest, AWaitForAYoungerBranchEndsAfterAFewUsualHolds) {
  EXPECT_EQ(Ask(2, "x"), "+2");
  EXPECT_EQ(Ask(1, "x"), "");
  EXPECT_EQ(Pass(20), "-1");
  for (uint64_t stamp = 2; stamp < 50; ++stamp) {  // A distant coordinator.
    Pass(100);
    Commit(stamp);
    Ask(stamp + 1, "x");
  }
  EXPECT_EQ(Ask(1, "x"), "");
  EXPECT_EQ(Pass(200), "");
  EXPECT_EQ(Pass(200), "-1");
}

}  // namespace

}  // namespace embed
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// PartitionOwners: work for Partitions that records its owner, and fails the
// test if a partition has two owners or a token falls.

#ifndef TRIVET_TESTS_SUPPORT_PARTITION_OWNERS_H_
#define TRIVET_TESTS_SUPPORT_PARTITION_OWNERS_H_

#include <map>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/locks/partitions.h"

namespace trivet {

class PartitionOwners {
 public:
  // This object must outlive the work.
  Partitions::Work WorkOf(char process) {
    return [this, process](int partition, const HeldLock& held) {
      state_.Update([&] {
        EXPECT_TRUE(owners_.emplace(partition, process).second) << partition;
        EXPECT_LT(tokens_[partition].value, held.fencing_token().value);
        tokens_[partition] = held.fencing_token();
      });
      held.SleepFor(absl::InfiniteDuration());
      state_.Update([&] { owners_.erase(partition); });
      return absl::OkStatus();
    };
  }

  // Waits until exactly these processes work, on so many partitions.
  bool Await(const std::map<char, int>& wanted) {
    return state_.WaitFor([&] {
      std::map<char, int> shares;
      for (const auto& [partition, process] : owners_) ++shares[process];
      return shares == wanted;
    });
  }

 private:
  SharedState state_;
  std::map<int, char> owners_;
  std::map<int, FencingToken> tokens_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_PARTITION_OWNERS_H_

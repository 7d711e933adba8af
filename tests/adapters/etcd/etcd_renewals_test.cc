// SPDX-License-Identifier: Apache-2.0
//
// The limit on the renewals that are under way at etcd.

#include "src/adapters/etcd/etcd_renewals.h"

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "trivet/lock/lock_backend.h"

namespace trivet::etcd_renewals_test {
namespace {

using Reply = absl::StatusOr<std::optional<LeaseGrant>>;

struct EtcdRenewalsTest : ::testing::Test {
  void Add(int lease) {
    renewals.Add(
        std::to_string(lease),
        [this, lease](internal::EtcdRenewals::Done done) {
          started.push_back(lease);
          if (is_down) return std::move(done)(absl::UnavailableError("down"));
          under_way.push_back(std::move(done));
        },
        [this](const Reply& reply) { ++(reply.ok() ? answered : failed); });
  }
  void Answer(const Reply& reply) {
    internal::EtcdRenewals::Done done = std::move(under_way.front());
    under_way.pop_front();
    std::move(done)(reply);
  }

  internal::EtcdRenewals renewals;
  std::deque<internal::EtcdRenewals::Done> under_way;
  std::vector<int> started;
  bool is_down = false;
  size_t answered = 0;
  size_t failed = 0;
};

TEST_F(EtcdRenewalsTest, ARepeatTakesThePlaceOfAWaitingRenewal) {
  for (int lease = 0; lease < 66; ++lease) Add(lease);
  EXPECT_EQ(under_way.size(), 64U);
  Add(64);
  EXPECT_EQ(failed, 1U);
  Answer(absl::UnavailableError("timed out"));
  EXPECT_EQ(under_way.size(), 64U);
  EXPECT_EQ(started.back(), 64);
}

TEST_F(EtcdRenewalsTest, TheLimitGrowsWhileAnswersAreQuick) {
  for (int lease = 0; lease < 1000; ++lease) Add(lease);
  size_t most = 0;
  while (!under_way.empty()) {
    Answer(LeaseGrant());
    if (under_way.size() > most) most = under_way.size();
  }
  EXPECT_GT(most, 128U);
  EXPECT_EQ(answered, 1000U);
}

TEST_F(EtcdRenewalsTest, ALongQueueFailsWithoutRecursion) {
  for (int lease = 0; lease < 50000; ++lease) Add(lease);
  is_down = true;
  while (!under_way.empty()) Answer(absl::UnavailableError("down"));
  EXPECT_EQ(failed, 50000U);
}

}  // namespace
}  // namespace trivet::etcd_renewals_test

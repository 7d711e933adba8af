// SPDX-License-Identifier: Apache-2.0

#include "src/facades/elected/admission.h"

#include <chrono>
#include <deque>
#include <future>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace admission_test {
namespace {

using internal::Admission;
using ::testing::HasSubstr;

struct AdmissionTest : ::testing::Test {
  static constexpr absl::Duration kTimeout = absl::Seconds(4);

  // Returns how many of `count` new callers may begin at once.
  int Enter(int count, const std::vector<Branch>& branches = {{"east", ""},
                                                              {"west", ""}}) {
    for (int i = 0; i < count; ++i) {
      if (running.emplace_back(&admission, branches)
              .Enter(absl::ZeroDuration())
              .ok())
        continue;
      running.pop_back();
      return i;
    }
    return count;
  }
  void End(int count, Admission::Ending ending,
           absl::Duration took = kTimeout) {
    for (int i = 0; i < count; ++i, running.pop_front())
      running.front().Leave(ending, now - took, now, kTimeout, "east is slow");
  }

  Admission admission;
  Admission::Caller waiter{&admission, {{"west", ""}, {"east", ""}}};
  std::deque<Admission::Caller> running;
  MonotonicTime now;
};

TEST_F(AdmissionTest, OverloadHalvesTheTriesOncePerRound) {
  EXPECT_EQ(Enter(200), 200);
  End(200, Admission::kTurnedAway);
  EXPECT_EQ(Enter(200), 100);
  End(100, Admission::kTimedOut);
  EXPECT_EQ(Enter(200), 50);
  EXPECT_EQ(Enter(200, {{"east", ""}, {"north", ""}}), 200);
}

TEST_F(AdmissionTest, TheLimitGrowsSlowlyAfterOverload) {
  Enter(20);
  End(20, Admission::kTurnedAway);
  for (const int limit : {10, 10, 11, 12}) {
    ASSERT_EQ(Enter(100), limit);
    End(limit, Admission::kAnswered);
  }
}

TEST_F(AdmissionTest, TheLimitDoublesAfterAnOutage) {
  for (int round = 0; round < 8; ++round) End(Enter(64), Admission::kTimedOut);
  for (const int limit : {1, 2, 4, 8}) {
    ASSERT_EQ(Enter(100), limit);
    End(limit, Admission::kAnswered);
  }
}

TEST_F(AdmissionTest, OneSlowRequestOrAnErrorSetsNoLimit) {
  Enter(3);
  End(1, Admission::kFailed);
  End(1, Admission::kAnswered, absl::Milliseconds(1));
  End(1, Admission::kTimedOut);
  EXPECT_EQ(Enter(100), 100);
}

TEST_F(AdmissionTest, AWaiterLearnsWhetherOthersWereAnswered) {
  Enter(1000);
  End(1, Admission::kTurnedAway);
  EXPECT_EQ(waiter.Enter(absl::Milliseconds(20)),
            absl::DeadlineExceededError("east is slow"));
  std::future<absl::Status> turn = std::async(std::launch::async, [this] {
    absl::Status status;
    do status = waiter.Enter(absl::Milliseconds(100));
    while (absl::IsDeadlineExceeded(status));
    return status;
  });
  for (int i = 0; i < 400 && turn.wait_for(std::chrono::milliseconds(20)) !=
                                 std::future_status::ready;
       ++i)
    End(1, Admission::kAnswered);
  End(static_cast<int>(running.size()), Admission::kFailed);
  EXPECT_THAT(turn.get().ToString(),
              HasSubstr("RESOURCE_EXHAUSTED: the service is overloaded"));
}

TEST_F(AdmissionTest, AWaiterBeginsWhenATryEnds) {
  End(Enter(2), Admission::kTurnedAway);
  ASSERT_EQ(Enter(2), 1);
  std::future<absl::Status> turn = std::async(
      std::launch::async, [this] { return waiter.Enter(kPatience); });
  End(1, Admission::kAnswered);
  EXPECT_EQ(turn.get(), absl::OkStatus());
}

}  // namespace
}  // namespace admission_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/txn/requests/admission.h"

#include <deque>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace admission_test {
namespace {

using internal::Admission;

struct AdmissionTest : ::testing::Test {
  static constexpr absl::Duration kTimeout = absl::Seconds(4);

  // Returns how many of `count` new tries may begin at once.
  int Enter(int count) {
    int entered = 0;
    for (; entered < count && admission.HasRoom(); ++entered)
      running.push_back(admission.Enter(now, kTimeout));
    return entered;
  }
  void End(int count, Admission::Ending ending,
           absl::Duration took = kTimeout) {
    for (int i = 0; i < count; ++i, running.pop_front()) {
      running.front().begin = now - took;
      admission.Leave(running.front(), ending, now, "east is slow");
    }
  }

  Admission admission;
  std::deque<Admission::Ticket> running;
  MonotonicTime now;
};

TEST_F(AdmissionTest, OverloadHalvesTheTriesOncePerRound) {
  EXPECT_EQ(Enter(200), 200);
  End(200, Admission::kTurnedAway);
  EXPECT_EQ(Enter(200), 100);
  End(100, Admission::kTimedOut);
  EXPECT_EQ(Enter(200), 50);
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

TEST_F(AdmissionTest, OneTimeOutAmongSteadySlowAnswersSetsNoLimit) {
  Enter(3);
  End(2, Admission::kAnswered, kTimeout / 2);
  End(1, Admission::kTimedOut);
  EXPECT_EQ(Enter(100), 100);
}

// In a crowd that arrives at an idle service, even the first answer has queued.
TEST_F(AdmissionTest, OneSlowAnswerAmongManyTimeOutsHidesNoOverload) {
  Enter(200);
  End(200, Admission::kTimedOut);
  ASSERT_EQ(Enter(200), 100);
  End(1, Admission::kAnswered, kTimeout * 3 / 4);
  End(99, Admission::kTimedOut);
  EXPECT_EQ(Enter(200), 49);
}

TEST_F(AdmissionTest, OneSlowRequestOrAnErrorSetsNoLimit) {
  Enter(3);
  End(1, Admission::kFailed);
  End(1, Admission::kAnswered, absl::Milliseconds(1));
  End(1, Admission::kTimedOut);
  EXPECT_EQ(Enter(100), 100);
}

}  // namespace

}  // namespace admission_test
}  // namespace trivet

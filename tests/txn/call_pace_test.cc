// SPDX-License-Identifier: Apache-2.0
//
// When a front end asks a standby.

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/txn/calls/call_format.h"
#include "src/txn/calls/call_machine.h"
#include "trivet/host/monotonic_time.h"

namespace trivet::call_pace_test {
namespace {

using internal::CallMachine;

TEST(CallPaceTest, TheStandbyIsAskedOnlyOnceTheLeaderAnswersNoCall) {
  internal::KnownCandidates known = {{{"leader"}, {"standby"}}};
  const internal::RemoteCall call = {"bank", {}, {}, absl::Minutes(1)};
  MonotonicTime now;
  CallMachine waiting(call, &known, now, /*seed=*/1);
  ASSERT_TRUE(waiting.Advance(now).has_value());
  for (int second = 0; second < 10; ++second) {
    CallMachine other(call, &known, now, /*seed=*/2);
    ASSERT_TRUE(other.Advance(now).has_value());
    other.OnReply(0, internal::EncodeReply({internal::RemoteReply::kFailed,
                                            absl::AbortedError("no")}));
    now = now + absl::Seconds(1);
    EXPECT_FALSE(waiting.Advance(now).has_value());
  }
  EXPECT_EQ(waiting.Advance(now + absl::Seconds(1))
                .value_or(CallMachine::Copy())
                .candidate,
            1U);
}

}  // namespace
}  // namespace trivet::call_pace_test

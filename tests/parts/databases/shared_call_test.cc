// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/shared_call.h"

#include <atomic>
#include <future>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/countdown.h"
#include "tests/support/real_time.h"

namespace trivet {
namespace shared_call_test {
namespace {

TEST(SharedCallTest, ThreadsShareASlowCallAndItsResult) {
  constexpr int kThreads = 32;
  for (const absl::Status& result :
       {absl::OkStatus(), absl::UnavailableError("down")}) {
    internal::SharedCall shared;
    Countdown start(kThreads);
    std::atomic<int> calls{0};
    std::vector<std::future<absl::Status>> threads(kThreads);
    for (auto& thread : threads) {
      thread = std::async(std::launch::async, [&] {
        start.ArriveAndWait();
        return shared.Run([&] {
          ++calls;
          LetTimePass(absl::Milliseconds(100));  // The round trip.
          return result;
        });
      });
    }
    for (auto& thread : threads) EXPECT_EQ(thread.get(), result);
    EXPECT_LT(calls, kThreads);
  }
}

TEST(SharedCallTest, AnErrorFromBeforeTheCallDoesNotCount) {
  internal::SharedCall shared;
  std::future<absl::Status> later;
  const absl::Status first = shared.Run([&] {
    later = std::async(std::launch::async, [&] {
      return shared.Run([] { return absl::OkStatus(); });
    });
    LetTimePass(absl::Milliseconds(50));  // The round trip.
    return absl::FailedPreconditionError("no table");
  });
  EXPECT_FALSE(first.ok());
  EXPECT_EQ(later.get(), absl::OkStatus());
}

TEST(SharedCallTest, FromNowASuccessFromBeforeDoesNotCountEither) {
  internal::SharedCall shared;
  std::future<absl::Status> later;
  const absl::Status first = shared.RunFromNow([&] {
    later = std::async(std::launch::async, [&] {
      return shared.RunFromNow(
          [] { return absl::UnavailableError("no replica"); });
    });
    LetTimePass(absl::Milliseconds(50));  // The round trip.
    return absl::OkStatus();
  });
  EXPECT_EQ(first, absl::OkStatus());
  EXPECT_FALSE(later.get().ok());
}

}  // namespace
}  // namespace shared_call_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/internal/mutex.h"

#include <chrono>
#include <cstddef>
#include <memory>
#include <thread>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/notification.h"

namespace trivet {
namespace mutex_test {
namespace {

using internal::Mutex;
using internal::MutexLock;

template <typename Work>
void OnThreads(int count, const Work& work) {
  std::vector<std::thread> threads;
  threads.reserve(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) threads.emplace_back(work, i);
  for (std::thread& thread : threads) thread.join();
}

// No thread unlocks before its last turn, so each Await must wake the next.
TEST(MutexTest, AwaitWakesTheThreadWhoseConditionHolds) {
  constexpr int kThreads = 5;
  constexpr int kTurns = 500;
  Mutex mu;
  int turn = 0;
  OnThreads(kThreads, [&](int first) {
    const MutexLock lock(&mu);
    for (int mine = first; mine < kTurns; mine += kThreads) {
      mu.Await([&] { return turn == mine; });
      ++turn;
    }
  });
  EXPECT_EQ(turn, kTurns);
}

TEST(MutexTest, OneChangeWakesAllWaitersWhateverTheirTimeouts) {
  constexpr int kThreads = 8;
  Mutex mu;
  int arrived = 0;
  OnThreads(kThreads, [&](int i) {
    const MutexLock lock(&mu);
    ++arrived;
    EXPECT_TRUE(mu.AwaitWithTimeout(
        [&] { return arrived == kThreads; },
        i % 2 == 0 ? absl::InfiniteDuration() : absl::Hours(10'000'000)));
  });
}

TEST(MutexTest, WaitersThatTimeOutSwallowNoWakeUp) {
  constexpr int kItems = 300;
  Mutex mu;
  int offered = 0;
  int taken = 0;
  const auto has_item = [&] { return offered > taken; };
  OnThreads(4, [&](int role) {
    for (int i = 0; i < kItems; ++i) {
      const MutexLock lock(&mu);
      if (role == 0) {
        mu.Await([&] { return !has_item(); });
        ++offered;
      } else if (role == 1) {
        mu.Await(has_item);
        ++taken;
      } else {
        mu.AwaitWithTimeout(has_item, absl::Microseconds(i % 50));
      }
    }
  });
  EXPECT_EQ(taken, kItems);
}

TEST(MutexTest, ATimeoutNeverEndsEarly) {
  Mutex mu;
  const MutexLock lock(&mu);
  const auto never = [] { return false; };
  const auto start = std::chrono::steady_clock::now();
  EXPECT_FALSE(mu.AwaitWithTimeout(never, absl::Milliseconds(30)));
  EXPECT_GE(std::chrono::steady_clock::now() - start,
            std::chrono::milliseconds(30));
  EXPECT_FALSE(mu.AwaitWithTimeout(never, -absl::InfiniteDuration()));
  EXPECT_TRUE(mu.AwaitWithTimeout([] { return true; }, absl::ZeroDuration()));
}

TEST(NotificationTest, TheWaiterMayDestroyItAtOnce) {
  for (int i = 0; i < 200; ++i) {
    auto event = std::make_unique<internal::Notification>();
    EXPECT_FALSE(event->HasBeenNotified());
    std::thread notifier(&internal::Notification::Notify, event.get());
    event->WaitForNotification();
    event.reset();
    notifier.join();
  }
}

}  // namespace
}  // namespace mutex_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "src/io/batch_thread.h"

#include <pthread.h>
#include <signal.h>

#include <chrono>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/notification.h"

namespace trivet {
namespace internal {
namespace {

using Batches = std::vector<std::vector<int>>;

TEST(BatchThread, BatchesKeepTheOrderAndTheSizeLimit) {
  Batches batches;
  BatchThread<int> thread(/*batch_size_max=*/2);
  for (int item = 1; item <= 5; ++item) thread.Push(item);
  const absl::Status started = thread.Start(
      [&](const std::vector<int>* batch) { batches.push_back(*batch); });
  ASSERT_TRUE(started.ok());
  thread.Stop();
  EXPECT_EQ(batches, (Batches{{1, 2}, {3, 4}, {5}}));
}

TEST(BatchThread, APatientItemWaitsForAnUrgentOneOrForStop) {
  Batches batches;
  Notification handled;
  BatchThread<int> thread(10, /*patience=*/std::chrono::hours(1));
  const absl::Status started = thread.Start([&](const std::vector<int>* batch) {
    batches.push_back(*batch);
    if (batches.size() == 1) handled.Notify();
  });
  ASSERT_TRUE(started.ok());
  thread.Push(1, Haste::kPatient);
  thread.Push(2, Haste::kIndifferent);
  EXPECT_FALSE(handled.WaitForNotificationWithTimeout(absl::Milliseconds(20)));
  thread.Push(3);
  handled.WaitForNotification();
  thread.Push(4, Haste::kPatient);
  thread.Stop();
  EXPECT_EQ(batches, (Batches{{1, 2, 3}, {4}}));
}

TEST(BatchThread, APatientItemGoesAloneInTheEnd) {
  Notification handled;
  BatchThread<int> thread;
  ASSERT_TRUE(thread.Start([&](std::vector<int>*) { handled.Notify(); }).ok());
  thread.Push(1, Haste::kPatient);
  EXPECT_TRUE(handled.WaitForNotificationWithTimeout(absl::Minutes(1)));
}

TEST(BatchThread, StopHandlesWhatTheHandlerPushes) {
  int last = 0;
  BatchThread<int> thread;
  const absl::Status started = thread.Start([&](const std::vector<int>* batch) {
    last = batch->back();
    if (last < 100) thread.Push(last + 1);
  });
  ASSERT_TRUE(started.ok());
  thread.Push(1);
  thread.Stop();
  EXPECT_EQ(last, 100);
}

TEST(BatchThread, PushUnlessStoppingLetsStopEndAnEndlessChain) {
  Notification chained;
  BatchThread<int> thread;
  const absl::Status started = thread.Start([&](const std::vector<int>* batch) {
    if (batch->back() == 1 && !chained.HasBeenNotified()) chained.Notify();
    thread.PushUnlessStopping(1);
  });
  ASSERT_TRUE(started.ok());
  thread.Push(0);
  chained.WaitForNotification();
  thread.Stop();  // Would hang if the chain went on.
}

TEST(BatchThread, HandlerRunsWithSignalsBlocked) {
  bool is_current = false;
  bool blocks_sigterm = false;
  BatchThread<int> thread;
  const absl::Status started = thread.Start([&](std::vector<int>*) {
    sigset_t blocked;
    pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
    blocks_sigterm = sigismember(&blocked, SIGTERM) == 1;
    is_current = thread.IsCurrent();
  });
  ASSERT_TRUE(started.ok());
  EXPECT_FALSE(thread.IsCurrent());
  thread.Push(1);
  thread.Stop();
  EXPECT_TRUE(is_current);
  EXPECT_TRUE(blocks_sigterm);
}

}  // namespace
}  // namespace internal
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// Locks under SIGTERM and in its destructor, and what its counters show.

#include <atomic>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <ios>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "tests/support/switchable_backend.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/connection_log.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace shutdown_test {
namespace {

using ::testing::HasSubstr;

absl::Status SleepUntilStopped(const HeldLock& held) {
  EXPECT_FALSE(held.SleepFor(kPatience));
  return absl::OkStatus();
}

bool Has(const Locks& locks, uint64_t held, uint64_t waiting) {
  return Eventually([&] {
    const LockCounters counters = locks.client()->Counters();
    return counters.held() == held && counters.waiting() == waiting;
  });
}

std::atomic<Locks*> locks_to_stop{nullptr};

TEST(ShutdownTest, ASignalHandlerEndsAllWaitsAndStopsAllWork) {
  const auto locks = Locks::Open("memory:").value();
  const Lease kept = locks->Lock("kept", kPatience).value();
  const LockedWorker worker(locks.get(), "worked", SleepUntilStopped);
  const LockedWorker standby(locks.get(), "kept", SleepUntilStopped);
  auto pending = locks->client()->LockAsync("kept", absl::Hours(1), kFuture);
  absl::Status ran;
  absl::Status waited;
  std::thread runs(
      [&] { ran = locks->RunLocked("run", kPatience, SleepUntilStopped); });
  std::thread waits(
      [&] { waited = locks->Lock("kept", absl::Hours(1)).status(); });
  EXPECT_TRUE(Has(*locks, 3, 3));
  EXPECT_FALSE(locks->StopRequested());

  locks_to_stop = locks.get();
  // NOLINTNEXTLINE(bugprone-signal-handler): RequestStop is async-signal-safe.
  const auto before =
      std::signal(SIGTERM, [](int) { locks_to_stop.load()->RequestStop(); });
  std::raise(SIGTERM);
  std::signal(SIGTERM, before);

  EXPECT_TRUE(locks->StopRequested());
  EXPECT_TRUE(absl::IsCancelled(locks->TryLock("free").status()));
  runs.join();
  waits.join();
  EXPECT_TRUE(absl::IsCancelled(waited));
  EXPECT_TRUE(absl::IsCancelled(pending.get().status()));
  // The grant may be counted just before the work starts, which then stops too.
  EXPECT_TRUE(absl::IsAborted(ran));
  EXPECT_THAT(ran.ToString(), HasSubstr("shutting down"));
  EXPECT_TRUE(Eventually([&] {
    return absl::IsCancelled(worker.status()) &&
           absl::IsCancelled(standby.status());
  }));
  EXPECT_TRUE(Has(*locks, 1, 0));
  EXPECT_EQ(locks->client()->Counters().losses, 0U);
  EXPECT_EQ(kept.CheckHeld(), absl::OkStatus());
}

TEST(ShutdownTest, TheDestructorWaitsForThreadsThatWaitOrWork) {
  for (int round = 0; round < 5; ++round) {
    auto locks = Locks::Open("memory:").value();
    std::atomic<int> cancelled{0};
    std::vector<std::thread> threads(6);
    for (std::thread& thread : threads) {
      thread = std::thread([&cancelled, shared = locks.get()] {
        const absl::Status ran =
            shared->RunLocked("job", kPatience, SleepUntilStopped);
        if (absl::IsCancelled(ran)) ++cancelled;
      });
    }
    EXPECT_TRUE(Has(*locks, 1, 5));
    locks.reset();
    for (std::thread& thread : threads) thread.join();
    EXPECT_EQ(cancelled, 5);
  }
}

// In each round, the release races with the thread that RequestStop wakes.
TEST(ShutdownTest, WorkThatEndsAfterTheRequestPassesItsLockToNoWaiter) {
  for (int round = 0; round < 200; ++round) {
    const auto locks = Locks::Open("memory:").value();
    std::future<absl::StatusOr<Lease>> waiter;
    const absl::Status ran =
        locks->RunLocked("job", kPatience, [&](const HeldLock& held) {
          waiter = locks->client()->LockAsync("job", kPatience, kFuture);
          locks->RequestStop();
          return held.Finished(absl::OkStatus());
        });
    ASSERT_EQ(ran, absl::OkStatus());
    ASSERT_TRUE(absl::IsCancelled(waiter.get().status())) << "round " << round;
  }
}

std::set<std::string> Threads() {
  std::set<std::string> threads;
  for (const auto& entry :
       std::filesystem::directory_iterator("/proc/self/task"))
    threads.insert(entry.path());
  return threads;
}

bool BlocksSigterm(const std::string& thread) {
  std::ifstream status(thread + "/status");
  for (std::string word; status >> word && word != "SigBlk:";) {
  }
  uint64_t mask = 0;
  status >> std::hex >> mask;
  return (mask >> (SIGTERM - 1) & 1) != 0;
}

TEST(ShutdownTest, EveryThreadBlocksSignals) {
  const std::set<std::string> before = Threads();
  const auto locks = Locks::Open("memory:").value();
  Event works;
  const LockedWorker worker(locks.get(), "job", [&](const HeldLock& held) {
    works.Notify();
    return SleepUntilStopped(held);
  });
  ASSERT_TRUE(works.Wait());
  int started = 0;
  for (const std::string& thread : Threads()) {
    if (before.count(thread) > 0) continue;
    ++started;
    EXPECT_TRUE(BlocksSigterm(thread)) << thread;
  }
  EXPECT_GE(started, 5);
}

TEST(LockAlertsTest, WorkThatWasStoppedForFailedRenewalsIsALoss) {
  const auto executor = ThreadExecutor::Create().value();
  auto backend = std::make_unique<SwitchableBackend>(executor.get());
  backend->renewals = SwitchableBackend::Renewals::kFail;
  LocksOptions options;
  options.client.lease.ttl = absl::Milliseconds(600);
  const auto locks = Locks::Open(std::move(backend), options).value();
  const absl::Status ran =
      locks->RunLocked("job", kPatience, [](const HeldLock& held) {
        held.SleepFor(kPatience);
        return absl::CancelledError("the work's own error");
      });
  EXPECT_TRUE(absl::IsCancelled(ran));
  EXPECT_EQ(locks->client()->Counters().losses, 1U);
  EXPECT_EQ(locks->client()->Counters().releases, 0U);
}

TEST(LockAlertsTest, ALogIsNeverIgnoredSilently) {
  const auto executor = ThreadExecutor::Create().value();
  LocksOptions options;
  options.log = [](const ConnectionEvent&) {};
  EXPECT_THAT(
      Locks::Open(std::make_unique<MemoryLockBackend>(executor.get()), options)
          .status()
          .ToString(),
      HasSubstr("set log in the backend's options"));
}

}  // namespace
}  // namespace shutdown_test
}  // namespace trivet

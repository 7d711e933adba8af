// SPDX-License-Identifier: Apache-2.0
//
// LockClient on real threads: blocking forms, and the races of its end. What is
// deterministic is in the other files; this is for the sanitizers too.

#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/leader_election.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace {

constexpr absl::Duration kLong = absl::Minutes(10);

class LockClientThreadTest : public ::testing::Test {
 protected:
  std::unique_ptr<LockClient> MakeClient() {
    auto client = LockClient::Create(executor_.get(), &memory_, "tests", {});
    EXPECT_TRUE(client.ok()) << client.status();
    return *std::move(client);
  }

  static std::unique_ptr<ThreadExecutor> MakeExecutor() {
    ThreadExecutorOptions options;
    options.threads = 4;
    auto executor = ThreadExecutor::Create(options);
    EXPECT_TRUE(executor.ok()) << executor.status();
    return *std::move(executor);
  }

  template <typename Work>
  static void OnThreads(int count, Work work) {
    std::vector<std::thread> threads;
    threads.reserve(static_cast<size_t>(count));
    for (int i = 0; i < count; ++i) threads.emplace_back(work, i);
    for (std::thread& thread : threads) thread.join();
  }

  const std::unique_ptr<ThreadExecutor> executor_ = MakeExecutor();
  MemoryLockBackend memory_{executor_.get()};
};

TEST_F(LockClientThreadTest, BlockingFormsExcludeEachOther) {
  const auto client = MakeClient();
  FencingGate gate;  // Thread-compatible: only the lock protects it.
  std::atomic<int> inside{0};
  OnThreads(4, [&](int) {
    for (int i = 0; i < 100; ++i) {
      absl::StatusOr<Lease> lease = client->Lock("jobs", kLong);
      ASSERT_TRUE(lease.ok()) << lease.status();
      EXPECT_EQ(inside.fetch_add(1), 0);
      EXPECT_TRUE(lease->CheckHeld().ok());
      EXPECT_TRUE(gate.Admit(lease->fencing_token()).ok());
      inside.fetch_sub(1);
      if (i % 2 == 0) {
        EXPECT_TRUE(lease->Release().ok());
      }
    }
  });
  EXPECT_EQ(gate.highest()->value, 400);
}

TEST_F(LockClientThreadTest, BlockingTryLockAnswers) {
  const auto client = MakeClient();
  absl::StatusOr<std::optional<Lease>> first = client->TryLock("jobs");
  ASSERT_TRUE(first.ok() && first->has_value());
  absl::StatusOr<std::optional<Lease>> second = client->TryLock("jobs");
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_FALSE(second->has_value());
}

// Tells when somebody has begun to wait.
class WatchedBackend final : public MemoryLockBackend {
 public:
  using MemoryLockBackend::MemoryLockBackend;
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override {
    MemoryLockBackend::AwaitRelease(key, std::move(done));
    waits.Notify();
  }
  Event waits;
};

TEST_F(LockClientThreadTest, ABlockedLockIsCancelledWithItsClient) {
  WatchedBackend backend(executor_.get());
  auto holder = *LockClient::Create(executor_.get(), &backend, "a", {});
  auto client = *LockClient::Create(executor_.get(), &backend, "b", {});
  const Lease held = *holder->Lock("jobs", kLong);
  std::thread waiter([&waiting_client = *client] {
    const auto lease = waiting_client.Lock("jobs", kLong);
    EXPECT_TRUE(absl::IsCancelled(lease.status())) << lease.status();
  });
  backend.waits.Wait();
  client.reset();
  waiter.join();
}

TEST_F(LockClientThreadTest, EachIsCalledBackOnceAndOneAtATimeInAnyRace) {
  for (int round = 0; round < 50; ++round) {
    auto client = MakeClient();
    std::atomic<int> inside{0};
    std::atomic<int> called{0};
    constexpr int kPerThread = 40;
    OnThreads(3, [&](int thread) {
      for (int i = 0; i < kPerThread; ++i) {
        LockClient::Waiting waiting = client->LockAsync(
            "lock " + std::to_string(i % 3), kLong,
            [&](absl::StatusOr<Lease> lease) {
              EXPECT_EQ(inside.fetch_add(1), 0);
              if (lease.ok()) {
                EXPECT_TRUE(lease->CheckHeld().ok());
              } else {
                EXPECT_TRUE(absl::IsCancelled(lease.status()));
              }
              inside.fetch_sub(1);
              called.fetch_add(1);
            });
        if (i % 4 == thread) waiting.Cancel();
      }
    });
    client.reset();  // While callbacks run and waiters wait.
    EXPECT_EQ(called.load(), 3 * kPerThread);
  }
}

TEST_F(LockClientThreadTest, IsDestroyedInsideItsOwnCallbackInAnyRace) {
  for (int round = 0; round < 200; ++round) {
    auto client = MakeClient();
    std::atomic<int> called{0};
    Event gone;
    LockClient* const raw = client.get();
    for (int i = 0; i < 5; ++i) {
      raw->LockAsync("lock " + std::to_string(i), kLong,
                     [&called](const absl::StatusOr<Lease>&) { ++called; });
    }
    raw->LockAsync("last", kLong, [&](absl::StatusOr<Lease> lease) {
      ASSERT_TRUE(lease.ok()) << lease.status();
      lease = absl::UnknownError("given back");
      client.reset();
      gone.Notify();
    });
    ASSERT_TRUE(gone.Wait());
    EXPECT_EQ(called.load(), 5);
  }
}

TEST_F(LockClientThreadTest, ALeaseIsReleasedAndCheckedFromAnyThread) {
  const auto client = MakeClient();
  for (int round = 0; round < 100; ++round) {
    Lease lease = *client->Lock("jobs", kLong);
    std::atomic<int> released{0};
    OnThreads(3, [&](int thread) {
      if (thread == 0) {
        EXPECT_TRUE(lease.Release().ok());
        ++released;
      } else if (thread == 1) {
        lease.ReleaseAsync(
            [](const absl::Status& status) { EXPECT_TRUE(status.ok()); });
        ++released;
      } else {
        for (int i = 0; i < 20; ++i) (void)lease.CheckHeld();
        lease.OnLost([](const absl::Status&) { ADD_FAILURE(); });
      }
    });
    EXPECT_EQ(released.load(), 2);
    EXPECT_FALSE(lease.CheckHeld().ok());
  }
}

// --- LeaseSet ----------------------------------------------------------------

TEST_F(LockClientThreadTest, SetsOfLocksExcludeEachOther) {
  const auto client = MakeClient();
  const std::vector<std::string> names = {"a", "b", "c"};
  std::vector<std::atomic<int>> inside(names.size());
  OnThreads(3, [&](int thread) {
    const auto one = static_cast<size_t>(thread);
    const size_t other = (one + 1) % names.size();
    for (int i = 0; i < 100; ++i) {
      absl::StatusOr<LeaseSet> set =
          LockAll(client.get(), {names[one], names[other]}, kLong);
      ASSERT_TRUE(set.ok()) << set.status();
      EXPECT_EQ(inside[one].fetch_add(1) + inside[other].fetch_add(1), 0);
      inside[one].fetch_sub(1);
      inside[other].fetch_sub(1);
      EXPECT_TRUE(set->Release().ok());
    }
  });
}

// Will not release "b", and answers of "a" after that.
class StubbornBackend final : public MemoryLockBackend {
 public:
  using MemoryLockBackend::MemoryLockBackend;
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    if (key.lock == "a") {
      first_ = std::move(done);
      return;
    }
    std::move(done)(absl::PermissionDeniedError("it stays"));
    MemoryLockBackend::Release(key, deadline, std::exchange(first_, nullptr));
  }

 private:
  Done<bool> first_;
};

TEST_F(LockClientThreadTest, ReleasingASetTellsWhatFailedFirst) {
  StubbornBackend backend(executor_.get());
  const auto client =
      *LockClient::Create(executor_.get(), &backend, "tests", {});
  LeaseSet set = *LockAll(client.get(), {"a", "b"}, kLong);
  EXPECT_TRUE(absl::IsPermissionDenied(set.Release()));
}

// --- LeaderElection ----------------------------------------------------------

// Is told nothing once it has resigned.
class Candidate final : public LeaderEvents {
 public:
  Candidate(LockClient* client, std::atomic<int>* leaders)
      : leaders_(*leaders), election_(client, "role", this) {}

  void CampaignAndResign(bool wait) {
    resigned_ = false;
    election_.Campaign();
    if (wait) {
      elected_.WaitFor([this] { return leads_; });
      EXPECT_TRUE(election_.CheckLeading().ok());
      EXPECT_EQ(leaders_.fetch_add(1), 0);
      leaders_.fetch_sub(1);
    }
    EXPECT_TRUE(election_.Resign().ok());
    resigned_ = true;
    elected_.Update([this] { leads_ = false; });
  }

  void OnElected(FencingToken) override {
    EXPECT_FALSE(resigned_);
    elected_.Update([this] { leads_ = true; });
    EXPECT_FALSE(resigned_);
  }
  void OnDeposed(absl::Status why) override { ADD_FAILURE() << why; }
  void OnCampaignFailed(absl::Status why) override { ADD_FAILURE() << why; }

 private:
  std::atomic<int>& leaders_;
  std::atomic<bool> resigned_{true};
  SharedState elected_;
  bool leads_ = false;
  LeaderElection election_;
};

TEST_F(LockClientThreadTest, OneLeadsAndWhoHasResignedIsToldNothing) {
  const auto client = MakeClient();
  std::atomic<int> leaders{0};
  OnThreads(3, [&](int thread) {
    for (int round = 0; round < 10; ++round) {
      Candidate candidate(client.get(), &leaders);
      for (int i = 0; i < 20; ++i) {
        candidate.CampaignAndResign((i + thread) % 3 != 0);
      }
    }
  });
}

// Another thread is in the callback when the process is forked.
TEST_F(LockClientThreadTest, L8_AForkedChildMayDestroyAnObserver) {
  Event told;
  Event go_on;
  LeaderObserver* observer =
      new LeaderObserver(executor_.get(), &memory_, "role", kLong,
                         [&](const LeaderObserver::Leader&) {
                           told.Notify();
                           go_on.Wait();
                         });
  told.Wait();
  EXPECT_TRUE(InChild([&] {
#if !defined(_WIN32)
    alarm(10);  // Rather than for ever.
#endif
    delete observer;
    return true;
  }));
  go_on.Notify();
  delete observer;
}

TEST_F(LockClientThreadTest, ABlockingCallOnAnExecutorThreadFails) {
  const auto client = MakeClient();
  Awaiter<absl::Status> tried;
  executor_->Post([&, done = tried.Done()]() mutable {
    std::move(done)(client->TryLock("jobs").status());
  });
  const absl::Status error = tried.Wait();
  EXPECT_TRUE(absl::IsInvalidArgument(error)) << error;
  EXPECT_NE(error.ToString().find("Async form"), std::string::npos);
  EXPECT_EQ(client->Counters().waits, 0U);
}

}  // namespace
}  // namespace trivet

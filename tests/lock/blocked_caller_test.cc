// SPDX-License-Identifier: Apache-2.0
//
// A blocked caller is woken by the thread that delivers the store's reply.

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"

namespace trivet::blocked_caller_test {
namespace {

constexpr absl::Duration kLong = absl::Minutes(10);

// Counts the tasks that are no timers.
struct CountingExecutor final : Executor {
  MonotonicTime Now() const override { return threads->Now(); }
  void Post(Task task) override {
    ++posts;
    threads->Post(std::move(task));
  }
  void PostAt(MonotonicTime when, Task task) override {
    threads->PostAt(when, std::move(task));
  }
  bool MayBlock() const override { return threads->MayBlock(); }

  std::atomic<int> posts{0};
  const std::unique_ptr<Executor> threads = ThreadExecutor::Create().value();
};

// Answers on a thread of its own, as the adapters for real stores do.
class ThreadedBackend final : public LockBackendWrapper {
 public:
  using LockBackendWrapper::LockBackendWrapper;

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    target()->Acquire(key, ttl, deadline, OnOwnThread(std::move(done)));
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    target()->Release(key, deadline, OnOwnThread(std::move(done)));
  }

 private:
  template <typename Callback>
  Callback OnOwnThread(Callback done) {
    return [this, done = std::move(done)](auto reply) mutable {
      thread_->Post([reply, done = std::move(done)]() mutable {
        std::move(done)(std::move(reply));
      });
    };
  }

  const std::unique_ptr<Executor> thread_ = ThreadExecutor::Create({1}).value();
};

struct BlockedCallerTest : ::testing::Test {
  std::unique_ptr<LockClient> MakeClient(LockClientOptions options = {}) {
    return LockClient::Create(&executor, &store, "me", options).value();
  }

  CountingExecutor executor;
  MemoryLockBackend memory{executor.threads.get()};
  ThreadedBackend store{&memory};
};

TEST_F(BlockedCallerTest, NoBlockingCallNeedsATaskOfTheExecutor) {
  const auto client = MakeClient();
  Lease plain = client->Lock("plain", kLong).value();
  EXPECT_FALSE(client->TryLock("plain").value().has_value());
  EXPECT_EQ(plain.Release(), absl::OkStatus());
  EXPECT_EQ(plain.Release(), absl::OkStatus());
  EXPECT_TRUE(client->TryLock("tried").value().has_value());
  EXPECT_TRUE(client->LockShared("gpu#shared", kLong, 2).ok());
  EXPECT_TRUE(client->Lock("gpu#shared", kLong).ok());
  EXPECT_EQ(LockAll(client.get(), {"a", "b"}, kLong).value().Release(),
            absl::OkStatus());
  EXPECT_TRUE(absl::IsInvalidArgument(client->Lock("", kLong).status()));
  auto job = client->LockOncePer("daily", absl::Hours(24), kLong).value();
  EXPECT_TRUE(job.has_value() && job->MarkDone().ok());
  job = client->LockAtMostEvery("hourly", absl::Hours(1), kLong).value();
  EXPECT_TRUE(job.has_value() && job->MarkFailed("no luck").ok());
  EXPECT_EQ(executor.posts, 0);
}

TEST_F(BlockedCallerTest, EarlierCallbacksHaveRunWhenABlockingCallReturns) {
  const auto client = MakeClient();
  int called = 0;  // Only the order of the callbacks protects it.
  for (int round = 1; round <= 500; ++round) {
    Lease lease = client->Lock("job", kLong).value();
    lease.ReleaseAsync([&](const absl::Status& /*status*/) {
      EXPECT_FALSE(executor.MayBlock());  // It runs on the executor.
      ++called;
    });
    ASSERT_EQ(lease.Release(), absl::OkStatus());
    ASSERT_EQ(called, round);
  }
}

TEST_F(BlockedCallerTest, AnObserverHasSeenTheGrantWhenLockReturns) {
  struct : LockObserver {
    void OnGrant(std::string_view /*lock*/, FencingToken /*token*/,
                 absl::Duration /*waited*/) override {
      ++grants;
    }
    int grants = 0;
  } observer;
  LockClientOptions options;
  options.observer = &observer;
  const auto client = MakeClient(options);
  for (int round = 1; round <= 500; ++round) {
    ASSERT_TRUE(client->Lock("job", kLong).ok());
    ASSERT_EQ(observer.grants, round);
  }
}

// The store's thread may still be inside the client when its caller wakes up.
TEST_F(BlockedCallerTest, AWokenCallerMayDestroyItsClientAtOnce) {
  for (int round = 0; round < 500; ++round) {
    const auto client = MakeClient();
    Lease lease = client->Lock(absl::StrCat(round), kLong).value();
    if (round % 2 == 0) {
      EXPECT_EQ(lease.Release(), absl::OkStatus());
    }
  }
}

// Blocked callers and callbacks share a lock, so its contender changes hands.
void TakeTurns(LockClient* client, const std::string& lock,
               std::atomic<int>* open_calls) {
  for (int i = 0; i < 10; ++i) {
    ++*open_calls;
    client->LockAsync(lock, kLong, [=](const absl::StatusOr<Lease>& /*lease*/) {
      --*open_calls;
    });
    EXPECT_EQ(client->Lock(lock, kLong).value().Release(), absl::OkStatus());
    EXPECT_TRUE(LockAll(client, {lock, lock + " too"}, kLong).ok());
    EXPECT_TRUE(client->TryLock(lock).ok());
  }
}

TEST_F(BlockedCallerTest, EachCallEndsOnceInAnyRace) {
  for (int round = 0; round < 30; ++round) {
    auto client = MakeClient();
    std::atomic<int> open_calls{0};
    std::vector<std::thread> threads(4);
    for (std::thread& thread : threads)
      thread = std::thread(TakeTurns, client.get(), absl::StrCat(round),
                           &open_calls);
    for (std::thread& thread : threads) thread.join();
    client.reset();
    EXPECT_EQ(open_calls, 0);
  }
}

TEST_F(BlockedCallerTest, AReleaseEndsIfAnotherThreadDestroysTheClient) {
  for (int round = 0; round < 300; ++round) {
    auto client = MakeClient();
    Lease lease = client->Lock(absl::StrCat(round), kLong).value();
    std::thread destroyer([&] {
      while (lease.CheckHeld().ok()) std::this_thread::yield();
      client.reset();
    });
    const absl::Status released = lease.Release();
    EXPECT_TRUE(released.ok() || absl::IsCancelled(released)) << released;
    destroyer.join();
  }
}

}  // namespace
}  // namespace trivet::blocked_caller_test

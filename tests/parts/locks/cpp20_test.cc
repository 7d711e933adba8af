// SPDX-License-Identifier: Apache-2.0
//
// Coroutines and stop tokens. This is the only program built as C++20.

#include <coroutine>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/host/completion.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/locks/stop_token.h"

namespace trivet {
namespace cpp20_test {
namespace {

// The simplest coroutine type: it starts at once and cannot be awaited.
struct Task {
  struct Promise {
    Task get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { ADD_FAILURE() << "exception"; }
  };
  using promise_type = Promise;
};

Task WithLock(const Locks* opened, std::stop_token stop,
              std::function<void(absl::Status)> use) {
  const Locks& locks = *opened;
  // [await]
  const Cancellable resume(Await(locks.executor()), stop);
  const absl::StatusOr<Lease> granted =
      co_await locks.client()->LockAsync("report", absl::Minutes(5), resume);
  // [/await]
  use(granted.status());
}

Task LockAndRelease(Locks* locks, std::function<void(absl::Status)> done) {
  const Await resume(locks->executor());
  const std::vector<std::string> names = {"a", "b"};
  auto both = co_await LockAllAsync(locks->client(), names, kPatience, resume);
  const auto again = co_await locks->client()->TryLockAsync("a", resume);
  EXPECT_EQ(again.value(), std::nullopt);
  done(co_await both.value().ReleaseAsync(resume));
}

Task ShareAndRunOnce(Locks* locks, std::function<void(absl::Status)> done) {
  const Await resume(locks->executor());
  LockClient& client = *locks->client();
  const auto permit =
      co_await client.LockSharedAsync("gpu#shared", kPatience, resume, 1);
  EXPECT_EQ(permit.value().slot(), 0);
  const OnceOptions options = {/*until_success=*/true};
  auto taken = co_await client.LockOncePerAsync("job", absl::Hours(1),
                                                kPatience, resume, options);
  if (std::optional<Lease>& lease = taken.value())
    done(co_await lease->MarkDoneAsync(resume));
}

struct Cpp20Test : ::testing::Test {
  Event proceed;
  Awaiter<absl::Status> result;
  std::unique_ptr<Locks> locks = Locks::Open("memory:").value();
};

TEST_F(Cpp20Test, ACoroutineLocksAndReleases) {
  LockAndRelease(locks.get(), result.Done());
  EXPECT_EQ(result.Wait(), absl::OkStatus());
}

TEST_F(Cpp20Test, ACoroutineSharesAndRunsOnce) {
  ShareAndRunOnce(locks.get(), result.Done());
  EXPECT_EQ(result.Wait(), absl::OkStatus());
}

TEST_F(Cpp20Test, ABusyCoroutineDelaysNoOtherLock) {
  WithLock(locks.get(), {}, [this](const absl::Status& status) {
    result.Done()(status);
    proceed.Wait();
  });
  EXPECT_EQ(result.Wait(), absl::OkStatus());
  EXPECT_TRUE(locks->Lock("other", kPatience).ok());
  proceed.Notify();
  EXPECT_TRUE(locks->Lock("report", kPatience).ok());
}

TEST_F(Cpp20Test, AStopTokenEndsAWait) {
  const Lease lease = locks->Lock("report", kPatience).value();
  std::stop_source source;  // NOLINT(misc-const-correctness): per the standard.
  WithLock(locks.get(), source.get_token(), result.Done());
  EXPECT_FALSE(result.IsReady());
  source.request_stop();
  EXPECT_TRUE(absl::IsCancelled(result.Wait()));
  auto late = locks->client()->LockAsync(
      "report", kPatience, Cancellable(kFuture, source.get_token()));
  EXPECT_TRUE(absl::IsCancelled(late.get().status()));
}

TEST_F(Cpp20Test, WorkGetsAStopToken) {
  const LockedWorker worker(locks.get(), "job", [this](const HeldLock& held) {
    const std::stop_token stop = StopTokenOf(held);
    const std::stop_callback wake(stop, [this] { proceed.Notify(); });
    EXPECT_FALSE(stop.stop_requested());
    result.Done()(held.CheckHeld());
    EXPECT_TRUE(proceed.Wait());
    return absl::OkStatus();
  });
  EXPECT_EQ(result.Wait(), absl::OkStatus());
}

}  // namespace
}  // namespace cpp20_test
}  // namespace trivet

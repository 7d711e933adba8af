// SPDX-License-Identifier: Apache-2.0
//
// What a process leaves in the store when it exits during a request.

#include "src/facades/locks/draining_backend.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace draining_backend_test {
namespace {

// Answers an Acquire only when the test says so.
struct SlowBackend final : LockBackend {
  LockBackendTraits Traits() const override { return traits; }
  void Acquire(const LeaseKey&, absl::Duration, MonotonicTime,
               Done<std::optional<LeaseGrant>> done) override {
    answer = std::move(done);
  }
  void Renew(const LeaseKey&, absl::Duration, MonotonicTime,
             Done<std::optional<LeaseGrant>> done) override {
    std::move(done)(std::nullopt);
  }
  void Release(const LeaseKey&, MonotonicTime, Done<bool> done) override {
    if (++releases <= failures)
      return std::move(done)(absl::UnavailableError("another master"));
    is_held = false;
    std::move(done)(true);
  }
  void Grant() {
    is_held = true;
    std::move(answer)(LeaseGrant());
  }

  Done<std::optional<LeaseGrant>> answer;
  LockBackendTraits traits;
  bool is_held = false;
  uint64_t releases = 0;
  uint64_t failures = 0;
};

TEST(DrainingBackendTest, ReleasesAGrantThatTheLastReleaseHasOvertaken) {
  const auto executor = ThreadExecutor::Create().value();
  internal::DrainingBackend backend(std::make_unique<SlowBackend>(),
                                    executor.get(), nullptr);
  auto& store = static_cast<SlowBackend&>(*backend.inner());
  const LeaseKey key = {"lock", "lease", "owner"};
  backend.Acquire(key, absl::Seconds(1), {}, [](const auto&) {});
  store.Grant();
  EXPECT_TRUE(store.is_held);
  backend.Acquire(key, absl::Seconds(1), {}, [](const auto&) {});
  backend.Close();
  backend.Release(key, {}, [](const auto&) {});
  store.Grant();
  EXPECT_FALSE(store.is_held);
}

std::string LogAfterFailedReleases(uint64_t failures) {
  std::string lines;
  const EventLog log([&](const LogEvent& event) { lines += event.ToString(); });
  const auto executor = ThreadExecutor::Create().value();
  {
    internal::DrainingBackend backend(std::make_unique<SlowBackend>(),
                                      executor.get(), &log);
    auto& store = static_cast<SlowBackend&>(*backend.inner());
    store.failures = failures;
    const LeaseKey key = {"job", "lease", "owner"};
    backend.Acquire(key, absl::Seconds(1), {}, [](const auto&) {});
    store.Grant();
    backend.Close();
    backend.Release(key, {}, [](const auto&) {});
  }
  return lines;
}

TEST(DrainingBackendTest, RepeatsALastReleaseAndWarnsIfItKeepsFailing) {
  EXPECT_EQ(LogAfterFailedReleases(1), "");
  EXPECT_EQ(LogAfterFailedReleases(4), "") << "as during a restart";
  EXPECT_THAT(LogAfterFailedReleases(1000),
              ::testing::ContainsRegex("not_released.*job.*another master"));
}

TEST(DrainingBackendTest, APlaceInAQueueCountsAsALock) {
  const auto executor = ThreadExecutor::Create().value();
  for (const auto& [has_queue, failures] :
       {std::pair(false, 1000U), {true, 1U}, {true, 1000U}}) {
    int warnings = 0;
    const EventLog log([&](const LogEvent&) { ++warnings; });
    {
      auto owned = std::make_unique<SlowBackend>();
      SlowBackend& store = *owned;
      store.traits.fair = has_queue;
      store.failures = failures;
      internal::DrainingBackend backend(std::move(owned), executor.get(), &log);
      const LeaseKey key = {"job", "lease", "owner"};
      backend.Acquire(key, absl::Seconds(1), {}, [](const auto&) {});
      std::move(store.answer)(std::nullopt);
      backend.Release(key, {}, [](const auto&) {});
      backend.Close();
    }
    EXPECT_EQ(warnings, has_queue && failures > 1 ? 1 : 0);
  }
}

}  // namespace
}  // namespace draining_backend_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// What a process leaves in the store when it exits during a request.

#include "src/lock/last_releases.h"

#include <atomic>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet::last_releases_test {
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
    if (answer != nullptr) Answer(/*grants=*/true);
  }

  void Answer(bool grants) {
    is_held = true;
    std::optional<LeaseGrant> grant;
    if (grants) grant = LeaseGrant{{0, 1}, absl::Hours(1)};
    std::exchange(answer, nullptr)(grant);
  }

  Done<std::optional<LeaseGrant>> answer;
  LockBackendTraits traits;
  std::atomic<bool> is_held{false};
  std::atomic<int> releases{0};
  int failures = 0;
};

// Asks for a lock, lets `store` answer unless `grants` is missing, and exits.
std::string LogOfExit(SlowBackend* store, std::optional<bool> grants) {
  std::string lines;
  const EventLog log([&](const LogEvent& event) { lines += event.ToString(); });
  const auto executor = ThreadExecutor::Create().value();
  LockClientOptions options;
  options.lease.ttl = absl::Hours(1);
  options.lease.request_timeout = options.lease.retry_min =
      options.lease.retry_max = absl::Minutes(10);
  const auto client =
      LockClient::Create(executor.get(), store, "me", options).value();
  Awaiter<absl::StatusOr<Lease>> lease;
  client->LockAsync("job", absl::Hours(1), lease.Done());
  if (grants.has_value()) store->Answer(*grants);
  internal::LastReleases::Finish(client.get(), &log);
  return lines;
}

TEST(LastReleasesTest, ReleasesAGrantThatTheLastReleaseHasOvertaken) {
  SlowBackend store;
  EXPECT_EQ(LogOfExit(&store, std::nullopt), "");
  EXPECT_EQ(store.releases, 2);
  EXPECT_FALSE(store.is_held);
}

std::string LogAfterFailedReleases(int failures, bool grants,
                                   bool has_queue = false) {
  SlowBackend store;
  store.failures = failures;
  store.traits.fair = has_queue;
  return LogOfExit(&store, grants);
}

TEST(LastReleasesTest, RepeatsALastReleaseAndWarnsIfItKeepsFailing) {
  EXPECT_EQ(LogAfterFailedReleases(1, /*grants=*/true), "");
  EXPECT_EQ(LogAfterFailedReleases(4, /*grants=*/true), "")
      << "as during a restart";
  EXPECT_THAT(LogAfterFailedReleases(1000, /*grants=*/true),
              ::testing::ContainsRegex("not_released.*job.*another master"));
}

TEST(LastReleasesTest, APlaceInAQueueCountsAsALock) {
  EXPECT_EQ(LogAfterFailedReleases(1000, /*grants=*/false), "");
  EXPECT_EQ(LogAfterFailedReleases(1, /*grants=*/false, /*has_queue=*/true),
            "");
  EXPECT_NE(LogAfterFailedReleases(1000, /*grants=*/false, /*has_queue=*/true),
            "");
}

}  // namespace
}  // namespace trivet::last_releases_test

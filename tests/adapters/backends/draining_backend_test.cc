// SPDX-License-Identifier: Apache-2.0
//
// What a process leaves in the store when it exits during a request.

#include "src/facades/locks/draining_backend.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace draining_backend_test {
namespace {

// Answers an Acquire only when the test says so.
struct SlowBackend final : LockBackend {
  LockBackendTraits Traits() const override { return {}; }
  void Acquire(const LeaseKey&, absl::Duration, MonotonicTime,
               Done<std::optional<LeaseGrant>> done) override {
    answer = std::move(done);
  }
  void Renew(const LeaseKey&, absl::Duration, MonotonicTime,
             Done<std::optional<LeaseGrant>> done) override {
    std::move(done)(std::nullopt);
  }
  void Release(const LeaseKey&, MonotonicTime, Done<bool> done) override {
    is_held = false;
    std::move(done)(true);
  }
  void Grant() {
    is_held = true;
    std::move(answer)(LeaseGrant());
  }

  Done<std::optional<LeaseGrant>> answer;
  bool is_held = false;
};

TEST(DrainingBackendTest, ReleasesAGrantThatTheLastReleaseHasOvertaken) {
  internal::DrainingBackend backend(std::make_unique<SlowBackend>());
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

}  // namespace
}  // namespace draining_backend_test
}  // namespace trivet

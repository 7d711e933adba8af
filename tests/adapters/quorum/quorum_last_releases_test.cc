// SPDX-License-Identifier: Apache-2.0
//
// Whether a quorum's destructor waits for the releases of a destroyed client.

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/manual_executor.h"
#include "trivet/adapters/quorum/quorum_lock_backend.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace quorum_last_releases_test {
namespace {

// Grants at once, and leaves the answer to a release to the test.
struct Member final : LockBackend {
  LockBackendTraits Traits() const override { return {}; }
  uint64_t Progress() const override { return progress; }
  void Acquire(const LeaseKey&, absl::Duration ttl, MonotonicTime,
               Done<std::optional<LeaseGrant>> done) override {
    std::move(done)(LeaseGrant{{0, 1}, ttl});
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    Acquire(key, ttl, deadline, std::move(done));
  }
  void Release(const LeaseKey&, MonotonicTime, Done<bool> done) override {
    release = std::move(done);
  }

  uint64_t progress = 0;
  Done<bool> release;
};

struct QuorumLastReleasesTest : ::testing::Test {
  void DestroyAClientThatHoldsALock() {
    LockClientOptions options;
    options.lease.ttl = absl::Hours(24);
    options.lease.request_timeout = absl::Hours(1);
    options.require_fence = FenceStrength::kNone;
    const auto client =
        LockClient::Create(&executor, quorum.get(), "me", options).value();
    client->LockAsync("job", absl::Hours(1), [this](absl::StatusOr<Lease> got) {
      lease.emplace(std::move(got).value());
    });
    executor.RunUntilIdle();
    ASSERT_TRUE(lease.has_value());
  }

  ManualExecutor executor;
  Member a;
  Member b;
  Member c;
  std::unique_ptr<QuorumLockBackend> quorum =
      QuorumLockBackend::Create(&executor, {&a, &b, &c}).value();
  std::optional<Lease> lease;
};

TEST_F(QuorumLastReleasesTest, WaitsForAMajorityOfConnectedMembers) {
  a.progress = b.progress = 1;
  DestroyAClientThatHoldsALock();
  std::atomic<bool> has_majority{false};
  std::thread servers([&] {
    std::move(a.release)(true);
    has_majority = true;
    std::move(b.release)(true);
  });
  quorum.reset();
  EXPECT_TRUE(has_majority);
  servers.join();
}

// A wait would last for the hour of request_timeout.
TEST_F(QuorumLastReleasesTest, DoesNotWaitForMembersThatNeedTheExecutor) {
  a.progress = 1;
  DestroyAClientThatHoldsALock();
  quorum.reset();
  for (const Member* const member : {&a, &b, &c})
    EXPECT_NE(member->release, nullptr);
}

}  // namespace
}  // namespace quorum_last_releases_test
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0
//
// LockBackendSuite finds a narrow field or a blocking call in a backend.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/testing/conformance/steady_time.h"
#include "tests/support/manual_executor.h"
#include "tests/testing/conformance/limit_mistakes.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/pace.h"

namespace trivet {
namespace lock_limits_test {
namespace {

using Grant = std::optional<LeaseGrant>;

class NarrowBackend final : public LockBackendWrapper {
 public:
  NarrowBackend(LockBackend* honest, HangingStore* server,
                std::string_view mistake)
      : LockBackendWrapper(honest), server_(*server), mistake_(mistake) {}

  LockBackendTraits Traits() const override {
    LockBackendTraits traits = target()->Traits();
    if (Has("record of an hour")) {
      traits.ttl_max = absl::Hours(1);
      traits.keeps_job_records = true;
    }
    return traits;
  }

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<Grant> done) override {
    if (Has("deadline overflows") &&
        deadline == MonotonicTime::InfiniteFuture())
      return std::move(done)(absl::DeadlineExceededError("negative timeout"));
    if (Has("record of an hour")) ttl = std::min(ttl, absl::Hours(1));
    server_.Run("Acquire",
                [this, key, ttl, deadline, reply = std::move(done)]() mutable {
                  target()->Acquire(Stored(key), Stored(ttl), deadline,
                                    Reporting(ttl, std::move(reply)));
                });
  }
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                         AcquireIntent intent, MonotonicTime deadline,
                         Done<Grant> done) override {
    if (Has("wait overflows") && intent.waited > absl::Milliseconds(INT32_MAX))
      return std::move(done)(absl::OutOfRangeError("no integer"));
    Acquire(key, ttl, deadline, std::move(done));
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<Grant> done) override {
    const absl::Duration stored =
        Has("renewal of an hour") ? std::min(ttl, absl::Hours(1)) : Stored(ttl);
    server_.Run("Renew", [this, key, ttl, stored, deadline,
                          reply = std::move(done)]() mutable {
      target()->Renew(Stored(key), stored, deadline,
                      Reporting(ttl, std::move(reply)));
    });
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    server_.Run("Release",
                [this, key, deadline, reply = std::move(done)]() mutable {
                  target()->Release(Stored(key), deadline, std::move(reply));
                });
  }
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override {
    // Without Inspect, only a second Acquire shows that a lease has ended.
    if (Has("ttl in 32 bits"))
      return std::move(done)(absl::UnimplementedError("no Inspect"));
    target()->Inspect(key, deadline, std::move(done));
  }
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override {
    target()->FindHeld(
        Has("slots of 255 bytes") ? prefix.substr(0, 255) : prefix, count,
        deadline, std::move(done));
  }
  void ListHeld(const std::string& prefix, MonotonicTime deadline,
                Done<std::vector<HeldLease>> done) override {
    target()->ListHeld(
        Has("list of 255 bytes") ? prefix.substr(0, 255) : prefix, deadline,
        std::move(done));
  }
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override {
    if (Has("token of 32 bits")) token.value = In32Bits(token.value);
    target()->BreakLease(key, token, deadline, std::move(done));
  }

 private:
  bool Has(std::string_view mistake) const { return mistake == mistake_; }

  LeaseKey Stored(LeaseKey key) const {
    if (Has("id of 255 bytes")) key.lease_id = key.lease_id.substr(0, 255);
    if (Has("owner of 511 bytes")) key.owner = key.owner.substr(0, 511);
    if (Has("owner as text"))
      key.owner = key.owner.substr(0, key.owner.find('\0'));
    return key;
  }
  absl::Duration Stored(absl::Duration ttl) const {
    if (!Has("ttl in 32 bits")) return ttl;
    return absl::Milliseconds(
        In32Bits(static_cast<uint64_t>(absl::ToInt64Milliseconds(ttl))));
  }
  // Claims the requested ttl, whatever was stored.
  static Done<Grant> Reporting(absl::Duration ttl, Done<Grant> done) {
    return [ttl, done = std::move(done)](auto grant) mutable {
      if (grant.ok() && grant->has_value()) (*grant)->granted_ttl = ttl;
      std::move(done)(std::move(grant));
    };
  }

  HangingStore& server_;
  const std::string_view mistake_;
};

class Locks : public testing::LockBackendSubject {
 public:
  using Suite = testing::LockBackendSuite;
  explicit Locks(std::string_view mistake)
      : server_(mistake), backend_(&honest_, &server_, mistake) {}

  LockBackend* backend() override { return &backend_; }
  testing::Pace pace() const override { return pace_; }
  MonotonicTime Now() const override { return loop_.Now(); }
  bool HoldUpStore(bool held) override { return server_.HoldUp(held); }

 private:
  ManualExecutor loop_;
  const testing::Pace pace_{
      [this](absl::Duration span) { loop_.AdvanceBy(span); }};
  MemoryLockBackend honest_{&loop_};
  HangingStore server_;
  NarrowBackend backend_;
};

TEST(LockLimits, NarrowStringsAreFound) {
  ExpectFound<Locks>("id of 255 bytes", "TheLongestLeaseIdsStayApart");
  ExpectFound<Locks>("owner of 511 bytes", "TheLongestOwnerIsKept");
  ExpectFound<Locks>("owner as text", "TheLongestOwnerIsKept");
  ExpectFound<Locks>("slots of 255 bytes", "TheLongestPrefixIsKept");
  ExpectFound<Locks>("list of 255 bytes", "TheLongestPrefixIsKept");
}

TEST(LockLimits, NarrowNumbersAreFound) {
  ExpectFound<Locks>("ttl in 32 bits", "TheLongestTtlIsKept");
  ExpectFound<Locks>("renewal of an hour", "TheLongestTtlIsKept");
  ExpectFound<Locks>("record of an hour", "TheLongestTtlIsKept");
  ExpectFound<Locks>("deadline overflows", "TheLongestWaitIsAccepted");
  ExpectFound<Locks>("wait overflows", "TheLongestWaitIsAccepted");
  ExpectFound<Locks>("token of 32 bits", "TheLargestTokensStayApart");
}

TEST(LockLimits, ABlockingBackendIsFound) {
  ExpectBlockingFound<Locks>("Acquire");
  ExpectBlockingFound<Locks>("Renew");
  ExpectBlockingFound<Locks>("Release");
}

// In real time, a call that blocks for a part of the ttl looks like a stall.
class LocksInRealTime final : public Locks {
 public:
  using Locks::Locks;
  testing::Pace pace() const override { return real_time_; }
  MonotonicTime Now() const override {
    return MonotonicTime::FromOrigin(internal::SteadyTime());
  }
  absl::Duration ttl() const override { return absl::Seconds(1); }

 private:
  const testing::Pace real_time_;
};

TEST(LockLimits, AShortTtlDoesNotExcuseABlockingCall) {
  ExpectBlockingFound<LocksInRealTime>("Renew");
}

}  // namespace
}  // namespace lock_limits_test
}  // namespace trivet

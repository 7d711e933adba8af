// SPDX-License-Identifier: Apache-2.0
//
// LockBackendSuite on a backend that fails; see failing_calls.h.

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/failing_calls.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/lock_backend_suite.h"

namespace trivet::failing_calls {
namespace {

class FailingLocks final : public FailingSubject<testing::LockBackendSubject>,
                           public LockBackend {
 public:
  using Suite = testing::LockBackendSuite;
  static constexpr std::array kFailures = {Failure::kError, Failure::kException,
                                           Failure::kSilence};
  using FailingSubject::FailingSubject;

  LockBackend* backend() override { return this; }
  LockBackend* rival() override { return this; }
  MonotonicTime Now() const override { return loop()->Now(); }
  bool Restart() override { return true; }
  bool RestartWithoutUnsyncedWrites() override { return true; }

  LockBackendTraits Traits() const override { return locks_.Traits(); }
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    if (calls().Failed(done)) return;
    locks_.Acquire(key, ttl, deadline, std::move(done));
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    if (calls().Failed(done)) return;
    locks_.Renew(key, ttl, deadline, std::move(done));
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    if (calls().Failed(done)) return;
    locks_.Release(key, deadline, std::move(done));
  }
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override {
    locks_.AwaitRelease(key, std::move(done));
  }
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override {
    if (calls().Failed(done)) return;
    locks_.Inspect(key, deadline, std::move(done));
  }
  void ListHeld(const std::string& prefix, MonotonicTime deadline,
                Done<std::vector<HeldLease>> done) override {
    if (calls().Failed(done)) return;
    locks_.ListHeld(prefix, deadline, std::move(done));
  }
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override {
    if (calls().Failed(done)) return;
    locks_.BreakLease(key, token, deadline, std::move(done));
  }
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override {
    if (calls().Failed(done)) return;
    locks_.FindHeld(prefix, count, deadline, std::move(done));
  }
  void ReadClock(const LeaseKey&, MonotonicTime,
                 Done<absl::Time> done) override {
    if (!calls().Failed(done)) std::move(done)(absl::UnixEpoch());
  }

 private:
  MemoryLockBackend locks_{loop()};
};

TEST(FailingLocksTest, FirstCalls) { Sweep<FailingLocks>(kFirstCalls); }
TEST(FailingLocksTest, AllCalls) { Sweep<FailingLocks>(kAllCalls); }

TEST(FailingLocksTest, AnErrorIsNotCalledARefusal) {
  EXPECT_EQ(Try<FailingLocks>("Exclusive", Plan{/*first_call=*/0}).text,
            "a free lock was not granted (Acquire failed with UNAVAILABLE: no "
            "such table)");
}

TEST(FailingLocksTest, ADeadlockIsFound) {
  ExpectDeadlockFound<FailingLocks>("EveryMethodMayBeCalledInsideDone");
}

}  // namespace
}  // namespace trivet::failing_calls

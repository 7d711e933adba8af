// SPDX-License-Identifier: Apache-2.0
//
// SlowLink: a LockBackend behind a connection, in virtual time. The connection
// carries the requests in order, and each of them occupies it for `cost`.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTS_LOCK_SUPPORT_SLOW_LINK_H_
#define TRIVET_TESTS_LOCK_SUPPORT_SLOW_LINK_H_

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"

namespace trivet {

class SlowLink final : public LockBackendWrapper {
 public:
  SlowLink(Executor* executor, LockBackend* store)
      : LockBackendWrapper(store), executor_(*executor) {}

  // Carries no new request for this long.
  void Pause(absl::Duration span) {
    free_at_ = std::max(free_at_, executor_.Now()) + span;
  }

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    Carry(std::move(done), [this, key, ttl, deadline](auto reply) {
      target()->Acquire(key, ttl, deadline, std::move(reply));
    });
  }
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                         AcquireIntent /*intent*/, MonotonicTime deadline,
                         Done<std::optional<LeaseGrant>> done) override {
    Acquire(key, ttl, deadline, std::move(done));
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    Carry(std::move(done), [this, key, ttl, deadline](auto reply) {
      target()->Renew(key, ttl, deadline, std::move(reply));
    });
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    Carry(std::move(done), [this, key, deadline](auto reply) {
      target()->Release(key, deadline, std::move(reply));
    });
  }
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override {
    Carry(std::move(done), [this, prefix, count, deadline](auto reply) {
      target()->FindHeld(prefix, count, deadline, std::move(reply));
    });
  }

  absl::Duration round_trip;
  absl::Duration cost;

 private:
  template <typename Callback, typename Call>
  void Carry(Callback done, Call call) {
    free_at_ = std::max(free_at_, executor_.Now()) + cost;
    auto send_back = [this, done = std::move(done)](auto reply) mutable {
      executor_.PostAt(
          executor_.Now() + round_trip / 2,
          [done = std::move(done), reply = std::move(reply)]() mutable {
            std::move(done)(std::move(reply));
          });
    };
    executor_.PostAt(
        free_at_ + round_trip / 2,
        [call = std::move(call), send_back = std::move(send_back)]() mutable {
          call(std::move(send_back));
        });
  }

  Executor& executor_;
  MonotonicTime free_at_ = MonotonicTime::InfinitePast();
};

}  // namespace trivet

#endif  // TRIVET_TESTS_LOCK_SUPPORT_SLOW_LINK_H_

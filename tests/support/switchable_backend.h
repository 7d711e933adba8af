// SPDX-License-Identifier: Apache-2.0
//
// SwitchableBackend: locks in memory, with failures that a test switches on.

#ifndef TRIVET_TESTS_SUPPORT_SWITCHABLE_BACKEND_H_
#define TRIVET_TESTS_SUPPORT_SWITCHABLE_BACKEND_H_

#include <atomic>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {

class SwitchableBackend : public MemoryLockBackend {
 public:
  enum class Renewals { kWork, kFail, kRefused };

  explicit SwitchableBackend(Executor* executor)
      : MemoryLockBackend(executor), executor_(executor) {}

  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    if (renewals == Renewals::kRefused) return std::move(done)(std::nullopt);
    if (renewals == Renewals::kFail) {
      return std::move(done)(absl::UnavailableError("the store is down"));
    }
    MemoryLockBackend::Renew(key, ttl, deadline, [&](auto reply) {
      executor_->PostAt(
          executor_->Now() + kRenewalLatency,
          [reply = std::move(reply), done = std::move(done)]() mutable {
            std::move(done)(reply);
          });
    });
  }

  static constexpr absl::Duration kRenewalLatency = absl::Milliseconds(3);
  std::atomic<Renewals> renewals{Renewals::kWork};

 private:
  Executor* const executor_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_SWITCHABLE_BACKEND_H_

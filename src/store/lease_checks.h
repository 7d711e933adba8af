// SPDX-License-Identifier: Apache-2.0
//
// LeaseChecks: the traits of a lock store, and the checks that precede each of
// its requests.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_STORE_LEASE_CHECKS_H_
#define TRIVET_SRC_STORE_LEASE_CHECKS_H_

#include <cstddef>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/lock/backend_checks.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LeaseChecks : public ForkGuard {
 public:
  // The order in which the store grants a lock to its waiters.
  enum class Order { kAny, kFair };

  struct Limits {
    absl::Duration ttl_min = absl::Milliseconds(1);
    absl::Duration ttl_max = kStoreTtlMax;
    size_t owner_size_max = kLeaseFieldMax;
    const char* ttl_max_origin = nullptr;
  };

  // The resulting traits declare that the store implements AwaitRelease and has
  // a cheap FindHeld.
  LeaseChecks(FenceStrength fence, Order order, const Limits& limits)
      : owner_size_max_(limits.owner_size_max) {
    traits_.fence = fence;
    traits_.fair = order == Order::kFair;
    traits_.notifies = true;
    traits_.has_cheap_find_held = true;
    traits_.ttl_min = limits.ttl_min;
    traits_.ttl_max = limits.ttl_max;
    traits_.ttl_max_origin = limits.ttl_max_origin;
  }

  const LockBackendTraits& traits() const { return traits_; }

  // Each returns kFailedPrecondition in a forked child, and kInvalidArgument
  // for an argument outside the limits.
  absl::Status CheckLease(const LeaseKey& key, absl::Duration ttl) const {
    if (IsForked()) return CheckNotForked();
    return internal::CheckLease(traits_, key, ttl, owner_size_max_);
  }
  absl::Status CheckKey(const LeaseKey& key) const {
    return CheckLease(key, traits_.ttl_max);
  }
  absl::Status CheckName(std::string_view lock) const {
    return IsForked() ? CheckNotForked() : CheckLockName(traits_, lock);
  }

 private:
  const size_t owner_size_max_;
  LockBackendTraits traits_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_LEASE_CHECKS_H_

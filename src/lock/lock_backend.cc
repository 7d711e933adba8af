// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lock_backend.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

void LockBackend::AwaitRelease(const LeaseKey&, absl::AnyInvocable<void() &&>) {
}

void LockBackend::AwaitLoss(const LeaseKey&,
                            absl::AnyInvocable<void(absl::Status) &&>) {}

void LockBackend::Inspect(const LeaseKey&, MonotonicTime,
                          Done<std::optional<LeaseHolder>> done) {
  std::move(done)(absl::UnimplementedError(
      "this lock backend cannot report a lock's holder"));
}

void LockBackend::ListHeld(const std::string&, MonotonicTime,
                           Done<std::vector<HeldLease>> done) {
  std::move(done)(
      absl::UnimplementedError("this backend cannot list its locks"));
}

void LockBackend::BreakLease(const LeaseKey&, FencingToken, MonotonicTime,
                             Done<bool> done) {
  std::move(done)(absl::UnimplementedError(
      "this backend cannot end a lease and keep the lock until it expires"));
}

void LockBackend::FindHeld(const std::string&, int, MonotonicTime,
                           Done<std::vector<int>> done) {
  std::move(done)(
      absl::UnimplementedError("this backend cannot read many locks at once"));
}

void LockBackend::ReadClock(const LeaseKey&, MonotonicTime,
                            Done<absl::Time> done) {
  std::move(done)(absl::UnimplementedError("this backend has no time of day"));
}

void LockBackend::AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                                    AcquireIntent, MonotonicTime deadline,
                                    Done<std::optional<LeaseGrant>> done) {
  Acquire(key, ttl, deadline, std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lock_backend.h"

#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

void LockBackend::AwaitRelease(const LeaseKey&, absl::AnyInvocable<void() &&>) {
}

void LockBackend::Inspect(const LeaseKey&, MonotonicTime,
                          Done<std::optional<LeaseHolder>> done) {
  std::move(done)(absl::UnimplementedError(
      "this lock backend cannot report a lock's holder"));
}

TRIVET_NAMESPACE_END
}  // namespace trivet

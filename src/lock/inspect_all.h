// SPDX-License-Identifier: Apache-2.0
//
// Helpers that inspect many locks, for backends that implement ListHeld or
// FindHeld with one request for each lock.

#ifndef TRIVET_SRC_LOCK_INSPECT_ALL_H_
#define TRIVET_SRC_LOCK_INSPECT_ALL_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the locks that LockBackend::FindHeld checks.
TRIVET_EXPORT std::vector<std::string> NumberedLocks(const std::string& prefix,
                                                     int count);

// Reports those of `locks` that are held, in their order; or the first error.
// Sends a limited number of requests at a time.
TRIVET_EXPORT void InspectAll(LockBackend* backend,
                              const std::vector<std::string>& locks,
                              MonotonicTime deadline,
                              LockBackend::Done<std::vector<HeldLease>> done);

// InspectEach is like InspectAll, but calls `inspect` in place of
// LockBackend::Inspect, for at most `batch` locks at a time.
using InspectOne = std::function<void(
    const LeaseKey&, LockBackend::Done<std::optional<LeaseHolder>>)>;
TRIVET_EXPORT void InspectEach(InspectOne inspect,
                               const std::vector<std::string>& locks,
                               size_t batch,
                               LockBackend::Done<std::vector<HeldLease>> done);

// Returns a callback that passes its names to InspectAll, or its error to
// `done`.
TRIVET_EXPORT LockBackend::Done<std::vector<std::string>> ThenInspectAll(
    LockBackend* backend, MonotonicTime deadline,
    LockBackend::Done<std::vector<HeldLease>> done);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_INSPECT_ALL_H_

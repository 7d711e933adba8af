// SPDX-License-Identifier: Apache-2.0
//
// The checks that all of trivet's lock backends share.

#ifndef TRIVET_SRC_LOCK_BACKEND_CHECKS_H_
#define TRIVET_SRC_LOCK_BACKEND_CHECKS_H_

#include <cstddef>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The size limit of a lease id, and in most stores of an owner.
inline constexpr size_t kLeaseFieldMax = 512;

// The longest ttl in most stores.
inline constexpr absl::Duration kStoreTtlMax = absl::Hours(24 * 365);

// Starts the key of each register that holds a lease of CasLockBackend.
inline constexpr char kLockRegisterPrefix[] = "trivet/lock/";

// BreakLease gives a lease this id, so that its holder's requests miss it. It
// is a stored format.
inline constexpr char kBrokenLeaseId[] = "broken";

// kResourceExhausted: ListHeld has found too many locks.
inline absl::Status CheckListed(size_t count) {
  if (count <= LockBackend::kListedMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("more than ", LockBackend::kListedMax,
                   " locks have this prefix; use a longer one"));
}

// These return kInvalidArgument for an argument outside the backend's limits.
inline absl::Status CheckLockName(const LockBackendTraits& traits,
                                  std::string_view lock) {
  return CheckSize("LeaseKey.lock", lock, 1, traits.lock_name_max);
}

inline absl::Status CheckLease(const LockBackendTraits& traits,
                               const LeaseKey& key, absl::Duration ttl,
                               size_t owner_max = kLeaseFieldMax) {
  if (ttl <= absl::ZeroDuration() && traits.ttl_min <= absl::ZeroDuration())
    return InvalidValue("ttl", absl::FormatDuration(ttl), "positive");
  absl::Status status =
      CheckDuration("ttl", ttl, traits.ttl_min, traits.ttl_max);
  status.Update(CheckLockName(traits, key.lock));
  status.Update(
      CheckSize("LeaseKey.lease_id", key.lease_id, 1, kLeaseFieldMax));
  status.Update(CheckSize("LeaseKey.owner", key.owner, 0, owner_max));
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_BACKEND_CHECKS_H_

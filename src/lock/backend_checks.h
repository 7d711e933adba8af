// SPDX-License-Identifier: Apache-2.0
//
// The checks and error conventions that all of trivet's lock backends share.

#ifndef TRIVET_SRC_LOCK_BACKEND_CHECKS_H_
#define TRIVET_SRC_LOCK_BACKEND_CHECKS_H_

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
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

// kInvalidArgument: a field of `key`, or `ttl`, is outside the backend's
// limits.
inline absl::Status CheckLease(const LockBackendTraits& traits,
                               const LeaseKey& key, absl::Duration ttl,
                               size_t owner_max = kLeaseFieldMax) {
  absl::Status status =
      CheckSize("LeaseKey.lock", key.lock, 1, traits.lock_name_max);
  status.Update(
      CheckSize("LeaseKey.lease_id", key.lease_id, 1, kLeaseFieldMax));
  status.Update(CheckSize("LeaseKey.owner", key.owner, 0, owner_max));
  if (ttl <= absl::ZeroDuration() || ttl < traits.ttl_min ||
      ttl > traits.ttl_max) {
    return absl::InvalidArgumentError(absl::StrCat(
        "ttl is ", absl::FormatDuration(ttl), ", must be ",
        traits.ttl_min > absl::ZeroDuration() ? "in " : "positive and in ",
        absl::FormatDuration(traits.ttl_min), "..",
        absl::FormatDuration(traits.ttl_max)));
  }
  return status;
}

inline constexpr char kPermanentPayload[] = "trivet/permanent";

// Makes `error` end a wait although its code is one that is normally retried.
inline absl::Status Permanent(absl::Status error) {
  error.SetPayload(kPermanentPayload, absl::Cord());
  return error;
}

// Returns whether repeating the request cannot cure `error`.
inline bool IsPermanent(const absl::Status& error) {
  switch (error.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kUnimplemented:
    case absl::StatusCode::kDataLoss:
      return true;
    default:
      return error.GetPayload(kPermanentPayload).has_value();
  }
}

// Returns `error` with `context` and a colon before its message.
inline absl::Status WithContext(const std::string& context,
                                const absl::Status& error) {
  absl::Status named(error.code(),
                     absl::StrCat(context, ": ", error.message()));
  if (!error.GetPayload(kPermanentPayload).has_value()) return named;
  return Permanent(std::move(named));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_BACKEND_CHECKS_H_

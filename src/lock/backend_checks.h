// SPDX-License-Identifier: Apache-2.0
//
// The checks that all of trivet's lock backends share.

#ifndef TRIVET_SRC_LOCK_BACKEND_CHECKS_H_
#define TRIVET_SRC_LOCK_BACKEND_CHECKS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/lock/jobs/job_names.h"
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

// BreakLease replaces a lease's id with this one, so that the holder's requests
// no longer match the lease. The value is a stored format.
inline constexpr char kBrokenLeaseId[] = "broken";

// Enforces LockBackend::kListedMax for one call of ListHeld. The records of
// jobs are counted separately, and never cause an error.
class ListLimit {
 public:
  // Counts `lock`, and returns whether to report it.
  bool Admit(std::string_view lock) {
    size_t& count = IsListedAsJob(lock) ? records_ : locks_;
    return ++count <= LockBackend::kListedMax;
  }

  absl::Status status() const {
    if (locks_ <= LockBackend::kListedMax) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        absl::StrCat("more than ", LockBackend::kListedMax,
                     " locks have this prefix; use a longer one"));
  }

 private:
  size_t locks_ = 0;
  size_t records_ = 0;
};

// For FindHeld: adds the number in `lock` to `numbers`, if `lock` is `prefix`
// and a number below `count`.
inline void AddNumberOf(const std::string& lock, const std::string& prefix,
                        int count, std::vector<int>* numbers) {
  int number = 0;
  if (lock.size() > prefix.size() &&
      absl::SimpleAtoi(lock.substr(prefix.size()), &number) && number >= 0 &&
      number < count && lock == absl::StrCat(prefix, number))
    numbers->push_back(number);
}

// Adapts the callback of FindHeld, so that it can be given the held leases
// whose names start with `prefix`.
inline LockBackend::Done<std::vector<HeldLease>> ThenNumbers(
    const std::string& prefix, int count,
    LockBackend::Done<std::vector<int>> done) {
  return [prefix, count, done = std::move(done)](
             const absl::StatusOr<std::vector<HeldLease>>& held) mutable {
    if (!held.ok()) return std::move(done)(held.status());
    std::vector<int> numbers;
    for (const HeldLease& lease : *held)
      AddNumberOf(lease.lock, prefix, count, &numbers);
    std::move(done)(std::move(numbers));
  };
}

// These return kInvalidArgument for an argument outside the backend's limits.
inline absl::Status CheckLockName(const LockBackendTraits& traits,
                                  std::string_view lock) {
  return CheckSize("LeaseKey.lock", lock, 1, traits.lock_name_max);
}

inline absl::Status CheckTtl(const char* name, const LockBackendTraits& traits,
                             absl::Duration ttl) {
  absl::Status status =
      CheckDuration(name, ttl, traits.ttl_min, traits.ttl_max);
  if (ttl <= traits.ttl_max || traits.ttl_max_origin == nullptr) return status;
  return absl::InvalidArgumentError(
      absl::StrCat(status.message(), ", ", traits.ttl_max_origin));
}

inline absl::Status CheckLease(const LockBackendTraits& traits,
                               const LeaseKey& key, absl::Duration ttl,
                               size_t owner_max = kLeaseFieldMax) {
  if (ttl <= absl::ZeroDuration() && traits.ttl_min <= absl::ZeroDuration())
    return InvalidValue("ttl", absl::FormatDuration(ttl), "positive");
  absl::Status status = CheckTtl("ttl", traits, ttl);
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

// SPDX-License-Identifier: Apache-2.0
//
// CasRegister: the value that CasLockBackend stores for a lock, encoded as:
//
//   "TRVL" | u8 format = 1 | bytes lease_id | bytes owner | varint ttl, ns |
//   varint token | varint beat | u32 CRC-32C of the preceding bytes
//
// See src/internal/bytes.h for the field encodings. A lock is free if its
// lease_id is empty or its register was never written.

#ifndef TRIVET_SRC_LOCK_CAS_CAS_REGISTER_H_
#define TRIVET_SRC_LOCK_CAS_CAS_REGISTER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/lock/backend_checks.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr size_t kLockNameMax = 512;
inline constexpr size_t kLeaseIdMax = 512;
inline constexpr size_t kOwnerMax = 512;

// The lease id and the owner of a *stand-in*, which is a lease that blocks the
// lock in place of a holder whose register was erased.
inline constexpr char kDeletedLeaseId[] = "deleted";
inline constexpr char kDeletedOwner[] = "a holder whose register was deleted";

// If a program that does not use trivet holds the lock, the store reports a
// lease id with this prefix, followed by the holder's name. That id is never
// stored.
inline constexpr std::string_view kForeignLeaseId = "not trivet: ";

struct CasRegister {
  bool IsFree() const { return lease_id.empty(); }
  LeaseHolder Holder() const {
    LeaseHolder holder = {owner, {0, token}, lease_id == kBrokenLeaseId};
    if (token == 0 &&
        lease_id.compare(0, kForeignLeaseId.size(), kForeignLeaseId) == 0)
      holder.foreign_name = lease_id.substr(kForeignLeaseId.size());
    return holder;
  }

  std::string lease_id;
  std::string owner;
  absl::Duration ttl;
  uint64_t token = 0;
  uint64_t beat = 0;  // Incremented by each renewal.
};

TRIVET_EXPORT std::string EncodeCasRegister(const CasRegister& lease);

// Returns kDataLoss for a damaged or foreign value, and kUnimplemented for a
// newer format.
TRIVET_EXPORT absl::StatusOr<CasRegister> DecodeCasRegister(
    const VersionedValue& content);

// Returns the store key for `lock`: a prefix and the name, with every byte
// except letters, digits, '_', '-' and '.' escaped as %XX. Distinct names get
// distinct keys, which are valid in any store.
TRIVET_EXPORT std::string CasRegisterKey(std::string_view lock);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_CAS_CAS_REGISTER_H_

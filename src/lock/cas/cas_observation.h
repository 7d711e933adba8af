// SPDX-License-Identifier: Apache-2.0
//
// CasObservation: what one read of a lock's register has shown.
//
// A store can know more than the register's bytes. That knowledge must fit into
// a VersionedValue, because a host may put its own VersionedStore between the
// store and CasLockBackend. Only the functions here know how it is packed.

#ifndef TRIVET_SRC_LOCK_CAS_CAS_OBSERVATION_H_
#define TRIVET_SRC_LOCK_CAS_CAS_OBSERVATION_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/lock/cas/cas_register.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct TRIVET_EXPORT CasObservation {
  enum class Origin {
    kClient,  // A client of the lock wrote the value, or it is still unset.
    kCopy,  // Another program has put back a copy, perhaps over a newer lease.
    kStandIn,  // The value stands in for a holder whose register was erased.
  };

  // Fails as DecodeCasRegister does.
  static absl::StatusOr<CasObservation> Of(const VersionedValue& content);

  uint64_t version = 0;  // 0: the register does not exist.
  CasRegister lease = {};
  Origin origin = Origin::kClient;
  // A lower bound on the time since the write, if the store measures that.
  std::optional<absl::Duration> age = std::nullopt;
};

// Returns a lease whose origin is kStandIn. Such a lease may be written to the
// store.
TRIVET_EXPORT CasRegister StandInLease(std::string owner, absl::Duration ttl,
                                       uint64_t token);

// Returns the value that a store reports if it finds that `lease` is a copy.
// This value is never written to the store.
TRIVET_EXPORT std::string ReportCopy(CasRegister lease);

// Returns the VersionedValue::age for a measured `age`, which may be negative.
TRIVET_EXPORT absl::Duration ReportAge(absl::Duration age);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_CAS_CAS_OBSERVATION_H_

// SPDX-License-Identifier: Apache-2.0

#include "src/lock/cas/cas_observation.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/lock/cas/cas_register.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr uint64_t kCopiedBeat = uint64_t{1} << 63;

}  // namespace

absl::StatusOr<CasObservation> CasObservation::Of(
    const VersionedValue& content) {
  absl::StatusOr<CasRegister> lease = DecodeCasRegister(content);
  if (!lease.ok()) return lease.status();
  CasObservation seen = {content.version, *std::move(lease)};
  if ((seen.lease.beat & kCopiedBeat) != 0) seen.origin = Origin::kCopy;
  if (seen.lease.lease_id == kDeletedLeaseId) seen.origin = Origin::kStandIn;
  seen.lease.beat &= ~kCopiedBeat;
  if (content.age > absl::ZeroDuration()) seen.age = content.age;
  return seen;
}

CasRegister StandInLease(std::string owner, absl::Duration ttl,
                         uint64_t token) {
  return {kDeletedLeaseId, std::move(owner), ttl, token};
}

std::string ReportCopy(CasRegister lease) {
  lease.beat |= kCopiedBeat;
  return EncodeCasRegister(lease);
}

// In a VersionedValue, 0 means that the store does not measure ages.
absl::Duration ReportAge(absl::Duration age) {
  return std::max(age, absl::Nanoseconds(1));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

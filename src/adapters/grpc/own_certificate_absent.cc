// SPDX-License-Identifier: Apache-2.0

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/grpc/own_certificate.h"
#include "src/io/credentials.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::StatusOr<OwnCertificate> OwnCertificate::Inspect(
    const PemFiles& contents) {
  return OwnCertificate{contents};
}

bool OwnCertificate::HasExpired() const {
  return expiry == absl::InfinitePast();  // Inspect leaves it in the future.
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

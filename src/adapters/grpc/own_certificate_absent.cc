// SPDX-License-Identifier: Apache-2.0

#include "absl/status/statusor.h"
#include "src/adapters/grpc/own_certificate.h"
#include "src/io/credentials.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::StatusOr<OwnCertificate> OwnCertificate::Inspect(
    const PemFiles& contents) {
  return OwnCertificate{contents};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

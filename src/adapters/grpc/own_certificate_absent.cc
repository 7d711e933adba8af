// SPDX-License-Identifier: Apache-2.0

#include "absl/status/statusor.h"
#include "src/adapters/grpc/own_certificate.h"
#include "src/adapters/net/credentials.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

absl::StatusOr<OwnCertificate> OwnCertificate::Inspect(
    const PemFiles& contents) {
  return OwnCertificate{contents};
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

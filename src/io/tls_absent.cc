// SPDX-License-Identifier: Apache-2.0

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/io/credentials.h"
#include "src/io/tls.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Load(
    const PemFiles&, const std::string&) {
  return absl::UnimplementedError(
      "this trivet was built without TLS; install OpenSSL (Debian: libssl-dev) "
      "and build it with -DTRIVET_WITH_OPENSSL=ON");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

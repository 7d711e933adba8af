// SPDX-License-Identifier: Apache-2.0
//
// OwnCertificate: a process's PEM files, and what its peers will find in them.
// gRPC accepts an unfit certificate, and a peer that rejects it only closes the
// connection, so the files are inspected here first.
//
// own_certificate_openssl.cc implements it. A build without OpenSSL has
// own_certificate_absent.cc, which inspects nothing.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_OWN_CERTIFICATE_H_
#define TRIVET_SRC_ADAPTERS_GRPC_OWN_CERTIFICATE_H_

#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/io/credentials.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The default values pass every check.
struct OwnCertificate {
  // Returns kInvalidArgument if a file is damaged, the key belongs to another
  // certificate, or a certificate is not valid now. The message is worded to
  // follow "the certificate ".
  static absl::StatusOr<OwnCertificate> Inspect(const PemFiles& contents);

  // Uses the same clock as a TLS handshake, and is much cheaper than Inspect.
  bool HasExpired() const;

  PemFiles pem;
  // The DNS names, in lower case; nullopt if it was not inspected.
  std::optional<std::set<std::string>> names = {};
  bool for_clients = true;
  bool for_servers = true;
  // Why pem.ca does not verify the certificate, or "". Peers may trust other
  // authorities.
  std::string untrusted = {};
  absl::Time expiry = absl::InfiniteFuture();  // The earliest of its chain.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_OWN_CERTIFICATE_H_

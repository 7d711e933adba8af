// SPDX-License-Identifier: Apache-2.0
//
// The client side of TLS 1.2 and newer, as a transformation of bytes without
// I/O. tls_openssl.cc implements it; a build without OpenSSL has tls_absent.cc.

#ifndef TRIVET_SRC_IO_TLS_H_
#define TRIVET_SRC_IO_TLS_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/io/credentials.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The TLS state of one connection. Certificate errors are kUnavailable, and are
// marked as permanent. Thread-compatible.
class TlsSession {
 public:
  virtual ~TlsSession() = default;

  // Takes bytes from the server, and appends their plain text to `plain`.
  virtual absl::Status Decrypt(std::string_view wire, std::string* plain) = 0;

  // Appends the bytes for the server to `wire`. Consumes `plain` only once the
  // server is verified.
  virtual absl::Status Encrypt(std::string* plain, std::string* wire) = 0;

  virtual bool is_established() const = 0;
};

// Trusted authorities and an optional client certificate. Thread-safe.
class TlsContext {
 public:
  // A nonempty `server_name` replaces the host in Connect. Returns
  // kInvalidArgument if a file is unusable, and kUnimplemented if trivet was
  // built without OpenSSL.
  static absl::StatusOr<std::shared_ptr<const TlsContext>> Load(
      const PemFiles& paths, const std::string& server_name);

  virtual ~TlsContext() = default;

  // The server's certificate must match `host`, a name or an address.
  virtual absl::StatusOr<std::unique_ptr<TlsSession>> Connect(
      const std::string& host) const = 0;
};

// The password and TLS settings of RedisOptions or ZooKeeperOptions.
template <typename Options>
CredentialSource CredentialsWithTls(const Options& options) {
  CredentialSource source = CredentialSource::Of(options);
  if (options.tls) {
    source.load_tls = [paths = PemFiles::Of(options),
                       name = options.server_name] {
      return TlsContext::Load(paths, name);
    };
  }
  return source;
}

// Validates those settings. `name` names the struct in the message.
template <typename Options>
absl::Status CheckCredentialsWithTls(const std::string& name,
                                     const Options& options) {
  if (!options.tls && !options.server_name.empty()) {
    return absl::InvalidArgumentError(name +
                                      " has a server_name, but tls is false");
  }
  const absl::Status status = PemFiles::Of(options).Check(name, options.tls);
  return status.ok() ? CredentialsWithTls(options).Check(name) : status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_TLS_H_

// SPDX-License-Identifier: Apache-2.0

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/tls.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using SslPointer = std::unique_ptr<SSL, decltype(&SSL_free)>;
using ContextPointer = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;

// Also clears the thread's error queue, because the application's own OpenSSL
// calls use that queue too.
std::string TakeOpenSslError() {
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

// Works on memory buffers, so that Socket does all I/O and raises no SIGPIPE.
class OpenSslSession final : public TlsSession {
 public:
  OpenSslSession(SslPointer ssl, std::string name, std::string authorities)
      : ssl_(std::move(ssl)),
        name_(std::move(name)),
        authorities_(std::move(authorities)) {}

  absl::Status Decrypt(std::string_view wire, std::string* plain) override {
    ERR_clear_error();
    size_t size = 0;
    if (BIO_write_ex(SSL_get_rbio(ssl_.get()), wire.data(), wire.size(),
                     &size) != 1) {
      return Failure();
    }
    char buffer[16 << 10];
    while (SSL_read_ex(ssl_.get(), buffer, sizeof buffer, &size) == 1) {
      plain->append(buffer, size);
    }
    // Replies that arrive before a close_notify are still delivered. The caller
    // notices the end when the socket closes.
    return plain->empty() || ERR_peek_error() != 0 ? StatusOf(0)
                                                   : absl::OkStatus();
  }

  absl::Status Encrypt(std::string* plain, std::string* wire) override {
    ERR_clear_error();
    absl::Status status;
    size_t size = 0;
    if (!is_established()) status = StatusOf(SSL_do_handshake(ssl_.get()));
    if (status.ok() && is_established() && !plain->empty()) {
      status = StatusOf(
          SSL_write_ex(ssl_.get(), plain->data(), plain->size(), &size));
      plain->erase(0, size);
    }
    char buffer[16 << 10];
    while (BIO_read_ex(SSL_get_wbio(ssl_.get()), buffer, sizeof buffer,
                       &size) == 1) {
      wire->append(buffer, size);
    }
    return status;
  }

  bool is_established() const override {
    return SSL_is_init_finished(ssl_.get()) == 1;
  }

 private:
  absl::Status StatusOf(int result) const {
    switch (SSL_get_error(ssl_.get(), result)) {
      case SSL_ERROR_NONE:
      case SSL_ERROR_WANT_READ:
        return absl::OkStatus();
      case SSL_ERROR_ZERO_RETURN:
        return absl::UnavailableError("the server closed the connection");
      default:
        return Failure();
    }
  }

  absl::Status Failure() const {
    const int reason = ERR_GET_REASON(ERR_peek_error());
    const std::string text = TakeOpenSslError();
    const auto permanent = [](const auto&... parts) {
      return Permanent(absl::UnavailableError(absl::StrCat("TLS: ", parts...)));
    };
    const auto verdict = SSL_get_verify_result(ssl_.get());
    if (verdict == X509_V_ERR_HOSTNAME_MISMATCH ||
        verdict == X509_V_ERR_IP_ADDRESS_MISMATCH) {
      return permanent("the server's certificate is not for the host name ",
                       Quoted(name_, 255),
                       "; connect to a name that it lists, or set server_name");
    }
    if (verdict != X509_V_OK) {
      return permanent("cannot verify the server's certificate with ",
                       authorities_, ": ",
                       X509_verify_cert_error_string(verdict));
    }
    switch (reason) {
      case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
      case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
      case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
      case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
      case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
      case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
        return permanent("the server rejected this client (", text,
                         "); check the client certificate, cert_file");
      case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
      case SSL_R_UNSUPPORTED_PROTOCOL:
      case SSL_R_WRONG_VERSION_NUMBER:
        return permanent("this port does not serve TLS 1.2 or newer");
      default:
        return absl::UnavailableError("TLS: " + text);
    }
  }

  const SslPointer ssl_;
  const std::string name_;
  const std::string authorities_;  // For messages.
};

class OpenSslContext final : public TlsContext {
 public:
  OpenSslContext(ContextPointer context, std::string server_name,
                 std::string authorities)
      : context_(std::move(context)),
        server_name_(std::move(server_name)),
        authorities_(std::move(authorities)) {}

  absl::StatusOr<std::unique_ptr<TlsSession>> Connect(
      const std::string& host) const override {
    // Certificates and SNI omit the final dot of an absolute name.
    const std::string name(
        absl::StripSuffix(server_name_.empty() ? host : server_name_, "."));
    // OpenSSL would skip the check for an empty name, and accept any subdomain
    // after a leading dot.
    if (name.empty() || name[0] == '.' || absl::StrContains(name, '\0')) {
      return absl::InvalidArgumentError("TLS: invalid host name " +
                                        Quoted(name));
    }
    SslPointer ssl(SSL_new(context_.get()), SSL_free);
    if (ssl == nullptr || !Prepare(ssl.get(), name.c_str())) {
      return absl::UnavailableError("TLS: " + TakeOpenSslError());
    }
    return std::make_unique<OpenSslSession>(std::move(ssl), name, authorities_);
  }

 private:
  static bool Prepare(SSL* ssl, const char* name) {
    SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    if (SSL_get_rbio(ssl) == nullptr || SSL_get_wbio(ssl) == nullptr)
      return false;
    SSL_set_connect_state(ssl);
    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    // SNI must not carry an address (RFC 6066).
    return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name) == 1 ||
           (SSL_set1_host(ssl, name) == 1 &&
            SSL_set_tlsext_host_name(ssl, name) == 1);
  }

  const ContextPointer context_;
  const std::string server_name_;
  const std::string authorities_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Load(
    const PemFiles& paths, const std::string& server_name) {
  if (const auto readable = paths.Read(); !readable.ok())
    return readable.status();
  ERR_clear_error();
  ContextPointer owned(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* const context = owned.get();
  const auto unusable = [](const std::string& what) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot use ", what, ": ", TakeOpenSslError()));
  };
  if (context == nullptr) return unusable("OpenSSL");
  if (SSL_CTX_get_min_proto_version(context) < TLS1_2_VERSION) {
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  }
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  // OpenSSL's default callback would ask for a pass phrase at the terminal.
  SSL_CTX_set_default_passwd_cb(context,
                                [](char*, int, int, void*) { return 0; });
  const std::string authorities =
      paths.ca.empty() ? "the system's CAs (ca_file is not set)"
                       : "the CA in ca_file " + Quoted(paths.ca, 512);
  const int trusted =
      paths.ca.empty()
          ? SSL_CTX_set_default_verify_paths(context)
          : SSL_CTX_load_verify_locations(context, paths.ca.c_str(), nullptr);
  if (trusted != 1) return unusable(authorities);
  // An intermediate CA in the file is trusted without its root.
  if (!paths.ca.empty())
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context),
                                X509_V_FLAG_PARTIAL_CHAIN);
  if (!paths.cert.empty() &&
      (SSL_CTX_use_certificate_chain_file(context, paths.cert.c_str()) != 1 ||
       SSL_CTX_use_PrivateKey_file(context, paths.key.c_str(),
                                   SSL_FILETYPE_PEM) != 1 ||
       SSL_CTX_check_private_key(context) != 1)) {
    return unusable(absl::StrCat("cert_file ", Quoted(paths.cert, 512),
                                 " with key_file ", Quoted(paths.key, 512)));
  }
  return std::make_shared<OpenSslContext>(std::move(owned), server_name,
                                          authorities);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
